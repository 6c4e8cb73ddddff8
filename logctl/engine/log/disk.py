"""The interface between the log and the operating system; the log uses no other.

`Disk` and `File` are the protocols; `RealDisk` uses the kernel, `simulation/disk.py` a seeded model that loses and
tears what was not synced. Every failure is a DiskFault with the path.

The log relies on this, and nothing more: bytes written to a file are durable after `sync` of that file returned; a file
created, renamed or removed is so durably after `sync_dir` of its directory returned; `write_file` with `durable`
replaces a file as a whole or not at all. A file stays readable through an open `File` after it was renamed or removed,
and its descriptor is closed with the last reference to the `File`: so slices handed to senders and flushes in another
thread keep what they use. A DiskFault that is kept must be `detached`, because its traceback refers to files too.

On a full volume, a write takes its space from the reserve file of its log directory (`common/reserve_file.py`), and
removed segments are closed whatever still refers to them (`OpenFiles.close_removed`).
"""

from __future__ import annotations

import errno
import fcntl
import mmap
import os
import re
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, suppress
from functools import cache, partial
from threading import Lock
from typing import Any, Protocol

from logctl.common.errors import LogctlError
from logctl.common.reserve_file import NO_SPACE, fill_reserve, reserved_bytes, with_reserve
from logctl.common.system.fsync import fsync
from logctl.common.system.private_folders import make_log_directory

Buffer = bytes | bytearray | memoryview

_BUFFERS_PER_CALL = 1000  # the kernel takes 1,024 at once
_READ_BYTES = 64 << 10
_ALIGNED_BUFFER_BYTES = 256 << 10
BLOCK_BYTES = 4096
_NOT_WRITABLE = (errno.EROFS, errno.EPERM, errno.EACCES)
CLEANED = ".cleaned"
"""The suffix of the output of compaction, which gets no space from the reserve file: a segment would take all of it."""


class DiskFault(LogctlError):
    """An operation on a disk failed. `code` is an errno value, `path` the file or directory."""

    def __init__(self, operation: str, path: str, code: int, hint: str = "", reason: str = "") -> None:
        super().__init__(f"{operation} {path} failed: {reason or os.strerror(code)}", hint or _HINTS.get(code, ""))
        self.operation = operation
        self.path = path
        self.code = code
        self._reason = reason

    def detached(self) -> DiskFault:
        """Return a copy without the traceback, whose frames would keep files open after their removal."""
        return DiskFault(self.operation, self.path, self.code, self.hint, self._reason)

    @property
    def is_full(self) -> bool:
        return self.code in NO_SPACE

    @property
    def lacks_descriptors(self) -> bool:
        return self.code in (errno.EMFILE, errno.ENFILE)

    @property
    def is_refusal(self) -> bool:
        """Whether the kernel has declined the operation for a reason outside the disk: what is stored is intact, and
        the operation can succeed once the operator has removed the cause."""
        return self.is_full or self.lacks_descriptors or self.code in _NOT_WRITABLE


_HINTS = {
    errno.ENOSPC: "Free up space on the file system, or enlarge the volume",
    errno.EDQUOT: "Raise the disk quota of the node's user",
    errno.EIO: "The disk reports I/O errors: check the kernel log, and copy the disk's files while they can be read",
    errno.EACCES: "Give the user that runs the node read and write access to the node's log directories",
    errno.EROFS: "The file system is mounted read-only, often after an error: look at the kernel's messages",
    errno.EPERM: "Check that the log directory and its files are not immutable (lsattr)",
    errno.EMFILE: "Raise the limit of open files (ulimit -n)",
    errno.ENFILE: "Raise the machine's limit of open files (fs.file-max)",
}


class File(Protocol):
    """An open file. Positions and lengths in bytes."""

    @property
    def path(self) -> str: ...
    def pread(self, length: int, position: int) -> bytes: ...
    def pread_into(self, buffer: bytearray | memoryview, position: int) -> int: ...
    def pwritev(self, buffers: Sequence[Buffer], position: int) -> None:
        """Write all of it, or raise; after a DiskFault any prefix may have been written."""

    def sync(self) -> None: ...
    def drop_cache(self) -> None:
        """Make later reads come from the disk. After a failed flush the kernel still shows the pages that it could not
        write, and a second flush succeeds without writing them."""

    def truncate(self, length: int) -> None: ...
    def size(self) -> int: ...
    def is_at_path(self) -> bool:
        """Return whether `path` still names this file."""

    def fileno(self) -> int: ...
    def send_to(self, sock: Any, position: int, length: int) -> int:
        """Send at most so much of it to a socket; how much it took. Raises OSError, BlockingIOError."""

    def close(self) -> None: ...


