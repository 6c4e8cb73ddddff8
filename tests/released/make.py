"""Records a release for the tests: its data, and the names that programs and stored plans use.

    python tests/released/make.py data v0.9.0 .
    python tests/released/make.py names 0.9.0

`names` records the logctl and the manual of this checkout. It replaces `surface.txt`, and adds to `stored_names.txt`.

`data` writes the `data.tar.xz` of a release, by running the release in its checkout. For an earlier release:

    git worktree add ../released $(cat tests/released/v0.2/commit)
    python3 -m venv ../released/.venv && ../released/.venv/bin/pip install '../released[test]'
    python tests/released/make.py data v0.2 ../released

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


def record_names(origin: str) -> None:
    """Record the surface that the manual shows, and add the new names that plans and journals store."""
    sys.path[:1] = [str(HERE.parent), str(HERE.parents[1])]
    from released import recorded_surface, stored_names
    from released.surface import surface

    recorded_surface.write(recorded_surface.shown_in_manual(surface(), HERE.parents[1]), origin)
    stored_names.write(stored_names.recorded() | stored_names.present())


def record_data(release: Path, checkout: Path) -> None:
    """Write the release's archive, and the file `commit`."""
    python = checkout / ".venv" / "bin" / "python"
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
    match sys.argv[1:]:
        case ["names", origin]:
            record_names(origin)
        case ["data", release, checkout]:
            record_data(HERE / release, Path(checkout).resolve())
        case _:
            sys.exit(__doc__)
