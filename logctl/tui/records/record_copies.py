"""What leaves the browser: JSON lines for the clipboard or a file, and copies of a record in a topic."""

from __future__ import annotations

import os
from collections.abc import Callable, Generator, Iterable
from typing import TYPE_CHECKING, Final

from logctl.admin.changes.executor import Event, Verified
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource
from logctl.admin.records.browse import TopicScan, read_record
from logctl.admin.records.copies import write_copy
from logctl.admin.records.text import as_json
from logctl.admin.runner import Answer, ChangeRun, refuse
from logctl.errors import Declined, OperationFailed, UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.records.browse import BrowsedRecord
    from logctl.admin.records.masks import Masked

COPIED_BYTES_MAX: Final = 1 << 20
"""Terminals take no more from a program for the clipboard."""


def json_lines(topic: str, records: Iterable[BrowsedRecord]) -> str:
    """For the clipboard. Raises UsageError for records that are too large for it."""
    chosen = list(records)
    if any(one.is_cut for one in chosen) or sum(one.size_bytes for one in chosen) > COPIED_BYTES_MAX:
        raise UsageError(
            "the selected records are too large for the clipboard", "press e to export the records to a file"
        )
    return b"".join(as_json(topic, one.partition, one.record) for one in chosen).decode()


def export(
    path: str,
    topic: str,
    records: Iterable[BrowsedRecord],
    whole: Callable[[BrowsedRecord], BrowsedRecord],
    *,
    replace: bool,
) -> int:
    """Write records to a file as JSON lines, which `record produce --json` reads; answers how many. The file gets its
    name when all is written. Raises UsageError where one exists and is not to be replaced."""
    place = os.path.expanduser(path)
    if os.path.lexists(place) and not replace:
        raise UsageError(f"the export file {path} already exists")
    partial = f"{place}.{os.getpid()}.part"
    count = 0
    try:
        descriptor = os.open(partial, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600)
        try:
            with open(descriptor, "wb") as file:
                for one in records:
                    file.write(as_json(topic, one.partition, whole(one).record))
                    count += 1
            _name(partial, place, replace=replace)
        finally:
            if os.path.lexists(partial):
                os.unlink(partial)
    except FileExistsError:
        raise UsageError(f"the export file {path} already exists") from None
    except OSError as error:
        raise UsageError(f"{path} cannot be written: {(error.strerror or str(error)).lower()}") from None
    return count


def _name(partial: str, place: str, *, replace: bool) -> None:
    if replace:
        os.replace(partial, place)
    else:
        os.link(partial, place)  # fails where a file has come meanwhile


class CopyTarget:
    """Where a copy goes: TOPIC, where the key decides on the partition, or TOPIC:PARTITION."""

    def __init__(self, text: str) -> None:
        """Raises UsageError."""
        from logctl.client.names import check_name

        self.topic, colon, number = text.strip().partition(":")
        check_name(self.topic)
        if colon and not (number.isascii() and number.isdigit()):
            raise UsageError(f"{number!r} is not a partition number", "write TOPIC or TOPIC:PARTITION")
        self.partition = int(number) if colon else None


class CopyRun(ChangeRun):
    """Writes a copy of a record. Records that are written are no changes that the journal keeps, but what the context
    asks for is asked for here too."""

    def __init__(self, session: Session, topic: str, one: BrowsedRecord, target: CopyTarget, masked: Masked | None):
        session.cluster.refresh(session.deadline)
        sentence = f"write a copy of {topic} {one.partition}:{one.record.offset} to topic {target.topic}"
        sentence += "" if target.partition is None else f", partition {target.partition}"
        steps = (Step("record.produce", sentence, {}),)
        super().__init__(session, Plan(sentence, steps=steps, cluster_id=session.cluster.cluster_id))
        scan = TopicScan(session.cluster, topic, session.deadline)
        self._record = read_record(scan, one.partition, one.record.offset)
        self._target = target
        if masked is not None and masked(self._record.record) != self._record.record:
            raise Declined("the record cannot be copied: the copy would reveal masked data")

    def rehearse(self) -> None:
        """See that the topic exists. Raises OperationFailed."""
        self.session.cluster.refresh(self.session.deadline, [self._target.topic])
        if not any(topic == self._target.topic for topic, _ in self.session.cluster.leaders):
            raise OperationFailed(f"there is no topic {self._target.topic}")

    def events(self, answer: Answer) -> Generator[Event, None, None]:
        """Write the copy, with a new timestamp, and say where it is."""
        refuse(self.ruling(answer._replace(can_ask=False)))
        session, target = self.session, self._target
        place = write_copy(session.cluster, self._record, target.topic, target.partition, session.deadline)
        yield Verified(Change(Resource("record", f"{target.topic} {place[0]}:{place[1]}"), None, {}), {})
