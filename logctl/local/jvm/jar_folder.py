"""A folder `lib` of jars from Maven, with `.whole`, the name and size of each jar.

The folder `lib` appears by one rename when it is complete, under the lock, so parallel calls and interrupted downloads
leave either everything or nothing.
"""

from __future__ import annotations

import shutil
from pathlib import Path

from logctl.common.system.locks import locked
from logctl.common.system.private_folders import make_private_folder
from logctl.local.jvm.maven import MavenRequest, Progress, copy_artifacts


def fill_jar_folder(request: MavenRequest, lib: Path, progress: Progress | None) -> None:
    """Fetch the jars, unless the folder is complete. Raises the errors of `copy_artifacts`."""
    make_private_folder(lib.parent)
    with locked(lib.parent / "lock", 0o666):
        if not lib.is_dir() or missing_jar(lib):
            _run_maven(request, lib, progress)


def _run_maven(request: MavenRequest, lib: Path, progress: Progress | None) -> None:
    partial = lib.parent / "lib.partial"
    shutil.rmtree(partial, ignore_errors=True)
    try:
        copy_artifacts(request, partial, progress)
        _write_manifest(partial)
        shutil.rmtree(lib, ignore_errors=True)
        partial.rename(lib)
    finally:
        shutil.rmtree(partial, ignore_errors=True)


def _write_manifest(lib: Path) -> None:
    lines = [f"{jar.name} {jar.stat().st_size}\n" for jar in sorted(lib.glob("*.jar"))]
    (lib / ".whole").write_text("".join(lines), encoding="utf-8")


def missing_jar(lib: Path) -> str:
    """The first jar that is missing or has another size; empty when there is none, or no list of them."""
    try:
        lines = (lib / ".whole").read_text(encoding="utf-8").splitlines()
    except OSError:
        return ""
    for name, _, size in (line.rpartition(" ") for line in lines):
        path = lib / name
        if not path.exists():
            return f"{name} is missing"
        if path.stat().st_size != int(size):
            return f"{name} has {path.stat().st_size} bytes instead of {size}"
    return ""
