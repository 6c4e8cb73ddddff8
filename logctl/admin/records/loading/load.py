"""Sends the records of an input. Records that were not checked beforehand are checked before they are sent."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence
from logctl.admin.listings.wording import counted
from logctl.admin.records.loading.checks import LoadChecks
from logctl.admin.records.loading.key_routing import KeyRouter
from logctl.admin.records.origins import original_of
from logctl.admin.records.text import LineRun, Records
from logctl.client.deadline import Deadline
from logctl.client.producing.lanes import record_bytes
from logctl.client.producing.producer import Producer, Tally
from logctl.common.errors import LogctlError, OperationFailed, PartialFailure
from logctl.wire.records import Record

_FIRST_BYTES: Final = 16 << 20
_RECORD_OVERHEAD_BYTES: Final = 200
_FIRST_S: Final = 3.0
"""The first records are those of so many bytes or of this time, unless the input pauses or ends."""
_FIRST_PATIENCE_S: Final = 0.2
_TOMBSTONE_PATIENCE_S: Final = 1.0
"""Held tombstones wait so long for more input, because each search for keys reads the whole topic."""


class Load:
    """`checks`: None if the whole input was checked. `decide` gets the findings of the checks, and raises Declined; the
    methods then raise it too, and the refused records are dropped."""

    def __init__(
        self,
        producer: Producer,
        router: KeyRouter,
        partition: int | None,
        checks: LoadChecks | None,
        decide: Callable[[Sequence[Consequence]], object],
    ) -> None:
        self._producer, self._router, self._partition = producer, router, partition
        self._checks, self._decide = checks, decide
        self._unchecked: list[Records] = []
        self._unchecked_bytes = 0
        self._first_time: Deadline | None = None
        self._has_begun = False

    @property
    def patience_s(self) -> float:
        """How long the input may be silent before `pause` is due."""
        return _FIRST_PATIENCE_S if self._unchecked else _TOMBSTONE_PATIENCE_S if self._router.is_holding else 0.0

    def take(self, records: Records) -> None:
        """Send the next records, or hold them for the checks."""
        if self._checks is None:
            self._route(records)
            return
        self._checks.see(records)
        self._unchecked.append(records)
        if not (self._has_begun or isinstance(records, LineRun)):
            self._first_time = self._first_time or Deadline(_FIRST_S)
            self._unchecked_bytes += sum(record_bytes(parsed.record) + _RECORD_OVERHEAD_BYTES for parsed, _ in records)
            if self._unchecked_bytes < _FIRST_BYTES and not self._first_time.expired:
                return
        self._check(is_whole=False)

    def pause(self) -> None:
        """Send all held records, and wait for their acknowledgement."""
        self._check(is_whole=False)
        self._router.release()
        self._producer.flush()

    def end(self) -> None:
        """Hand the held records to the producer. Call this also after an error of the input or a refusal."""
        try:
            self._check(is_whole=True)
        finally:
            self._router.release()

    def report(self) -> None:
        self._router.report()

    def _check(self, *, is_whole: bool) -> None:
        pieces, self._unchecked = self._unchecked, []
        if pieces and self._checks is not None:
            self._has_begun = True
            if findings := self._checks.findings(is_whole=is_whole):
                self._decide(findings)
        for records in pieces:
            self._route(records)

    def _route(self, records: Records) -> None:
        if isinstance(records, LineRun):
            self._router.add_run(records, self._partition)
            return
        for parsed, line in records:
            (record, named), partition = parsed, self._partition
            is_own = record.headers and getattr(parsed, "source_topic", "") == self._producer.topic
            if partition is None and is_own and original_of(Record(0, 0, None, record.value, record.headers)):
                partition = named  # only in one partition does a correction certainly follow its dead letter
            self._router.add(record, line, partition, named)


def stopped_by(refusal: LogctlError, tally: Tally) -> LogctlError:
    """Return the error of a load whose later records were refused."""
    if not tally.acknowledged:
        return refusal
    message = f"the load stopped after the first {counted(tally.acknowledged, 'record')} of the input"
    hint = "; ".join(filter(None, ("leave the written records out of the next load", refusal.hint)))
    return PartialFailure(message, [refusal.message], hint)


def raise_failures(tally: Tally) -> None:
    """Raise if the brokers have refused records."""
    if not tally.failed:
        return
    more = [] if tally.failed <= len(tally.failures) else ["..."]
    if tally.acknowledged:
        raise PartialFailure(
            f"{tally.failed:,} of {tally.taken:,} records were refused and not produced", tally.failures + more
        )
    raise OperationFailed("; ".join(tally.failures[:3] + more))
