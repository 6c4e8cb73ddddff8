"""logctl as one executable file, which needs nothing but Python: `packaging/executable` builds it.

It is a zip archive with all dependencies. Some of these are compiled, so that a file is for one minor version of
Python on one platform; the names of its libraries say which.
"""

from __future__ import annotations

import ast
import hashlib
import re
import sys
import zipfile
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.common.build import STAMP, Build, is_commit
from logctl.common.errors import UsageError
from logctl.common.files.sizes import ARTIFACT_MAX_BYTES, read_file

LIBRARY: Final = re.compile(r"\.cpython-[^/\n]*\.so$")
_HINT: Final = "run the script packaging/executable in logctl's source checkout, and pass --executable dist/logctl"

_FEATURES_FILE: Final = "site-packages/logctl/engine/controller/versions.py"
DESCRIBING_FILES: Final = re.compile(rf"^(site-packages/logctl/(__init__\.py|{STAMP})|{_FEATURES_FILE})$")
"""The members of the archive from which `build_from` learns the build."""


class ExecutableBuild(NamedTuple):
    """The digest identifies the build, because different builds can have one version and no commit. `version` and
    `feature_limits`, the highest level of each feature that the build can read, are None if the file does not say.
    `suffix`: of its compiled libraries, such as `.cpython-314-x86_64-linux-gnu.so`; empty without any."""

    digest: str
    version: Build | None = None
    feature_limits: tuple[tuple[str, int], ...] | None = None
    suffix: str = ""

    def __str__(self) -> str:
        version = self.version and (self.version if self.version.commit else self.version.version)
        return f"logctl {version} [{self.digest}]" if version else f"logctl [{self.digest}]"

    def is_older_than(self, other: ExecutableBuild) -> bool:
        """Return whether this build has the lower release number; False if either number is unknown."""
        if self.version is None or other.version is None:
            return False
        return _release_number(self.version) < _release_number(other.version)


def _release_number(build: Build) -> list[int]:
    return [int(part) for part in re.findall(r"\d+", build.version)[:3]]


def build_from(digest: str, files: Mapping[str, str]) -> ExecutableBuild:
    """Return the build of an executable. `files`: the texts of the archive's `DESCRIBING_FILES`. They are parsed, and
    never run."""
    version = _constants(files.get("site-packages/logctl/__init__.py", "")).get("__version__")
    commit, _, remark = files.get(f"site-packages/logctl/{STAMP}", "").strip().partition(" ")
    build = Build(str(version), commit if is_commit(commit) else None, bool(remark)) if version else None
    tables = _constants(files.get(_FEATURES_FILE, ""))
    try:
        limits = tuple((name, int(highest)) for name, (_, highest) in tables["SUPPORTED_FEATURES"].items())
        return ExecutableBuild(digest, build, limits)
    except AttributeError, KeyError, TypeError, ValueError:
        return ExecutableBuild(digest, build)


def _constants(source: str) -> dict[str, Any]:
    """Returns the module's constants that consist of literals and of earlier constants."""
    constants: dict[str, Any] = {}

    def value_of(node: Any) -> Any:
        if isinstance(node, ast.Name):
            return constants[node.id]
        if isinstance(node, ast.Tuple):
            return tuple(map(value_of, node.elts))
        if isinstance(node, ast.Dict):
            return dict(zip(map(value_of, node.keys), map(value_of, node.values), strict=True))
        return ast.literal_eval(node)

    with suppress(SyntaxError, ValueError):
        for statement in ast.parse(source).body:
            if isinstance(statement, ast.Assign | ast.AnnAssign):
                target = statement.targets[0] if isinstance(statement, ast.Assign) else statement.target
                with suppress(KeyError, TypeError, ValueError):
                    constants[ast.unparse(target)] = value_of(statement.value)
    return constants


class LogctlExecutable(NamedTuple):
    """A file on this machine. `size`: in bytes."""

    path: str
    build: ExecutableBuild
    size: int

    @property
    def digest(self) -> str:
        return self.build.digest


def executable_at(path: str | None) -> LogctlExecutable:
    """Return the file at the path; without one, the running program if it is such a file. Raises UsageError."""
    if path is None and not zipfile.is_zipfile(sys.argv[0]):
        raise UsageError(
            "the running logctl is not a single-file executable, so it cannot be copied to a machine", _HINT
        )
    place = Path(path or sys.argv[0]).expanduser().absolute()
    try:
        data = read_file(place, ARTIFACT_MAX_BYTES)
        with zipfile.ZipFile(place) as archive:
            names = archive.namelist()
            files = {
                name: archive.read(name).decode(errors="replace") for name in filter(DESCRIBING_FILES.search, names)
            }
    except zipfile.BadZipFile:
        raise UsageError(f"{place} is not a single-file logctl executable", _HINT) from None
    except OSError as error:
        reason = (error.strerror or str(error)).lower()
        raise UsageError(f"the executable {place} cannot be read: {reason}", _HINT) from None
    if not data.startswith(b"#!") or "__main__.py" not in names:
        raise UsageError(f"{place} is not a single-file logctl executable", _HINT)
    suffix = min((found[0] for name in names if (found := LIBRARY.search(name))), default="")
    return LogctlExecutable(str(place), build_from(digest_of(data), files)._replace(suffix=suffix), len(data))


def digest_of(data: bytes) -> str:
    """Return the digest in the form in which the machines report the digests of their files."""
    return hashlib.sha256(data).hexdigest()[:16]
