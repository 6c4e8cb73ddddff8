"""The planner beside `kafka-reassign-partitions --generate` on the same snapshots, and its speed on large clusters.

    .venv/bin/python tests/bench/planner.py [--rows quality,shares,speed]

Snapshots are generated: topics of 1 to 24 partitions with three replicas, whose sizes differ by orders of magnitude
between topics. Apache's proposals are random, so each is asked for nine times. Imbalance is the largest distance of a
broker's bytes from the average. Time is that of the plan and its waves; memory is the peak of the process with its
input.
"""

import argparse
import random
import resource
import sys
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from statistics import fmean, median

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench.table import verdict  # noqa: E402
from support import skewed_layouts as skewed  # noqa: E402

from logctl.admin.moves.balance.evenness import gaps_of  # noqa: E402
from logctl.admin.moves.balance.layout import BalanceGoal, PlacedPartition, added  # noqa: E402
from logctl.admin.moves.balance.planner import balance  # noqa: E402
from logctl.admin.moves.balance.waves import ReplicaMove, stages, waves  # noqa: E402

# Partitions, brokers before, brokers after, with three racks.
QUALITY = ((200, 5, 6, False), (200, 6, 5, False), (2000, 12, 15, True), (2000, 12, 11, False), (10_000, 30, 33, True))
SPEED = ((100_000, 90, 100, False), (100_000, 90, 100, True), (100_000, 100, 94, True), (1_000_000, 180, 200, True))
# Brokers, and the part of the topics that is older than the last tenth of the brokers.
SKEWED = (*[(30, late) for late in (0, 0.5, 1)] * 2, (60, 1), (100, 0), (100, 0.5), (100, 1))


def cluster(count, before, after, has_racks):
    chance, partitions = random.Random(count), []
    while len(partitions) < count:
        topic, size = f"topic-{len(partitions)}", chance.lognormvariate(19, 1.5)
        for number in range(chance.choice([1, 3, 6, 12, 24])):
            among = [chance.randrange(rack, before, 3) for rack in range(3)] if has_racks else range(before)
            replicas = tuple(chance.sample(among, 3))
            partitions.append(PlacedPartition((topic, number), replicas, int(size * chance.uniform(0.7, 1.3))))
    racks = {broker: "abc"[broker % 3] if has_racks else None for broker in range(max(before, after))}
    return partitions[:count], BalanceGoal(racks, "bytes", drain=frozenset(range(after, before)), leaders=True)


def title(count, before, after, has_racks):
    return f"{count:,} partitions, {before} to {after} brokers{', 3 racks' * has_racks}"


def judged(partitions, replicas, racks):
    """GB copied, the imbalance, and the part of the topics that is uneven."""
    load, copied, topics = [0] * len(racks), 0, {}
    for one, now in zip(partitions, replicas, strict=True):
        copied += one.size_bytes * len(added(one.replicas, now))
        topics.setdefault(one.place[0], []).append(tuple(now))
        for broker in now:
            load[broker] += one.size_bytes
    uneven = fmean(not gaps_of(topic, racks).is_even for topic in topics.values())
    return copied / 1e9, max(abs(size / fmean(load) - 1) for size in load), uneven


def quality():
    from support.java import JavaProgram, compile_java

    print("| Snapshot | Apache: GB | logctl: GB | Ratio | Lower bound: GB | Imbalance | Uneven topics |")
    with JavaProgram("Generate", compile_java([HERE / "Generate.java"])) as apache:
        for case in QUALITY:
            (partitions, goal), brokers = cluster(*case), case[2]
            asked = {"partitions": [[*one.place, one.replicas] for one in partitions]}
            asked["brokers"] = list(goal.racks.items())[:brokers]
            racks = dict(asked["brokers"])
            proposals = [judged(partitions, apache.ask(asked)["replicas"], racks) for _ in range(9)]
            their_gb, their_imbalance, their_uneven = map(median, zip(*proposals, strict=True))
            found = balance(partitions, goal)
            replicas = [found.moved.get(one.place, one.replicas) for one in partitions]
            gb, imbalance, uneven = judged(partitions, replicas, racks)
            ratio = verdict("ratio", gb / their_gb, 0.25)
            copied = f"{their_gb:,.0f} | {gb:,.1f} | {ratio} | {found.least_bytes / 1e9:,.1f}"
            spread = f"{their_imbalance:.1%}, {imbalance:.1%} | {their_uneven:.0%}, {uneven:.0%}"
            print(f"| {title(*case)} | {copied} | {spread} |")


