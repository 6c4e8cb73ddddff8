"""Reads what `QuotaReach` needs to compare new quota limits with the present clients."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cached_property

from logctl.admin.acls.access_settings import QuotaSettings, read_quota_settings
from logctl.admin.changes.consequence import Consequence
from logctl.admin.contexts.session import Session
from logctl.admin.quotas.client_survey import SeenClient, group_clients, survey_clients
from logctl.admin.quotas.quota_reach import CONSUME_RATE, PRODUCE_RATE, QuotaLimits, QuotaReach, oversized_batches
from logctl.admin.quotas.quotas import Subject
from logctl.admin.topics.byte_rates import write_rates
from logctl.admin.topics.recent_batches import largest_batches
from logctl.client.admin.clients import ClientFilter
from logctl.client.description import Trait, has_trait


class QuotaCheck:
    """Checks the limits that a change sets for users and client ids. Without such limits, nothing is read.
    `obstacles`: a warning for each subject with a limit that reaches no client."""

    def __init__(
        self, session: Session, changed: Mapping[Subject, Mapping[str, float | None]], quotas: QuotaLimits
    ) -> None:
        self._cluster, self._deadline = session.cluster, session.deadline
        self._quotas = quotas
        self._limits = {
            subject: {key: value for key, value in limits.items() if value}
            for subject, limits in changed.items()
            if any(limits.values()) and not subject.is_address
        }
        self.obstacles = {
            subject: obstacle
            for subject, limits in self._limits.items()
            if (obstacle := self._reach.obstacle(subject, limits))
        }

    @cached_property
    def _settings(self) -> QuotaSettings:
        return read_quota_settings(self._cluster, self._deadline)

    @cached_property
    def _reach(self) -> QuotaReach:
        is_anonymous = self._settings.is_anonymous
        needs_groups = any(CONSUME_RATE in limits for limits in self._limits.values())
        members = group_clients(self._cluster, self._deadline)[0] if needs_groups else []
        survey = survey_clients(self._cluster, self._deadline, ClientFilter(), members)
        return QuotaReach(self._quotas, survey, is_anonymous)

    def ineffective(self, subject: Subject) -> Collection[str]:
        """Return the subject's limits that reach no client."""
        return list(self.obstacles[subject].fields["limits"]) if subject in self.obstacles else []

    def _with_limit(self, key: str) -> list[Subject]:
        return [subject for subject, limits in self._limits.items() if key in limits.keys() - self.ineffective(subject)]

    def traffic(self, subjects: Collection[Subject]) -> Iterator[Consequence]:
        """Yield the clients that the byte rates of these subjects would slow, and what is unknown about them."""
        keys = PRODUCE_RATE, CONSUME_RATE
        pairs = [(subject, key) for key in keys for subject in self._with_limit(key) if subject in subjects]
        clients = [seen for subject, key in pairs for seen in self._reach.limited(subject, key)]
        if unmeasured := [seen for seen in clients if not seen.is_measured]:
            self._estimate_rates(unmeasured)
        rows = (row for subject, key in pairs for row in self._reach.traffic_rows(subject, key))
        yield from {row.message: row for row in rows}.values()
        if pairs and (gap := self._reach.gap()):
            yield gap

    def _estimate_rates(self, consumers: Sequence[SeenClient]) -> None:
        """Give each consumer the rates at which its partitions are written."""
        rates = write_rates(self._cluster, {place for seen in consumers for place in seen.assigned}, self._deadline)
        for seen in consumers:
            for broker, places in self._cluster.by_leader(seen.assigned & rates.keys()).items():
                for place in places:
                    seen.fetched[broker, place[0]] = seen.fetched.get((broker, place[0]), 0.0) + rates[place]

    def absences(self, subjects: Collection[Subject]) -> list[Consequence]:
        """Return a note for each of these subjects that no present client matches."""
        due = (subject for subject in self._limits if subject in subjects and subject not in self.obstacles)
        absences = map(self._reach.absence, due)
        return [absence for absence in absences if absence]

    def stopped_consumers(self) -> Iterator[Consequence]:
        """Yield the consumers that a large batch would stop."""
        if has_trait(self._cluster, Trait.UNLIMITED_FIRST_BATCH):
            return
        topics = {
            subject: sorted(
                {topic for seen in self._reach.limited(subject, CONSUME_RATE) for topic, _ in seen.assigned}
            )
            for subject in self._with_limit(CONSUME_RATE)
        }
        every = {topic for names in topics.values() for topic in names}
        largest = largest_batches(self._cluster, every, self._deadline) if every else {}
        for subject, names in topics.items():
            limit = self._limits[subject][CONSUME_RATE]
            yield from oversized_batches(subject, limit, self._settings.window_s, names, largest)
