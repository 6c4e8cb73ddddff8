"""The healthy and the sick applications of the site."""

from __future__ import annotations

from fnmatch import fnmatchcase
from functools import partial
from typing import Final

from support.ordinary_site import scripts, truth
from support.ordinary_site.model import FAILING_BROKER, Member, Story
from support.ordinary_site.player import Player

LIBRARIES: Final = ("java", "librdkafka", "kafka-python", "franz-go")
_EARLIEST: Final = {"auto.offset.reset": "earliest"}
_JAVA: Final = Member("java")
_LIBRDKAFKA: Final = Member("librdkafka")
_CHECKPOINTING: Final = Member("java", "assign", commit_every_s=10)
_COMMITS_FINISHED_WORK: Final = Member("librdkafka", commit_every_s=5, settings=_EARLIEST)

_late = partial(Story, members=0, records_per_s=0)
"""A story whose script starts the producer and the consumers."""
_bulk = partial(_late, partitions=1, record_bytes=100_000)

# fmt: off
HEALTHY: Final = (
    *(Story(f"steady-{library}", truth.keeps_up, Member(library)) for library in LIBRARIES),
    Story("steady-new-protocol", truth.keeps_up, Member("java", settings={"group.protocol": "consumer"})),
    Story("minute-commits", truth.keeps_up, Member("librdkafka", commit_every_s=60), commit_interval_s=60),
    Story("long-work", truth.keeps_up, Member("java", work_s=20), records_per_s=1 / 25, commit_interval_s=25),
    *(_late(f"replay-{library}", truth.catches_up, Member(library, work_s=0.05), scripts.replay, partitions=6,
            backlog=3000, is_new_group=True)
      for library in LIBRARIES),
    _late("replay-new-group", truth.catches_up, Member("librdkafka", work_s=0.05, settings=_EARLIEST),
          scripts.start_service, partitions=4, backlog=3000, is_new_group=True),
    Story("assigned-job", truth.keeps_up, _CHECKPOINTING, commit_interval_s=10),
    Story("batch-job", partial(truth.keeps_up, within_s=scripts.BATCH_INTERVAL_S + 20), _LIBRDKAFKA,
          scripts.run_batches),
    Story("rolling-deployment", truth.keeps_up, _JAVA, scripts.deploy, members=3, partitions=3),
    Story("spare-members", truth.keeps_up, _LIBRDKAFKA, members=3, partitions=1),
    _late("new-at-end", truth.has_nothing_to_read, _LIBRDKAFKA, Player.start_member, backlog=100, is_new_group=True),
    Story("streams-exactly-once", truth.keeps_up, Member("java", "streams"), records_per_s=0.2, is_new_group=True),
    Story("connect-sink", truth.keeps_up, Member("connect"), scripts.run_sink, members=0, is_new_group=True,
          commit_interval_s=60),
    Story("share-workers", truth.keeps_up, Member("java", "share"), members=2, partitions=1, is_new_group=True),
    _late("compacted-gaps", truth.catches_up, Member("librdkafka", work_s=0.2, settings=_EARLIEST),
          scripts.read_compacted, partitions=1, backlog=5000, records_per_s=2, is_new_group=True,
          topic_settings={"cleanup.policy": "compact", "segment.ms": "10000"}),
    *(Story(f"bursts-{library}", truth.keeps_up, Member(library, work_s=0.1),
            partial(scripts.write_bursts, count=200, pause_s=100), partitions=1, records_per_s=0)
      for library in LIBRARIES),
    Story("old-events", truth.keeps_up, _LIBRDKAFKA, record_age_s=30 * 86_400,
          topic_settings={"retention.ms": str(90 * 86_400_000)}),
    # Clients refresh their metadata every five minutes, so the records of a new partition can wait that long.
    Story("more-partitions", partial(truth.keeps_up, within_s=330), Member("java", settings=_EARLIEST),
          scripts.add_partitions),
    _late("starting-service", truth.keeps_up, Member("java", warm_up_s=25, settings=_EARLIEST), scripts.start_service,
          is_new_group=True),
    _bulk("throttled-move", truth.move_advances, script=partial(scripts.move, target=2), broker=1, backlog=300),
    _late("default-quota", truth.is_not_throttled, script=scripts.set_default_quota),
    _late("crowd", truth.catches_up, Member("librdkafka", work_s=0.5), scripts.replay_quiet_topics, partitions=10,
          backlog=40, is_new_group=True),
)

