"""Chooses the Python with which a machine's unit starts an executable.

An executable is built for one minor version of Python, so the interpreter follows the executable through each upgrade
and rollback. The unit keeps its interpreter if that fits. Otherwise `python3` is taken, and then `python3.N`.
"""

from __future__ import annotations

import re
from itertools import takewhile
from pathlib import PurePosixPath
from typing import Final

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote.executable import ExecutableBuild
from logctl.admin.remote.machines import query_machine
from logctl.admin.remote.node_files import places_of
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.scripts import script_text
from logctl.client.deadline import Deadline
from logctl.common.errors import OperationFailed
from logctl.local.systemd import command_words, unit_command

_QUERY_S: Final = 60.0


def python_for(nodes: RemoteNodes, host: RemoteHost, build: ExecutableBuild, command: str) -> str | None:
    """Return the machine's interpreter for the build, or None for a build without compiled libraries.

    `command`: the unit's ExecStart, empty without a unit. Raises OperationFailed if no interpreter fits."""
    if not build.suffix:
        return None
    versioned = "python3." + "".join(re.findall(r"^\.cpython-3(\d+)", build.suffix))
    names = filter(None, (python_in(host, command), "python3", versioned))
    answer = query_machine(nodes, host, [script_text("interpreter"), build.suffix, *names], Deadline(_QUERY_S))
    if answer["python"] is None:
        raise OperationFailed(
            f"{build} cannot run on {host.name}: Python there needs extension modules of type {answer['suffix']}, "
            f"but the executable was built with type {build.suffix}",
            f"install {versioned} on {host.name}, or build the executable for that machine's platform and Python",
        )
    return str(answer["python"])


def command_for(nodes: RemoteNodes, host: RemoteHost, build: ExecutableBuild, command: str) -> str:
    """Return a unit's ExecStart with the interpreter for the build. A command that names no interpreter stays as it
    is. Raises OperationFailed if no interpreter fits."""
    present, wanted = python_in(host, command), python_for(nodes, host, build, command)
    if present is None or wanted is None:
        return command
    return command.replace(unit_command(present, ()), unit_command(wanted, ()), 1)


def python_in(host: RemoteHost, command: str) -> str | None:
    """Return the interpreter in an ExecStart, which may also have a wrapper such as `taskset`."""
    before_executable = takewhile(lambda word: word != places_of(host).executable, command_words(command))
    return next((word for word in before_executable if PurePosixPath(word).name.startswith("python")), None)
