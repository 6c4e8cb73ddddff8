"""Chooses the final and the interim settings of a restored topic, and has the cluster validate both."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.snapshot import SnapshotRequest, Topic, observe_topics
from logctl.admin.configs.changes import alter_settings
from logctl.admin.configs.closing_marker import marker_of, unmarked
from logctl.admin.configs.inheritance import inherited
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text, size_text
from logctl.admin.restoring.closing import places_of
from logctl.admin.restoring.interim import (
    RECORD_SETTINGS,
    UNLIMITED,
    RecordFacts,
    is_compacting,
    is_expiring,
    limit_of,
    margin_settings,
    needed_settings,
)
from logctl.admin.restoring.read_back import effective_settings
from logctl.admin.restoring.target import creation_defaults
from logctl.admin.topics.changes import CreateTopicArguments, create
from logctl.admin.topics.sizes import topic_sizes
from logctl.admin.topics.topics import TopicSelection
from logctl.client.admin.builds import honour_closed_topics
from logctl.client.admin.configs import Entity, describe_settings
from logctl.client.deadline import now_ms
from logctl.client.description import description_of
from logctl.client.positions import offsets_request
from logctl.client.validation import may_validate
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Declined, LogctlError
from logctl.services.backup.admin.restore_records import PartitionRecords
from logctl.services.backup.model.points import SavedTopic, extents_of
from logctl.services.backup.model.retention import age_and_size, limits_for
from logctl.services.backup.model.selection import SelectedTopic
from logctl.services.backup.model.store import BackupStore
from logctl.tier.names import TOPIC_SWITCH
from logctl.wire import compression
from logctl.wire.closed_topics import SEAL_SETTINGS

_OBJECTIONS: Final = ("INVALID_CONFIG", "POLICY_VIOLATION")
_USUAL_DEFAULTS: Final = {"delete.retention.ms": "86400000"}
"""Assumed where a cluster reports no default, because some such clusters refuse the setting."""


def settings_text(configs: Mapping[str, object]) -> str:
    return ", ".join(f"{name}={value}" for name, value in sorted(configs.items()))


def changes_to(configs: Mapping[str, str]) -> dict[str, str | None]:
    """Return the changes that give a topic these settings, and remove the interim settings of any earlier run."""
    return {**dict.fromkeys(RECORD_SETTINGS), **configs}


def record_facts(
    store: BackupStore, topic: SelectedTopic, values: Mapping[str, str], *, needs_deletion: bool
) -> RecordFacts:
    """Describe the saved records. The index has neither keys nor codecs. If the topic's `values` make those matter,
    each partition's first batch is read, because the records from before a change of the setting come first."""
    saved, time_ms, codecs = topic.saved, now_ms(), set()
    if is_compacting(values) or values.get("compression.type", "producer") != "producer":
        for number in range(len(saved["partitions"])):
            if first := next(PartitionRecords(store, topic, number, lambda damage: None).batches(), None):
                codecs.add(compression.NAMES[first.header.compression])
                needs_deletion = needs_deletion or any(record.key is None for record in first.new_records())
    age_ms, partition_bytes = age_and_size(saved, time_ms)
    ahead_ms = saved["newest_ms"] - time_ms if "newest_ms" in saved else None
    batch_bytes = max((extent["largest_batch_bytes"] for extent in extents_of([saved])), default=0)
    return RecordFacts(age_ms, ahead_ms, partition_bytes, batch_bytes, codecs, needs_deletion)