class Disk(Protocol):
    """A tree of directories and files. Paths are strings with `/` between the parts."""

    def open(self, path: str, create: bool = False) -> File: ...
    def open_direct(self, path: str) -> File:
        """Open an existing file only for writes of whole blocks, each of which is followed by `sync`.
        The file's first block may be overwritten with zeros."""

    def mkdirs(self, path: str) -> None: ...
    def listdir(self, path: str) -> list[str]: ...
    def rename(self, source: str, target: str) -> None: ...
    def remove(self, path: str) -> None: ...
    def remove_dir(self, path: str) -> None: ...
    def exists(self, path: str) -> bool: ...
    def file_size(self, path: str) -> int: ...
    def modified_ms(self, path: str) -> int: ...
    def space(self, path: str) -> tuple[int, int]:
        """(size, free) of the volume that a path lies on, in bytes."""

    def reserved_bytes(self, log_dir: str) -> int: ...
    def fill_reserve(self, log_dir: str, size_bytes: int) -> None: ...
    def read_file(self, path: str) -> bytes: ...
    def write_file(self, path: str, data: bytes, durable: bool = True) -> None:
        """Replace the file as a whole. Without `durable` a power failure may leave it old, new, empty or torn."""

    def sync_dir(self, path: str) -> None: ...
    def lock(self, path: str) -> File | None:
        """Hold `path` for this process alone until the File is closed; None when another process holds it."""

    def thread_lock(self) -> AbstractContextManager[object]:
        """Return a new lock for a file that the broker's thread and a flusher both write."""


class RealFile:
    """A descriptor, closed with the last reference to the object."""

    __slots__ = ("__weakref__", "_fd", "_sync_errno", "_sync_lock", "path")

    def __init__(self, fd: int, path: str) -> None:
        self._fd = fd
        self._sync_errno = 0
        self._sync_lock = Lock()
        self.path = path

    def pread(self, length: int, position: int) -> bytes:
        try:
            return os.pread(self._fd, length, position)
        except OSError as error:
            raise _fault("Reading", self.path, error) from None

    def pread_into(self, buffer: bytearray | memoryview, position: int) -> int:
        try:
            return os.preadv(self._fd, (buffer,), position)
        except OSError as error:
            raise _fault("Reading", self.path, error) from None

    def pwritev(self, buffers: Sequence[Buffer], position: int) -> None:
        try:
            if len(buffers) == 1:
                written = os.pwrite(self._fd, buffers[0], position)
                if written == len(buffers[0]):
                    return
            elif len(buffers) <= _BUFFERS_PER_CALL:
                written = os.pwritev(self._fd, buffers, position)
                if written == sum(map(len, buffers)):
                    return
            else:
                written = 0
            self._write_rest(buffers, position, written)
        except OSError as error:
            if error.errno not in NO_SPACE or self.path.endswith(CLEANED):
                raise _fault("Writing to", self.path, error) from None
            self._write_with_reserve(buffers, position)

    def _write_with_reserve(self, buffers: Sequence[Buffer], position: int) -> None:
        try:
            with_reserve(self.path, sum(map(len, buffers)), partial(self._write_rest, buffers, position, 0))
        except OSError as error:
            raise _fault("Writing to", self.path, error) from None

    def _write_rest(self, buffers: Sequence[Buffer], position: int, written: int) -> None:
        """Continue after a short write: the kernel writes the rest, or returns an error."""
        for buffer in buffers:
            if written >= len(buffer):
                written -= len(buffer)
                position += len(buffer)
                continue
            rest = memoryview(buffer)[written:]
            position += written
            written = 0
            while rest:
                count = os.pwrite(self._fd, rest, position)
                if count == 0:
                    raise OSError(errno.EIO, "nothing was written")
                position += count
                rest = rest[count:]

    def sync(self) -> None:
        """Flush the file. A failure lasts, because the kernel reports it only to the first thread that asks."""
        with self._sync_lock:
            try:
                fsync(self._fd, data_only=True)
            except OSError as error:
                self._sync_errno = error.errno or errno.EIO
                self.drop_cache()
            if self._sync_errno:
                raise DiskFault("Flushing", self.path, self._sync_errno)

    def drop_cache(self) -> None:
        if hasattr(os, "posix_fadvise"):
            with suppress(OSError):
                os.posix_fadvise(self._fd, 0, 0, os.POSIX_FADV_DONTNEED)

    def truncate(self, length: int) -> None:
        try:
            os.ftruncate(self._fd, length)
        except OSError as error:
            raise _fault("Truncating", self.path, error) from None

    def size(self) -> int:
        return os.fstat(self._fd).st_size

    def fileno(self) -> int:
        return self._fd

    def send_to(self, sock: Any, position: int, length: int) -> int:
        return os.sendfile(sock.fileno(), self._fd, position, length)

    @property
    def is_removed(self) -> bool:
        try:
            return not os.fstat(self._fd).st_nlink
        except OSError:
            return False

    def is_at_path(self) -> bool:
        try:
            return os.path.samestat(os.fstat(self._fd), os.stat(self.path))
        except PermissionError:
            return True  # missing rights are the fault of the next write
        except OSError:
            return False

    def revoke(self) -> None:
        """Close the file while other threads may use it: their reads fail from now on, and their flushes succeed. The
        descriptor then refers to the log directory, so that no other file gets its number."""
        log_dir = os.path.dirname(os.path.dirname(self.path))
        with suppress(OSError):
            stand_in = RealFile(os.open(log_dir, os.O_RDONLY | os.O_DIRECTORY), log_dir)
            os.dup2(stand_in.fileno(), self._fd, inheritable=False)

    def close(self) -> None:
        fd, self._fd = self._fd, -1
        if fd >= 0:
            os.close(fd)

    def __del__(self) -> None:
        self.close()


