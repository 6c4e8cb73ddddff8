"""Writing a recording beside the screen: readings are queued, and a thread compresses and writes them.

What was written is complete up to the last flush, a few seconds ago at most, however the process ends.
"""

from __future__ import annotations

import os
import threading
import time
import zlib
from collections.abc import Callable
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Final

from logctl.admin.listings.units import duration_text, size_text
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.system import shell_words
from logctl.common.system.files import open_descriptor
from logctl.tui.data.collect import Reading
from logctl.tui.recordings.recording import GZIP, ReadingEncoder, header

_FLUSH_EVERY_S: Final = 5.0
_LEVEL: Final = 6


class ReadingRecorder:
    """Writes to a new file that only its owner may read. Raises UsageError where there is a file already, or none can
    be made. `on_failure` is called in the thread when nothing more can be written."""

    def __init__(self, path: Path, cluster: str, on_failure: Callable[[str], object] = lambda sentence: None) -> None:
        self.path = path
        self.readings = 0
        self.size_bytes = 0
        self.failure: OperationFailed | None = None
        self.on_failure = on_failure
        self._file = _create(path)
        self._began_s = time.monotonic()
        self._queue: SimpleQueue[tuple[float, Reading] | None] = SimpleQueue()
        self._encoder = ReadingEncoder()
        self._compressor = zlib.compressobj(_LEVEL, zlib.DEFLATED, GZIP)
        self._thread = threading.Thread(target=self._work, args=(cluster,), name="record", daemon=True)
        self._thread.start()

    def put(self, reading: Reading) -> None:
        """Record a reading; returns at once. From any thread."""
        if self.failure is None:
            self._queue.put((time.time(), reading))

    def close(self) -> None:
        """Write what is queued and end the file."""
        self._queue.put(None)
        self._thread.join()

    @property
    def summary(self) -> str:
        """What became of the recording, as a sentence."""
        if self.failure is not None:
            return self.failure.message
        length = duration_text(int(time.monotonic() - self._began_s) * 1000)
        size = size_text(self.size_bytes)
        replay = shell_words.join(["logctl", "dash", "--replay", str(self.path)])
        return f"recorded {length} in {self.path} ({size}); view the recording with `{replay}`"

    def _work(self, cluster: str) -> None:
        try:
            self._write(self._compressor.compress(header(cluster)) + self._compressor.flush(zlib.Z_SYNC_FLUSH))
            self._record()
            self._write(self._compressor.flush(zlib.Z_FINISH))
        except OSError as error:
            message = f"the dashboard recording stopped because {self.path} cannot be written: {error.strerror}"
            self.failure = OperationFailed(message)
            self.on_failure(self.failure.message)
        finally:
            os.close(self._file)

    def _record(self) -> None:
        flush_s = time.monotonic() + _FLUSH_EVERY_S
        unflushed = False
        while True:
            try:
                queued = self._queue.get(timeout=max(0.0, flush_s - time.monotonic()) if unflushed else None)
            except Empty:
                self._write(self._compressor.flush(zlib.Z_SYNC_FLUSH))
                unflushed = False
                continue
            if queued is None:
                return
            if not unflushed:
                flush_s, unflushed = time.monotonic() + _FLUSH_EVERY_S, True
            self._write(self._compressor.compress(self._encoder.line(*queued)))
            self.readings += 1

    def _write(self, data: bytes) -> None:
        self.size_bytes += len(data)
        while data:
            data = data[os.write(self._file, data) :]


def _create(path: Path) -> int:
    try:
        return open_descriptor(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL)
    except FileExistsError:
        raise UsageError(
            f"{path} already exists", "choose a new file name: a recording never overwrites a file"
        ) from None
    except OSError as error:
        raise UsageError(f"the dashboard recording {path} cannot be created: {error.strerror}") from None
