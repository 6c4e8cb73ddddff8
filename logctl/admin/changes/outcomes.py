"""Sentences about a change that runs: how far a step is, and what was seen afterwards ('created topic orders:
partitions 3, replication factor 1')."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from pathlib import Path
from typing import Any, Final

from logctl.admin.changes.config_values import unset_value_term
from logctl.admin.changes.events import Progressed, Verified
from logctl.admin.listings.cells import place_cell
from logctl.admin.listings.setting_values import readable_value
from logctl.admin.listings.units import duration_text, rate_text, size_text, time_text
from logctl.admin.listings.wording import counted, join_names
from logctl.common.advice import Command
from logctl.local.node_engines import ENGINE_NAMES

_FEW: Final = 6


def outcome(event: Verified) -> str:
    """Return the sentence of a change that was seen in the cluster."""
    if event.sentence:
        return event.sentence
    kind, name = event.change.resource
    seen = {**(event.change.after or {}), **(event.seen or {})}
    if event.change.after is None:
        return _REMOVED.get(kind, "deleted {kind} {name}").format(kind=kind, name=name)
    if kind in _SENTENCES:
        return _SENTENCES[kind](name, seen)
    return _described(event)


def repeats_outcome(event: Verified, earlier: Iterable[Verified]) -> bool:
    """Return whether an earlier event has the same sentence, as when a plan also removes a killed run's throttles."""
    return event.change.resource.kind == "throttles" and outcome(event) in map(outcome, earlier)


_REMOVED: Final = {
    "voter": "node {name} is no longer a voter",
    "broker": "unregistered broker {name}",
    "acl": "removed the ACL: {name}",
    "token": "delegation token {name} is now expired",
    "member": "removed member {name}",
    "open-transaction": "aborted the open transaction {name} (topic-partition@start offset)",
}


def _elected(name: str, seen: Mapping[str, Any]) -> str:
    if "leader" in seen:
        return f"partition {name} is now led by broker {seen['leader']}"
    return f"partition {name} has a leader again"


def _moved(name: str, seen: Mapping[str, Any]) -> str:
    brokers = seen.get("replicas", seen["brokers"])
    return f"partition {name} is now on broker{'s' if len(brokers) != 1 else ''} {', '.join(map(str, brokers))}"


def _set_aside(log_dir: str, seen: Mapping[str, Any]) -> str:
    """Describe the removal of a node, with the new name of its directory."""
    place = Path(log_dir)
    folder = place / "lost+found" if place.is_dir() else place.parent  # a mount point stays
    kept = sorted(folder.glob(f"removed-{place.name}*"), key=lambda path: (len(path.name), path.name))
    where = f"; its data is kept in {kept[-1]}" if kept else ""
    return f"removed {place.name.replace('-', ' ')} from the cluster{where}"


def _throttles_removed(name: str, seen: Mapping[str, Any]) -> str:
    removed, rates = "the throttles of the reassignment are removed", seen.get("remaining")
    if not rates:
        return removed
    brokers = f"broker{'s' if len(rates) > 1 else ''} {', '.join(sorted(rates, key=int))}"
    return (
        f"{removed}, but another throttle stays on {brokers} (lowest rate: {rate_text(min(rates.values()))}); if no "
        f"other move needs it, {Command('reassign throttle clear --all')} removes it"
    )


def _renewed(name: str, seen: Mapping[str, Any]) -> str:
    effect = ", and each listener presents it" if seen["presented"] else " in its keystore"
    return f"the node on {name.partition('@')[0]} has a new certificate{effect}"


def _program(name: str, seen: Mapping[str, Any]) -> str:
    home = f" in {seen['kafka_home']}" if seen.get("kafka_home") else ""
    return (
        f"the node on {name} now runs {ENGINE_NAMES[seen['engine']]}{home}; "
        f"the logctl executable that starts the node has the digest {seen['executable']}"
    )


def _token(name: str, seen: Mapping[str, Any]) -> str:
    return f"delegation token {seen['id']} of {seen['owner']} expires at {time_text(seen['expires_ms'])}"


