"""The capacities of brokers, and the verdicts of health that rest on them."""

from types import SimpleNamespace

import pytest

from logctl.admin.health.causes.balance import _by_bytes
from logctl.admin.moves.capacities import capacities_of, used_shares
from logctl.client.admin.log_dirs import BrokerLogDir, LogDirReplica
from logctl.client.connection.link import Address
from logctl.client.routing import ClusterBroker
from logctl.common.errors import OperationFailed

GIB = 1 << 30
HOSTS = {node: ClusterBroker(node, Address(f"host{node}", 1), None) for node in (1, 2)}
ONE_HOST = {node: ClusterBroker(node, Address("host", node), None) for node in (1, 2, 3)}


def disk(broker, total, logs, other=0, path="/a", **fields):
    replicas = tuple(LogDirReplica(f"t{broker}{path}", number, GIB, 0, False) for number in range(logs))
    return BrokerLogDir(broker, path, total * GIB, (total - logs - other) * GIB, False, replicas)._replace(**fields)


CASES = {
    "unequal": ([disk(2, 200, 40)], [100, 200]),
    "nearly equal": ([disk(2, 103, 40)], []),
    "one volume": ([disk(2, 100, 20, 20), disk(2, 100, 20, 20, "/b")], []),
    "two equally full volumes": ([disk(2, 100, 20), disk(2, 100, 20, path="/b")], [100, 200]),
    "a new broker's empty disks": ([disk(1, 100, 40, path="/b"), disk(2, 100, 0), disk(2, 100, 0, path="/b")], []),
    "cordoned": ([disk(2, 100, 20), disk(2, 300, 20, path="/b", cordoned=True)], []),
    "failed": ([disk(2, 100, 20), disk(2, 300, 0, path="/b", failure=OperationFailed("offline"))], []),
    "other files": ([disk(2, 100, 5, 50)], [100, 50]),
    "replicas that await deletion": ([disk(2, 100, 40, 40)], []),
}


@pytest.mark.parametrize(("others", "expected"), CASES.values(), ids=CASES)
def test_capacities(others, expected):
    found = capacities_of([disk(1, 100, 40), *others], HOSTS).by_broker
    assert [size // GIB for size in found.values()] == expected


def test_brokers_on_one_volume_have_equal_shares_and_one_usage():
    shared = [disk(1, 100, 40, 20), disk(2, 100, 10, 50), disk(3, 100, 0, 61)]
    assert capacities_of(shared, ONE_HOST) == ({}, (), ())
    assert used_shares(shared, ONE_HOST, {1: -20 * GIB, 3: 20 * GIB}) == dict.fromkeys(ONE_HOST, 0.6)


def test_missing_capacities_are_named():
    assert "equal shares" in capacities_of([disk(1, 100, 4, total_bytes=None)], HOSTS).notes[0]
    found = capacities_of([disk(1, 100, 4), disk(2, 200, 4)], ONE_HOST)
    assert found.by_broker[3] == 100 * GIB
    assert "broker 3" in found.notes[-1]


@pytest.mark.parametrize(
    ("second", "is_uneven"), [(disk(2, 400, 240), False), (disk(2, 400, 60), True), (disk(2, 100, 20, 70), False)]
)
def test_health_judges_bytes_by_capacity(second, is_uneven):
    view = SimpleNamespace(log_dirs={1: [disk(1, 100, 60)], 2: [second]}, brokers=HOSTS, silent={})
    assert any(_by_bytes(view)) == is_uneven


def test_sizes_are_exact_where_the_disks_that_stay_differ():
    disks = [disk(1, 100, 4), disk(2, 104, 4), disk(3, 20, 1)]
    assert capacities_of(disks, ONE_HOST).by_broker == {1: 100 * GIB, 2: 104 * GIB, 3: 20 * GIB}
    assert capacities_of(disks, ONE_HOST, leaving=[3]).by_broker == {}


EQUAL = {
    "four empty volumes": [disk(1, 400, 40), disk(2, 400, 50), *(disk(3, 100, 0, path=path) for path in "wxyz")],
    "similar usage": [disk(1, 400, 8, 44), disk(2, 200, 4, 22), disk(2, 200, 4, 23, "/b")],
    "identical usage": [disk(1, 400, 24, 26), disk(2, 200, 12, 13), disk(2, 200, 12, 13, "/b")],
    "evenly filled directories of one volume": [disk(1, 400, 20, 22), disk(2, 400, 12, 38), disk(2, 400, 12, 38, "/b")],
    "equal volumes, one empty": [disk(1, 100, 6, 7), disk(2, 100, 6, 7), disk(3, 100, 0, 7)],
    "new brokers": [disk(1, 100, 40), disk(2, 100, 0), disk(3, 100, 0)],
    "one volume under heavy writes": [disk(1, 100, 20, 40), disk(2, 100, 20, 40), disk(3, 100, 20, 41)],
}


@pytest.mark.parametrize("disks", EQUAL.values(), ids=EQUAL)
def test_equal_space_on_one_host_gives_equal_shares(disks):
    assert capacities_of(disks, ONE_HOST).by_broker == {}


def test_empty_directories_follow_the_same_paths_of_other_brokers():
    empty = [disk(2, 200, 0), disk(2, 200, 0, path="/b")]
    found = capacities_of([disk(1, 100, 2, 2), disk(1, 100, 2, 2, "/b"), *empty], HOSTS)
    assert found.by_broker[2] == 200 * GIB
    assert "count once" in found.notes[-1]
    found = capacities_of([disk(1, 100, 4), *empty], HOSTS)
    assert found.by_broker[2] == 400 * GIB
    assert "broker 2 are assumed to be separate" in found.notes[-1]


def test_a_lowered_share_is_a_warning():
    [warning] = capacities_of([disk(1, 100, 60), disk(2, 100, 0, 40)], HOSTS).warnings
    assert "broker 2" in warning
    assert "after a minute" in warning
