"""The systemd unit of a service: this user runs this installation of logctl, with the same folders."""

from __future__ import annotations

import getpass
import os
import sys
import zipfile
from collections.abc import Sequence
from typing import Final

from logctl.local.systemd import service_unit, unit_command

_KEPT_VARIABLES: Final = (
    "XDG_CONFIG_HOME", "XDG_STATE_HOME", "XDG_DATA_HOME", "XDG_CACHE_HOME", "JAVA_HOME",
    "SHIV_ROOT",
)  # fmt: skip
"""These name files and folders. Other variables may hold secrets, and every user can read a unit."""


def unit_of(name: str, words: Sequence[str]) -> str:
    is_one_file = zipfile.is_zipfile(sys.argv[0])
    program = [os.path.abspath(sys.argv[0])] if is_one_file else ["-P", "-m", "logctl"]
    environment = {variable: os.environ[variable] for variable in _KEPT_VARIABLES if os.environ.get(variable)}
    command = unit_command(sys.executable, [*program, *words])
    return service_unit(f"logctl service {name}", getpass.getuser(), command, environment, os.getcwd())
