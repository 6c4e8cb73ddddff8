"""The preview of one topic's change in a cluster with 50,000 partitions, beside one with 5,000.

    .venv/bin/python tests/bench/previews.py [--rounds 5] [--partitions 50000]

Each cluster is a real node, because the work that a preview asks of the broker belongs to its time. Topics have ten
partitions. Every partition has a commit, of groups that read ten topics each and have no members, so the large cluster
also has ten times the groups. The changed topic has unread records. Shown are medians of the wall time of the whole
command with --dry-run; the order of the clusters alternates. Goal: at most twice the time in the large cluster.
"""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench import process  # noqa: E402
from bench.admin import LOGCTL, Row, Used, medians, node, run  # noqa: E402
from bench.table import in_turn, verdict  # noqa: E402
from bench.wire import Conversation  # noqa: E402
from tabulate import tabulate  # noqa: E402

from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest  # noqa: E402
from logctl.wire.messages.offset_commit import (  # noqa: E402
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData  # noqa: E402
from logctl.wire.records import NewRecord, build_batch  # noqa: E402

PARTITIONS_PER_TOPIC: Final = 10
TOPICS_PER_GROUP: Final = 10
TOPICS_PER_REQUEST: Final = 500
CHANGED: Final = "orders"
COMMANDS: Final = (
    f"config set --topic {CHANGED} retention.ms=1000",
    f"config set --topic {CHANGED} cleanup.policy=compact",
    f"config set --topic {CHANGED} max.message.bytes=2000000",
    f"topic alter {CHANGED} --partitions 20",
    f"topic delete {CHANGED}",
    "topic create invoices --partitions 10",
)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--partitions", type=int, default=50_000, help="of the large cluster; the small has a tenth")
    options = parser.parse_args()
    if Path("/dev/shm").is_dir():  # on a disk, making and removing the partitions' folders takes minutes
        os.environ["TMPDIR"] = "/dev/shm"
    with (
        tempfile.TemporaryDirectory() as home,
        filled_node(home, options.partitions // 10) as small,
        filled_node(home, options.partitions) as large,
    ):
        rows = [compared(command, small, large, options.rounds, home) for command in COMMANDS]
    print(tabulate(rows, ["preview", "small ms", "large ms", "small CPU ms", "large CPU ms", "goal"]))


def compared(command: str, small: str, large: str, rounds: int, home: str) -> list[str]:
    """Return the table's row for the command. A first round is not counted."""
    runs: dict[str, list[Used]] = {small: [], large: []}
    for number in range(rounds + 1):
        for bootstrap in in_turn(runs, number):
            runs[bootstrap].append(run(Row(command, (LOGCTL, *command.split(), "--dry-run", "-b", bootstrap)), home))
    in_small, in_large = medians(runs[small][1:]), medians(runs[large][1:])
    times_ms = in_small.wall_ms, in_large.wall_ms, in_small.cpu_ms, in_large.cpu_ms
    goal = verdict("ratio", in_large.wall_ms / in_small.wall_ms, 2)
    return [command, *(f"{time_ms:.0f}" for time_ms in times_ms), goal]


@contextmanager
def filled_node(home: str, partitions: int) -> Iterator[str]:
    """Start a node with so many partitions, and yield its address."""
    names = [CHANGED, *(f"filler-{number:05}" for number in range(1, partitions // PARTITIONS_PER_TOPIC))]
    with node(home) as (bootstrap, pid), Conversation(bootstrap) as line:
        for start in range(0, len(names), TOPICS_PER_REQUEST):
            topics = [CreatableTopic(name, PARTITIONS_PER_TOPIC, 1) for name in names[start:][:TOPICS_PER_REQUEST]]
            created = line.ask(CreateTopicsRequest(topics=topics, timeout_ms=120_000), 7).topics
            assert not any(topic.error_code for topic in created)
        first_commit = (LOGCTL, "group", "reset", "readers", "--topic", CHANGED, "--to-earliest", "-y", "-b", bootstrap)
        run(Row("a first commit, which waits for the coordinator", first_commit), home)
        for start in range(0, len(names), TOPICS_PER_GROUP):
            commit(line, f"group-{start:05}", names[start : start + TOPICS_PER_GROUP])
        produce(line)
        wait_until_idle(pid)
        yield bootstrap


def wait_until_idle(pid: int) -> None:
    """A node goes on working for seconds after it has created many partitions."""
    before_s = -1.0
    while (used_s := process.cpu_s(pid)) - before_s > 0.03:
        before_s = used_s
        time.sleep(0.5)


def commit(line: Conversation, group: str, names: list[str]) -> None:
    partitions = [OffsetCommitRequestPartition(number, 0) for number in range(PARTITIONS_PER_TOPIC)]
    topics = [OffsetCommitRequestTopic(name=name, partitions=partitions) for name in names]
    response = line.ask(OffsetCommitRequest(group_id=group, topics=topics), 8)
    assert not any(partition.error_code for topic in response.topics for partition in topic.partitions)


def produce(line: Conversation) -> None:
    records = [NewRecord(b"key-%d" % number, b"value", timestamp=int(time.time() * 1000)) for number in range(10)]
    batch = bytes(build_batch(records))
    data = [PartitionProduceData(number, batch) for number in range(PARTITIONS_PER_TOPIC)]
    request = ProduceRequest(acks=-1, timeout_ms=120_000, topic_data=[TopicProduceData(CHANGED, partition_data=data)])
    [topic] = line.ask(request, 7).responses
    assert not any(partition.error_code for partition in topic.partition_responses)


if __name__ == "__main__":
    main()
