"""kafka-server-start: a node of logctl by its server.properties, in the foreground."""

from __future__ import annotations

import os
from pathlib import Path

from logctl.cli.apache.options import GivenOptions, Misused

PURPOSE = "USAGE: kafka-server-start.sh [-daemon] server.properties [--override property=value]*"
OPTIONS = """
--daemon               Not supported: use a service manager, such as systemd.
--help                 Show this help.
--override <String>    A setting, as name=value, that overrides server.properties. May be repeated.
--version              Show the version.
"""
TAKES_WORDS = True


def run(given: GivenOptions) -> int:
    if len(given.plain) != 1:
        raise Misused(PURPOSE)
    from logctl.cli.local.foreground import guarded
    from logctl.cli.local.terminal import TERMINAL
    from logctl.local.bundled.single_node import run_config
    from logctl.local.container.settings import stands_for_variables
    from logctl.local.container.start import run_from_variables
    from logctl.local.start_flags import StartFlags

    flags = StartFlags(settings=given.texts("override"))
    if stands_for_variables(Path(given.plain[0])):
        code = guarded(lambda: run_from_variables(os.environ, flags, TERMINAL))
    else:
        code = guarded(lambda: run_config(given.plain[0], flags, TERMINAL, as_in_file=True))
    return code if code in (0, 130) else 1
