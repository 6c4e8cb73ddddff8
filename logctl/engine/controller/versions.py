"""Which version of each record may be written at a metadata.version, and which levels this engine can run.

A record is written in the newest version that every reader at the finalized level understands (MetadataVersion of
Apache Kafka 4.4). Records that are not listed have one version only.

Do not move this file: released versions of `node upgrade` read it by its path inside the new executable.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

OLDEST_METADATA_LEVEL: Final = 7
"""3.3-IV3: the first level of a log without ZooKeeper that Apache Kafka 4.x still reads."""
NEWEST_METADATA_LEVEL: Final = 33
"""4.4-IV2."""

_REGISTER_BROKER, _PARTITION, _PARTITION_CHANGE, _REGISTRATION_CHANGE = 0, 3, 5, 17

_SINCE: Final[dict[int, tuple[tuple[int, int], ...]]] = {
    _REGISTER_BROKER: ((30, 4), (17, 3), (8, 2), (7, 1)),
    _REGISTRATION_CHANGE: ((30, 3), (17, 2), (7, 1)),
    _PARTITION: ((23, 2), (17, 1)),
    _PARTITION_CHANGE: ((23, 2), (17, 1)),
}

SUPPORTED_FEATURES: Final[dict[str, tuple[int, int]]] = {
    "metadata.version": (OLDEST_METADATA_LEVEL, NEWEST_METADATA_LEVEL),
    "group.version": (0, 1),
    "transaction.version": (0, 2),
    "eligible.leader.replicas.version": (0, 1),
    "share.version": (0, 2),
    "streams.version": (0, 1),
}
"""Features this engine serves, with the lowest and highest level it can run, as clients get them."""

ENGINE_FEATURE: Final = "logctl.engine"
"""Never finalized. Brokers of logctl register it, so that a controller can tell them from those of Apache Kafka."""

ENGINE_LEVEL: Final = 3
"""The highest level of `ENGINE_FEATURE` that a broker of this version registers."""

MIN_ISR_FEATURE: Final = "logctl.min.insync.replicas"
"""Never finalized. The highest level that a broker registers is the min.insync.replicas of its own file."""

UNFLUSHED_FEATURE: Final = "logctl.unflushed"
"""Never finalized. A broker with log.flush.policy=os registers it, and reads it again at its next start."""

IGNORES_CASE_FEATURE: Final = "logctl.ignores.case"
"""Never finalized. A broker registers it if the volume of one of its log directories ignores case in file names."""

_NAMES: Final = (
    *("3.3-IV3", "3.4-IV0", "3.5-IV0", "3.5-IV1", "3.5-IV2", "3.6-IV0", "3.6-IV1", "3.6-IV2"),
    *("3.7-IV0", "3.7-IV1", "3.7-IV2", "3.7-IV3", "3.7-IV4", "3.8-IV0", "3.9-IV0", "4.0-IV0"),
    *("4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0", "4.1-IV1", "4.2-IV0", "4.2-IV1", "4.3-IV0"),
    *("4.4-IV0", "4.4-IV1", "4.4-IV2"),
)


def reports_log_ends(features: Mapping[str, tuple[int, int]]) -> bool:
    """Return whether a broker that has registered these features sends ReportLogEnds."""
    return features.get(ENGINE_FEATURE, (0, 0))[1] >= 3


def level_name(level: int) -> str:
    """'4.4-IV2' for 33; the bare number for a level this version does not know."""
    place = level - OLDEST_METADATA_LEVEL
    return _NAMES[place] if 0 <= place < len(_NAMES) else str(level)


def record_version(api_key: int, level: int) -> int:
    """The version to write that record type in at metadata.version `level`."""
    return next((version for since, version in _SINCE.get(api_key, ()) if level >= since), 0)


def feature_objection(name: str, level: int) -> str | None:
    """Why a finalized feature keeps this engine from reading a metadata log; None when it does not."""
    lowest, highest = SUPPORTED_FEATURES.get(name, (0, 0))
    if lowest <= level <= highest:
        return None
    if name == "metadata.version":
        return f"metadata.version is {level_name(level)}, but logctl reads only up to {level_name(highest)}"
    return f"feature {name} is at level {level}, but logctl supports at most {highest}"