class SettingsChoice:
    """Chooses the settings of one restore. `shape`: the topic's name, partitions and replication factor.

    `raised_from`: the retention limits that `final` has raised, with their saved values.
    """

    def __init__(self, session: Session, shape: CreateTopicArguments, existing: Topic | None) -> None:
        self._session, self._shape, self._existing, self._name = session, shape, existing, shape["name"]
        self._own = unmarked(existing.configs or {}) if existing else {}
        self._validates = may_validate(session.cluster, session.deadline)
        self._defaults = self._read_defaults()
        self.raised_from: dict[str, str] = {}
        self.warnings: list[Consequence] = []

    def saved_configs(self, saved: SavedTopic) -> dict[str, str]:
        """Return the topic's saved settings, with those defaults of its source that may differ in this cluster."""
        stays = {} if self._validates else self._own  # such a cluster may refuse to unset a setting
        effective = saved["effective"].items()
        configs = {name: value for name, value in effective if self._defaults.get(name) != value or name in stays}
        if seal := marker_of(saved["configs"]):
            self.warnings.append(
                warning(
                    "saved-while-sealed",
                    f"an earlier release saved the source of topic {self._name} while it was sealed, so the point "
                    f"lacks its {' and '.join(seal.own)}; give the values with --config, or choose an earlier --point",
                    topic=self._name,
                )
            )
        return configs | unmarked(saved["configs"])

    def final(self, saved: SavedTopic, configs: Mapping[str, str], given: Collection[str]) -> dict[str, str]:
        """Return the settings with a retention that keeps the records, except for the limits that are `given`.
        Raises the cluster's refusal."""
        values, figures = {**self._defaults, **configs}, age_and_size(saved, now_ms())
        for is_tight in (False, True):
            limits = limits_for(*figures, values, is_tight=is_tight)
            raised = {name: str(value) for name, value in limits.items() if name not in given}
            if not (error := self._refusal({**configs, **raised})):
                break
        self.raised_from = {name: values[name] for name in raised}
        if error and error.kafka_name == "INVALID_REPLICATION_FACTOR":
            brokers = len(self._session.cluster.brokers)
            raise Declined(
                f"topic {self._name} cannot get {self._shape['replication_factor']} replicas: {error.message}",
                f"add brokers, or repeat the command with --replication-factor {brokers}",
            )
        if error:
            if error.kafka_name in _OBJECTIONS:
                replacing = Command("backup restore --config NAME=VALUE")
                error.hint = f"replace a saved setting with {replacing}, or drop it with --config NAME="
                if configs.get(TOPIC_SWITCH) == "true" and not self._refusal({**configs, TOPIC_SWITCH: "false"}):
                    error.hint = (
                        f"the topic was tiered: give the brokers a remote store, or add --config {TOPIC_SWITCH}="
                    )
            if raised and not self._refusal(configs):
                error.hint = f"the oldest records need {settings_text(raised)}; {_without_oldest(self.raised_from)}"
            raise error
        self.warnings += [self._limit_warning(name, values[name], raised.get(name)) for name in limits]
        return {**configs, **raised}

    def interim(
        self,
        store: BackupStore,
        topic: SelectedTopic,
        final: Mapping[str, str],
        *,
        trims: bool,
        lacks_keys: bool = False,
    ) -> dict[str, str]:
        """Return the settings that the records need, and the margins that the cluster has validated. Raises the
        cluster's refusal of a needed setting, or of the change that takes the setting back."""
        values = {**self._defaults, **final}
        # A replaced topic's records may lack keys, but some hosted clusters never change `delete` to `compact,delete`.
        needs_deletion = lacks_keys or (trims and (self._validates or not is_expiring(values)))
        facts = record_facts(store, topic, values, needs_deletion=needs_deletion)
        interim = needed_settings(facts, values) | ({"cleanup.policy": "delete"} if lacks_keys else {})
        if interim and (error := self._refusal({**final, **interim})):
            error.hint = (
                f"topic {self._name} needs {settings_text(interim)} while its records are written; "
                "ask the cluster's administrator to allow that, or restore into another cluster"
            )
            raise error
        margins = margin_settings(facts, values) if self._validates else {}
        margins = {
            name: value for name, value in self._seal_covers(values, final).items() if name not in interim
        } | margins
        if denial := _change_denial(self._session, self._name, interim | margins):
            if not interim:
                return {}
            denial.hint = _needs_right(self._name, interim)
            raise denial
        for name, value in margins.items():
            if not self._refusal({**final, **interim, name: value}):
                interim[name] = value
        return interim

    def _seal_covers(self, values: Mapping[str, str], final: Mapping[str, str]) -> dict[str, str]:
        """Return the inherited values of a seal's settings, which the restore sets and later removes.

        A broker of Apache Kafka that restarts can give a new topic the settings of a deleted topic of the same name,
        unless the metadata log has later records for them. The deleted topic's last settings may have been a seal."""
        cluster, deadline = self._session.cluster, self._session.deadline
        is_standard = description_of(cluster, deadline).is_standard
        if not (self._validates and is_standard) or honour_closed_topics(cluster, deadline):
            return {}
        return {name: values[name] for name in SEAL_SETTINGS if name in values and name not in final}

    def _limit_warning(self, name: str, limit: str, raised: str | None) -> Consequence:
        message = f"{name}={limit} would delete restored records of topic {self._name} at once"
        if raised is None:
            return warning("restored-records-expire", message, topic=self._name, setting=name)
        shown = duration_text(int(raised)) if name == "retention.ms" else size_text(int(raised))
        message += f", so the topic gets {name}={raised} ({shown})"
        advice = f"when the old records may go, run {Command(t'config set --topic {self._name} {name}={limit}')}"
        return warning("restore-raises-retention", message, advice, topic=self._name, setting=name, value=raised)

    def _refusal(self, configs: Mapping[str, str]) -> LogctlError | None:
        """Return the cluster's objection to the request that gives the topic these settings."""
        session = self._session
        session.deadline.renew()
        if not self._existing:
            return _first(create(session, {**self._shape, "configs": dict(configs)}, True).values())
        changes = {name: value for name, value in changes_to(configs).items() if value != self._own.get(name)}
        return _change_refusal(session, self._name, changes)

    def _read_defaults(self) -> dict[str, str]:
        """Return the values that the topic inherits in this cluster, as far as they are reported."""
        cluster, deadline = self._session.cluster, self._session.deadline
        # An existing topic may not show the default behind its own value, so a creation is validated in any case.
        name = _trial_name(self._name) if self._existing else self._name
        defaults = _USUAL_DEFAULTS | creation_defaults(cluster, {**self._shape, "name": name}, deadline)
        for entry in describe_settings(cluster, Entity("topic", self._name), deadline) if self._existing else ():
            if value := inherited(entry) if entry.is_set else entry.value:
                defaults[entry.name] = value
        return defaults


