"""The advice for a missing package fits the way in which logctl was installed."""

import shlex
import sys
from pathlib import Path

import pytest

from logctl.common import extras


def words(*packages: str) -> list[str]:
    return shlex.split(extras.install_command(*packages), comments=True)


def test_the_executable_is_built_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(extras, "__file__", f"/cache/logctl_{'a' * 64}/site-packages/logctl/common/extras.py")
    assert words("gssapi") == ["packaging/executable", "dist/logctl", "gssapi"]


def test_pip_is_not_advised_for_the_python_of_a_distribution(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    (tmp_path / "EXTERNALLY-MANAGED").touch()
    monkeypatch.setattr(sys, "prefix", sys.base_prefix)
    monkeypatch.setattr("sysconfig.get_path", lambda name: str(tmp_path))
    assert words("gssapi")[:3] == ["python3", "-m", "venv"]


def test_pipx_gets_a_release_that_logctl_supports(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    (tmp_path / "pipx_metadata.json").touch()
    monkeypatch.setattr(sys, "prefix", str(tmp_path))
    *command, capped, free = words("sqlglot", "nanoarrow")
    assert (command, capped.partition("<")[:2], free) == (
        ["pipx", "inject", tmp_path.name],
        ("sqlglot", "<"),
        "nanoarrow",
    )


@pytest.mark.parametrize(
    ("source", "options", "expected"),
    [
        ('directory = "/"', "", "/"),
        ('git = "https://example.org/logctl?rev=fix%2Fone"', "", "git+https://example.org/logctl@fix/one"),
        ('directory = "/no/longer/there"', "", None),
        ('directory = "/"', 'excludes = ["duckdb"]', None),
        ('specifier = ">0"', "", None),
    ],
)
def test_a_tool_of_uv_keeps_its_source_and_its_other_packages(monkeypatch, tmp_path, source, options, expected):
    requirements = f'{{ name = "logctl", extras = ["aws"], {source} }}, {{ name = "sqlglot", specifier = "<31" }}'
    (tmp_path / "uv-receipt.toml").write_text(f'[tool]\nrequirements = [{requirements}]\npython = "3.14"\n{options}')
    monkeypatch.setattr(sys, "prefix", str(tmp_path))
    if expected is None:
        assert "pip" in words("keyring")
    else:
        line = f"uv tool install --python 3.14 'logctl[aws] @ {expected}' --with 'sqlglot<31' --with keyring"
        assert words("keyring") == shlex.split(line)
