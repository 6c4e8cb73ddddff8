"""`logctl mirror run` beside a warm MirrorMaker 2: CPU time, rate and memory.

    .venv/bin/python tests/bench/mirror.py [--parts large lz4 small steady] [--times 3] [--warm-up 2] [--mib 192]

  large    batches of 512 KiB in 4 partitions, records of 200 bytes
  lz4      the same, compressed
  small    batches of one to ten records over 1,000 partitions
  steady   such small batches, written at a fixed rate while they are copied

Both copiers run from the first round of a part to its last, each on a topic of its own, and take turns. A backlog is
written in one transaction, which neither reads before the commit. A round lasts from that commit until the target has
all records and, for logctl, until they are committed. Sizes are those of the values before compression.

MirrorMaker has the JVM flags of its script, two tasks, read_committed, and otherwise its defaults: at least once.
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from itertools import cycle, islice
from pathlib import Path
from random import Random
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from brokers import BROKERS, broker  # noqa: E402
from process import cpu_s, peak_rss_mib  # noqa: E402
from support.clusters.mirror_maker import SCRIPT_FLAGS, running_mirror_maker  # noqa: E402
from support.clusters.mirrors import MirrorSide  # noqa: E402
from table import in_turn, spread, verdict  # noqa: E402

from logctl.client.deadline import Deadline, now_ms  # noqa: E402
from logctl.client.positions import list_offsets  # noqa: E402
from logctl.client.producing.batches import OutgoingBatch  # noqa: E402
from logctl.client.producing.transaction_requests import NO_IDENTITY, VERSION_1, Identity, TransactionRequests  # noqa: E402
from logctl.client.routing import Cluster  # noqa: E402
from logctl.services.mirror.model.positions import read_positions  # noqa: E402
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData  # noqa: E402
from logctl.wire.records import NewRecord, build_batch  # noqa: E402

PARTS = ("large", "lz4", "small", "steady")
OURS, THEIRS = "logctl", "MirrorMaker 2"
LOGCTL = (sys.executable, "-m", "logctl")
VALUE_BYTES = 200
LARGE_RECORDS = 2400
STEADY_REQUESTS_PER_S = 50
PATIENCE_S = 300.0
TOPIC_SETTINGS = {"segment.bytes": str(64 << 20)}


class Load(NamedTuple):
    """A round has `requests` Produce requests, each with a batch for `width` partitions."""

    name: str
    partitions: int
    batches: list[OutgoingBatch]
    requests: int
    width: int

    @property
    def is_steady(self) -> bool:
        return self.name == "steady"


class Copy(NamedTuple):
    """A running copier. `mirror` is the name of logctl's mirror, or None."""

    process: subprocess.Popen[bytes]
    topic: str
    copy: str
    mirror: str | None
    log: Path


class Round(NamedTuple):
    cpu_s_per_gb: float
    mb_per_s: float


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--times", type=int, default=3, help="measured rounds of each part")
    parser.add_argument("--warm-up", type=int, default=2, help="rounds before the measured ones")
    parser.add_argument("--mib", type=int, default=192, help="size of a round of large batches")
    parser.add_argument("--records", type=int, default=200_000, help="records in a round of small batches")
    parser.add_argument("--partitions", type=int, default=1000, help="partitions of the small batches")
    parser.add_argument("--steady-rate", type=int, default=5000, help="records a second of the part steady")
    parser.add_argument("--steady-s", type=int, default=4, help="length of a round of the part steady")
    parser.add_argument("--brokers", choices=BROKERS, default="logctl", help="the engine of both clusters")
    options = parser.parse_args()
    verdicts = []
    print("| part | copier | CPU s per GB | MB/s | peak MiB |\n| --- | --- | --- | --- | --- |")
    for part in options.parts:
        with tempfile.TemporaryDirectory(prefix="logctl-bench-") as folder:
            rounds, memory_mib = measure(load_of(part, options), Path(folder), options)
        for copier, measured in rounds.items():
            figures = " | ".join(spread(list(values)) for values in zip(*measured, strict=True))
            print(f"| {part} | {copier} | {figures} | {memory_mib[copier]:.0f} |", flush=True)
        verdicts += verdicts_of(part, rounds, memory_mib[OURS])
    print("", *verdicts, sep="\n")
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}, {options.times} rounds, {time.strftime('%Y-%m-%d')}")
    return 0