def shares():
    print("| Snapshot | Fullest disk after a drain, % | With equal shares |")
    for seed in range(3):
        partitions = skewed.layout(seed, 36, 400, late=0.5)
        capacities = {broker: int(size / 0.6) for broker, size in skewed.held(partitions).items()}
        goal = BalanceGoal(skewed.racks(36), drain=frozenset({0}))
        plans = balance(partitions, goal._replace(capacities=capacities)), balance(partitions, goal)
        now, equal = (100 * max(skewed.fullness(skewed.after(partitions, plan), capacities)) for plan in plans)
        print(f"| 36 unequal disks at 60 %, seed {seed} | {verdict('%', now, 68)} | {equal:.0f} |")
    print("| Snapshot | Busiest leader / mean | s | Changes in a second plan |")
    by_bytes = []
    for seed, (brokers, late) in enumerate(SKEWED):
        partitions = skewed.layout(seed, brokers, 10 * brokers, late)
        goal = BalanceGoal(skewed.racks(brokers), "bytes", leaders=True, then_by="rate")
        began = time.perf_counter()
        now = skewed.after(partitions, balance(partitions, goal))
        took_s, led = time.perf_counter() - began, skewed.led(now)
        by_bytes.append(balance(partitions, goal._replace(then_by=None)))
        cells = (
            f"{brokers} brokers, a tenth added after {late:.0%} of the topics",
            verdict("ratio", max(led.values()) * brokers / led.total(), 1.10),
            verdict("s", took_s, 5),
            len(balance(skewed.with_noise(now), goal).moved),
        )
        print("|", " | ".join(map(str, cells)), "|")
    ratio = sum(plan.copied_bytes for plan in by_bytes) / sum(plan.least_bytes for plan in by_bytes)
    print(f"| Bytes copied / lower bound, all ten without rates | {verdict('ratio', ratio, 1.02)} |")


def with_write_rates(partitions, goal):
    """Half of the topics are idle, and the rates of the others are independent of their sizes."""
    chance = random.Random(1)
    topics = dict.fromkeys(partition.place[0] for partition in partitions)
    rates = {topic: chance.lognormvariate(9, 2) * chance.randint(0, 1) for topic in topics}
    written = [one._replace(bytes_per_s=int(rates[one.place[0]] * chance.uniform(0.7, 1.3))) for one in partitions]
    return written, goal._replace(then_by="rate")


def with_rack_repair(partitions, goal):
    """Racks of 75 and 25 brokers: the tolerance cannot be met."""
    racks = {broker: "ab"[broker % 4 == 0] for broker in goal.racks}
    return partitions, goal._replace(racks=racks, repair_racks=True)


VARIANTS = {
    ", bytes and write rates": with_write_rates,
    ", rack repair": with_rack_repair,
    ", rack repair and write rates": lambda *snapshot: with_write_rates(*with_rack_repair(*snapshot)),
}


def timed(case, variant=""):
    partitions, goal = VARIANTS[variant](*cluster(*case)) if variant else cluster(*case)
    began = time.perf_counter()
    moved, copied, least, reached, *_ = balance(partitions, goal)
    moves = [
        ReplicaMove(place, ids, moved[place], ids[0], size) for place, ids, size, *_ in partitions if place in moved
    ]
    for stage in stages(moves, {})[0]:
        waves(stage, 20, None)
    took_s, peak_mib = time.perf_counter() - began, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    assert reached or goal.repair_racks
    if len(partitions) <= 100_000:
        goals = f"{verdict('s', took_s, 5)}; {verdict('MiB', peak_mib, 512)}"
    else:
        goals = verdict("s", took_s, 60)
    return f"| {title(*case)}{variant} | {took_s:.1f} | {peak_mib:.0f} | {copied / least:.3f} | {goals} |"


def speed():
    print("| Snapshot | s | MiB | Bytes copied / lower bound | Goals |")
    with ProcessPoolExecutor(1, max_tasks_per_child=1) as processes:
        for line in processes.map(timed, SPEED):
            print(line)
        for line in processes.map(timed, [SPEED[0]] * len(VARIANTS), VARIANTS):
            print(line)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", default="quality,shares,speed")
    for row in parser.parse_args().rows.split(","):
        {"quality": quality, "shares": shares, "speed": speed}[row]()
