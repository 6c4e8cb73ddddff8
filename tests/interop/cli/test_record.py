"""What `logctl record produce` writes, as kcat reads it."""

from __future__ import annotations

import shutil
import subprocess

import pytest
from support.fixtures.cli import Logctl, make_topic


def kcat(*arguments: str) -> str:
    """An independent witness."""
    program = shutil.which("kcat")
    if program is None:
        pytest.skip("there is no kcat on PATH")
    done = subprocess.run([program, *arguments], capture_output=True, text=True, timeout=60, check=True)
    return done.stdout


def test_a_key_headers_and_a_partition_for_all(logctl: Logctl, name: str, bootstrap: str) -> None:
    make_topic(logctl, name, "--partitions", "3")
    done = logctl("record", "produce", name, "-k", "key", "-H", "a=1", "--header", "b=", "-p", "2", stdin="x\ny\n")
    assert done.err == f"2 records acknowledged in topic {name} (partition 2: offsets 0 to 1)\n"
    assert kcat("-C", "-b", bootstrap, "-t", name, "-e", "-q", "-f", "%p %o %k %s %h\n") == (
        "2 0 key x a=1,b=\n2 1 key y a=1,b=\n"
    )
