"""Twelve healthy and ten sick applications with long cycles, which were written without a look at the rules of lag.

Each group reads the topic of its name. Each group also has a twin, which behaves alike but shares its partition of the
offsets topic with a neighbour that commits 32 partitions every 100 ms, as Kafka Streams does with exactly-once.
"""

from __future__ import annotations

import itertools
import math
import random
from collections.abc import Callable
from typing import Final, Literal, NamedTuple

from logctl.wire.offsets_topic import partition_for

DURATION_S: Final = 21 * 60
OFFSETS_PARTITIONS: Final = 50
_DAY_S: Final = 86400

Fault = Literal["poison", "exit", "slow", "crash", "deadlock", "open-transaction", "added-partitions"]


class Application(NamedTuple):
    """The producer writes `records` every `write_s`. `event_age_s`: the age of a new record's timestamp, by the time
    since the start. `pace`: the records that the consumer can process in a second. `cron_s`, `redeploy_s`: how often
    the consumer is run, or restarted. `delay_s`: the age at which a record is processed."""

    partitions: int
    records: int
    write_s: int = 2
    is_transactional: bool = False
    is_compacted: bool = False
    event_age_s: Callable[[float], float] = lambda _: 0
    commit_s: int = 5
    assigns: bool = False
    is_exactly_once: bool = False
    pace: int = 1000
    cron_s: int = 0
    redeploy_s: float = math.inf
    delay_s: int = 0
    fault: Fault | None = None
    fault_s: float = math.inf


APPLICATIONS: Final = {
    "web-orders": Application(3, 6),
    "eos-ledger": Application(2, 4, is_transactional=True, is_exactly_once=True, commit_s=3),
    "payouts": Application(3, 12, write_s=400, is_transactional=True),
    "flink-sessions": Application(3, 4, assigns=True, commit_s=180),
    "s3-sink": Application(2, 4, commit_s=600),
    "cron-invoices": Application(2, 2, cron_s=300),
    "iot-readings": Application(3, 6, event_age_s=lambda _: random.choice([1, 2, 5, 5, 900, 7200])),
    "backfill": Application(2, 6, event_age_s=lambda at_s: 3 * _DAY_S - 60 * at_s, commit_s=30),
    "profile-cache": Application(2, 6, is_compacted=True, commit_s=30),
    "newsletter": Application(2, 300, write_s=420, pace=3),
    "retry-5m": Application(1, 2, delay_s=300),
    "deployed-api": Application(3, 4, redeploy_s=330),
    "poison-pill": Application(4, 8, fault="poison", fault_s=420),
    "dead-mailer": Application(2, 4, fault="exit", fault_s=480),
    "slow-scoring": Application(2, 6, fault="slow", fault_s=360),
    "crashing-worker": Application(2, 4, fault="crash", fault_s=450),
    "flink-fraud": Application(2, 4, assigns=True, commit_s=60, fault="exit", fault_s=430),
    "cron-reports": Application(2, 2, cron_s=120, fault="exit", fault_s=500),
    "open-txn": Application(1, 4, is_transactional=True, fault="open-transaction", fault_s=540),
    "deadlock-cdc": Application(2, 6, is_compacted=True, fault="deadlock", fault_s=400),
    "replay-stuck": Application(2, 4, event_age_s=lambda at_s: 2 * _DAY_S - at_s, fault="deadlock", fault_s=460),
    "new-partitions": Application(2, 6, assigns=True, commit_s=10, fault="added-partitions", fault_s=380),
}
_BUSY: Final = min(set(range(OFFSETS_PARTITIONS)) - {partition_for(name, OFFSETS_PARTITIONS) for name in APPLICATIONS})


def twin_of(name: str) -> str:
    """Return a similar group name that belongs to the neighbour's partition of the offsets topic."""
    names = (f"{name}.{number}" for number in itertools.count())
    return next(twin for twin in names if partition_for(twin, OFFSETS_PARTITIONS) == _BUSY)


NEIGHBOUR: Final = twin_of("neighbour")
TOPIC_OF: Final = {group: name for name in APPLICATIONS for group in (name, twin_of(name))}
