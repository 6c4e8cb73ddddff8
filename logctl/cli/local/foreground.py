"""A node in the foreground, and the short way to it: `logctl up` and `logctl node start` without Typer.

Typer takes as long to load as a node to start, and stays in its memory. So the flags of these two commands, as they are
nearly always given, are read here; anything else (`--help`, `--detach`, a mistake) is left to Typer by answering None.
What the commands do is the same either way, because both call `run_up` and `run_config`.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.common.errors import LogctlError, UsageError
from logctl.common.folders import NoHome
from logctl.local import local_nodes
from logctl.local.engine_choice import check_config_for_logctl
from logctl.local.node_engines import engine_of
from logctl.local.start_flags import (
    DEFAULT_PORT,
    SERVICES_FILE,
    TLS_FOLDER,
    StartChoice,
    StartFlags,
    check_format,
    choose,
    given_settings,
    refuse_other_port,
)
from logctl.local.start_options import StartOptions, save

if TYPE_CHECKING:
    from logctl.engine.config.config_file import ConfigFileEntry


def run_up(folder: Path, asked: StartFlags) -> None:
    """Run a node on loopback with its data in `folder` until it is stopped; nothing if one runs there already.

    Where the folder is Apache Kafka's, its nodes."""
    if engine_of(folder) == "apache":
        from logctl.local.apache.engine import ApacheFlags, engine_for, run_nodes

        engine_for(folder, None, ApacheFlags())
        run_nodes(folder, asked, ApacheFlags())
        return
    chosen = choose(folder, asked)
    if runs_already(folder, asked.port):
        return
    from logctl.common.process_log import ProcessLog
    from logctl.engine.node import run

    entries = entries_of_one(folder, asked, chosen)
    prepare_secured(folder, entries)
    node_log = ProcessLog(sys.stderr, chosen.log_format)
    if sentence := chosen.taken_over(asked):
        node_log.log_event("settings", sentence)
    run(
        entries, node_log=node_log, format_if_new=True,
        ready=lambda addresses: _is_ready(folder, chosen, addresses),
    )  # fmt: skip


def _is_ready(folder: Path, chosen: StartChoice, addresses: Sequence[str]) -> None:
    remember_port(folder, chosen.options, addresses)
    if (folder / TLS_FOLDER).exists():
        from logctl.local.start_flags import next_steps

        print(next_steps(folder, addresses), file=sys.stderr)


def prepare_secured(folder: Path, entries: Sequence[ConfigFileEntry]) -> None:
    """Format the directory of a node whose cluster begins with a user (`logctl up --secure`)."""
    if not (folder / TLS_FOLDER).exists():
        return
    from logctl.admin.nodes.local_start import first_users
    from logctl.engine.node import format_node

    format_node(entries, None, users=first_users(folder))


def entries_of_one(folder: Path, asked: StartFlags, chosen: StartChoice) -> list[ConfigFileEntry]:
    """The settings of the one node of a folder, at the port that is asked for, else where it was. Raises UsageError."""
    from logctl.common.ports import refuse_taken
    from logctl.engine.config.settings import Settings
    from logctl.local.bundled.process import local_entries
    from logctl.local.bundled.settings import with_client_listener

    port = 0 if asked.port == 0 else chosen.options.port or DEFAULT_PORT
    entries = with_client_listener(local_entries(local_nodes.log_dir_of(folder, 1), port) + chosen.entries(1))
    Settings.of(entries)
    if "listeners" not in chosen.options.settings:
        refuse_taken(port)
    elif asked.port is not None:
        raise UsageError(
            "--port and the broker setting `listeners` both set the node's address",
            "leave out --port, or remove the broker setting `listeners` with `--unset listeners`",
        )
    return entries


def remember_port(folder: Path, options: StartOptions, addresses: Sequence[str]) -> None:
    """The node of the folder is ready: from now on it is started so, and at this port."""
    port = None if "listeners" in options.settings else int(addresses[0].rpartition(":")[2])
    save(folder, options._replace(port=port))


def run_ephemeral(port: int, settings: Sequence[str], log_format: str, until_eof: bool) -> None:
    """Run a node on loopback with temporary data; its address is the only line on stdout."""
    check_format(log_format)
    from logctl.engine.node import run
    from logctl.local.bundled import ephemeral

    given = given_settings(settings)
    sweep()
    scratch = ephemeral.Scratch.make()
    try:
        entries = ephemeral.entries(scratch, port, "logctl up --ephemeral") + given
        parent_pipe = sys.stdin.fileno() if until_eof else None
        run(entries, log_format=log_format, format_if_new=True, ready=_print_addresses, parent_pipe=parent_pipe)
    finally:
        scratch.remove()


