"""A node in the background: what `local/bundled/process.py` runs.

    python -m logctl.engine --announce=FD --settings=FD --node-log=FILE --log-format=text
        [--scratch=FD:DIR] [--parent-pipe=FD]

Its settings are read from a pipe, as JSON: lists of name, value and place. Until it is ready the node also writes its
log, as JSON, to the descriptor `--announce`, where the process that started it reads the progress, or the failure. A
folder of its own (`--scratch`) is removed when the node stops in order; after a failure its log may still be read, and
the process that started the node removes it.
"""

from __future__ import annotations

import gc
import json
import os
import sys

from logctl.common.detached import Announcer
from logctl.common.errors import LogctlError
from logctl.common.process_log import ProcessLog
from logctl.engine.config.config_file import ConfigFileEntry


def main(arguments: list[str]) -> int:
    flags = dict(one[2:].split("=", 1) for one in arguments)
    with open(int(flags["settings"]), encoding="utf-8") as pipe:
        entries = [ConfigFileEntry(*one) for one in json.load(pipe)]
    announcer = Announcer(int(flags["announce"]))
    node_log = ProcessLog(sys.stderr, flags["log-format"])
    node_log.listeners.append(announcer.entry)
    scratch_lock, _, scratch = flags.get("scratch", "").partition(":")
    if scratch:
        import shutil  # now, because `logctl down` returns as soon as the node has released its lock

        os.set_inheritable(int(scratch_lock), False)
    try:
        from logctl.engine.node import run

        parent_pipe = int(flags["parent-pipe"]) if "parent-pipe" in flags else None
        run(entries, node_log=node_log, node_log_path=flags["node-log"], format_if_new=True, parent_pipe=parent_pipe)
        if scratch:
            shutil.rmtree(scratch, ignore_errors=True)
    except LogctlError as error:
        announcer.fail(error)
        node_log.log_event("failed", f"{error.message}. {error.hint}".strip())
        return 1
    return 0


if __name__ == "__main__":
    # A start creates much and drops nearly nothing: the collector, which `run` switches on, would look for it in vain.
    gc.disable()
    code = main(sys.argv[1:])
    sys.stderr.flush()
    os._exit(code)  # everything is closed; taking the interpreter apart would only take time
