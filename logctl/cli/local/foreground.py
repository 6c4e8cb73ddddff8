"""A node in the foreground, and the short way to it: `logctl up` and `logctl node start` without Typer.

Typer takes as long to load as a node to start, and stays in its memory. So the flags of these two commands, as they are
nearly always given, are read here; anything else (`--help`, `--detach`, a mistake) is left to Typer by answering None.
What the commands do is the same either way, because both call the same functions of `local`.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from logctl.cli.local.terminal import TERMINAL
from logctl.common.errors import LogctlError
from logctl.common.system.folders import NoHome
from logctl.common.system.posix_only import IS_POSIX
from logctl.local import lifecycle, local_nodes
from logctl.local.start_flags import SERVICES_FILE, StartFlags


def run_ephemeral(flags: StartFlags, until_eof: bool) -> None:
    """Start a node with temporary data; its address is the only line on stdout."""

    def print_addresses(addresses: list[str]) -> None:
        from logctl.cli.shell.output import flush, write
        from logctl.cli.shell.streams import OutputLost, ReaderGone

        with suppress(ReaderGone, OutputLost):  # the node is not there for one reader
            write(f"{','.join(addresses)}\n")
            if not flags.detach:
                flush()

    lifecycle.start_temporary(flags, TERMINAL, print_addresses, sys.stdin.fileno() if until_eof else None)


class Flags(NamedTuple):
    """What was given. `settings` are texts `name=value`."""

    data: str | None = None
    port: str = ""
    config: str | None = None
    settings: tuple[str, ...] = ()
    log_format: str | None = None
    ephemeral: bool = False
    until_eof: bool = False
    from_env: bool = False


_UP: Final = {"--data": "data", "--port": "port", "-c": "settings", "--log-format": "log_format"}
_START: Final = {"--config": "config", "-c": "settings", "--log-format": "log_format"}
_SWITCHES: Final = {"--ephemeral": "ephemeral", "--until-eof": "until_eof"}


def quick_start(arguments: Sequence[str]) -> int | None:
    """Run the node that the arguments ask for until it stops; the exit code, or None when this is for Typer to read."""
    if not IS_POSIX:
        return None
    words = list(arguments)
    if words[:1] == ["up"]:
        flags = _read(words[1:], _UP, _SWITCHES)
        return _quick_up(flags) if flags and _is_port(flags.port) else None
    flags = _read(words[2:], _START, {"--from-env": "from_env"}) if words[:2] == ["node", "start"] else None
    if flags is None or flags.from_env == (flags.config is not None) or _may_delete_records(flags):
        return None
    start_flags = StartFlags(settings=flags.settings, log_format=flags.log_format or None)
    return guarded(lambda: run_bundled(flags.config, start_flags))


def run_bundled(config: str | None, flags: StartFlags) -> None:
    """Run the node of a config file, or without a file the node that the environment describes."""
    if config is None:
        from logctl.local.container.start import run_from_variables

        run_from_variables(os.environ, flags, TERMINAL)
    else:
        from logctl.admin.nodes.start_warnings import note_config_start
        from logctl.local.bundled.single_node import run_config

        note_config_start(config, flags)
        run_config(config, flags, TERMINAL)


def _may_delete_records(flags: Flags) -> bool:
    """Return whether a setting is one that the full commands ask about."""
    return any(text.lstrip().startswith(("log.retention.", "log.cleanup.")) for text in flags.settings)


def _is_port(text: str) -> bool:
    return not text or (text.isdecimal() and int(text) <= 65535)


def _quick_up(flags: Flags) -> int | None:
    if _may_delete_records(flags) or any(".replication.factor" in text for text in flags.settings):
        return None  # `up` warns of these settings
    if any(text.lstrip().startswith(("listener", "ssl.")) for text in flags.settings):
        from logctl.admin.nodes.open_listeners import open_listeners

        given = dict(text.replace(" ", "").partition("=")[::2] for text in flags.settings)
        if "listeners" not in given or open_listeners(given):
            return None  # `up` asks before it opens a listener
    start_flags = StartFlags(int(flags.port) if flags.port else None, flags.settings, log_format=flags.log_format)
    if flags.ephemeral:
        return guarded(lambda: run_ephemeral(start_flags, flags.until_eof)) if flags.data is None else None
    if flags.until_eof:
        return None
    try:
        folder = (Path(flags.data) if flags.data else local_nodes.data_home()).absolute()
    except NoHome:
        return None  # Typer reports it
    if (folder / "nodes.json").exists() or (folder / SERVICES_FILE).exists():
        return None
    from logctl.admin.nodes.local_start import start_folder

    return guarded(lambda: start_folder(folder, start_flags, TERMINAL))


def _read(words: list[str], known: dict[str, str], switches: dict[str, str] | None = None) -> Flags | None:
    """Return the flags. Return None for an unknown word, a missing value, and a repeated flag or setting."""
    flags = Flags()
    seen: set[str] = set()
    while words:
        if switches and words[0] in switches:
            flags = flags._replace(**{switches[words.pop(0)]: True})  # type: ignore[arg-type]  # a switch is a bool
            continue
        name, equals, value = words.pop(0).partition("=")
        if name not in known or not (equals or words) or (equals and not name.startswith("--")):
            return None
        value = value if equals else words.pop(0)
        subject = value.partition("=")[0].strip() if known[name] == "settings" else name
        if subject in seen:
            return None
        seen.add(subject)
        if known[name] == "settings":
            flags = flags._replace(settings=(*flags.settings, value))
        else:
            flags = flags._replace(**{known[name]: value})  # type: ignore[arg-type]  # all the others are texts
    return flags


def guarded(command: Callable[[], None]) -> int:
    """As `cli.main` does it: a failure becomes a message and an exit code."""
    from logctl.cli.shell.exits import Exit, exit_code_for

    try:
        command()
    except LogctlError as error:
        from logctl.cli.shell.output import fail

        fail(error)
        return int(exit_code_for(error))
    except KeyboardInterrupt:
        return int(Exit.INTERRUPTED)
    return int(Exit.DONE)
