"""Log directories, and the replicas in them, as front ends list them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, duration, plain, size
from logctl.admin.listings.listing import Listing, OfCluster

if TYPE_CHECKING:
    from logctl.admin.topics.slow_disks import DiskStates
    from logctl.client.admin.log_dirs import BrokerLogDir, LogDirReplica


class LogDirState(TypedDict):
    name: Annotated[str, "BROKER:PATH"]
    broker: int
    path: Annotated[str, "absolute path of the log directory on the broker's machine"]
    total_bytes: Annotated[int | None, "size of the log directory's volume; null: not reported"]
    usable_bytes: Annotated[int | None, "free space on the log directory's volume; null: not reported"]
    used_bytes: Annotated[int | None, "size of all segments in the log directory; null if the directory has failed"]
    replicas: Annotated[
        int | None, "number of replicas in the log directory, including future replicas; null if the directory failed"
    ]
    cordoned: Annotated[bool, "whether the log directory is closed to new replicas"]
    error: Annotated[str, "Kafka's error name if the log directory is offline; otherwise empty"]
    slow_flush_ms: Annotated[int | None, "flush time if a logctl broker reports the disk as slow; otherwise null"]
    full: Annotated[bool, "whether a logctl broker reports that the log directory refuses records for lack of space"]


class ForecastFields(TypedDict):
    """The forecast of a whole volume, at the present rate of writes."""

    growth_bytes_per_day: Annotated[
        int | None, "growth of the volume in the next day, or a day until it is full within a week; null: unknown"
    ]
    written_bytes_per_day: Annotated[int | None, "bytes written to the volume a day, before retention; null: unknown"]
    full_in_ms: Annotated[int | None, "time until the volume is full; null if it levels off, or without a forecast"]
    level_ratio: Annotated[
        float | None, "highest used fraction that the volume will reach; null if it fills, or without a forecast"
    ]
    observed_ms: Annotated[int | None, "time over which the rates were measured; null: no rate"]
    forecast: Annotated[str, "such as 'full in 12 days' or 'levels off at 61%'"]
    not_forecast: Annotated[list[str], "the topics whose growth the forecast leaves out, by reason"]


class ListedLogDir(LogDirState, ForecastFields):
    pass


class VolumeFacts(ForecastFields):
    brokers: Annotated[list[int], "the brokers that have a log directory on the volume"]
    paths: Annotated[list[str], "the log directories on the volume"]
    disk_used: Annotated[float | None, "used fraction of the volume, from 0 to 1; null: not reported"]
    growing_topics: Annotated[str, "the three topics that grow most, with their growth a day, as one line"]
    sentence: Annotated[str, "the brokers, the usage, the growth a day and the forecast, as one sentence"]


NO_FORECAST: Final[ForecastFields] = {
    "growth_bytes_per_day": None,
    "written_bytes_per_day": None,
    "full_in_ms": None,
    "level_ratio": None,
    "observed_ms": None,
    "forecast": "not forecast",
    "not_forecast": [],
}


class HeldReplica(TypedDict):
    name: Annotated[str, "TOPIC:PARTITION"]
    broker: int
    path: Annotated[str, "path of the log directory that holds the replica"]
    topic: str
    partition: int
    size_bytes: Annotated[int, "size of the replica's log segments"]
    offset_lag: Annotated[
        int,
        "number of offsets by which the replica lags the high watermark, or a future replica lags the current replica",
    ]
    is_future: Annotated[bool, "whether this is a future replica: the copy made by a move between log directories"]


def _state(log_dir: Mapping[str, Any]) -> str:
    states = [state for state in ("full", "cordoned") if log_dir.get(state)]
    if flush_ms := log_dir.get("slow_flush_ms"):  # a recording of an earlier release lacks the field
        states.append(f"slow: {flush_ms / 1000:.1f} s per flush")
    return log_dir["error"] or ", ".join(states) or "ok"


def _optional(column: Column) -> Column:
    """Return a column that also shows the rows of an earlier release's recording, which have no forecast."""
    cell, value = column.cell, column.value
    return column._replace(
        cell=lambda row: cell({**NO_FORECAST, **row}), value=value and (lambda row: value({**NO_FORECAST, **row}))
    )


_FORECAST_COLUMNS: Final = (
    size("DAILY-GROWTH", "growth_bytes_per_day"),
    plain("FORECAST", "forecast"),
    size("DAILY-WRITES", "written_bytes_per_day", wide=True),
    duration("FULL-IN", "full_in_ms", wide=True),
    Column(
        "LEVEL",
        lambda row: None if row["level_ratio"] is None else f"{row['level_ratio']:.0%}",
        number=True,
        wide=True,
        value=lambda row: row["level_ratio"],
        unit="share",
    ),
    duration("OBSERVED", "observed_ms", wide=True),
)

LISTED = Listing(
    "logdirs",
    ListedLogDir,
    (
        plain("BROKER", "broker", number=True),
        plain("PATH", "path"),
        count("REPLICAS", "replicas", spare=DETAIL),
        size("USED", "used_bytes"),
        size("FREE", "usable_bytes"),
        size("TOTAL", "total_bytes", spare=USEFUL),
        Column("STATE", _state),
        Column("SLOW-FLUSH-MS", lambda log_dir: log_dir.get("slow_flush_ms") or "", number=True, wide=True),
        *map(_optional, _FORECAST_COLUMNS),
    ),
    also=OfCluster,
)


DESCRIBED = Listing(
    "replicas",
    HeldReplica,
    (
        plain("BROKER", "broker", number=True),
        plain("PARTITION", "name"),
        size("SIZE", "size_bytes"),
        count("LAG", "offset_lag", spare=USEFUL),
        plain("FUTURE", "is_future", spare=USEFUL),
        plain("PATH", "path", spare=USEFUL),
    ),
    also=OfCluster,
)


def place(held: tuple[BrokerLogDir, LogDirReplica]) -> tuple[int, str, int, bool]:
    log_dir, replica = held
    return log_dir.broker, replica.topic, replica.partition, replica.is_future


def log_dir_row(log_dir: BrokerLogDir, disks: DiskStates) -> LogDirState:
    well = log_dir.failure is None
    return {
        "name": f"{log_dir.broker}:{log_dir.path}",
        "broker": log_dir.broker,
        "path": log_dir.path,
        "total_bytes": log_dir.total_bytes,
        "usable_bytes": log_dir.usable_bytes,
        "used_bytes": log_dir.size_bytes if well else None,
        "replicas": len(log_dir.replicas) if well else None,
        "cordoned": log_dir.cordoned,
        "error": "" if log_dir.failure is None else log_dir.failure.kafka_name,
        "slow_flush_ms": disks.slow_flushes.get((log_dir.broker, log_dir.path)),
        "full": (log_dir.broker, log_dir.path) in disks.full,
    }


def held(log_dir: BrokerLogDir, replica: LogDirReplica) -> HeldReplica:
    return {
        "name": f"{replica.topic}:{replica.partition}",
        "broker": log_dir.broker,
        "path": log_dir.path,
        "topic": replica.topic,
        "partition": replica.partition,
        "size_bytes": replica.size_bytes,
        "offset_lag": replica.offset_lag,
        "is_future": replica.is_future,
    }
