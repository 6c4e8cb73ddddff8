"""Unusual names in a process whose locale lacks their letters."""

from __future__ import annotations

import json
import subprocess

import pytest
from support.fakes.scripted import ScriptedCluster
from support.fixtures.cli import command, environment
from support.shared.cli_hostile_names import FORMS, hostile

__all__ = ["hostile"]


@pytest.mark.parametrize("form", FORMS)
def test_names_are_listed_where_the_locale_lacks_their_letters(hostile: ScriptedCluster, form: str) -> None:
    """In a process that Python does not put right by itself."""
    ascii_only = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    done = subprocess.run(
        command("group", "list", "-o", form),
        env=environment(hostile.bootstrap, ascii_only), capture_output=True, timeout=60, check=True,
    )  # fmt: skip
    name = "grün-日本-🙂"
    if form == "json":
        assert name in {group["name"] for group in json.loads(done.stdout)["groups"]}
    elif form == "csv":
        assert name in done.stdout.decode()
    else:
        assert b"\\u65e5\\u672c" in done.stdout.lower()
