"""The errors of partitions in responses to Fetch and ListOffsets: which may pass, and their messages."""

from __future__ import annotations

from typing import Final

from logctl.client.routing import refusal
from logctl.common.errors import LogctlError
from logctl.wire import errors

STORAGE_FAULTS: Final = {
    errors.CORRUPT_MESSAGE: "the stored records are damaged, or missing in remote storage",
    errors.KAFKA_STORAGE_ERROR: "the leader cannot read its disk or its remote storage",
}


def may_pass(code: int) -> bool:
    """Whether a read is repeated after this error. CORRUPT_MESSAGE is retriable only for producers."""
    return errors.describe(code).retriable and code != errors.CORRUPT_MESSAGE


def read_refusal(partition: tuple[str, int], code: int, offset: int | None = None) -> LogctlError:
    """Faults of the storage name the offset, and the commands that show their cause."""
    topic, number = partition
    subject = f"partition {number} of {topic}"
    if code not in STORAGE_FAULTS:
        return refusal(subject, code)
    hint = f"run `logctl cluster health` to look for storage faults; for a tiered topic, `logctl tier status {topic}`"
    return refusal(subject if offset is None else f"{subject}, offset {offset}", code, STORAGE_FAULTS[code], hint)
