"""What a start of a folder's nodes takes over from the last one, what it changes, and what it refuses while some run.

Shared by all ways to start nodes of a data folder: `logctl up` with either engine, `logctl node start ID`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.common import metrics_listener
from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.common.system.private_folders import make_private_folder
from logctl.local import local_nodes, start_options
from logctl.local.secured_folder import is_secured, make_private
from logctl.local.start_options import StartOptions
from logctl.tier.names import METADATA_TOPIC, SWITCH_SETTING, URL_SETTING

if TYPE_CHECKING:
    from logctl.engine.config.config_file import ConfigFileEntry

DEFAULT_PORT: Final = 9092
SERVICES_FILE: Final = "services.txt"
"""Of a data folder: the value of --with at the last start."""
FORMATS: Final = ("text", "json")


class StartFlags(NamedTuple):
    """The options of a start; None where not given. `settings` are texts name=value."""

    port: int | None = None
    settings: Sequence[str] = ()
    unset: Sequence[str] = ()
    log_format: str | None = None
    heap: str | None = None
    change_tier: bool = False
    """The store of tiered storage may be replaced or removed."""
    as_copy: bool = False
    check_store: bool = False
    """--tier was given."""
    engine: str | None = None
    nodes: int | None = None
    controllers: str | None = None
    kafka_version: str | None = None
    kafka_home: Path | None = None
    node_id: int | None = None
    """The only node to start; None for all nodes of the folder."""
    detach: bool = False
    timeout_s: float = 60.0
    """With `detach`: how long the nodes may take to become ready."""
    yes: bool = False
    """The topics of a cluster that grows get more replicas without a question."""

    def of_apache(self) -> list[str]:
        """Return the given flags that only Apache Kafka has, as they are spelt."""
        names = ("controllers", "kafka_version", "kafka_home", "heap")
        return [f"--{name.replace('_', '-')}" for name in names if getattr(self, name) is not None]

    def beyond_one_bundled_node(self) -> list[str]:
        """Return `of_apache`, after --nodes if that flag asks for other than one node."""
        return ([] if self.nodes in (None, 1) else ["--nodes"]) + self.of_apache()

    def check_nodes(self) -> None:
        if self.nodes is not None and self.nodes < 1:
            raise UsageError(f"--nodes {self.nodes}: a cluster has at least one node")

    def kafka(self) -> tuple[str | None, str | None]:
        """Return the version and the folder of the Apache Kafka that the flags name. Raises UsageError."""
        from logctl.local.jvm.kafka_jars import distribution_version

        self.check_nodes()
        if self.kafka_home is None:
            return self.kafka_version, None
        home = self.kafka_home.absolute()
        return distribution_version(home) if self.kafka_version is None else self.kafka_version, str(home)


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

    def taken_over(self, flags: StartFlags) -> str:
        """A sentence that lists the options taken over from the last start; empty when there are none."""
        options = self.options
        taken = [f"{name}={text}" for name, text in options.shown().items() if name not in self.given]
        for node_id, own in options.of_nodes.items():
            taken += [f"{name}={text} (node {node_id})" for name, text in options.shown(node_id).items() if name in own]
        taken += [f"--heap {options.heap}"] if options.heap and not flags.heap else []
        taken += [f"--log-format {options.log_format}"] if options.log_format and not flags.log_format else []
        how = "; remove a setting with --unset NAME" if set(options.settings) - self.given or options.of_nodes else ""
        return f"options kept from the last start: {', '.join(taken)}{how}" if taken else ""


def choose(folder: Path, flags: StartFlags) -> StartChoice:
    """What was remembered, with what is asked for now. Raises UsageError; also where nodes that run were started
    otherwise, because they would go on as they are."""
    check_format(flags.log_format)
    if "," in str(folder):
        raise UsageError(
            f"the path of the data folder {folder} contains a comma, which log.dirs would read as a separator",
            "choose another data folder with --data DIR",
        )
    given = {entry.name: entry.text for entry in given_settings(flags.settings)}
    before = start_options.load(folder)
    after = before.without(flags.unset).with_settings(given)
    after = after._replace(log_format=flags.log_format or before.log_format, heap=flags.heap or before.heap)
    running = local_nodes.running_in(folder)
    if running and after != before and (folder / start_options.FILE).exists():
        raise UsageError(
            f"node {running[0].node_id} is already running, so this command cannot change "
            f"{_differences(before, after)}",
            "leave out the options that differ from those of the running nodes, change settings without an outage "
            f"with `logctl node restart --rolling -c NAME=VALUE{local_nodes.data_flag(folder)}`, "
            f"or stop all nodes first: `logctl down{local_nodes.data_flag(folder)}`",
        )
    if after != before and not flags.change_tier:
        refuse_other_store(folder, before, after)
    if is_secured(folder):
        make_private(folder)
    return StartChoice(after._replace(port=flags.port or before.port), frozenset(given))


def _differences(before: StartOptions, after: StartOptions) -> str:
    """The flags that would change something, as they are spelt."""
    names = {*before.settings, *after.settings}
    flags = [f"-c {name}" for name in sorted(names) if before.settings.get(name) != after.settings.get(name)]
    flags += ["--heap"] if before.heap != after.heap else []
    flags += ["--log-format"] if before.log_format != after.log_format else []
    return ", ".join(flags) or "the stored settings of any node"


def make_folder(folder: Path) -> None:
    try:
        make_private_folder(folder)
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
    if unnamed := [node for node in local_nodes.nodes_in(folder) if node.node_id < 0]:
        file = Path(unnamed[0].log_dir) / "meta.properties"
        return UsageError(
            f"cannot find node {node_id}: {file} is damaged, and has no valid node.id",
            f"restore {file} from a backup, or write it again with version=1, cluster.id, node.id and directory.id",
        )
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


def refuse_other_store(folder: Path, before: StartOptions, after: StartOptions) -> None:
    """Raises Declined if the nodes would lose the store that they may have uploaded to."""
    old, new = store_in(before.of(1)), store_in(after.of(1))
    if old is None or old == new or not has_used_store(folder, before):
        return
    if new is None:
        change = "if the nodes start without tiered storage"
        way = "if no topic has records in tiered storage any more"
    else:
        change = f"if the nodes switch to {new}"
        way = "if the new tiered storage location holds the segments uploaded so far, or a copy of them"
    raise Declined(
        f"the nodes in data folder {folder} have used tiered storage in {old}; "
        f"{change}, uploaded records would be unreadable",
        f"{way}, repeat the `logctl up` command with --change-tier",
    )


def store_in(settings: Mapping[str, str]) -> str | None:
    """The URL in one spelling; None if tiered storage is off. Raises UsageError."""
    switch = settings.get(SWITCH_SETTING, "true" if settings.get(URL_SETTING) else "false")
    if switch.strip().lower() != "true":
        return None
    if "${" in settings.get(URL_SETTING, ""):
        return settings[URL_SETTING]
    from logctl.tier.location import url_in
    from logctl.tier.store_url import parse_url

    url = url_in(settings)
    return url and parse_url(url).text


def has_used_store(folder: Path, options: StartOptions) -> bool:
    """The topic of remote metadata is created with the first tiered topic. Log directories elsewhere are assumed to
    hold it."""
    if any({"log.dirs", "log.dir"} & own.keys() for own in (options.settings, *options.of_nodes.values())):
        return True
    return any(any(Path(node.log_dir).glob(f"{METADATA_TOPIC}-*")) for node in local_nodes.nodes_in(folder))
