"""Compares the settings of a machine with those of its running broker."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from logctl.admin.changes.config_values import same_value
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.listening import has_listening_server
from logctl.admin.nodes.overridden_settings import RunningSettings, is_comparable
from logctl.admin.nodes.shared_settings import SHARED_NAMES, file_value
from logctl.admin.remote.node_settings import BOOTSTRAP_SERVERS, Settings
from logctl.admin.remote.units import uncounted
from logctl.client.admin.configs import Config, broker_settings
from logctl.common.errors import LogctlError
from logctl.tier.names import SWITCH_SETTING, URL_SETTING

_ANSWER_S: Final = 5.0


def read_running_settings(session: Session) -> RunningSettings:
    """Read all settings of the running brokers of the context's cluster, within a few seconds."""
    cluster = session.cluster
    with uncounted(session.deadline):
        try:
            if not has_listening_server(cluster):
                return RunningSettings({}, "the cluster did not answer")
            deadline = session.deadline.at_most(_ANSWER_S)
            if session.expected_cluster_id not in (None, cluster.refresh(deadline, ()).cluster_id):
                return RunningSettings({}, "another cluster answered")
            answers = broker_settings(cluster, deadline)
        except LogctlError as error:
            return RunningSettings({}, error.message)
    return RunningSettings({node: {config.name: config for config in configs} for node, configs in answers.items()})


def awaiting_restart(
    file: Settings, running: Mapping[str, Config], *, is_translated: bool = False
) -> Iterator[tuple[str, str | None]]:
    """Yield each setting that has changed in the file since the broker started, with the value at that start.

    Secrets, variables and settings that the broker does not report cannot be compared. A removed line counts only for
    the settings that brokers share, because the start of a node adds other settings. `is_translated`: the broker is
    Apache Kafka, which has started with a translation of the file.
    """
    if is_translated:
        from logctl.local.apache.translation import expected_at_start

        at_start = {name: text for name, config in running.items() if (text := file_value(config)) is not None}
        file = expected_at_start(file, at_start)
    elif file.get(URL_SETTING):
        file = {SWITCH_SETTING: "true", **file}  # as a node derives it
    for name in dict.fromkeys((*file, *SHARED_NAMES)):
        config, value = running.get(name), file.get(name)
        if config is None or name == BOOTSTRAP_SERVERS or not is_comparable(config, value):
            continue
        started = file_value(config)
        if started is None and value is not None:
            started = config.default
        if not same_value(name, config.type, value, started):
            yield name, started
