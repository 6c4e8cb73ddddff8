"""The commit that `packaging/build_hook.py` records. `.ci/run` checks the whole way, with the executable."""

import runpy
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

pytestmark = pytest.mark.integration
ROOT = Path(__file__).parents[2]


@pytest.fixture
def stamp_of(monkeypatch):
    """Hatchling is installed only while a wheel is built."""
    monkeypatch.setitem(
        sys.modules, "hatchling.builders.hooks.plugin.interface", SimpleNamespace(BuildHookInterface=object)
    )
    monkeypatch.delenv("LOGCTL_BUILD_COMMIT", raising=False)
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    return runpy.run_path(str(ROOT / "packaging" / "build_hook.py"))["stamp_of"]


def shell(folder, script):
    return subprocess.run(["sh", "-ec", script], cwd=folder, check=True, capture_output=True, text=True).stdout.strip()


def test_a_checkout_and_its_archive(stamp_of, tmp_path):
    shell(tmp_path, f"cp '{ROOT}/.gitattributes' . && mkdir packaging logctl archive")
    (tmp_path / "packaging" / "archived-commit").write_text("$Format:%H$\n")
    assert stamp_of(tmp_path) is None
    commit = "git -c user.name=test -c user.email=test@example.org commit -qm first"
    head = shell(tmp_path, f"git init -q && git add . && {commit} && git rev-parse HEAD")
    shell(tmp_path, "git archive HEAD | tar x -C archive")
    assert (stamp_of(tmp_path), stamp_of(tmp_path / "archive"), stamp_of(tmp_path / "logctl")) == (head, head, None)
    (tmp_path / "logctl" / "new.py").touch()
    assert stamp_of(tmp_path) == f"{head} modified"


def test_the_variable_gives_a_full_hash(stamp_of, tmp_path, monkeypatch):
    monkeypatch.setenv("LOGCTL_BUILD_COMMIT", "a" * 40 + "-dirty")
    assert stamp_of(tmp_path) == "a" * 40 + " modified"
    monkeypatch.setenv("LOGCTL_BUILD_COMMIT", "main")
    with pytest.raises(ValueError, match="LOGCTL_BUILD_COMMIT is 'main'"):
        stamp_of(tmp_path)
