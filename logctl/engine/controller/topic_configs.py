"""Every topic config of Apache Kafka 4.4: type, default, what is allowed, the broker setting behind it, and what it
does.

`CATALOGUE` is the table; a star before the documentation says that this engine acts on it. The functions below the
table check new values, and find the value that holds for a topic and its source. Values
are text, as on the wire; `parse` gives them their type.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.engine.controller.config_types import (
    Check,
    ConfigDefinition,
    ConfigSource,
    ConfigSynonym,
    anything,
    at_least,
    between,
    config,
    each_of,
    normal,
    one_of,
    parse_in,
    typed,
)
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.controller.image import Image


def _gzip_level(value: int) -> str | None:
    return None if value == -1 or 1 <= value <= 9 else "the gzip level must be between 1 and 9, or -1 for the default"


_REPLICA: Final = re.compile(r"\d+:\d+", re.ASCII)


def _throttled(values: list[str]) -> str | None:
    if values == ["*"] or all(_REPLICA.fullmatch(value) for value in values):
        return None
    return "the value must be * or a list of partition:broker pairs"


_MAX_LONG: Final = str(2**63 - 1)

_TABLE: Final = (
    config(
        "cleanup.policy", "list", "delete", each_of("compact", "delete"), "log.cleanup.policy",
        "* What happens to old data: 'delete' drops segments past the retention limits, 'compact' keeps the newest "
        "record of each key. Both may be given.",
    ),
    config(
        "compression.gzip.level", "int", "-1", _gzip_level, "compression.gzip.level",
        "* Compression level used when the broker compresses with gzip.",
    ),
    config(
        "compression.lz4.level", "int", "9", between(1, 17), "compression.lz4.level",
        "* Compression level used when the broker compresses with lz4.",
    ),
    config(
        "compression.type", "string", "producer",
        one_of("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"), "compression.type",
        "* Compression codec in which batches are stored; 'producer' keeps the producer's codec.",
    ),
    config(
        "compression.zstd.level", "int", "3", between(-131072, 22), "compression.zstd.level",
        "* Compression level used when the broker compresses with zstd.",
    ),
    config(
        "delete.retention.ms", "long", "86400000", at_least(0), "log.cleaner.delete.retention.ms",
        "* How long a tombstone stays in a compacted topic, so that slow consumers still see the deletion.",
    ),
    config(
        "errors.deadletterqueue.group.enable", "bool", "false", anything, "",
        "* Share groups may use this topic as their dead-letter queue.",
    ),
    config(
        "file.delete.delay.ms", "long", "60000", at_least(0), "log.segment.delete.delay.ms",
        "* How long a segment that is no longer part of the log stays on disk for reads that are under way.",
    ),
    config(
        "flush.messages", "long", _MAX_LONG, at_least(1), "log.flush.interval.messages",
        "* Flush a partition to disk after this many records. The broker setting log.flush.policy can also make "
        "acknowledgements wait for a flush.",
    ),
    config(
        "flush.ms", "long", _MAX_LONG, at_least(0), "log.flush.interval.ms log.flush.scheduler.interval.ms",
        "* Maximum time between a write and its flush to disk.",
    ),
    config(
        "follower.replication.throttled.replicas", "list", "", _throttled, "",
        "* Replicas that the follower replication throttle applies to: partition:broker pairs, or * for all.",
    ),
    config(
        "index.interval.bytes", "int", "4096", at_least(0), "log.index.interval.bytes",
        "* Bytes of records between two entries of a segment's offset index.",
    ),
    config(
        "internal.segment.bytes", "int", None, anything, "",
        "* Segment size that overrides segment.bytes and may be under 1 MiB; for tests.",
    ),
    config(
        "leader.replication.throttled.replicas", "list", "", _throttled, "",
        "* Replicas that the leader replication throttle applies to: partition:broker pairs, or * for all.",
    ),
    config(
        "local.retention.bytes", "long", "-2", at_least(-2), "log.local.retention.bytes",
        "* With tiered storage: local size of a partition past which uploaded segments are deleted from the broker's "
        "disk; -2 uses retention.bytes.",
    ),
    config(
        "local.retention.ms", "long", "-2", at_least(-2), "log.local.retention.ms",
        "* With tiered storage: age past which uploaded segments are deleted from the broker's disk; -2 uses "
        "retention.ms.",
    ),
    config(
        "max.compaction.lag.ms", "long", _MAX_LONG, at_least(1), "log.cleaner.max.compaction.lag.ms",
        "* Maximum time that a record of a compacted topic stays uncompacted.",
    ),
    config(
        "max.decompressed.message.bytes", "int", "2147483639", between(1, 2147483639), "max.decompressed.message.bytes",
        "Largest record that the topic accepts, in bytes after decompression.",
    ),
    config(
        "max.message.bytes", "int", "1048588", at_least(0), "message.max.bytes",
        "* The largest record batch the topic accepts, after compression.",
    ),
    config(
        "message.timestamp.after.max.ms", "long", "3600000", at_least(0), "log.message.timestamp.after.max.ms",
        "* How far a record's timestamp may be ahead of the broker's clock.",
    ),
    config(
        "message.timestamp.before.max.ms", "long", _MAX_LONG, at_least(0), "log.message.timestamp.before.max.ms",
        "* How far a record's timestamp may be behind the broker's clock.",
    ),
    config(
        "message.timestamp.type", "string", "CreateTime", one_of("CreateTime", "LogAppendTime"),
        "log.message.timestamp.type",
        "* Whether a record keeps the producer's timestamp or gets the time at which the broker appends it.",
    ),
    config(
        "min.cleanable.dirty.ratio", "double", "0.5", between(0, 1), "log.cleaner.min.cleanable.ratio",
        "* Fraction of a log that must be uncompacted before the log is compacted.",
    ),
    config(
        "min.compaction.lag.ms", "long", "0", at_least(0), "log.cleaner.min.compaction.lag.ms",
        "* Minimum time that a record of a compacted topic stays uncompacted.",
    ),
    config(
        "min.insync.replicas", "int", "1", at_least(1), "min.insync.replicas",
        "* Minimum number of in-sync replicas, the leader included, for a write with acks=all.",
    ),
    config(
        "preallocate", "bool", "false", anything, "log.preallocate",
        "Reserve the disk space of a segment when the segment is created.",
    ),
    config(
        "remote.copy.lag.bytes", "long", "-1", at_least(-1), "log.remote.copy.lag.bytes",
        "* With tiered storage: a segment is copied to remote storage once the later segments total this many bytes; "
        "-1 means the value of local.retention.bytes. No effect while remote.copy.lag.ms is 0 (copy without delay).",
    ),
    config(
        "remote.copy.lag.ms", "long", "0", at_least(-1), "log.remote.copy.lag.ms",
        "* With tiered storage: a segment is copied to remote storage at this age; "
        "-1 means the value of local.retention.ms.",
    ),
    config(
        "remote.log.copy.disable", "bool", "false", anything, "",
        "* With tiered storage: stop copying segments to remote storage.",
    ),
    config(
        "remote.log.delete.on.disable", "bool", "false", anything, "",
        "* With tiered storage: delete the topic's remote segments when remote.storage.enable is set to false.",
    ),
    config(
        "remote.storage.enable", "bool", "false", anything, "",
        "* Enable tiered storage: copy the topic's closed segments to remote storage.",
    ),
    config(
        "retention.bytes", "long", "-1", anything, "log.retention.bytes",
        "* Size of a partition past which its oldest segments are deleted; -1 for no limit.",
    ),
    config(
        "retention.ms", "long", "604800000", at_least(-1),
        "log.retention.ms*1 log.retention.minutes*60000 log.retention.hours*3600000",
        "* Age past which segments are deleted; -1 for no limit.",
    ),
    config(
        "segment.bytes", "int", "1073741824", at_least(1048576), "log.segment.bytes",
        "* Size at which a new segment file is rolled, or less on a small volume. Retention works in whole segments.",
    ),
    config(
        "segment.index.bytes", "int", "10485760", at_least(4), "log.index.size.max.bytes",
        "* Largest size of a segment's offset index.",
    ),
    config(
        "segment.jitter.ms", "long", "0", at_least(0), "log.roll.jitter.ms log.roll.jitter.hours*3600000",
        "* Maximum random jitter of segment.ms, so that partitions do not all roll at once.",
    ),
    config(
        "segment.ms", "long", "604800000", at_least(1), "log.roll.ms log.roll.hours*3600000",
        "* Age at which a new segment file is rolled even when the active segment is not full.",
    ),
    config(
        "unclean.leader.election.enable", "bool", "false", anything, "unclean.leader.election.enable",
        "* Whether a replica that is not in sync may lead as a last resort, at the risk of losing records.",
    ),
)  # fmt: skip

CATALOGUE: Final[dict[str, ConfigDefinition]] = {line.name: line for line in _TABLE}


def parse(name: str, text: str) -> Any:
    """The typed value of a topic config given as text. Raises WireError INVALID_CONFIG."""
    return parse_in(CATALOGUE, "topic", name, text)


def check_topic_configs(values: Mapping[str, str], layers: Layers) -> None:
    """Refuse a set of topic configs that may not stand together. Raises WireError INVALID_CONFIG."""
    for name, text in values.items():
        parse(name, text)
    shortest, longest = (
        parse(name, resolve(CATALOGUE[name], values, layers)[0].value or "0")
        for name in ("min.compaction.lag.ms", "max.compaction.lag.ms")
    )
    if shortest > longest:
        raise WireError(
            errors.INVALID_CONFIG, f"min.compaction.lag.ms ({shortest}) is above max.compaction.lag.ms ({longest})"
        )


class Layers(NamedTuple):
    """What lies below a topic's configs: dynamic configs of the broker and of all brokers, then the settings file."""

    broker: Mapping[str, str]
    all_brokers: Mapping[str, str]
    settings_file: Mapping[str, str]


