"""Random runs, trims, prunes and damage, against a model in which each point has its whole index."""

from itertools import count
from random import Random

import pytest

from logctl.client.deadline import now_ms
from logctl.common.errors import OperationFailed
from logctl.services.backup.admin.prune import remove_points
from logctl.services.backup.admin.reads import PointChecker
from logctl.services.backup.model.points import extents_from, extents_of, new_point_id
from logctl.services.backup.model.store import BackupStore, data_key, index_key, list_keys, point_key, run_of
from logctl.tier.store import ObjectMissing, StoredObject
from logctl.wire.checksum import crc32c

pytestmark = pytest.mark.slow

TOPICS = "abc"


class MemoryStore:
    """Refuses to replace an object. `before_request` lets a test run another command between two requests."""

    url = "memory"

    def __init__(self):
        self.content, self.reads, self.before_request = {}, [], lambda: None

    def put(self, key, parts, size_bytes):
        self.before_request()
        assert key not in self.content
        self.content[key] = b"".join(parts)

    def get(self, key, position=0, length=None):
        self.before_request()
        self.reads.append(key)
        if key not in self.content:
            raise ObjectMissing(self.url, key)
        return self.content[key][position:][:length]

    def delete(self, keys):
        self.before_request()
        for key in keys:
            self.content.pop(key, None)

    def objects(self, folder):
        self.before_request()
        return [StoredObject(key, len(data), now_ms()) for key, data in self.content.items() if key.startswith(folder)]


class Model:
    """Logs with one byte for each record. `points`: the topics of each point that the store must have."""

    def __init__(self, seed):
        self.random, self.objects, self.points, self._times = Random(seed), MemoryStore(), {}, count()
        self.logs = {name: [range(0), range(0)] for name in TOPICS}

    def open(self):
        return BackupStore(self.objects, lambda function, items, threads: map(function, items), checks_copies=True)

    def change_logs(self, grows=0.6, trims=0.1):
        for logs in self.logs.values():
            for number, log in enumerate(logs):
                end = log.stop + self.random.randint(1, 5) * (self.random.random() < grows)
                start = self.random.randint(log.start, end) if self.random.random() < trims else log.start
                logs[number] = range(start, end)

    def create(self, names=TOPICS, refetches=0.03):
        store, topics = self.open(), {}
        point_id = new_point_id(next(self._times))[:-8] + self.random.randbytes(4).hex()
        built_on = {name: point["id"] for point in store.points().points for name in point["topics"] if name in names}
        for name in names:
            earlier = store.index(built_on[name])["topics"][name]["partitions"] if name in built_on else []
            key, data, partitions = data_key(name, point_id, 0), bytearray(), []
            for number, log in enumerate(self.logs[name]):
                continues = number < len(earlier) and self.random.random() >= refetches
                extents = extents_from(earlier[number]["extents"], log.start) if continues else []
                for first in range(extents[-1]["end_offset"] if extents else log.start, log.stop, 4):
                    extents.append(self._append(key, data, first, min(4, log.stop - first)))
                partitions.append({"end_offset": log.stop, "extents": extents})
            if data:
                self.objects.put(key, [data], len(data))
            topics[name] = {"partitions": partitions}
        point = {"id": point_id, "topics": dict.fromkeys(names), "cluster_topics": list(TOPICS)}
        store.commit(point, {"id": point_id, "topics": topics}, built_on)
        self.points[point_id] = topics
        return point_id

    def _append(self, key, data, first, size):
        records = self.random.randbytes(size)
        place = {"object": key, "position": len(data), "size_bytes": size, "crc32c": crc32c(records)}
        data += records
        offsets = {"first_offset": first, "end_offset": first + size, "records": size}
        return place | offsets | {"oldest_ms": 0, "largest_batch_bytes": 1}

    def prune(self, removed):
        remove_points(self.open(), set(removed))
        for point_id in removed:
            del self.points[point_id]

    def step(self):
        self.change_logs()
        if self.random.random() < 0.03:
            self.logs[self.random.choice(TOPICS)].append(range(0))
        if self.random.random() < 0.15:
            self.prune([point_id for point_id in self.points if self.random.random() < 0.4])
        self.create(self.random.choice([TOPICS, TOPICS, "a", "bc"]))

    def needs(self, point_id):
        """Check the point's index, and return the objects that a restore reads."""
        self.objects.reads.clear()
        assert self.open().index(point_id)["topics"] == self.points[point_id]
        data = (extent["object"] for extent in extents_of(self.points[point_id].values()))
        return {point_key(point_id), *self.objects.reads, *data}

    def damage(self):
        findings = PointChecker(self.open()).damage(self.points, lambda progress: None)
        return sorted((point_id, damage.key) for point_id, damage in findings)


