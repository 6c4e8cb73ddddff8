"""Warnings about the settings of a start: records that the settings delete, and factors that need more brokers."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.common.errors import LogctlError
from logctl.common.reserve_file import write_with_reserve
from logctl.common.system import shell_words
from logctl.local import local_nodes, start_options
from logctl.local.node_engines import engine_of, read_document
from logctl.local.start_flags import StartFlags, given_settings
from logctl.local.start_options import StartOptions
from logctl.local.stored_metadata import configured_node, stored_topics

_DELETING: Final = ("log.retention.", "log.cleanup.policy")
_LAST_FLAGS: Final = ".logctl-retention.json"
_NAMED_TOPICS: Final = 5
_FACTORS: Final = {
    "default.replication.factor": "creating a topic without a replication factor fails",
    "offsets.topic.replication.factor": "consumer groups cannot begin to work",
    "transaction.state.log.replication.factor": "transactions cannot begin to work",
    "share.coordinator.state.topic.replication.factor": "share groups cannot begin to work",
}
"""The consequence of too few brokers. min.insync.replicas is absent: a leader limits it to the number of replicas."""


def _options(folder: Path | None, flags: StartFlags) -> tuple[StartOptions, StartOptions]:
    """Return the stored options, and the options of the start. Raises LogctlError."""
    before = StartOptions() if folder is None else start_options.load(folder)
    given = {entry.name: entry.text for entry in given_settings(flags.settings)}
    return before, before.without(flags.unset).with_settings(given)


def _changed(before: Mapping[str, str], after: Mapping[str, str]) -> list[str]:
    return [name for name in {**before, **after} if name.startswith(_DELETING) and before.get(name) != after.get(name)]


def folder_losses(folder: Path, flags: StartFlags) -> list[str]:
    """Return the warnings for a start that deletes records; the last warning says how to take the change back."""
    before, after = _options(folder, flags)
    if before == after or local_nodes.running_in(folder):  # other settings for running nodes are refused
        return []
    losses: list[str] = []
    back: dict[str, str] = {}
    for node in local_nodes.nodes_in(folder):
        old, new = before.of(node.node_id), after.of(node.node_id)
        losses += _node_losses(Path(node.log_dir), node.node_id, old, new)
        for name in _changed(old, new):
            back[name] = f"-c {shell_words.quote(f'{name}={old[name]}')}" if name in old else f"--unset {name}"
    if not losses:
        return []
    flag = local_nodes.data_flag(folder)
    return [
        *dict.fromkeys(losses),
        f"to take the change back after the start, run `logctl down{flag}`, then "
        f"`logctl up{flag} {' '.join(back.values())}`; records that were deleted by then do not return",
    ]


def _deleting_flags(flags: StartFlags) -> dict[str, str]:
    return {entry.name: entry.text for entry in given_settings(flags.settings) if entry.name.startswith(_DELETING)}


def config_losses(config: str, flags: StartFlags) -> list[str]:
    """Return the warnings for settings of the flags that delete more records than the node's last start did."""
    if not (given := _deleting_flags(flags)) or (node := configured_node(config)) is None:
        return []
    log_dir, node_id, settings = node
    last = {name: str(text) for name, text in read_document(log_dir / _LAST_FLAGS).items()}
    losses = _node_losses(log_dir, node_id, settings | last, settings | given)
    back = f"to take the change back, start the node without -c {' and -c '.join(given)}"
    return [*losses, f"{back}; records that were deleted by then do not return"] if losses else []


def note_config_start(config: str, flags: StartFlags) -> None:
    """Store the flags' settings that delete records, so that a service manager can repeat the command unconfirmed. A
    start does not depend on the file."""
    with suppress(LogctlError, OSError):
        node = configured_node(config) if os.path.isfile(config) else None  # a pipe can be read only once
        if node is None or not (node[0] / "meta.properties").exists():
            return
        if given := _deleting_flags(flags):
            write_with_reserve(node[0] / _LAST_FLAGS, json.dumps(given))
        else:
            (node[0] / _LAST_FLAGS).unlink(missing_ok=True)


def config_cluster_id(config: str) -> str | None:
    """Return the cluster id of a config file's node, if its directory is formatted. Raises UsageError."""
    node = configured_node(config)
    return None if node is None else local_nodes.read_properties(node[0] / "meta.properties").get("cluster.id")


def _node_losses(log_dir: Path, node_id: int, before: Mapping[str, str], after: Mapping[str, str]) -> list[str]:
    """Return a sentence for each way in which a node's new settings delete records of the topics that inherit them."""
    if not _changed(before, after):
        return []
    from logctl.admin.changes.topic_transition import TopicState, TopicTransition
    from logctl.admin.configs.file_defaults import deleting_defaults
    from logctl.admin.configs.losses import record_losses
    from logctl.client.admin.configs import Entity

    stored = stored_topics(log_dir, node_id)
    old, new = (deleting_defaults({**settings, **stored.dynamic}) for settings in (before, after))
    edited = frozenset(name for name in new if old[name] != new[name])
    source = Entity("topic", "TOPICS")
    topics_by_loss: dict[str, list[str]] = {}
    for topic, own in stored.configs.items():
        state = TopicState(topic, own=own, inherited=old)
        for loss in record_losses(TopicTransition(state, state._replace(inherited=new), source, edited)):
            topics_by_loss.setdefault(loss.message, []).append(topic)
    change = ", ".join(f"{name} from {_shown(name, old[name])} to {_shown(name, new[name])}" for name in sorted(edited))
    return [
        f"this start changes the default of {change}: {loss.replace(str(source), _topics_text(topics))}"
        for loss, topics in topics_by_loss.items()
    ]


def _shown(name: str, text: str | None) -> str:
    from logctl.admin.listings.units import duration_text, size_text

    if text is None:
        return "an unknown value"
    if not text.isdecimal():
        return "unlimited" if text == "-1" else text
    return duration_text(int(text)) if name == "retention.ms" else size_text(int(text))


def _topics_text(topics: list[str]) -> str:
    more = f" and {len(topics) - _NAMED_TOPICS} more" if len(topics) > _NAMED_TOPICS else ""
    return f"{'topic' if len(topics) == 1 else 'topics'} {', '.join(topics[:_NAMED_TOPICS])}{more}"


def factor_warnings(folder: Path | None, flags: StartFlags) -> Iterator[str]:
    """Yield a warning for each replication factor above the number of brokers. None is a temporary folder."""
    settings = _options(folder, flags)[1].settings
    for name, consequence in _FACTORS.items():
        text = settings.get(name, "")
        if text.isdecimal() and len(text) <= 5 and int(text) > (brokers := _broker_count(folder, flags)):
            yield (
                f"{name}={text} needs {text} brokers, but the cluster has {brokers}, so {consequence}; "
                f"start with --nodes {text}, or with -c {name}={brokers}"
            )


def _broker_count(folder: Path | None, flags: StartFlags) -> int:
    from logctl.local.local_cluster import load_layout

    if flags.nodes or folder is None:
        return flags.nodes or 1
    if engine_of(folder) == "apache":
        from logctl.local.apache import layout

        return len(laid.brokers) if (laid := layout.load(folder)) else 1
    return len(own.members) if (own := load_layout(folder)) else 1
