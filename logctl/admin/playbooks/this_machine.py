"""Commands of playbooks on this machine: without SSH, as the user who runs the playbook."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from logctl.admin.playbooks.remote_nodes import HostAnswer, RemoteWork
from logctl.admin.remote.events import RemoteDone, RemoteOutput, StreamName
from logctl.admin.remote.kept import KeptOutput, Lines
from logctl.common.errors import UsageError
from logctl.common.system.posix_only import require_posix
from logctl.common.system.processes import located_command, readable_pipes

THIS_MACHINE: Final = "localhost"
_NOT_FOUND: Final = 127
_NOT_EXECUTABLE: Final = 126
_KEPT_BYTES: Final = 16 << 20
_PIECE: Final = 1 << 15
_TURN_S: Final = 0.2
_STREAMS: Final[tuple[StreamName, ...]] = ("stdout", "stderr")


def carried_out_here(work: RemoteWork) -> Iterator[RemoteOutput | HostAnswer]:
    """Run the command to its end, or until its time is over. Raises UsageError for other work than a command."""
    if work.verb != "run":
        raise UsageError(
            f"a playbook's `{work.verb}` steps work only on machines of the context's inventory, not on {THIS_MACHINE}"
        )
    if work.sudo:
        require_posix(f"`sudo` on {THIS_MACHINE}")
    command = [*(("sudo", "-n", "--") if work.sudo else ()), *work.arguments["command"]]
    # A logctl that was started by its path finds the programs that are installed beside it, itself among them.
    path = os.pathsep.join([os.environ.get("PATH", os.defpath), str(Path(sys.executable).parent)])
    pipe = subprocess.PIPE
    try:
        process = subprocess.Popen(
            located_command(command, path),
            stdin=subprocess.DEVNULL,
            stdout=pipe,
            stderr=pipe,
            env={**os.environ, "PATH": path},
        )
    except FileNotFoundError:
        yield HostAnswer(THIS_MACHINE, _NOT_FOUND, error=f"program {command[0]} was not found")
        return
    except OSError as error:
        yield HostAnswer(THIS_MACHINE, _NOT_EXECUTABLE, error=f"{command[0]}: {(error.strerror or str(error)).lower()}")
        return
    with process:
        try:
            yield from _until_ended(process, command[0], work.timeout_s)
        finally:
            process.kill()


def _until_ended(
    process: subprocess.Popen[bytes], program: str, timeout_s: float
) -> Iterator[RemoteOutput | HostAnswer]:
    end_s = time.monotonic() + timeout_s
    kept = {stream: KeptOutput(_KEPT_BYTES) for stream in _STREAMS}
    lines = {stream: Lines() for stream in _STREAMS}
    for stream, data in _output(process, end_s):
        kept[stream].add(data)
        if text := lines[stream].add(data):
            yield RemoteOutput(THIS_MACHINE, stream, text)
    yield from (RemoteOutput(THIS_MACHINE, stream, rest) for stream in _STREAMS if (rest := lines[stream].rest()))
    try:
        code = process.wait(max(0.0, end_s - time.monotonic()))
    except subprocess.TimeoutExpired:
        message = f"`{program}` had not ended after {timeout_s:g} s, and was killed"
        yield HostAnswer(THIS_MACHINE, 1, error=message, is_final=True)  # its children may still be running
        return
    done = RemoteDone(THIS_MACHINE, code, kept["stdout"].data(), kept["stderr"].data())
    text, error_text = (printed.replace(os.linesep, "\n") for printed in (done.text, done.error_text))
    yield HostAnswer(THIS_MACHINE, code, text or error_text, stderr=error_text)


def _output(process: subprocess.Popen[bytes], end_s: float) -> Iterator[tuple[StreamName, bytes]]:
    """Until both pipes are closed, or are silent after the command's end: a background process may keep them open."""
    streams = {getattr(process, stream).fileno(): stream for stream in _STREAMS}
    while streams and (left_s := end_s - time.monotonic()) > 0:
        has_ended = process.poll() is not None
        ready = readable_pipes(streams, min(_TURN_S, left_s))
        if has_ended and not ready:
            return
        for descriptor in ready:
            if data := os.read(descriptor, _PIECE):
                yield streams[descriptor], data
            else:
                del streams[descriptor]