def resolve(line: ConfigDefinition, own: Mapping[str, str], layers: Layers) -> list[ConfigSynonym]:
    """Every layer that gives a value, strongest first; the first one holds. Never empty.

    Names of the lower layers are the broker's, values are in the topic's unit. A value that is not allowed, because it
    was stored before that was checked, is no layer.
    """
    found = []
    if line.name in own and not _objection(line, own[line.name], line.check):
        found.append(ConfigSynonym(line.name, normal(line.type, own[line.name]), ConfigSource.TOPIC))
    for source, values in zip(_LOWER, layers, strict=True):
        found += [one for one in _behind(line, values, source) if not _objection(line, one.value, _for_all(line))]
    if not line.synonyms:
        return [*found, ConfigSynonym(line.name, line.default, ConfigSource.DEFAULT)]
    weakest = line.synonyms[-1]
    return [*found, ConfigSynonym(weakest.name, line.default, ConfigSource.DEFAULT, weakest.default(line.default))]


_LOWER: Final = (ConfigSource.BROKER, ConfigSource.ALL_BROKERS, ConfigSource.SETTINGS_FILE)


def _behind(line: ConfigDefinition, values: Mapping[str, str], source: ConfigSource) -> Iterator[ConfigSynonym]:
    """The broker settings behind a topic config that `values` gives, strongest first."""
    given = ((one, values[one.name]) for one in line.synonyms if one.name in values)
    return (ConfigSynonym(one.name, one.convert(text), source, text) for one, text in given)


