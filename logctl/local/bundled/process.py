"""Runs a node of the bundled engine: in this process, or in the background.

A node in the background is `python -m logctl.engine` in a session of its own, with its log in a file.
`common/detached.py` follows its start.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from logctl.common.detached import Detached
from logctl.common.errors import OperationFailed
from logctl.common.process_log import ProcessLog
from logctl.common.system.private_folders import open_private
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.local.local_nodes import data_flag

if TYPE_CHECKING:
    from logctl.local.bundled.ephemeral import Scratch


def local_entries(log_dir: Path, port: int, node_id: int = 1) -> list[ConfigFileEntry]:
    """The settings of a node that `logctl up` runs."""
    place = "logctl up"
    return [
        ConfigFileEntry("node.id", str(node_id), place),
        ConfigFileEntry("process.roles", "broker,controller", place),
        ConfigFileEntry("listeners", f"PLAINTEXT://127.0.0.1:{port}", place),
        ConfigFileEntry("log.dirs", str(log_dir), place),
    ]


def start_detached(
    entries: Sequence[ConfigFileEntry],
    log_file: Path,
    log_format: str = "text",
    *,
    scratch: Scratch | None = None,
    parent_pipe: int | None = None,
    module: str = "logctl.engine",
) -> Detached:
    """Start a node with these settings; its log is appended to the file `log_file`.

    With `scratch` it inherits that folder, and removes it after an orderly stop; with `parent_pipe`, the reading end of
    a pipe, it stops when the other end is closed. The settings go through a pipe: a command line can be read by all
    users of the machine, and settings may hold passwords.
    """
    reading, writing = os.pipe()
    settings, to_settings = os.pipe()
    command = [sys.executable, "-P", "-m", module, f"--announce={writing}", f"--log-format={log_format}"]
    command += [f"--node-log={log_file}", *([f"--scratch={scratch.mark}:{scratch.path}"] if scratch else [])]
    command += [f"--settings={settings}", *(["--parent-pipe=0"] if parent_pipe is not None else [])]
    try:
        with open(log_file, "ab", opener=open_private) as out:
            process = subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL if parent_pipe is None else parent_pipe,
                stdout=out,
                stderr=out,
                start_new_session=True,
                pass_fds=(writing, settings, *([scratch.mark] if scratch else [])),
            )
    except OSError as error:
        os.close(reading)
        os.close(to_settings)
        raise OperationFailed(f"cannot write the node's log file {log_file}: {error.strerror}") from error
    finally:
        os.close(writing)
        os.close(settings)
    with suppress(BrokenPipeError), open(to_settings, "w", encoding="utf-8") as pipe:
        json.dump([(entry.name, entry.text, entry.place) for entry in entries], pipe)
    down = f"logctl down{data_flag(log_file.parent)}"
    late_hint = f"the node is still starting; see its log {log_file}, or stop it with `{down}`"
    return Detached(process, reading, "the node", late_hint, f"see the node's log: {log_file}")


def run_node(
    entries: Sequence[ConfigFileEntry],
    node_log: ProcessLog,
    on_ready: Callable[[list[str]], None],
    stop_pipe: int | None = None,
) -> None:
    """Run a node in this process until the node is stopped. A new log directory is formatted."""
    from logctl.engine.node import run

    run(entries, node_log=node_log, format_if_new=True, ready=on_ready, parent_pipe=stop_pipe)
