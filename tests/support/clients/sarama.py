"""The program in tests/interop/clients/go, built once in a process."""

from __future__ import annotations

import atexit
import functools
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest


@functools.cache
def sarama_program() -> Path:
    if shutil.which("go") is None:
        pytest.skip("Sarama needs Go, and there is no go on PATH")
    folder = tempfile.mkdtemp(prefix="sarama-")
    atexit.register(shutil.rmtree, folder)
    program = Path(folder) / "sarama"
    subprocess.run([Path(__file__).parents[2] / "interop" / "clients" / "go" / "build", program], check=True)
    return program
