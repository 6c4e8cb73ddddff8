"""The groups of the shown cluster as `group lag --watch` lists them, but each with its worst partitions only."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.groups.offset_expiry import ExpiryReader, OffsetExpiry
from logctl.admin.health.causes.mutes import batch_jobs
from logctl.admin.health.causes.shared_samples import SharedSampler
from logctl.admin.lag.listing import group_item, worst_partitions
from logctl.admin.lag.model import JudgedGroup
from logctl.admin.lag.report import idle_groups
from logctl.admin.lag.slow_brokers import BrokerWait
from logctl.client.deadline import now_ms
from logctl.tui.data.collect import Item, ReadItems

_PARTITIONS_KEPT: Final = 12
_MANY_GROUPS: Final = 100
"""Among more groups, a consumer group that keeps up lists one partition. Its pane reads the other partitions."""


class _Row(NamedTuple):
    judged: JudgedGroup
    expiry: OffsetExpiry | None
    item: Item


class LagFeed:
    def __init__(self, sampler: SharedSampler) -> None:
        self._sampler, self._expiries, self._broker_wait = sampler, ExpiryReader(), BrokerWait()
        self._rows: Mapping[str, _Row] = {}

    def read(self, session: Session) -> ReadItems:
        """Return the groups in the order of their names."""
        cluster, deadline = session.cluster, session.deadline
        self._broker_wait.connect(cluster, deadline)
        if cluster.topic_count is None:
            cluster.refresh(deadline, None)  # lets the samples choose the cheaper metadata request
        groups, failures = self._sampler.for_listing(cluster, deadline, batch_jobs(cluster, now_ms()), session.watched)
        expiries = self._expiries.read(cluster, idle_groups(groups), deadline.at_least(session.timeout_s))
        self._rows = {judged.found.group.name: self._row(judged, expiries, len(groups)) for judged in groups}
        errors = {name: error.message for name, error in failures.items()}
        return ReadItems([row.item for row in self._rows.values()], errors)

    def _row(self, judged: JudgedGroup, expiries: Mapping[str, OffsetExpiry], group_count: int) -> _Row:
        """Return a group's row, which is the last row if the group is idle and has no record that ages."""
        name = judged.found.group.name
        last, expiry = self._rows.get(name), expiries.get(name)
        if last and last.judged is judged and last.expiry == expiry and not last.item["total_lag"]:
            return last
        group, verdict = judged.found.group, judged.verdict
        keeps_up = verdict.word == "ok" and not verdict.progress and group.members and group.kind != "share"
        kept = 1 if keeps_up and group_count > _MANY_GROUPS else _PARTITIONS_KEPT
        item = {**group_item(judged, now_ms(), True, expiry), "partitions": worst_partitions(judged, kept)}
        return _Row(judged, expiry, item)
