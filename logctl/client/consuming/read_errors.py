"""The errors of reading partitions: losses, and which codes of Fetch and ListOffsets may pass, with their messages."""

from __future__ import annotations

from typing import Final

from logctl.client.routing import refusal
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire import errors

STORAGE_FAULTS: Final = {
    errors.CORRUPT_MESSAGE: "the stored records are damaged, or missing in remote storage",
    errors.KAFKA_STORAGE_ERROR: "the leader cannot read its disk or its remote storage",
}


class UnreadableBatch(OperationFailed):
    """A batch is damaged."""


class OffsetsGone(OperationFailed):
    """Retention has deleted offset `wanted`: the partition begins at `first`."""

    def __init__(self, partition: tuple[str, int], wanted: int, first: int) -> None:
        lost = f"offsets {wanted} to {first - 1} were deleted before they were read"
        super().__init__(f"{partition_text(partition)} begins at offset {first}: {lost}", _repeat_hint(partition))
        self.partition, self.wanted, self.first = partition, wanted, first


class LogTruncated(OperationFailed):
    """The log, which ends at `log_end`, has lost records, as after an unclean election. It diverges from the log that
    was read up to `position` at `offset`, or before unless `is_exact`."""

    def __init__(self, partition: tuple[str, int], position: int, offset: int, log_end: int, *, is_exact: bool) -> None:
        if log_end == position == offset:
            change = f"now ends at offset {log_end}, before the end of the range to read"
        elif log_end == offset:
            change = f"now ends at offset {log_end}, before the read position {position}"
        else:
            at = "at" if is_exact else "at or before"
            change = f"was truncated {at} offset {offset} after it had been read up to offset {position}"
        super().__init__(f"{partition_text(partition)} {change}: records were lost", _repeat_hint(partition))
        self.partition, self.position, self.offset = partition, position, offset


class TopicCreatedAgain(OperationFailed):
    """The offsets that were being read belong to a deleted topic of the same name."""

    def __init__(self, topic: str) -> None:
        super().__init__(
            f"topic {topic} was deleted and created again while it was read",
            f"repeat the command to read the newly created topic {topic}",
        )
        self.topic = topic


def partition_text(partition: tuple[str, int]) -> str:
    return f"partition {partition[1]} of {partition[0]}"


def _repeat_hint(partition: tuple[str, int]) -> str:
    return f"repeat the command to read the records that topic {partition[0]} holds now"


def may_pass(code: int) -> bool:
    """Whether a read is repeated after this error. CORRUPT_MESSAGE is retriable only for producers."""
    return errors.describe(code).retriable and code != errors.CORRUPT_MESSAGE


def read_refusal(partition: tuple[str, int], code: int, offset: int | None = None) -> LogctlError:
    """Faults of the storage name the offset, and the commands that show their cause."""
    topic, subject = partition[0], partition_text(partition)
    if code not in STORAGE_FAULTS:
        return refusal(subject, code, name=topic)
    hint = (
        f"run {Command('cluster health')} to look for storage faults; for a tiered topic, "
        f"{Command(t'tier status {topic}')}"
    )
    return refusal(subject if offset is None else f"{subject}, offset {offset}", code, STORAGE_FAULTS[code], hint)