SICK: Final = (
    Story("poison-one", truth.fails_repeatedly, _JAVA, partial(scripts.poison, partitions=(0,))),
    Story("poison-all", truth.fails_repeatedly, _COMMITS_FINISHED_WORK, scripts.poison),
    _late("poison-first-one", truth.fails_repeatedly, _COMMITS_FINISHED_WORK,
          partial(scripts.poison_first_record, partitions=(0,)), is_new_group=True),
    _late("poison-first-all", truth.fails_repeatedly, _COMMITS_FINISHED_WORK, scripts.poison_first_record,
          is_new_group=True),
    Story("crash-loop", truth.fails_repeatedly, Member("java", on_failure="crash"), scripts.poison, partitions=1),
    Story("too-slow", partial(truth.falls_behind, after="overloaded"), Member("librdkafka", work_s=0.25),
          scripts.overload),
    Story("quota-limited", partial(truth.falls_behind, after="throttled"), _LIBRDKAFKA, scripts.set_low_quota,
          partitions=1, records_per_s=4, record_bytes=1000),
    _late("about-to-expire", truth.will_lose_records, Member("librdkafka", work_s=0.5), scripts.read_expiring_records,
          partitions=1, backlog=5000, backlog_age_s=scripts.RETENTION_S - 1800, is_new_group=True,
          topic_settings={"retention.ms": str(scripts.RETENTION_S * 1000), "segment.ms": "3600000"}),
    Story("records-lost", truth.has_lost_records, _LIBRDKAFKA, scripts.delete_unread_records, partitions=1),
    _late("members-died", truth.halts, _LIBRDKAFKA, scripts.kill_members),
    Story("job-ended", truth.halts, _CHECKPOINTING, Player.stop_oldest_member, commit_interval_s=10),
    Story("endless-rebalance", truth.keeps_rebalancing, _LIBRDKAFKA, scripts.kill_joining_members),
    Story("no-longer-polls", partial(truth.halts, after="failed"), Member("java", on_failure="hang"), scripts.poison),
    Story("open-transaction", partial(truth.halts, after="opened-for"), _LIBRDKAFKA, scripts.leave_transaction_open,
          partitions=1),
    Story("share-gives-up", truth.gives_jobs_up, Member("java", "share"), scripts.poison_jobs, partitions=1,
          is_new_group=True),
    _bulk("starved-move", truth.move_falls_behind, script=partial(scripts.move, target=1), broker=2, backlog=50,
          records_per_s=3, topic_settings={"retention.bytes": str(1 << 30)}),
    _bulk("disk-fills", truth.disk_fills, script=scripts.fill_disk, broker=FAILING_BROKER),
    _late("broker-silent", truth.broker_is_away),
    _late("broker-down", truth.broker_is_away),
)
# fmt: on

STORIES: Final = {story.name: story for story in (*HEALTHY, *SICK)}


def select(*patterns: str) -> list[Story]:
    """Return the stories that match a shell pattern, or the word `healthy` or `sick`."""
    selected = {}
    for pattern in patterns:
        matching = [story for name, story in STORIES.items() if fnmatchcase(name, pattern)]
        stories = {"healthy": HEALTHY, "sick": SICK}.get(pattern, matching)
        if not stories:
            raise ValueError(f"no story matches {pattern!r}; the stories are {', '.join(STORIES)}")
        selected.update({story.name: story for story in stories})
    return list(selected.values())
