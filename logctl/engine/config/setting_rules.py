"""What broker settings may not be together, as Apache Kafka 4.3 checks it at its start and when a setting is changed.

What a single value may be stands in the catalogue. Defaults fit together: only what was set can break a rule.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Final, NamedTuple

from logctl.common import metrics_listener
from logctl.engine.config.catalogue import Value
from logctl.engine.controller.topic_configs import broker_objections
from logctl.engine.network.host_names import is_malformed


class Objection(NamedTuple):
    """A setting that was set, and what is wrong with its value."""

    name: str
    message: str


class OrderedSettings(NamedTuple):
    """`lower` may be at most `upper`; where `equal` is false, it must be below it."""

    lower: str
    upper: str
    equal: bool = True


def _bounds(kind: str, *names: str) -> Iterator[OrderedSettings]:
    """A group's setting lies between two others, which bound what a single group may ask for."""
    for name in names:
        least, value, most = f"group.{kind}.min.{name}", f"group.{kind}.{name}", f"group.{kind}.max.{name}"
        yield from (OrderedSettings(least, most), OrderedSettings(least, value), OrderedSettings(value, most))


_TIMES: Final = ("session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms")
_PAIRS: Final = (
    OrderedSettings("replica.fetch.wait.max.ms", "replica.socket.timeout.ms"),
    OrderedSettings("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"),
    *_bounds("consumer", *_TIMES),
    *_bounds("share", *_TIMES, "record.lock.duration.ms", "delivery.count.limit", "partition.max.record.locks"),
    *_bounds("streams", *_TIMES),
    *(
        OrderedSettings(f"group.{kind}.heartbeat.interval.ms", f"group.{kind}.session.timeout.ms", equal=False)
        for kind in ("consumer", "share", "streams")
    ),
    OrderedSettings("group.streams.num.standby.replicas", "group.streams.max.standby.replicas"),
    OrderedSettings("group.streams.num.warmup.replicas", "group.streams.max.warmup.replicas"),
    OrderedSettings("group.streams.min.task.offset.interval.ms", "group.streams.task.offset.interval.ms"),
    OrderedSettings("group.share.max.size", "group.share.max.share.sessions"),
)
_HOST_LISTS: Final = {
    "advertised.listeners": "clients cannot connect to that address",
    "max.connections.per.ip.overrides": "the connection limit for that host has no effect",
}
"""Settings that list hosts, and the consequence of a host name that cannot resolve."""

Read = Callable[[str], Value]


def objections(read: Read, given: Mapping[str, str]) -> Iterator[Objection]:
    """Every rule that is broken. `read` answers the value that holds, `given` are the texts that were set."""
    yield from of_topics(given)
    if address := given.get(metrics_listener.SETTING, "").strip():
        try:
            metrics_listener.parse_address(address)
        except ValueError as error:
            yield Objection(metrics_listener.SETTING, str(error))
    for pair in _PAIRS:
        if pair.lower in given or pair.upper in given:
            yield from _of_pair(pair, read, given)
    for names, rule in _RULES.items():
        setters = [name for name in names if name in given]
        broken = rule(read) if setters else None
        if broken:
            yield Objection(setters[-1], broken)


def warnings(read: Read, given: Mapping[str, str]) -> Iterator[Objection]:
    """Values that cannot work, but with which a node starts."""
    for name, consequence in _HOST_LISTS.items():
        for entry in given.get(name, "").split(","):
            host = entry.rpartition("://")[2].rpartition(":")[0].strip("[] ")
            if is_malformed(host):
                yield Objection(name, f"{name} has the malformed host name {host!r}, so {consequence}")
    lower, upper = "group.min.session.timeout.ms", "group.max.session.timeout.ms"
    if _number(read, lower) > _number(read, upper):
        conflict = f"{lower} ({read(lower)}) is above {upper} ({read(upper)})"
        yield Objection(lower if lower in given else upper, f"{conflict}, so no consumer can join a classic group")


def of_topics(given: Mapping[str, str]) -> Iterator[Objection]:
    """What may not hold for all topics."""
    for name, refused in broker_objections(given):
        yield Objection(name, f"{name} cannot be {given[name].strip()!r}: {refused}")