_SENTENCES: Final[Mapping[str, Callable[[str, Mapping[str, Any]], str]]] = {
    "partition": _elected,
    "node": _set_aside,
    "security": lambda name, seen: (
        f"the nodes of data folder {name} start with the TLS setting ssl.mode={seen['stage']} from now on"
    ),
    "settings": lambda name, seen: f"stored the settings in data folder {name.partition('@')[2]}",
    "token": _token,
    "token-file": lambda name, seen: f"{_token(name, seen)}; the token's client properties are in {name}",
    "process": lambda name, seen: f"node {name.partition('@')[0]} is running",
    "restart": lambda name, seen: f"node {name.partition('@')[0]} was restarted",
    "service": lambda name, seen: f"the node on {name.partition('@')[0]} was restarted",
    "engine": lambda name, seen: f"node {name.partition('@')[0]} now runs {ENGINE_NAMES[seen['engine']]}",
    "program": _program,
    "throttles": _throttles_removed,
    "compaction": lambda name, seen: f"triggered the compaction of topic {name}",
    "tier": lambda name, seen: (
        f"topic {name} {'now' if seen['uploads'] else 'no longer'} uploads its segments to remote storage"
    ),
    "replicas": _moved,
    "replica-dir": lambda name, seen: f"replica {name.replace('@', ' on broker ')} is now in {seen['path']}",
    "log": lambda name, seen: f"partition {name} now begins at offset {seen['start']}",
    "feature": lambda name, seen: f"feature {name} is now at level {seen['level']}",
    "voter": lambda name, seen: f"node {name} is now a voter",
    "vote": lambda name, seen: f"the node on {name} is {'now' if seen['votes'] else 'no longer'} a voter",
    "certificate": _renewed,
    "acl": lambda name, seen: f"added the ACL: {name}",
    "transaction": lambda name, seen: f"aborted the transaction of transactional id {name}",
}


def _described(event: Verified) -> str:
    change = event.change
    verb = "created" if change.before is None else "changed"
    seen = event.seen or {}
    said = [f"{key.replace('_', ' ')} {seen[key]}" for key in ("partitions", "replication_factor") if seen.get(key)]
    configs = seen.get("configs", {})
    named = configs if change.before is None else (change.after or {}).get("configs", {})
    fallback = unset_value_term(change.resource.kind)
    said += [_setting(key, configs[key]) if key in configs else f"{key} back to its {fallback}" for key in named]
    said += _offsets_and_limits(change.after or {})
    return f"{verb} {change.resource}" + (f": {', '.join(said)}" if said else "")


def _setting(name: str, value: object) -> str:
    """Return 'retention.ms=604800000 (7 d)': the exact value, and the value as a preview shows it."""
    readable = readable_value(name, str(value))
    return f"{name}={value} ({readable})" if readable else f"{name}={value}"


def _offsets_and_limits(after: Mapping[str, Any]) -> list[str]:
    """Format the offsets or quota limits of a change: ['orders:0=5', 'no producer_byte_rate']. Many offsets are
    summed up, because the first few would seem to stand for all."""
    pairs = {place_cell(name): offset for name, offset in after.get("offsets", {}).items()}
    if len(pairs) > _FEW:
        return _offset_ranges(after["offsets"])
    for key, value in after.get("limits", {}).items():
        pairs[key] = f"{value} ({rate_text(value)})" if value and key.endswith("byte_rate") else value
    return [f"no {name}" if value is None else f"{name}={value}" for name, value in pairs.items()]


def _offset_ranges(offsets: Mapping[str, int | None]) -> list[str]:
    """Return ['offsets 0 to 131 in 15 partitions of orders, refunds'], and the same for deleted offsets."""

    def partitions(names: Collection[str]) -> str:
        return (
            f"{counted(len(names), 'partition')} of {join_names(sorted({name.rpartition('-')[0] for name in names}))}"
        )

    texts = []
    if kept := {name: offset for name, offset in offsets.items() if offset is not None}:
        low, high = min(kept.values()), max(kept.values())
        texts.append(f"{f'offset {low}' if low == high else f'offsets {low} to {high}'} in {partitions(kept)}")
    if deleted := offsets.keys() - kept.keys():
        texts.append(f"no offset in {partitions(deleted)}")
    return texts


def progress_text(event: Progressed) -> str:
    """Format a step's progress: '3 of 12 partitions done, 1.2 GiB of 4.0 GiB, about 2 min left, throttled to 10
    MiB/s'."""
    parts = [
        f"{event.done:,} of {counted(event.total, event.noun)} done"
        if event.total
        else f"this step has no {event.noun} left to wait for"
    ]
    if event.total_bytes:
        parts.append(f"{size_text(event.done_bytes)} of {size_text(event.total_bytes)}")
    if event.left_s and event.done < event.total:
        span = " to ".join(duration_text(seconds * 1000) for seconds in event.left_range_s or ())
        parts.append(f"about {duration_text(int(event.left_s * 1000))} left{f' ({span})' if span else ''}")
    if event.stuck:
        parts.append(f"stuck: {event.stuck}")
    if event.throttle_bytes_per_s is not None:
        parts.append(f"throttled to {rate_text(event.throttle_bytes_per_s)}")
    return ", ".join(parts)
