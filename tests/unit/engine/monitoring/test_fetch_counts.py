"""The fetches of a session, which are added to their topics only from time to time."""

import random
from collections import Counter

import pytest

from logctl.engine.broker.partitions.traffic import FetchCounts


@pytest.mark.parametrize("seed", range(5))
def test_the_sums_equal_those_of_counting_every_partition_in_every_response(seed):
    rng, topics = random.Random(seed), ["a", "a", "b"]
    counts, expected, taken = FetchCounts(topics), Counter(), Counter()
    for step in rng.choices(["respond", "add", "remove", "take"], [4, 2, 2, 1], k=200):
        if step == "respond":
            counts.responses += 1
            expected.update(topics)
        elif step == "add":
            topics.append(rng.choice("abc"))
            counts.change(topics[-1], 1)
        elif step == "remove" and topics:
            counts.change(topics.pop(rng.randrange(len(topics))), -1)
        else:
            taken.update(counts.take())
            assert taken == expected