def after_steps(seed, steps):
    model = Model(seed)
    for _ in range(steps):
        model.step()
    return model


@pytest.mark.parametrize("seed", range(8))
def test_the_store_has_exactly_what_its_points_need(seed):
    model = Model(seed)
    for _ in range(40):
        model.step()
        assert set().union(*map(model.needs, model.points)) == set(model.objects.content)
    assert model.damage() == []
    model.prune(list(model.points))
    assert model.objects.content == {}


@pytest.mark.parametrize("seed", range(3))
def test_damage_is_reported_with_exactly_the_points_that_need_the_part(seed):
    model = after_steps(seed, 20)
    content, needs = model.objects.content, {point_id: model.needs(point_id) for point_id in model.points}
    for key in sorted(content.keys() - set(map(point_key, needs))):
        data = content.pop(key)
        assert model.damage() == [(point_id, key) for point_id in needs if key in needs[point_id]]
        if key.startswith("data/"):
            content[key] = bytes([data[0] ^ 1]) + data[1:]
            assert model.damage() == [
                (point_id, key)
                for point_id, topics in model.points.items()
                if any((extent["object"], extent["position"]) == (key, 0) for extent in extents_of(topics.values()))
            ]
        content[key] = data


@pytest.mark.parametrize("seed", range(10))
def test_a_damaged_copy_of_a_list_loses_no_point_and_no_later_point_uses_it(seed):
    model = after_steps(seed, 10)
    key = model.random.choice(sorted(key for key in model.needs(model.create()) if key.startswith("extents/")))
    model.objects.content[key] = b"x"
    for _ in range(5):
        model.change_logs()
        assert key not in model.needs(model.create())
    assert all(map(model.needs, model.points))


def test_nothing_is_freed_while_the_needs_of_a_point_are_unknown():
    model = after_steps(0, 5)
    needed = model.needs(model.create())
    model.objects.delete(lost := list_keys(run_of(min(key for key in needed if key.startswith("extents/")))))
    with pytest.raises(OperationFailed, match="is missing"):
        model.prune(list(model.points)[:-1])
    assert needed - model.objects.content.keys() == set(lost)


@pytest.mark.parametrize("prune_begins", [False, True])
@pytest.mark.parametrize("removed", [slice(-1), slice(-1, None), slice(None)])
def test_a_prune_and_a_run_can_meet_at_each_request(prune_begins, removed):
    def meet(request):
        model, requests = after_steps(1, 4), count()
        point_ids = list(model.points)[removed]
        model.change_logs()
        first, second = [model.create, lambda: model.prune(point_ids)][:: -1 if prune_begins else 1]
        model.objects.before_request = lambda: next(requests) == request and second()
        try:
            first()
        except OperationFailed:
            assert not prune_begins
        model.objects.before_request = lambda: None
        assert model.open().point_ids() == set(model.points)
        assert all(model.needs(point_id) <= model.objects.content.keys() for point_id in model.points)
        return next(requests) > request

    assert next(request for request in count() if not meet(request)) > 5


def test_indexes_and_requests_grow_with_the_points_and_expired_extents_are_dropped():
    model, costs = Model(0), []
    for runs in (12, 108):
        for _ in range(runs):
            model.change_logs(grows=1, trims=0)
            last = model.create(refetches=0)
        model.objects.reads.clear()
        model.damage()
        size_bytes = sum(entry.size_bytes for entry in model.open().listing("indexes", "extents"))
        costs.append((size_bytes, len(model.objects.reads)))
    assert all(many <= 12 * few for few, many in zip(*costs, strict=True)), costs
    assert sum(key.startswith("extents/a") for key in model.needs(last)) < 3 * 120**0.5
    model.logs |= {name: [log[-1:] for log in model.logs[name]] for name in "ab"}
    model.logs["c"][0] = model.logs["c"][0][-1:]
    last = model.create(refetches=0)
    documents = {key for key in model.needs(last) if key.endswith(".gz")}
    assert documents == {point_key(last), index_key(last), *list_keys(last)}
