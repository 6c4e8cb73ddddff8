"""The build of an installation: from the stamp of a wheel, or from the files of git."""

from pathlib import Path

import pytest

from logctl import __version__
from logctl.common.build import Build, build_in

COMMIT = "0123456789abcdef0123456789abcdef01234567"
CHECKOUT = {"packaging/build_hook.py": ""}
ON_MAIN = {**CHECKOUT, ".git/HEAD": "ref: refs/heads/main\n"}
WORKTREE = {
    **CHECKOUT,
    ".git": "gitdir: main/worktrees/side\n",
    "main/worktrees/side/HEAD": "ref: refs/heads/side\n",
    "main/worktrees/side/commondir": "../..\n",
    "main/refs/heads/side": COMMIT,
}
PACKED = f"# pack-refs with: peeled\n{'f' * 40} refs/heads/main-old\n{COMMIT} refs/heads/main\n^{'e' * 40}\n"


@pytest.mark.parametrize(
    ("files", "text"),
    [
        ({"logctl/COMMIT": f"{COMMIT}\n"}, "01234567"),
        ({"logctl/COMMIT": f"{COMMIT} modified\n"}, "01234567, modified"),
        ({"logctl/COMMIT": "0123"}, "commit unknown"),
        ({}, "commit unknown"),
        ({**CHECKOUT, ".git/HEAD": f"{COMMIT}\n"}, "01234567, checkout"),
        ({**ON_MAIN, ".git/refs/heads/main": COMMIT, ".git/packed-refs": "stale"}, "01234567, checkout"),
        ({**ON_MAIN, ".git/packed-refs": PACKED}, "01234567, checkout"),
        (WORKTREE, "01234567, checkout"),
        (ON_MAIN, "commit unknown"),
        ({**CHECKOUT, ".git/HEAD": "ref: \0"}, "commit unknown"),
        ({".git/HEAD": COMMIT}, "commit unknown"),  # the repository of another project
    ],
)
def test_the_commit_is_read_or_called_unknown(tmp_path: Path, files: dict[str, str], text: str) -> None:
    for name, content in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(content)
    assert str(build_in(str(tmp_path / "logctl"))) == f"{__version__} ({text})"


def test_builds_differ_by_version_commit_and_changes() -> None:
    builds = [Build("1", COMMIT, False), Build("2", COMMIT, False), Build("1", COMMIT, True), Build("1")]
    assert len({*builds, Build("1", COMMIT, False)}) == len(builds)
