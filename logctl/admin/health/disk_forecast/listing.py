"""The rows of `logdir list`, each with the forecast of its volume."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Final
from weakref import WeakKeyDictionary

from logctl.admin.contexts.session import Session
from logctl.admin.health.disk_forecast.reading import VolumeForecast, forecast_volumes
from logctl.admin.health.disk_forecast.words import footnotes, forecast_fields
from logctl.admin.listings.listing import View
from logctl.admin.topics.logdir_listing import LISTED, NO_FORECAST, log_dir_row
from logctl.admin.topics.slow_disks import read_disk_states
from logctl.client.admin.log_dirs import BrokerLogDir, describe_log_dirs, log_dirs_by_broker
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

_REUSE_S: Final = 60.0

_latest: Final[WeakKeyDictionary[Cluster, tuple[set[tuple[int, str]], list[VolumeForecast], Deadline]]] = (
    WeakKeyDictionary()
)
"""A watcher's last forecasts: the listed directories, the forecasts, and their lifetime."""


def log_dirs_view(session: Session, brokers: Collection[int]) -> View:
    """Return the log directories of these brokers, or of all. A forecast that fails leaves the other columns."""
    found = describe_log_dirs(session.cluster, session.deadline, brokers)
    disks = read_disk_states(session.cluster, {log_dir.broker for log_dir in found.found}, session.deadline)
    try:
        forecasts = _forecasts(session, found.found, found.brokers)
        notes = footnotes(forecasts)
    except LogctlError as error:
        forecasts, notes = [], []
        session.front_end.warn(f"the volumes are not forecast: {error.with_hint()}")
    fields = {
        (entry.broker, entry.path): own
        for forecast, own in zip(forecasts, map(forecast_fields, forecasts), strict=True)
        for entry in forecast.directories
    }
    rows = [{**log_dir_row(one, disks), **fields.get((one.broker, one.path), NO_FORECAST)} for one in found.found]
    return LISTED.view(rows, found.failures, cluster_id=found.cluster_id)._replace(footnotes=notes)


def _forecasts(session: Session, listed: Sequence[BrokerLogDir], asked: Collection[int]) -> list[VolumeForecast]:
    """Return the forecasts of the listed directories' volumes, which other brokers of the same host may share."""
    cluster, names = session.cluster, {(entry.broker, entry.path) for entry in listed}
    if session.watched and (latest := _latest.get(cluster)) and latest[0] == names and not latest[2].expired:
        return latest[1]
    deadline = session.deadline.at_most(session.deadline.left_s * 0.8)
    hosts = {broker.address.host for node, broker in cluster.brokers.items() if node in asked}
    neighbours = [
        node for node, broker in cluster.brokers.items() if broker.address.host in hosts and node not in asked
    ]
    beside = log_dirs_by_broker(cluster, dict.fromkeys(neighbours), deadline.at_most(deadline.left_s / 4)).answers
    directories = [*listed, *(entry for entries in beside.values() for entry in entries)]
    forecasts = [
        forecast
        for forecast in forecast_volumes(cluster, directories, deadline)
        if any(entry.broker in asked for entry in forecast.directories)
    ]
    if session.watched:
        _latest[cluster] = names, forecasts, Deadline(_REUSE_S)
    return forecasts
