"""Two sites of healthy and sick applications, which were written without a look at the rules of lag.

Each group reads the topic of its name. In the site `cycles`, each group also has a twin, which behaves alike but shares
its partition of the offsets topic with a neighbour that commits 32 partitions every 100 ms, as Kafka Streams does with
exactly-once. The site `on-call` runs for so long that its faults become older than the past that a command reads.
"""

from __future__ import annotations

import itertools
import math
import random
from collections.abc import Callable
from typing import Final, Literal, NamedTuple

from logctl.wire.offsets_topic import partition_for

OFFSETS_PARTITIONS: Final = 50
_DAY_S: Final = 86400

Fault = Literal[
    "poison", "exit", "slow", "crash", "deadlock", "hang", "open-transaction", "added-partitions", "hot-key", "silence"
]  # fmt: skip


class Application(NamedTuple):
    """The producer writes `records` every `write_s`. `event_age_s`: the age of a new record's timestamp, by the time
    since the start. `pace`: the records that the consumer can process in a second. `cron_s`, `redeploy_s`: how often
    the consumer is run, or its last member is restarted. `delay_s`: the age at which a record is processed. `joins_s`:
    when each member starts. `hot_share`: of the records, which go to the last partition. `open_s`: for how long the
    producer's transactions stay open; every third is then aborted."""

    partitions: int
    records: int
    write_s: int = 2
    is_transactional: bool = False
    is_compacted: bool = False
    event_age_s: Callable[[float], float] = lambda _: 0
    commit_s: int = 5
    assigns: bool = False
    is_exactly_once: bool = False
    pace: float = 1000
    cron_s: int = 0
    redeploy_s: float = math.inf
    delay_s: int = 0
    fault: Fault | None = None
    fault_s: float = math.inf
    slow_pace: float = 1
    restart_s: int = 20
    joins_s: tuple[int, ...] = (0,)
    hot_share: float = 0
    open_s: int = 0
    protocol: str = "classic"


class Site(NamedTuple):
    applications: dict[str, Application]
    duration_s: int
    has_twins: bool

    @property
    def topic_of(self) -> dict[str, str]:
        """Return the topic of each group."""
        return {group: name for name in self.applications for group in (name, twin_of(name))[: 1 + self.has_twins]}


_CYCLES: Final = {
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
_ON_CALL: Final = {
    "cart-api": Application(3, 8),
    "push-fanout": Application(2, 600, write_s=170, pace=8),
    "ledger-rollup": Application(2, 4, cron_s=180),
    "dwh-export": Application(2, 4, cron_s=420),
    "fx-enricher": Application(2, 4, is_exactly_once=True, commit_s=10),
    "fx-audit": Application(1, 40, write_s=41, is_transactional=True, open_s=40),
    "meter-readings": Application(2, 4, event_age_s=lambda _: random.uniform(3600, 3 * _DAY_S), commit_s=20),
    "img-thumbs": Application(1, 2, event_age_s=lambda at_s: min(420, max(0, at_s - 360) * 0.7)),
    "tenant-clicks": Application(4, 10, hot_share=0.9, protocol="consumer"),
    "parquet-sink": Application(2, 6, commit_s=240),
    "signup-mail": Application(1, 1, write_s=100, delay_s=20),
    "search-index": Application(2, 4, redeploy_s=250, restart_s=50),
    "invoice-pdf": Application(2, 4, fault="exit", fault_s=240),
    "geo-import": Application(2, 4, event_age_s=lambda _: 2 * _DAY_S, fault="exit", fault_s=245),
    "sms-gateway": Application(1, 40, write_s=150, fault="exit", fault_s=290),
    "refund-worker": Application(3, 6, fault="poison", fault_s=250),
    "fraud-score": Application(3, 8, fault="slow", fault_s=240, slow_pace=2),
    "stock-sync": Application(3, 8, pace=3.3, joins_s=(0, 0, 700), fault="hot-key", fault_s=240),
    "webhook-out": Application(2, 4, fault="hang", fault_s=255),
    "payout-batch": Application(1, 2, cron_s=100, fault="exit", fault_s=390),
    "order-view": Application(1, 7, write_s=7, is_transactional=True, fault="open-transaction", fault_s=260),
    "pos-feed": Application(1, 4, fault="silence", fault_s=240),
    "price-feed": Application(4, 8, joins_s=(0, 0), redeploy_s=55, restart_s=2, fault="slow", fault_s=240),
    "trip-import": Application(2, 8, event_age_s=lambda _: _DAY_S, fault="slow", fault_s=240, slow_pace=2),
}
SITES: Final = {"cycles": Site(_CYCLES, 21 * 60, has_twins=True), "on-call": Site(_ON_CALL, 30 * 60, has_twins=False)}
APPLICATIONS: Final = _CYCLES | _ON_CALL
_BUSY: Final = min(set(range(OFFSETS_PARTITIONS)) - {partition_for(name, OFFSETS_PARTITIONS) for name in _CYCLES})


def twin_of(name: str) -> str:
    """Return a similar group name that belongs to the neighbour's partition of the offsets topic."""
    names = (f"{name}.{number}" for number in itertools.count())
    return next(twin for twin in names if partition_for(twin, OFFSETS_PARTITIONS) == _BUSY)


NEIGHBOUR: Final = twin_of("neighbour")
TOPIC_OF: Final = {group: name for site in SITES.values() for group, name in site.topic_of.items()}
