"""How much of a group's past is read from an offsets partition that the group shares with a busy neighbour."""

from __future__ import annotations

from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from support.clients.committed import Committed
from support.clusters.node import running_node

from logctl.admin.contexts.session import open_session
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag_reading import lag_of_groups
from logctl.admin.lag import monitor, past_reading
from logctl.admin.lag.probes import ClusterProbes
from logctl.admin.records.sample import sampled_total_bytes
from logctl.admin.timeline import offsets_tail, offsets_topic
from logctl.client.deadline import now_ms

PARTITIONS = 32
MIB = 1 << 20


@pytest.fixture(scope="module")
def bootstrap(tmp_path_factory):
    """The groups `job` and `retired` commit before 7 MB of the neighbour's commits, and `prompt` commits after them."""
    settings = {"offsets.topic.num.partitions": "1", "num.partitions": str(PARTITIONS), "flush": "os"}
    with running_node(tmp_path_factory.mktemp("node"), settings) as node:
        producer = Producer({"bootstrap.servers": node.address})
        for _ in range(9):
            producer.produce("new", b"", partition=0)
            producer.produce("old", b"", partition=0, timestamp=now_ms() - 3_600_000)
        assert not producer.flush(60)
        for offset in (1, 2, 3):
            Committed(node.address, "job").put("new", {0: offset})
        Committed(node.address, "retired").put("old", {0: 1})
        offsets = [TopicPartition("new", number, 0, "x" * 200) for number in range(PARTITIONS)]
        with closing(Consumer({"bootstrap.servers": node.address, "group.id": "neighbour"})) as neighbour:
            for _ in range(850):
                neighbour.commit(offsets=offsets, asynchronous=False)
        for offset in (1, 2, 3):
            Committed(node.address, "prompt").put("new", {0: offset})
        yield node.address


@pytest.fixture
def read(bootstrap, monkeypatch):
    def read(group, later_s=0, is_late=True, is_thorough=False):
        """Return a group's past or log as it is read some time after the commits, and the fetched bytes."""
        for module in (past_reading, offsets_topic):
            monkeypatch.setattr(module, "now_ms", lambda: now_ms() + later_s * 1000)
        with open_session(ClusterTarget(bootstrap), 120) as session:
            lags = lag_of_groups(session.cluster, GroupSelection((group,)), session.deadline).groups
            before = sampled_total_bytes(session.cluster.cluster_id)
            probes = ClusterProbes(session.cluster, session.deadline, is_thorough=is_thorough)
            found = probes.pasts([], lags)[1] if is_late else probes.pasts(lags, [])[0]
            return found[group], sampled_total_bytes(session.cluster.cluster_id) - before

    return read


def offsets_in(log):
    return [commit.offset for commits in log.commits.values() for commit in commits]


@pytest.mark.parametrize("later_s", [0, 600])
def test_a_neighbour_does_not_shorten_the_past(read, later_s):
    past, _ = read("job", later_s)
    assert (offsets_in(past.log), len(past.log.spans), past.is_cut_off) == ([1, 2, 3], 1, False)


def test_a_past_beyond_the_limit_is_cut_off(read, monkeypatch):
    monkeypatch.setattr(offsets_tail, "MAX_BYTES", 5 * MIB)
    past, _ = read("job", 600)
    assert (offsets_in(past.log), past.is_cut_off) == ([], True)


def test_an_idle_group_needs_only_the_short_span(read):
    past, fetched_bytes = read("retired", 600)
    assert not past.is_cut_off
    assert fetched_bytes < MIB
    assert offsets_in(read("retired", 600, is_thorough=True)[0].log) == [1]


@pytest.mark.parametrize(("group", "max_bytes"), [("prompt", MIB), ("job", 8 * MIB)])
def test_a_prompt_group_is_read_until_its_interval_shows(read, group, max_bytes):
    log, fetched_bytes = read(group, is_late=False)
    assert offsets_in(log) == [1, 2, 3]
    assert fetched_bytes < max_bytes


@pytest.mark.parametrize(("wait_s", "offset"), [(0.01, 2), (3600, 1)])
def test_only_a_doubtful_group_is_sampled_again_and_only_within_the_deadline(bootstrap, monkeypatch, wait_s, offset):
    names = ("certain", "doubtful")
    monkeypatch.setattr(monitor, "_settling_s", lambda evidence: wait_s * (evidence.lag.group.name == "doubtful"))
    lags = monitor.LagMonitor(GroupSelection(names))
    with open_session(ClusterTarget(bootstrap), 120) as session:
        for name in names:
            Committed(bootstrap, name).put("new", {0: 1})
        first = lags.look(session.cluster, session.deadline)
        for name in names:
            Committed(bootstrap, name).put("new", {0: 2})
        settled = lags.settle(session.cluster, session.deadline, first)
    assert {lag.group.name: lag.partitions[0].committed for lag in settled.groups} == {"certain": 1, "doubtful": offset}
