"""An older Python than logctl needs can still run the refusal, and the scripts that inspect machines."""

import ast
import sys
from pathlib import Path

import pytest

import logctl
from logctl.__main__ import main

PACKAGE = Path(logctl.__file__).parent
FILES = [PACKAGE / "__init__.py", PACKAGE / "__main__.py", *sorted(PACKAGE.glob("admin/remote/scripts/*.py"))]


@pytest.mark.parametrize("path", FILES, ids=lambda path: str(path.relative_to(PACKAGE)))
def test_the_file_has_the_syntax_of_python_3_11(path):
    assert ast.parse(path.read_bytes(), feature_version=(3, 11)).body


def test_an_older_python_is_refused(monkeypatch, capsys):
    with monkeypatch.context() as patched:
        patched.setattr(sys, "version_info", (3, 13, 9))
        patched.setattr(sys, "argv", ["dist/logctl", "--version"])
        assert main() == 1
    assert "logctl needs Python 3.14 or newer" in capsys.readouterr().err