def check_seal_right(session: Session, name: str) -> None:
    """Raise AccessDenied if the user may not seal a topic that is to be replaced."""
    if denial := _change_denial(session, name, SEAL_SETTINGS):
        denial.hint = "--replace needs alter-configs on the topic; get that right, or restore a copy with --as NAME"
        raise denial


def comeback_warnings(session: Session, names: Iterable[str]) -> list[Consequence]:
    """Return a warning for each existing topic that this cluster would not take back whole after its deletion."""
    warnings: list[Consequence] = []
    with suppress(LogctlError):
        wants = SnapshotRequest(tuple(names), configs=True)
        for topic in observe_topics(session.cluster, wants, session.deadline).topics.values():
            with suppress(LogctlError):
                warnings += (
                    warning("comeback-doubtful", text, topic=topic.name) for text in _obstacles(session, topic)
                )
    return warnings


def _obstacles(session: Session, topic: Topic) -> Iterator[str]:
    name, own = topic.name, unmarked(topic.configs or {})
    values = unmarked(effective_settings(session.cluster, name, session.deadline))
    facts = _present_facts(session, topic, values)
    limits = limits_for(facts.age_ms, facts.partition_bytes, values, is_tight=True)
    raised = {setting: str(value) for setting, value in limits.items()}
    needed = raised | needed_settings(facts, values)
    if not may_validate(session.cluster, session.deadline):
        if needed:
            yield f"topic {name} can come back whole only if this cluster accepts {settings_text(needed)}"
    elif error := _creation_refusal(session, topic, own):
        yield f"topic {name} could not come back with its present settings: {error.message}"
    elif needed and (error := _creation_refusal(session, topic, own | needed)):
        advice = f"; {_without_oldest({setting: values[setting] for setting in raised})}" if raised else ""
        yield (
            f"topic {name} could not come back whole, because its records need {settings_text(needed)}: "
            f"{error.message}{advice}"
        )
    elif _change_denial(session, name, interim := needed_settings(facts, values)):
        yield f"you could not undo this deletion: {_needs_right(name, interim)}"