def _of_pair(pair: OrderedSettings, read: Read, given: Mapping[str, str]) -> Iterator[Objection]:
    lower, upper = _number(read, pair.lower), _number(read, pair.upper)
    if lower < upper or (pair.equal and lower == upper):
        return
    how = "at most" if pair.equal else "less than"
    message = f"{pair.lower} ({lower}) must be {how} {pair.upper} ({upper})"
    yield Objection(pair.lower if pair.lower in given else pair.upper, message)


def _number(read: Read, name: str) -> int:
    value = read(name)
    assert isinstance(value, int), name
    return value


def _cleaner_memory(read: Read) -> str | None:
    threads, memory = _number(read, "log.cleaner.threads"), _number(read, "log.cleaner.dedupe.buffer.size")
    if threads and memory // threads > 1 << 20:
        return None
    return "log.cleaner.threads must be at least 1, and log.cleaner.dedupe.buffer.size more than 1 MiB per thread"


def _queued_bytes(read: Read) -> str | None:
    queued, largest = _number(read, "queued.max.request.bytes"), _number(read, "socket.request.max.bytes")
    if queued <= 0 or queued >= largest:
        return None
    return f"queued.max.request.bytes ({queued}) must be at least socket.request.max.bytes ({largest})"


def _idle_time(read: Read) -> str | None:
    delay, idle = _number(read, "connection.failed.authentication.delay.ms"), _number(read, "connections.max.idle.ms")
    if idle < 0 or delay < idle:
        return None
    return f"connections.max.idle.ms ({idle}) must be above connection.failed.authentication.delay.ms ({delay}), or -1"


def _connections_per_address(read: Read) -> str | None:
    exceptions = [entry.strip() for entry in str(read("max.connections.per.ip.overrides") or "").split(",")]
    for entry in filter(None, exceptions):
        host, colon, count = entry.rpartition(":")
        if not colon or not host or not count.strip().isdecimal():
            return f"max.connections.per.ip.overrides: {entry!r} is not HOST:COUNT"
    if read("max.connections.per.ip") == 0 and not any(exceptions):
        return "max.connections.per.ip can be 0 only if max.connections.per.ip.overrides is set"
    return None


def _cordoned(read: Read) -> str | None:
    cordoned = _items(read, "cordoned.log.dirs")
    known = _items(read, "log.dirs") or _items(read, "log.dir")
    strange = [path for path in cordoned if path not in known]
    if not strange or cordoned == ["*"]:
        return None
    return f"cordoned.log.dirs must be * or directories listed in log.dirs, not {', '.join(strange)}"


def _items(read: Read, name: str) -> list[str]:
    text = str(read(name) or "")
    return text.split(",") if text else []


def _protocols(read: Read) -> str | None:
    offered = _items(read, "group.coordinator.rebalance.protocols")
    return None if "classic" in offered else "group.coordinator.rebalance.protocols must include the classic protocol"


def _early_listeners(read: Read) -> str | None:
    known = {text.partition("://")[0].upper() for text in _items(read, "listeners")}
    strange = [name for name in _items(read, "early.start.listeners") if name.upper() not in known]
    return f"early.start.listeners has names that are not in `listeners`: {', '.join(strange)}" if strange else None


_RULES: Final[dict[tuple[str, ...], Callable[[Read], str | None]]] = {
    ("log.cleaner.threads", "log.cleaner.dedupe.buffer.size"): _cleaner_memory,
    ("socket.request.max.bytes", "queued.max.request.bytes"): _queued_bytes,
    ("connection.failed.authentication.delay.ms", "connections.max.idle.ms"): _idle_time,
    ("max.connections.per.ip", "max.connections.per.ip.overrides"): _connections_per_address,
    ("log.dir", "log.dirs", "cordoned.log.dirs"): _cordoned,
    ("listeners", "early.start.listeners"): _early_listeners,
    ("group.coordinator.rebalance.protocols",): _protocols,
}
"""What else settings may not be together: by their names, what is wrong, if anything."""