def verdicts_of(part: str, rounds: dict[str, list[Round]], memory_mib: float) -> list[str]:
    ours, theirs = (Round(*map(statistics.median, zip(*rounds[name], strict=True))) for name in (OURS, THEIRS))
    is_large = part in ("large", "lz4")
    lines = [verdict(f"{part}: CPU / MirrorMaker's", ours.cpu_s_per_gb / theirs.cpu_s_per_gb, 0.1 if is_large else 1)]
    if part != "steady":
        lines.append(verdict(f"{part}: time / MirrorMaker's", theirs.mb_per_s / ours.mb_per_s, 0.5 if is_large else 1))
    return [*lines, verdict(f"{part}: peak MiB", memory_mib, 150)]


def load_of(part: str, options: argparse.Namespace) -> Load:
    random = Random(1)

    def batch(count: int) -> OutgoingBatch:
        values = (random.randbytes(VALUE_BYTES // 4).hex().encode().ljust(VALUE_BYTES, b".") for _ in range(count))
        records = [NewRecord(random.randbytes(8), value, (), now_ms()) for value in values]
        data = build_batch(records, compression="lz4" if part == "lz4" else "none", transactional=part != "steady")
        return OutgoingBatch(data, count, [], -1, -1)

    if part in ("large", "lz4"):
        requests = max(1, (options.mib << 20) // (4 * LARGE_RECORDS * VALUE_BYTES))
        return Load(part, 4, [batch(LARGE_RECORDS) for _ in range(4)], requests, 4)
    batches = [batch(random.randint(1, 10)) for _ in range(997)]
    if part == "small":
        requests = max(1, round(options.records / 5.5 / options.partitions))
        return Load(part, options.partitions, batches, requests, options.partitions)
    width = min(options.partitions, max(1, round(options.steady_rate / 5.5 / STEADY_REQUESTS_PER_S)))
    return Load(part, options.partitions, batches, options.steady_s * STEADY_REQUESTS_PER_S, width)


def measure(load: Load, folder: Path, options: argparse.Namespace) -> tuple[dict[str, list[Round]], dict[str, float]]:
    """The measured rounds and the peak memory of each copier, on two new clusters."""
    with ExitStack() as stack:
        sides = []
        for name in ("source", "target"):
            node = broker(options.brokers, folder / name, "os")
            node.start()
            stack.callback(node.stop)
            sides.append(MirrorSide(node.address))
        copies = {
            OURS: stack.enter_context(our_copy(folder, *sides, load)),
            THEIRS: stack.enter_context(their_copy(folder, *sides, load)),
        }
        source, target = (stack.enter_context(side.cluster()) for side in sides)
        rounds: dict[str, list[Round]] = {name: [] for name in copies}
        for number in range(options.warm_up + options.times):
            for name in in_turn(copies, number):
                rounds[name].append(copy_round(source, target, copies[name], load))
        memory_mib = {name: peak_rss_mib(copy.process.pid) for name, copy in copies.items()}
    return {name: measured[options.warm_up :] for name, measured in rounds.items()}, memory_mib


@contextmanager
def our_copy(
    folder: Path,
    source: MirrorSide,
    target: MirrorSide,
    load: Load,
    name: str = "ours",
    program: Sequence[str] = LOGCTL,
) -> Iterator[Copy]:
    """`name` is that of the topic and of the mirror."""
    source.create(name, load.partitions, TOPIC_SETTINGS)
    command = [*program, "mirror", "run", "--from", source.address, "--to", target.address]
    command += ["--mirror", name, "--topic", name]
    log, environment = folder / "mirror.log", {**os.environ, "XDG_STATE_HOME": str(folder / "state")}
    with log.open("wb") as output, subprocess.Popen(command, env=environment, stdout=output, stderr=output) as process:
        try:
            yield Copy(process, name, name, name, log)
        finally:
            process.kill()


@contextmanager
def their_copy(folder: Path, source: MirrorSide, target: MirrorSide, load: Load) -> Iterator[Copy]:
    source.create("theirs", load.partitions, TOPIC_SETTINGS)
    settings = {"topics": "theirs", "tasks.max": "2", "refresh.topics.interval.seconds": "600"}
    settings |= {"a.consumer.isolation.level": "read_committed"}
    with running_mirror_maker(folder, ("a", source.address), ("b", target.address), settings, SCRIPT_FLAGS) as maker:
        yield Copy(maker.process, "theirs", "a.theirs", None, maker.log)


def copy_round(source: Cluster, target: Cluster, copy: Copy, load: Load) -> Round:
    def has_partitions() -> bool:
        [topic] = target.refresh(Deadline(PATIENCE_S), [copy.copy]).topics
        return len(topic.partitions) == load.partitions

    wait_for(copy, has_partitions)
    source.refresh(Deadline(PATIENCE_S), [copy.topic])
    copied_before = sum(ends(target, copy.copy, load))
    if load.is_steady:
        began_s, began_cpu_s = time.monotonic(), cpu_s(copy.process.pid)
        records = write(source, copy.topic, load, NO_IDENTITY)
        source_ends = ends(source, copy.topic, load)
    else:
        requests, deadline = TransactionRequests(source, copy.topic), Deadline(PATIENCE_S)
        identity = requests.init_producer_id(int(PATIENCE_S * 1000), NO_IDENTITY, deadline)
        requests.add_partitions(identity, copy.topic, list(range(load.partitions)), deadline)
        records = write(source, copy.topic, load, identity)
        source_ends = ends(source, copy.topic, load)
        assert sum(ends(target, copy.copy, load)) - copied_before < records / 2, "records were copied before the commit"
        began_s, began_cpu_s = time.monotonic(), cpu_s(copy.process.pid)
        requests.end(identity, True, deadline)
    wait_for(copy, lambda: sum(ends(target, copy.copy, load)) >= copied_before + records)
    wait_for(copy, lambda: is_committed(target, copy, source_ends))
    elapsed_s, used_s = time.monotonic() - began_s, cpu_s(copy.process.pid) - began_cpu_s
    return Round(used_s / (records * VALUE_BYTES / 1e9), records * VALUE_BYTES / 1e6 / elapsed_s)


def write(cluster: Cluster, topic: str, load: Load, identity: Identity) -> int:
    """Returns the number of records."""
    batches, partitions, sequences = cycle(load.batches), cycle(range(load.partitions)), [0] * load.partitions
    began_s, deadline = time.monotonic(), Deadline(PATIENCE_S)
    for number in range(load.requests):
        if load.is_steady:
            time.sleep(max(0.0, began_s + number / STEADY_REQUESTS_PER_S - time.monotonic()))
        entries = []
        for partition, batch in zip(islice(partitions, load.width), batches, strict=False):
            data = batch.data if load.is_steady else batch.stamp(*identity, sequences[partition])
            entries.append(PartitionProduceData(partition, bytes(data)))
            sequences[partition] += batch.count
        topics = [TopicProduceData(name=topic, partition_data=entries)]
        request = ProduceRequest(None if load.is_steady else topic, -1, deadline.left_ms, topics)
        call = cluster.client.submit(cluster.entrance(deadline), request, VERSION_1.produce)
        cluster.client.wait([call], deadline)
        [answer] = cluster.client.finish(call, deadline).responses
        assert not any(partition.error_code for partition in answer.partition_responses), answer
    return sum(sequences)


def ends(cluster: Cluster, topic: str, load: Load) -> list[int]:
    partitions = [(topic, number) for number in range(load.partitions)]
    found = list_offsets(cluster, dict.fromkeys(partitions, -1), False, Deadline(PATIENCE_S))
    return [found[partition] for partition in partitions]


def is_committed(target: Cluster, copy: Copy, source_ends: list[int]) -> bool:
    if copy.mirror is None:
        return True
    positions = read_positions(target, copy.mirror, Deadline(PATIENCE_S))
    offsets = {number: position.source_offset for (_, number), position in positions.items()}
    return all(offsets.get(number, 0) >= end for number, end in enumerate(source_ends))


def wait_for(copy: Copy, is_done: Callable[[], bool]) -> None:
    """Slow checks are repeated less often, which leaves the processors to the copier."""
    deadline = Deadline(PATIENCE_S)
    while True:
        began_s = time.monotonic()
        if is_done():
            return
        if copy.process.poll() is not None or deadline.expired:
            sys.exit(f"the copy of topic {copy.topic} has ended or stalled:\n{copy.log.read_text()[-4000:]}")
        time.sleep(min(0.25, max(0.02, 4 * (time.monotonic() - began_s))))


if __name__ == "__main__":
    sys.exit(main())