def _present_facts(session: Session, topic: Topic, values: Mapping[str, str]) -> RecordFacts:
    """Estimate the facts from each partition's first timestamp, and from the average size of the partitions."""
    cluster, deadline, places = session.cluster, session.deadline, dict.fromkeys(places_of(topic), 0)
    led = cluster.by_leader(places).items()
    requests = {node: offsets_request(own, places, False, deadline) for node, own in led if node >= 0}
    answers = cluster.scatter(requests, deadline).answers.values()
    firsts = (partition for answer in answers for entry in answer.topics for partition in entry.partitions)
    ages_ms, size_bytes = [now_ms() - first.timestamp for first in firsts if first.timestamp > 0], 0
    if limit_of(values, "retention.bytes") < UNLIMITED:
        with suppress(LogctlError):
            sizes = topic_sizes(cluster, TopicSelection((topic.name,)), deadline).topics
            size_bytes = sum(size.total_bytes or 0 for size in sizes) // len(places)
    return RecordFacts(max(ages_ms, default=0), None, size_bytes, batch_bytes=1 if ages_ms else 0)


def _creation_refusal(session: Session, topic: Topic, configs: Mapping[str, str]) -> LogctlError | None:
    """Return the objection to creating an existing topic again with these settings. The creation can be validated only
    under another name. If the cluster refuses that name, a change of the topic's settings is validated."""
    name, factor = _trial_name(topic.name), topic.replication_factor or None
    trial = CreateTopicArguments(name=name, partitions=1, replication_factor=factor, configs={}, assignment=[])
    error = _first(create(session, {**trial, "configs": dict(configs)}, True).values()) if configs else None
    if error and _first(create(session, trial, True).values()):
        return _change_refusal(session, topic.name, configs)
    if error:
        error.message = error.message.replace(name, topic.name)
    return error


def _change_refusal(session: Session, name: str, changes: Mapping[str, str | None]) -> LogctlError | None:
    if not changes:
        return None
    refusals = alter_settings(session.cluster, {Entity("topic", name): changes}, session.deadline, True)
    return _first(error for error in refusals.values() if not isinstance(error, AccessDenied))


def _change_denial(session: Session, name: str, configs: Mapping[str, str]) -> LogctlError | None:
    """Return the error if the user may not change these settings of a topic, which need not exist yet."""
    if not configs or not may_validate(session.cluster, session.deadline):
        return None
    refusals = alter_settings(session.cluster, {Entity("topic", name): configs}, session.deadline, True)
    return _first(error for error in refusals.values() if isinstance(error, AccessDenied))


def _needs_right(name: str, interim: Mapping[str, str]) -> str:
    return (
        f"topic {name} needs {settings_text(interim)} while its records are written, and the change back needs "
        f"alter-configs on the topic; get that right, or keep the values: run {Command('backup restore')} with "
        f"--topic {name} {_config_options(interim)}"
    )


def _config_options(configs: Mapping[str, str]) -> str:
    return " ".join(f"--config {name}={value}" for name, value in configs.items())


def _without_oldest(limits: Mapping[str, str]) -> str:
    options = _config_options(limits)
    return f"{Command('backup restore')} with {options} restores the topic, and lets the oldest records expire"


def _trial_name(name: str) -> str:
    return f"{name[:240]}-defaults"


def _first(errors: Iterable[LogctlError | None]) -> LogctlError | None:
    return next(filter(None, errors), None)
