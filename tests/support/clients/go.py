"""The programs in tests/interop/clients/go, each built once in a process."""

from __future__ import annotations

import atexit
import functools
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest


def sarama_program() -> Path:
    return _built("")


def franz_program() -> Path:
    return _built("franz")


@functools.cache
def _built(module: str) -> Path:
    if shutil.which("go") is None:
        pytest.skip("Sarama and franz-go need Go, and there is no go on PATH")
    folder = tempfile.mkdtemp(prefix="go-client-")
    atexit.register(shutil.rmtree, folder)
    program = Path(folder) / "client"
    subprocess.run([Path(__file__).parents[2] / "interop" / "clients" / "go" / "build", program, module], check=True)
    return program
