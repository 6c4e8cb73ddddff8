"""The free space of a log directory, and whether the directory accepts producers' records.

A directory is *full* while less than a headroom is free on its volume. The headroom is left for everything but
producers' records: the metadata log, internal topics, transaction markers, checkpoints and compaction. Another program
can take the headroom, so the directory also has a reserve file (`common/reserve_file.py`).

An append only subtracts its size from `credit_bytes`. The volume is measured when the credit is used up, and from time
to time (`space_watch.py`). The credit is a small part of the headroom, so several directories can share a volume.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.controller.names import INTERNAL_TOPICS
from logctl.engine.log.disk import DiskFault
from logctl.tier.names import METADATA_TOPIC

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.log_dirs import LogDir

_PARTS_OF_VOLUME: Final = 16
"""The headroom and the reserve file each take at most one such part."""
_HEADROOM_BYTES: Final = 128 << 20
_RESERVE_BYTES: Final = 32 << 20
_SMALL_RESERVE_BYTES: Final = 4 << 20
_AMPLE_BYTES: Final = 16 << 30
"""With so much free space, the small reserve file is enough."""
_SCARCE_BYTES: Final = 1 << 30
"""With less free space, a node that has only just started creates the reserve file too."""
_CREDIT_BYTES: Final = 2 << 20


class UnlimitedSpace:
    """The space of a replica that accepts records in a full directory too."""

    def __init__(self) -> None:
        self.is_full = False
        self.credit_bytes = 0
        """What may be appended before the next `measure`; not positive in a full directory."""
        self.catch_up_bytes = 0
        """What in-sync followers may still copy into a full directory."""

    def measure(self, pending_bytes: int = 0) -> None:
        self.credit_bytes = _CREDIT_BYTES


UNLIMITED: Final = UnlimitedSpace()


class DiskSpace(UnlimitedSpace):
    """The space of one log directory, as of the last measurement."""

    def __init__(self, directory: LogDir) -> None:
        super().__init__()
        self._directory = directory
        self._margin_bytes = 0
        """What a full directory needs beyond the headroom, so that the next batch does not fill it again."""
        self.size_bytes = 0
        self.missing_bytes = 0
        """What must be freed before a full directory accepts records again. Blocks reserved for root are left out."""

    def for_topic(self, topic: str) -> UnlimitedSpace:
        """Return the space that limits the topic's replicas in this directory."""
        return UNLIMITED if topic in INTERNAL_TOPICS or topic == METADATA_TOPIC else self

    @property
    def reserved_bytes(self) -> int:
        return self._directory.disk.reserved_bytes(self._directory.path)

    @property
    def shortage(self) -> str:
        """Why a full directory refuses records."""
        if self.missing_bytes <= 0:
            return "the free space is too small for the records, or a disk quota is reached"
        return f"the volume is full, and at least {-(-self.missing_bytes >> 20)} MiB must be freed"

    def measure(self, pending_bytes: int = 0, *, creates_reserve: bool = False) -> None:
        """Refill the reserve file, and decide whether the directory is full. `pending_bytes` are about to be written.
        `creates_reserve`: also on a volume whose space is not scarce."""
        directory = self._directory
        try:
            self.size_bytes, free_bytes = directory.disk.space(directory.path)
        except DiskFault:  # the next write reports the fault
            self.size_bytes = free_bytes = 0
        part_bytes, reserved_bytes = self.size_bytes // _PARTS_OF_VOLUME, self.reserved_bytes
        headroom_bytes = min(part_bytes, _HEADROOM_BYTES)
        wanted_bytes = min(part_bytes, _SMALL_RESERVE_BYTES if free_bytes >= _AMPLE_BYTES else _RESERVE_BYTES)
        lacking_bytes = max(wanted_bytes - reserved_bytes, 0)
        refills = lacking_bytes and free_bytes and (creates_reserve or reserved_bytes or free_bytes < _SCARCE_BYTES)
        is_refused = bool(refills) and self._is_refill_refused(reserved_bytes + min(lacking_bytes, free_bytes))
        spare_bytes = free_bytes - lacking_bytes - headroom_bytes if self.size_bytes else 0
        if not self.is_full:
            self.catch_up_bytes = (reserved_bytes if is_refused else reserved_bytes + free_bytes) // 3
            self._margin_bytes = max(headroom_bytes // 4, pending_bytes)
        self.missing_bytes = min(self._margin_bytes, self.size_bytes // 4) - spare_bytes
        is_short = self.missing_bytes > 0 if self.is_full else spare_bytes < min(pending_bytes, self.size_bytes)
        self.is_full = is_refused or is_short
        self.credit_bytes = 0 if self.is_full else min(headroom_bytes // 8, _CREDIT_BYTES) or _CREDIT_BYTES

    def _is_refill_refused(self, size_bytes: int) -> bool:
        """Grow the reserve file, and return whether space was lacking. A disk quota shows only in this way."""
        try:
            self._directory.check_mounted()
            self._directory.disk.fill_reserve(self._directory.path, size_bytes)
        except DiskFault as fault:
            return fault.is_full
        return False
