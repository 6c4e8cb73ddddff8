"""Whether a node id runs on the machine of the inventory, and the warnings for an id that moves."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results
from support.fakes.move_snapshots import snapshot

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.nodes.voters import ALIVE_MS
from logctl.admin.remote import registration
from logctl.admin.remote.membership import Membership
from logctl.admin.remote.moved_addresses import moved_controller_warnings, moved_id_warnings
from logctl.admin.remote.node_settings import BOOTSTRAP_SERVERS, may_advertise
from logctl.admin.remote.registration import Registrations, on_own_machine
from logctl.admin.remote.survey import MachineSurvey
from logctl.client.admin.quorum import Quorum, QuorumReplica
from logctl.client.connection.link import Address
from logctl.common.errors import DeadlineExceeded, OperationFailed

HOST = RemoteHost("k1", "k1", node_id=1)
BROKER = {"process.roles": "broker", "listeners": "PLAINTEXT://k1:9092"}
CONTROLLER = {"process.roles": "controller", "listeners": "CONTROLLER://k1:9093", BOOTSTRAP_SERVERS: "k1:9093"}


def replica(directory, behind_ms=0, node_id=1):
    return QuorumReplica(node_id, directory, 0, 0, 0, 0, behind_ms)


def quorum(*voters, observers=()):
    return Quorum(1, 1, 0, voters, observers, {1: "old:9093"})


@pytest.mark.parametrize(
    ("settings", "is_possible"),
    [
        ({"listeners": "A://K1:9092"}, True),
        ({"listeners": "A://k2:9092"}, False),
        ({"listeners": "A://k1:9093"}, False),
        ({"listeners": "A://k2:9093,B://k1:9092"}, True),
        ({"listeners": "A://:9092"}, True),
        ({"listeners": "A://k1:0"}, True),
        ({"listeners": "A://k2:9092", "advertised.listeners": "A://${env:HOST}:9092"}, True),
        ({"listeners": "A://0.0.0.0:9092", "advertised.listeners": "A://k2:9092"}, False),
        ({}, True),
    ],
)
def test_an_address_matches_the_advertised_listeners_and_what_only_the_start_resolves(settings, is_possible):
    assert may_advertise(settings, "k1", 9092) == is_possible


@pytest.mark.parametrize(
    ("address", "observers", "is_restarted", "is_other"),
    [
        (("k1", 9092), (), True, False),
        (("k1", 9000), (), True, True),
        (("k1", 9000), (), False, False),
        (("old", 9092), (), False, True),
        (("old", 9092), (replica("own"),), False, False),
        (("old", 9092), (replica("own"), replica("other")), False, True),
        (("k1", 9000), (replica("other", ALIVE_MS),), False, True),
        (("k1", 9000), (replica("other", ALIVE_MS + 1), replica("other", node_id=2)), False, False),
    ],
)
def test_a_broker_is_known_by_its_address_and_before_a_restart_by_its_directory(
    address, observers, is_restarted, is_other
):
    known = Registrations({1: Address(*address)}, quorum(observers=observers))
    found = known.other_machine(HOST, MachineSurvey(settings=BROKER, directory_id="own"), is_restarted=is_restarted)
    assert found == (str(Address(*address)) if is_other else None)


@pytest.mark.parametrize(
    ("voter", "settings", "other"),
    [
        (replica("own"), CONTROLLER, None),
        (replica("other"), CONTROLLER, "old:9093"),
        (replica("other", None), CONTROLLER, None),
        (replica("other"), {}, None),
    ],
)
def test_a_controller_is_known_by_the_directory_of_the_running_voter(voter, settings, other):
    machine = MachineSurvey(settings=settings, directory_id="own")
    assert Registrations({}, quorum(voter)).other_machine(HOST, machine, is_restarted=True) == other


@pytest.mark.parametrize(
    ("address", "times_out", "error"),
    [
        (("k1", 9092), False, None),
        (("k1", 9000), False, OperationFailed),
        (("k1", 9000), True, DeadlineExceeded),
        (("old", 9092), True, OperationFailed),
    ],
)
def test_a_start_fails_if_another_machine_has_the_id(monkeypatch, address, times_out, error):
    fix_results(monkeypatch, Registrations, read=Registrations({1: Address(*address)}, None))
    fix_results(monkeypatch, registration, survey_of=MachineSurvey(settings=BROKER))
    with pytest.raises(error) if error else nullcontext(), on_own_machine(None, None, HOST):
        if times_out:
            raise DeadlineExceeded("the node has not joined")


@pytest.mark.parametrize(
    ("node_id", "voters", "machine", "warns"),
    [
        (1, {1: "old:9093"}, MachineSurvey(), True),
        (1, {1: "k1:9093"}, MachineSurvey(), False),
        (1, {1: "old:9093"}, MachineSurvey(is_decommissioned=True), False),
        (1, {1: "old:9093"}, MachineSurvey("", cluster_id="c"), False),
        (2, {}, MachineSurvey(), True),
        (7, {}, MachineSurvey(), True),
        (8, {}, MachineSurvey(), False),
    ],
)
def test_an_empty_machine_that_gets_a_known_id_has_a_warning(node_id, voters, machine, warns):
    """Nodes 1 and 2 have replicas, and node 7 is an observer."""
    node = SimpleNamespace(host=HOST._replace(node_id=node_id), machine=machine, settings=CONTROLLER)
    membership = Membership(voters, quorum=quorum(observers=(replica("d", node_id=7),)))
    assert len(list(moved_id_warnings([node], membership, snapshot))) == warns


@pytest.mark.parametrize(
    ("before", "warns"),
    [
        (CONTROLLER, False),
        (CONTROLLER | {"listeners": "CONTROLLER://k1:9000"}, True),
        (CONTROLLER | BROKER, False),
        ({"process.roles": "controller", "listeners": "CONTROLLER://k1:9000"}, False),
    ],
)
def test_a_controller_that_changes_its_address_has_a_warning(before, warns):
    node = SimpleNamespace(host=HOST, machine=MachineSurvey(settings=before), settings=CONTROLLER)
    assert len(list(moved_controller_warnings([node], [HOST]))) == warns


@pytest.mark.parametrize(
    ("known", "machine"),
    [
        (Registrations({}, None), MachineSurvey(settings=BROKER)),
        (Registrations({}, None), MachineSurvey(settings=CONTROLLER, directory_id="own")),
        (Registrations({}, quorum(replica("other"))), MachineSurvey(settings=CONTROLLER)),
        (Registrations({}, quorum(replica(""))), MachineSurvey(settings=CONTROLLER, directory_id="own")),
    ],
)
def test_no_other_machine_is_blamed_without_an_address_or_a_directory_to_compare(known, machine):
    assert known.other_machine(HOST, machine, is_restarted=True) is None


@pytest.mark.parametrize(("seen", "count"), [(quorum(), 1), (None, 0)])
def test_a_moved_voter_is_named_without_the_topics_but_not_without_the_quorum(seen, count):
    node = SimpleNamespace(host=HOST, machine=MachineSurvey(), settings=CONTROLLER)
    assert len(list(moved_id_warnings([node], Membership({1: "old:9093"}, quorum=seen), lambda: None))) == count
