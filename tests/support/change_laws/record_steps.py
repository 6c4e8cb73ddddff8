"""The law of exports, loads and copies: however often a step runs, the target has exactly the committed records once.
A step is refused only for a harm, and then writes nothing. confluent-kafka writes and judges."""

import json
import random
import time
from collections import Counter

from confluent_kafka import Producer
from support.clients.librdkafka import SILENCE
from support.shared.record_copies import read

_DAY_MS = 86_400_000
_NEVER_CLEANED = "--config min.cleanable.dirty.ratio=1 --config segment.ms=3650d"
_MASK = "-X logctl.mask=value:$.pin"
"""It also hides each value that is not JSON."""
STEPS = "json", "csv", "copy", "filtered copy", "redrive"


def contents(bootstrap, topic):
    return Counter((one.key, one.value, tuple(one.headers or ()), one.timestamp) for one in read(bootstrap, topic))


def _record(dice, at_ms, has_keyless):
    """Return the key, the value, the headers and the timestamp of a random record."""
    key = None if has_keyless and dice.random() < 0.2 else dice.choice([b"a", b"=b", b"\xff\x00", b"007", b"c,d"])
    values = [b"", b"\xfe\x01", 'é,"x"\r\n'.encode(), json.dumps({"pin": at_ms}).encode(), b"null"]
    headers = dice.choice([(), (("trace", b"\x00\xff"), ("empty", None)), (("h", b"1"), ("h", b"2"))])
    return key, dice.choice([*values, None] if key else values), headers, at_ms


def _fill(dice, bootstrap, topic, first_ms):
    """Write plain records, and committed and aborted transactions. Return the committed records."""
    settings = {"bootstrap.servers": bootstrap, "partitioner": "murmur2_random", "logger": SILENCE}
    plain, transactional = Producer(settings), Producer(settings | {"transactional.id": topic})
    for producer in (plain, transactional):
        producer.list_topics(topic, 60)
    transactional.init_transactions(60)
    committed, has_keyless = Counter(), dice.random() < 0.3
    for number, outcome in enumerate(dice.sample(["commit", "abort", "abort", ""], 4)):
        records = [_record(dice, first_ms + 10 * number + row, has_keyless) for row in range(dice.randint(1, 6))]
        producer = transactional if outcome else plain
        if outcome:
            producer.begin_transaction()
        for key, value, headers, at_ms in records:
            producer.produce(topic, value, key, timestamp=at_ms, headers=list(headers))
        assert not producer.flush(60)
        if outcome:
            getattr(producer, f"{outcome}_transaction")(60)
        committed.update(records * (outcome != "abort"))
    return committed


def check_record_steps(operator, source, seed):
    """Run each step twice, from a random topic to random targets. Return how many steps were refused."""
    dice, bootstrap = random.Random(seed), operator.bootstrap
    is_old = dice.random() < 0.4

    def run(line, stdin=b"", codes=(0,)):
        result = operator.run(line, stdin=stdin)
        assert result.code in codes, (seed, line, result.err)
        return result

    run(f"topic create {source} --partitions {dice.randint(1, 3)} --config retention.ms=-1")
    committed = _fill(dice, bootstrap, source, int(time.time() * 1000) - (400 * _DAY_MS if is_old else 600_000))
    refusals = 0
    for number, step in enumerate(STEPS):
        target, policy = (
            f"{source}-{number}",
            dice.choice(["retention.ms=7d", "retention.ms=-1", "cleanup.policy=compact"]),
        )
        mask = _MASK if dice.random() < 0.3 and step != "redrive" else ""
        run(f"topic create {target} --partitions {dice.randint(1, 3)} --config {policy} {_NEVER_CLEANED}")
        is_harmful = (
            (is_old and policy == "retention.ms=7d")
            or (policy == "cleanup.policy=compact" and any(key is None for key, *_ in committed))
            or bool(mask and any(value not in (None, b"", b"null") for _, value, *_ in committed))
        )
        line, stdin = f"record copy {source} {target} {mask} -y", b""
        if step in ("json", "csv"):
            line, stdin = f"record produce {target} --{step}", run(f"record consume {source} -o {step} {mask}").data
        elif step == "redrive":
            origin = f"--set-header __connect.errors.topic={target}"
            run(f"record copy {source} {target}-dead --create {origin} -y")
            line = f"record copy {target}-dead --to-origin -y"
        elif step == "filtered copy" and not is_harmful:
            run(f"{line} --key a")
        for codes in ((5,), (5,)) if is_harmful else ((0,), (0, 5)):
            run(line, stdin, codes)
            assert contents(bootstrap, target) == (Counter() if is_harmful else committed), (seed, line)
        refusals += is_harmful
    return refusals