def _print_addresses(addresses: list[str]) -> None:
    from logctl.cli.shell.output import flush, write
    from logctl.cli.shell.streams import OutputLost, ReaderGone

    try:
        write(f"{','.join(addresses)}\n")
        flush()
    except (ReaderGone, OutputLost):
        pass  # the node is not there for one reader


def sweep() -> None:
    """Remove the folders of ephemeral nodes that were killed, and report it."""
    from logctl.local.bundled import ephemeral

    for path in ephemeral.sweep():
        print(f"removed {path}, left behind by an ephemeral node that was killed", file=sys.stderr)


def run_config(config: str, settings: Sequence[str], log_format: str, *, as_in_file: bool = False) -> None:
    """Run the node of a config file until it is stopped. `as_in_file`: an unknown name in `settings` is a warning."""
    check_format(log_format)
    from logctl.engine.config.config_file import read_config
    from logctl.engine.node import run

    given = [entry._replace(from_file=as_in_file) for entry in given_settings(settings)]
    entries = read_config(config) + given
    check_config_for_logctl(entries)
    run(entries, log_format=log_format)


def runs_already(folder: Path, port: int | None = None) -> bool:
    """Whether a node runs on that data, which is then reported. Raises UsageError when it is asked for at another
    port."""
    running = [node for node in local_nodes.nodes_in(folder) if node.is_running]
    for node in running:
        where = f" at {', '.join(node.addresses)}" if node.addresses else ""
        if node.addresses:
            refuse_other_port(folder, port, int(node.addresses[0].rpartition(":")[2]))
        sentence = f"node {node.node_id} is already {node.state}{where} (process {node.pid}, data in {node.log_dir})"
        print(sentence, file=sys.stderr)
    return bool(running)


# -- the short way ---------------------------------------------------------------------------------------------------


class Flags(NamedTuple):
    """What was given. `settings` are texts `name=value`."""

    data: str | None = None
    port: str = ""
    config: str | None = None
    settings: tuple[str, ...] = ()
    log_format: str | None = None
    ephemeral: bool = False
    until_eof: bool = False


_UP: Final = {"--data": "data", "--port": "port", "-c": "settings", "--log-format": "log_format"}
_START: Final = {"--config": "config", "-c": "settings", "--log-format": "log_format"}
_SWITCHES: Final = {"--ephemeral": "ephemeral", "--until-eof": "until_eof"}


def quick_start(arguments: Sequence[str]) -> int | None:
    """Run the node that the arguments ask for until it stops; the exit code, or None when this is for Typer to read."""
    words = list(arguments)
    if words[:1] == ["up"]:
        flags = _read(words[1:], _UP, _SWITCHES)
        return _quick_up(flags) if flags and _is_port(flags.port) else None
    flags = _read(words[2:], _START) if words[:2] == ["node", "start"] else None
    return _quick_config(flags, flags.config) if flags and flags.config is not None else None


def _is_port(text: str) -> bool:
    return not text or (text.isdecimal() and int(text) <= 65535)


def _quick_up(flags: Flags) -> int | None:
    if any(text.lstrip().startswith(("listener", "ssl.")) for text in flags.settings):
        from logctl.admin.nodes.open_listeners import open_listeners

        given = dict(text.replace(" ", "").partition("=")[::2] for text in flags.settings)
        if "listeners" not in given or open_listeners(given):
            return None  # `up` asks before it opens a listener
    port = int(flags.port) if flags.port else None
    if flags.ephemeral:
        if flags.data is not None:
            return None
        at = DEFAULT_PORT if port is None else port
        return guarded(lambda: run_ephemeral(at, flags.settings, flags.log_format or "text", flags.until_eof))
    if flags.until_eof:
        return None
    try:
        folder = (Path(flags.data) if flags.data else local_nodes.data_home()).absolute()
    except NoHome:
        return None  # Typer reports it
    if (folder / "nodes.json").exists() or (folder / SERVICES_FILE).exists():
        return None
    return guarded(lambda: run_up(folder, StartFlags(port, flags.settings, log_format=flags.log_format)))


def _quick_config(flags: Flags, config: str) -> int:
    return guarded(lambda: run_config(config, flags.settings, flags.log_format or "text"))


def _read(words: list[str], known: dict[str, str], switches: dict[str, str] | None = None) -> Flags | None:
    """The flags, or None when there is anything but known flags, each with its value (switches have none)."""
    flags = Flags()
    while words:
        if switches and words[0] in switches:
            flags = flags._replace(**{switches[words.pop(0)]: True})  # type: ignore[arg-type]  # a switch is a bool
            continue
        name, equals, value = words.pop(0).partition("=")
        if name not in known or not (equals or words) or (equals and not name.startswith("--")):
            return None
        value = value if equals else words.pop(0)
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