class _ReadOnlyFile(RealFile):
    """A file that could be opened only for reading. Each change first tries to open the file for writing."""

    __slots__ = ()

    def pwritev(self, buffers: Sequence[Buffer], position: int) -> None:
        self._open_for_writing()
        super().pwritev(buffers, position)

    def truncate(self, length: int) -> None:
        self._open_for_writing()
        super().truncate(length)

    def _open_for_writing(self) -> None:
        if fcntl.fcntl(self._fd, fcntl.F_GETFL) & os.O_RDWR:
            return
        try:
            writable = RealFile(os.open(self.path, os.O_RDWR | os.O_CLOEXEC), self.path)
            os.dup2(writable.fileno(), self._fd, inheritable=False)
        except OSError as error:
            raise _fault("Writing to", self.path, error) from None


class _DirectFile(RealFile):
    """A file with O_DIRECT and O_DSYNC: one system call takes a write past the page cache and makes it durable."""

    __slots__ = ("_aligned",)

    def __init__(self, path: str) -> None:
        super().__init__(-1, path)
        self._aligned = memoryview(mmap.mmap(-1, _ALIGNED_BUFFER_BYTES))
        self._fd = os.open(path, os.O_WRONLY | os.O_CLOEXEC | os.O_DIRECT | os.O_DSYNC)

    def pwritev(self, buffers: Sequence[Buffer], position: int) -> None:
        data = b"".join(buffers)
        size = len(data)
        aligned = self._aligned[:size] if size <= _ALIGNED_BUFFER_BYTES else memoryview(mmap.mmap(-1, size))
        aligned[:] = data
        super().pwritev((aligned,), position)

    def sync(self) -> None:
        """Do nothing, because each write was durable when it returned."""


def _without_access_times(fd: int) -> int:
    """Keep reads from changing the file's inode, as every first read after an append would, also with relatime."""
    if hasattr(os, "O_NOATIME"):
        with suppress(OSError):  # only the file's owner may ask for that
            fcntl.fcntl(fd, fcntl.F_SETFL, os.O_NOATIME)
    return fd


