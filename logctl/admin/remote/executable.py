"""logctl as one executable file, which needs nothing but Python: `packaging/executable` builds it.

It is a zip archive with all dependencies. Some of these are compiled, so that a file is for one minor version of
Python on one platform; the names of its libraries say which.
"""

from __future__ import annotations

import hashlib
import re
import sys
import zipfile
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.errors import OperationFailed, UsageError
from logctl.common.files.sizes import ARTIFACT_MAX_BYTES, read_file

_LIBRARY: Final = re.compile(r"\.cpython-[^/]*\.so$")
_HINT: Final = "run the script packaging/executable in logctl's source checkout, and pass --executable dist/logctl"


class LogctlExecutable(NamedTuple):
    """`suffix`: of the compiled libraries in it (`.cpython-311-x86_64-linux-gnu.so`); empty without any."""

    path: str
    digest: str
    size: int
    suffix: str

    def check_runs_on(self, machine: str, suffix: str) -> None:
        """Raises OperationFailed if the machine's Python needs compiled libraries with another suffix."""
        if self.suffix not in ("", suffix):
            raise OperationFailed(
                f"{self.path} cannot run on {machine}: Python there needs extension modules of type "
                f"{suffix}, but the executable was built with type {self.suffix}",
                f"build the logctl executable for the platform and the Python minor version of machine {machine}",
            )


def executable_at(path: str | None) -> LogctlExecutable:
    """The file at the path; without one, the running program if it is such a file. Raises UsageError."""
    if path is None and not zipfile.is_zipfile(sys.argv[0]):
        raise UsageError(
            "the running logctl is not a single-file executable, so it cannot be copied to a machine", _HINT
        )
    place = Path(path or sys.argv[0]).expanduser().absolute()
    try:
        data = read_file(place, ARTIFACT_MAX_BYTES)
        with zipfile.ZipFile(place) as archive:
            names = archive.namelist()
    except zipfile.BadZipFile:
        raise UsageError(f"{place} is not a single-file logctl executable", _HINT) from None
    except OSError as error:
        reason = (error.strerror or str(error)).lower()
        raise UsageError(f"the executable {place} cannot be read: {reason}", _HINT) from None
    if not data.startswith(b"#!") or "__main__.py" not in names:
        raise UsageError(f"{place} is not a single-file logctl executable", _HINT)
    suffixes = sorted({found[0] for name in names if (found := _LIBRARY.search(name))})
    return LogctlExecutable(str(place), digest_of(data), len(data), suffixes[0] if suffixes else "")


def digest_of(data: bytes) -> str:
    """As the machines report it of their files."""
    return hashlib.sha256(data).hexdigest()[:16]
