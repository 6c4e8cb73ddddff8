"""Writes `surface.json` and `data.tar.xz` of a release, by running that release.

    git worktree add ../released $(cat tests/released/v0.2/commit)
    python3 -m venv ../released/.venv && ../released/.venv/bin/pip install '../released[test]'
    python tests/released/make.py v0.2 ../released

The folder of each release has a `write_data.py`, which lists the content of the archive. Its nodes listen on the ports
9590 to 9626, and on those ports plus 10000.

For a checkout with a history, the file `commit` gets the last commit that changed `logctl/`. Tests find the release's
source by that file, because a clone may have no tags.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

HERE = Path(__file__).parent.resolve()


def make(release: Path, checkout: Path) -> None:
    python = checkout / ".venv" / "bin" / "python"
    surface = subprocess.run([python, HERE / "surface.py"], check=True, stdout=subprocess.PIPE).stdout
    (release / "surface.json").write_bytes(surface)
    env = {**os.environ, "PYTHONPATH": os.pathsep.join([str(checkout / "tests"), str(HERE.parent)])}
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([python, release / "write_data.py", folder], check=True, env=env)
        with tarfile.open(release / "data.tar.xz", "w:xz", preset=9) as archive:
            for path in sorted(Path(folder).iterdir()):
                archive.add(path, path.name, filter=_without_owner)
    if (checkout / ".git").exists():
        commit = subprocess.check_output(["git", "log", "-1", "--format=%H", "--", "logctl"], cwd=checkout)
        (release / "commit").write_bytes(commit)


def _without_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    return entry


if __name__ == "__main__":
    make(HERE / sys.argv[1], Path(sys.argv[2]).resolve())
