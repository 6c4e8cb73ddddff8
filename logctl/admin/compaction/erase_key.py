"""Plans the erasure of a key, and refuses the topics from which it cannot be erased. See `erasure.py`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.operation import Operation, Plan, Risk, SimpleOperation, Step
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.compaction.compaction import CompactNow
from logctl.admin.compaction.erasure import (
    ProofArguments,
    TombstoneArguments,
    prove_erasure,
    settings_of,
    write_tombstones,
)
from logctl.admin.compaction.erasure_report import service_findings
from logctl.admin.compaction.key_search import KeySearchResult, key_bytes, key_test, search_replicas
from logctl.admin.compaction.replicas import partitions_text
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text
from logctl.common.advice import Command
from logctl.common.errors import NotFound, OperationFailed
from logctl.security.secrets import Secret

_LAG: Final = "min.compaction.lag.ms"


class EraseKey(NamedTuple):
    """Erase the key's values from all replicas. `if_exists`: accept a key of which the topic has no record."""

    topic: str
    key: Secret
    key_format: str
    if_exists: bool = False

    def check(self) -> None:
        """Raise UsageError for a key that does not have its format."""
        key_bytes(self.key, self.key_format)

    def resolve(self, session: Session) -> Operation:
        """Search the replicas. Raises OperationFailed, before any change, where the values cannot be erased."""
        whole = CompactNow((self.topic,), waits=True).resolve(session)
        refuse_topic(self.topic, settings_of(session, self.topic))
        found = search_replicas(session, self.topic, key_test(session, self.key, self.key_format))
        numbers = sorted({replica.partition for replica, records in found.replicas.items() if records.values})
        is_known = numbers or found.unread or any(records.has_tombstone for records in found.replicas.values())
        if not (is_known or self.if_exists):
            raise NotFound(
                f"no replica of topic {self.topic} has a record of this key, read as {self.key_format}",
                "check the key and --key-format; if the key is right, --if-exists accepts that it is absent",
            )
        trigger = self._trigger(session, found, numbers) if numbers else whole

        def plan(snapshot: Snapshot) -> Plan:
            compacting = trigger.plan(snapshot)
            if not numbers:
                compacting = compacting._replace(steps=(), consequences=())
            return self._plan(compacting, found)

        return SimpleOperation(trigger.wants(), plan)

    def _trigger(self, session: Session, found: KeySearchResult, numbers: Sequence[int]) -> Operation:
        """Return the compaction of the partitions. A repeated tombstone closes their segments, unless a service fills
        the topic and would stop at that record; the topic then has the service's own tombstone, and gets a marker."""
        is_uncovered = any(records.uncovered for records in found.replicas.values())
        for finding in service_findings(session, "tombstones", self._proof()):
            if finding.kind == "unknown":
                session.front_end.warn(f"{finding.message}; a mirror that fills the topic stops at a tombstone")
            elif is_uncovered:
                raise OperationFailed(finding.message, finding.advice)
            else:
                return CompactNow((self.topic,), tuple(numbers), waits=True, closes_segments=True).resolve(session)
        keys = {(replica.partition, key) for replica, records in found.replicas.items() for key in records.encodings}
        tombstones = [(number, Secret(key.hex())) for number, key in sorted(keys)]
        return CompactNow((self.topic,), tuple(numbers), waits=True, tombstones=tombstones).resolve(session)

    def _proof(self) -> Step:
        arguments = ProofArguments(topic=self.topic, key=self.key, key_format=self.key_format)
        return Step(prove_erasure.name, f"search every replica of topic {self.topic} for the key", arguments)

    def _plan(self, compacting: Plan, found: KeySearchResult) -> Plan:
        uncovered = {
            (replica.partition, key) for replica, records in found.replicas.items() for key in records.uncovered
        }
        steps = list(compacting.steps)
        if uncovered:
            keys = [(number, Secret(key.hex())) for number, key in sorted(uncovered)]
            where = partitions_text(sorted({number for number, _ in uncovered}))
            sentence = f"delete the key with a tombstone in {where} of topic {self.topic}"
            arguments = TombstoneArguments(topic=self.topic, keys=keys)
            steps.insert(0, Step(write_tombstones.name, sentence, arguments, Risk.DESTRUCTIVE))
        steps.append(self._proof())
        # The reachable replicas lose the key at once; the last step fails for the others.
        plan = compacting.allowing("replicas-uncompacted")
        return plan._replace(title=f"erase a key from topic {self.topic}", steps=tuple(steps))


def refuse_topic(topic: str, settings: Mapping[str, str]) -> None:
    """Raise OperationFailed for a compacted topic from which a tombstone and a compaction do not erase a key now."""
    if "true" in (settings.get("remote.storage.enable"), settings.get("confluent.tier.enable")):
        raise OperationFailed(
            f"topic {topic} uses tiered storage, whose segments cannot be checked for the key",
            f"copy the other records to a new topic with {Command('record copy')}, and delete this topic",
        )
    if lag_ms := int(settings.get(_LAG, "0")):
        raise OperationFailed(
            f"topic {topic} keeps a deleted key's values for at least {duration_text(lag_ms)} ({_LAG})",
            f"run {Command(t'config set --topic {topic} {_LAG}=0')}, erase the key, and undo that change",
        )
