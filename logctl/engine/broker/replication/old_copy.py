"""Recognises a log directory that was restored from an old copy.

While the node catches up with the metadata log, the log shows that this broker has served under a registration which
the directory's own copy of the log lacks. Catching up removes that evidence, so the file `old-copy-checkpoint` in the
folder of the metadata log keeps the result over restarts, until all replicas have been in sync again.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.controller.versions import reports_log_ends
from logctl.engine.log.disk import DiskFault

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.controller.image import Image

_RECOGNISED: Final = b"recognised\n"
_REPORTED: Final = b"reported\n"


class OldCopy:
    """Create it before the metadata log starts, and call `stop_looking` before the broker is unfenced."""

    def __init__(self, metadata: MetadataLog) -> None:
        self._metadata = metadata
        self._stored_end_offset = metadata.log_end
        self._disk, self._path = metadata.log.disk, f"{metadata.log.path}/old-copy-checkpoint"
        self._state = self._disk.read_file(self._path) if self._disk.exists(self._path) else b""
        metadata.listeners.append(self._look)

    def _look(self, old: Image, new: Image, records: list[Any] | None) -> None:
        broker = new.brokers.get(self._metadata.raft.node_id)
        # Only brokers that report their logs flush their registration before they serve.
        has_served = broker is not None and not broker.fenced and reports_log_ends(broker.features)
        # A node that has lost only its metadata log still has its partitions.
        if broker and has_served and 0 < self._stored_end_offset <= broker.epoch:
            self._save(_RECOGNISED)

    def stop_looking(self) -> None:
        """Ignore later registrations, which are this run's own."""
        self._metadata.listeners.remove(self._look)

    @property
    def is_recognised(self) -> bool:
        return bool(self._state)

    def affects(self, *, is_holder: bool) -> bool:
        """Return whether a replica is still as the copy had it. After the reports, a holder has caught up."""
        return self._state == _RECOGNISED or (self.is_recognised and not is_holder)

    def note_serving(self, *, has_caught_up: bool) -> None:
        """Record that the broker has sent its reports, and whether all its replicas have been in sync since."""
        self._save(b"" if has_caught_up else _REPORTED)

    def _save(self, state: bytes) -> None:
        if state == self._state:
            return
        self._state = state
        with suppress(DiskFault):  # the state in memory holds for this run
            if state:
                self._disk.write_file(self._path, state)
            else:
                self._disk.remove(self._path)