class RealDisk:
    """The file systems of this machine."""

    def open(self, path: str, create: bool = False) -> File:
        flags = os.O_RDWR | os.O_CLOEXEC | (os.O_CREAT if create else 0)
        try:
            return RealFile(_without_access_times(with_reserve(path, 0, partial(os.open, path, flags, 0o600))), path)
        except OSError as error:
            if error.errno in _NOT_WRITABLE and not create:
                with suppress(OSError):
                    return _ReadOnlyFile(os.open(path, os.O_RDONLY | os.O_CLOEXEC), path)
            raise _fault("Opening", path, error) from None

    def open_direct(self, path: str) -> File:
        if hasattr(os, "O_DIRECT"):
            with suppress(OSError, DiskFault):  # some file systems refuse the flag, and others the first write
                file = _DirectFile(path)
                file.pwritev([bytes(BLOCK_BYTES)], 0)
                return file
        return self.open(path)

    def mkdirs(self, path: str) -> None:
        try:
            with_reserve(path, 0, partial(make_log_directory, path))
        except OSError as error:
            raise _fault("Creating the directory", path, error) from None

    def listdir(self, path: str) -> list[str]:
        """Names in a fixed order: nothing may depend on how the file system happens to keep them."""
        try:
            return sorted(os.listdir(path))
        except OSError as error:
            raise _fault("Listing", path, error) from None

    def rename(self, source: str, target: str) -> None:
        try:
            with_reserve(target, 0, partial(os.rename, source, target))
        except OSError as error:
            raise _fault("Renaming", source, error) from None

    def remove(self, path: str) -> None:
        try:
            os.unlink(path)
        except FileNotFoundError:
            pass
        except OSError as error:
            raise _fault("Removing", path, error) from None

    def remove_dir(self, path: str) -> None:
        """Remove an empty directory."""
        try:
            os.rmdir(path)
        except OSError as error:
            raise _fault("Removing the directory", path, error) from None

    def exists(self, path: str) -> bool:
        return os.access(path, os.F_OK)

    def file_size(self, path: str) -> int:
        try:
            return os.stat(path).st_size
        except OSError as error:
            raise _fault("Reading the size of", path, error) from None

    def modified_ms(self, path: str) -> int:
        try:
            return os.stat(path).st_mtime_ns // 1_000_000
        except OSError as error:
            raise _fault("Reading the modification time of", path, error) from None

    def space(self, path: str) -> tuple[int, int]:
        try:
            volume = os.statvfs(path)
        except OSError as error:
            raise _fault("Checking the disk space of", path, error) from None
        return volume.f_blocks * volume.f_frsize, volume.f_bavail * volume.f_frsize

    def reserved_bytes(self, log_dir: str) -> int:
        return reserved_bytes(log_dir)

    def fill_reserve(self, log_dir: str, size_bytes: int) -> None:
        try:
            fill_reserve(log_dir, size_bytes)
        except OSError as error:
            raise _fault("Reserving space in", log_dir, error) from None

    def read_file(self, path: str) -> bytes:
        try:
            fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)  # a file object costs four more system calls
            try:
                return b"".join(iter(lambda: os.read(fd, _READ_BYTES), b""))
            finally:
                os.close(fd)
        except OSError as error:
            raise _fault("Reading", path, error) from None

    def write_file(self, path: str, data: bytes, durable: bool = True) -> None:
        temporary = path + ".tmp"

        def replace() -> None:
            fd = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600)
            try:
                rest = memoryview(data)
                while rest:
                    rest = rest[os.write(fd, rest) :]
                if durable:
                    fsync(fd)
            finally:
                os.close(fd)
            os.rename(temporary, path)

        try:
            with_reserve(path, len(data), replace)
        except OSError as error:
            raise _fault("Writing", path, error) from None
        if durable:
            self.sync_dir(os.path.dirname(path))

    def sync_dir(self, path: str) -> None:
        try:
            fd = os.open(path or ".", os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
            try:
                fsync(fd)
            finally:
                os.close(fd)
        except OSError as error:
            raise _fault("Flushing the directory", path, error) from None

    def lock(self, path: str) -> File | None:
        file = self.open(path, create=True)
        try:
            fcntl.flock(file.fileno(), fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            file.close()
            return None
        except OSError as error:
            raise _fault("Locking", path, error) from None
        return file

    def thread_lock(self) -> AbstractContextManager[object]:
        return Lock()


def sync_volume(disk: Disk, path: str) -> bool:
    """Make everything durable that was written so far to the file system of the directory `path`.

    Each `sync` of a file makes the device flush its cache; for thousands of files this does so once. Returns False
    where it is not available, or would not report a failure (Linux before 5.8): sync one by one then. Raises DiskFault.
    """
    sync = _syncfs() if isinstance(disk, RealDisk) else None
    if sync is None:
        return False
    try:
        fd = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        try:
            sync(fd)
        finally:
            os.close(fd)
    except OSError as error:
        raise _fault("Flushing the file system of", path, error) from None
    return True


class Volume:
    """The file system of a directory, to be synced as a whole repeatedly.

    It is held open, so that every failure since the last `sync` is reported, also after syncs by other processes.
    """

    def __init__(self, path: str) -> None:
        """Raises DiskFault."""
        self._path = path
        try:
            self._fd = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        except OSError as error:
            raise _fault("Opening", path, error) from None

    def sync(self) -> bool:
        """All that was written is durable. False where that cannot be had; see `sync_volume`. Raises DiskFault."""
        sync = _syncfs()
        if sync is None:
            return False
        try:
            sync(self._fd)
        except OSError as error:
            raise _fault("Flushing the file system of", self._path, error) from None
        return True

    def close(self) -> None:
        os.close(self._fd)


@cache
def _syncfs() -> Callable[[int], None] | None:
    """The system call syncfs, which Python does not offer; it raises OSError."""
    system = os.uname()
    release = re.match(r"(\d+)\.(\d+)", system.release)
    if system.sysname != "Linux" or release is None or (int(release[1]), int(release[2])) < (5, 8):
        return None
    try:
        import ctypes

        call = ctypes.CDLL(None, use_errno=True).syncfs
    except ImportError, OSError, AttributeError:
        return None

    def sync(fd: int) -> None:
        if call(fd) != 0:
            raise OSError(ctypes.get_errno(), "syncfs")

    return sync


def _fault(operation: str, path: str, error: OSError) -> DiskFault:
    return DiskFault(operation, path, error.errno or errno.EIO)
