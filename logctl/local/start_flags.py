"""What a start of a folder's nodes takes over from the last one, what it changes, and what it refuses while some run.

Shared by all ways to start nodes of a data folder: `logctl up` with either engine, `logctl node start ID`.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.common import metrics_listener
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.node_description import LocalNode
from logctl.local import local_nodes, start_options
from logctl.local.start_options import StartOptions

if TYPE_CHECKING:
    from logctl.engine.config.config_file import ConfigFileEntry

DEFAULT_PORT: Final = 9092
TLS_FOLDER: Final = "tls"
"""Of a data folder that was made with --secure."""
SERVICES_FILE: Final = "services.txt"
"""Of a data folder: the value of --with at the last start."""
FORMATS: Final = ("text", "json")
FOREGROUND_PATIENCE_S: Final = 300.0
"""How long several nodes may take to start in the foreground, where --timeout does not apply."""
_EVERY_S: Final = 5.0


class StartFlags(NamedTuple):
    """The flags of a start that the folder stores. `settings` are texts name=value."""

    port: int | None = None
    settings: Sequence[str] = ()
    unset: Sequence[str] = ()
    log_format: str | None = None
    heap: str | None = None
    change_tier: bool = False
    """The store of tiered storage may be replaced or removed."""
    check_store: bool = False
    """--tier was given."""


class StartChoice(NamedTuple):
    """What to start with. `given`: the settings that were given now; all others are taken over."""

    options: StartOptions
    given: frozenset[str] = frozenset()

    @property
    def log_format(self) -> str:
        return self.options.log_format or "text"

    def entries(self, node_id: int) -> list[ConfigFileEntry]:
        """The settings of one node, each with the place to name when it is wrong."""
        from logctl.engine.config.config_file import ConfigFileEntry

        texts, shared = self.options.of(node_id), metrics_listener.SETTING
        if shared in texts:
            texts[shared] = self.options.metrics_listener(node_id)
        return [
            ConfigFileEntry(
                name,
                text,
                f"-c {name}"
                if name in self.given
                else f"option -c {name} from an earlier start (remove it with --unset {name})",
            )
            for name, text in texts.items()
        ]

    def taken_over(self, asked: StartFlags) -> str:
        """A sentence that lists the options taken over from the last start; empty when there are none."""
        options = self.options
        taken = [f"{name}={text}" for name, text in options.shown().items() if name not in self.given]
        for node_id, own in options.of_nodes.items():
            taken += [f"{name}={text} (node {node_id})" for name, text in options.shown(node_id).items() if name in own]
        taken += [f"--heap {options.heap}"] if options.heap and not asked.heap else []
        taken += [f"--log-format {options.log_format}"] if options.log_format and not asked.log_format else []
        how = "; remove a setting with --unset NAME" if set(options.settings) - self.given or options.of_nodes else ""
        return f"options kept from the last start: {', '.join(taken)}{how}" if taken else ""


def choose(folder: Path, asked: StartFlags) -> StartChoice:
    """What was remembered, with what is asked for now. Raises UsageError; also where nodes that run were started
    otherwise, because they would go on as they are."""
    check_format(asked.log_format)
    if "," in str(folder):
        raise UsageError(
            f"the path of the data folder {folder} contains a comma, which log.dirs would read as a separator",
            "choose another data folder with --data DIR",
        )
    given = {entry.name: entry.text for entry in given_settings(asked.settings)}
    before = start_options.load(folder)
    after = before.without(asked.unset).with_settings(given)
    after = after._replace(log_format=asked.log_format or before.log_format, heap=asked.heap or before.heap)
    running = [node for node in local_nodes.nodes_in(folder) if node.is_running]
    if running and after != before and (folder / start_options.FILE).exists():
        raise UsageError(
            f"node {running[0].node_id} is already running, so this command cannot change "
            f"{_differences(before, after)}",
            "leave out the options that differ from those of the running nodes, "
            f"or stop all nodes first: `logctl down{local_nodes.data_flag(folder)}`",
        )
    if after != before and not asked.change_tier:
        from logctl.local.tier_store import refuse_other_store

        refuse_other_store(folder, before, after)
    if (folder / TLS_FOLDER).exists():
        from logctl.admin.access.secured_folder import is_secured, make_private

        if is_secured(folder):
            make_private(folder)
    return StartChoice(after._replace(port=asked.port or before.port), frozenset(given))


def _differences(before: StartOptions, after: StartOptions) -> str:
    """The flags that would change something, as they are spelt."""
    names = {*before.settings, *after.settings}
    flags = [f"-c {name}" for name in sorted(names) if before.settings.get(name) != after.settings.get(name)]
    flags += ["--heap"] if before.heap != after.heap else []
    flags += ["--log-format"] if before.log_format != after.log_format else []
    return ", ".join(flags) or "the stored settings of any node"


def make_folder(folder: Path) -> None:
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise OperationFailed(
            f"cannot create the data folder {folder}: {error.strerror}", "choose another data folder with --data DIR"
        ) from error


def refuse_other_port(folder: Path, port: int | None, now: int) -> None:
    """Raises UsageError when the first node of a folder with running nodes is asked for at another port; 0 is any."""
    if port and port != now:
        raise UsageError(
            f"the nodes of {folder} use ports starting at {now}, and --port {port} cannot change the ports of "
            "running nodes",
            f"leave out --port, or stop the nodes first: `logctl down{local_nodes.data_flag(folder)}`",
        )


def no_such_node(folder: Path, node_id: int, known: Sequence[int]) -> UsageError:
    there = ", ".join(map(str, known)) or "none"
    return UsageError(f"there is no node {node_id} in {folder}", f"known nodes: {there}")


def check_format(log_format: str | None) -> None:
    if log_format not in (None, *FORMATS):
        raise UsageError(f"--log-format must be text or json, not {log_format!r}")


def given_settings(settings: Sequence[str]) -> list[ConfigFileEntry]:
    """`-c name=value` as entries; 7d or 10GiB as plain numbers."""
    from logctl.common.amounts import plain_setting
    from logctl.engine.config.config_file import ConfigFileEntry

    entries = []
    for text in settings:
        name, equals, value = text.partition("=")
        if not equals:
            raise UsageError(f"-c {text}: a setting is written as name=value")
        name, value = name.strip(), value.strip()
        entries.append(ConfigFileEntry(name, plain_setting(name, value), f"-c {name}"))
    return entries


def metrics_text(node: LocalNode) -> str:
    """The end of the sentence about a node that is ready."""
    return f"; metrics at {node.metrics_url}" if node.metrics_url else ""


def next_steps(folder: Path, addresses: Sequence[str]) -> str:
    """What to do with nodes that are ready: lines that work wherever the folder is, and whatever else runs."""
    where = f"-b {addresses[0]}"
    if (folder / TLS_FOLDER).exists():
        from logctl.admin.nodes.local_start import way_in

        where = way_in(folder, addresses) or where
    return f"next: logctl topic create NAME {where}; stop the nodes with `logctl down{local_nodes.data_flag(folder)}`"


class StartProgress:
    """Shows the progress of a long start: on a terminal in one line that is written over, elsewhere every five
    seconds."""

    def __init__(self) -> None:
        from logctl.cli.shell.output import Progress

        self._progress = Progress()
        self._shown_s = time.monotonic()

    def show(self, sentence: str) -> None:
        from logctl.admin.listings.text import neutral
        from logctl.cli.shell.output import note

        if self._progress.due():
            self._progress.show_line(neutral(sentence)[:79])
        elif not sys.stderr.isatty() and time.monotonic() - self._shown_s >= _EVERY_S:
            self._shown_s = time.monotonic()
            note(neutral(sentence))

    def clear(self) -> None:
        self._progress.clear()
