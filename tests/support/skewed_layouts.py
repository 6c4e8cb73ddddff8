"""Seeded layouts with skewed sizes and traffic for the planner, and measures of its results."""

import random
from collections import Counter

from logctl.admin.moves.balance.layout import PlacedPartition


def racks(brokers):
    return {broker: "abc"[broker % 3] for broker in range(brokers)}


def layout(seed, brokers, topics, late=0.0):
    """Three replicas in three racks. The last tenth of the brokers joined after the part `late` of the topics."""
    chance, partitions = random.Random(seed), []
    for topic in range(topics):
        present = brokers - (max(1, brokers // 10) if topic < late * topics else 0)
        rings = [chance.sample(ring, len(ring)) for ring in (range(rack, present, 3) for rack in range(3))]
        chance.shuffle(rings)
        count = chance.choice([1, 2, 3, 4, 6, 8, 12, 30])
        rate, kept_s = count * 10 ** chance.uniform(2, 4.5), chance.choice([1, 2, 7, 14]) * 86_400
        readers, skew = chance.randint(0, 3), chance.choice([0.1, 0.1, 0.6])
        for number in range(count):
            replicas = [ring[number % len(ring)] for ring in rings]
            writes, first = int(rate * chance.uniform(1 - skew, 1 + skew)), number % 3
            placed = PlacedPartition((f"t{topic}", number), (*replicas[first:], *replicas[:first]), writes * kept_s)
            partitions.append(placed._replace(bytes_per_s=writes, read_bytes_per_s=writes * readers))
    return partitions


def after(partitions, plan):
    return [one._replace(replicas=plan.moved.get(one.place, one.replicas)) for one in partitions]


def with_noise(partitions):
    """Each size and rate differs by up to 2 percent."""
    chance, fields = random.Random(0), ("size_bytes", "bytes_per_s", "read_bytes_per_s")
    return [
        one._replace(**{field: round(getattr(one, field) * chance.uniform(0.98, 1.02)) for field in fields})
        for one in partitions
    ]


def held(partitions, field="size_bytes", holders=None):
    load = Counter()
    for partition in partitions:
        load.update(dict.fromkeys(partition.replicas[:holders], getattr(partition, field)))
    return load


def led(partitions):
    return held(partitions, "led_bytes_per_s", 1)


def fullness(partitions, capacities):
    return [size / capacities[broker] for broker, size in held(partitions).items()]