def _objection(line: ConfigDefinition, text: str | None, check: Check) -> str | None:
    value, objection = typed(line.type, text or "")
    return objection or check(value)


def _for_all(line: ConfigDefinition) -> Check:
    """What a broker's setting may be as the default of all topics, in the topic's unit."""
    return _CHECKS_FOR_ALL.get(line.name, line.check)


def _some_time(value: int) -> str | None:
    return None if value else "a retention time of 0 would delete every record at once; use -1 for unlimited retention"


_CHECKS_FOR_ALL: Final[dict[str, Check]] = {"retention.ms": _some_time, "flush.ms": anything}
"""Where a broker's setting may be something else than a topic's own."""


def broker_objections(values: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """(name, objection) of each of these broker settings that would hold for topics and may not. What a stronger name
    overrules is not looked at, as in Apache Kafka."""
    for line in _TABLE:
        setting = next(_behind(line, values, ConfigSource.SETTINGS_FILE), None)
        objection = setting and _objection(line, setting.value, _for_all(line))
        if setting and objection:
            yield setting.name, objection


def effective(own: Mapping[str, str], layers: Layers) -> Iterable[tuple[ConfigDefinition, list[ConfigSynonym]]]:
    """Each config that applies to a topic, by name, with its layers; the first layer is the value that holds."""
    for line, inherited in _inherited(*(tuple(layer.items()) for layer in layers)):
        if line.name in own:
            yield line, resolve(line, own, layers)
        elif line.default is not None:
            yield line, list(inherited)


@lru_cache(maxsize=8)
def _inherited(*layer_items: tuple[tuple[str, str], ...]) -> list[tuple[ConfigDefinition, list[ConfigSynonym]]]:
    """Resolve each config once for all topics that do not set it."""
    layers = Layers(*map(dict, layer_items))
    return [(line, resolve(line, {}, layers)) for line in _TABLE]


class TopicConfigReader:
    """Reads the configs that hold for the topics of an image, on one broker or, with None, on all that set none of
    their own. `settings_file` is what the operator has given there."""

    def __init__(self, image: Image, settings_file: Mapping[str, str], broker_id: int | None = None) -> None:
        of_broker = {} if broker_id is None else image.broker_configs(broker_id)
        self.layers = Layers(of_broker, image.broker_configs(None), settings_file)
        self._image = image

    def with_layers(self, topic: str) -> Iterable[tuple[ConfigDefinition, list[ConfigSynonym]]]:
        """See `effective`."""
        return effective(self._image.topic_configs(topic), self.layers)

    def defaults(self) -> dict[str, Any]:
        """All values of a topic that sets none."""
        return typed_configs({}, self.layers)

    def value(self, name: str, topic: str | None = None) -> Any:
        """One value of a topic, or of all topics that do not set it."""
        own = {} if topic is None else self._image.topic_configs(topic)
        return _typed(CATALOGUE[name], resolve(CATALOGUE[name], own, self.layers)[0])


def typed_configs(own: Mapping[str, str], layers: Layers) -> dict[str, Any]:
    """The typed values that hold for a topic, by name."""
    return {line.name: _typed(line, settings[0]) for line, settings in effective(own, layers)}


def typed_overrides(own: Mapping[str, str]) -> Iterator[tuple[str, Any]]:
    """Yield the name and typed value of a topic's own configs, without those that `resolve` ignores."""
    for name, text in own.items():
        if (line := CATALOGUE.get(name)) is not None:
            value, objection = typed(line.type, text)
            if not (objection or line.check(value)):
                yield name, value


def _typed(line: ConfigDefinition, setting: ConfigSynonym) -> Any:
    return None if setting.value is None else typed(line.type, setting.value)[0]
