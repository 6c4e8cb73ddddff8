"""A private file in which commands of this machine keep what they have seen of one cluster.

The file is replaced as a whole, so each of several runs at the same time reads the complete state of one earlier run.
"""

from __future__ import annotations

import hashlib
from contextlib import suppress

from logctl.common.atomic_write import atomic_write
from logctl.common.errors import LogctlError
from logctl.common.system.folders import state_home
from logctl.common.system.private_folders import make_private_folder


class ClusterStateFile:
    """The file for `key` in a folder of the state home. `suffix` ends with the version of the format. `failure`: why
    the file could not be written."""

    def __init__(self, folder: str, key: str, suffix: str) -> None:
        self._folder = folder
        self._name = hashlib.sha256(key.encode(errors="replace")).hexdigest()[:32] + suffix
        self.failure = ""

    def read(self, oldest_ms: int) -> bytes:
        """Return the content, which is empty without a file. Deletes the folder's files from before `oldest_ms`."""
        with suppress(OSError, LogctlError):
            for path in (state_home() / self._folder).iterdir():
                if path.stat().st_mtime * 1000 < oldest_ms:
                    path.unlink()
        try:
            return (state_home() / self._folder / self._name).read_bytes()
        except OSError, LogctlError:
            return b""

    def write(self, data: bytes) -> None:
        try:
            make_private_folder(folder := state_home() / self._folder)
            atomic_write(folder / self._name, data, 0o600)
            self.failure = ""
        except OSError as error:
            self.failure = f"cannot write to {state_home() / self._folder}: {error.strerror}"
        except LogctlError as error:
            self.failure = error.message
