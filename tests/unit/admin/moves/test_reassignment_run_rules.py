"""Which throttles a reassignment sets, keeps and restores, and when a wave starts and ends."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import fix_results, offline_session
from support.fakes.move_snapshots import A0, A1, B0, claim, snapshot

from logctl.admin.changes.automatic_rates import is_automatic
from logctl.admin.changes.snapshot import Partition, Snapshot
from logctl.admin.journal.history import DONE, FAILED
from logctl.admin.moves import (
    cancel,
    leftovers,
    log_dir_moves,
    owned_throttles,
    reassignments,
    throttle_access,
    throttle_changes,
    wave_run,
)
from logctl.admin.moves.auto_throttle import ClusterStrain, next_rate
from logctl.admin.moves.balance.waves import ReplicaMove
from logctl.admin.moves.leftovers import OpenClaim
from logctl.admin.moves.lowered_minimum import OpenLowering
from logctl.admin.moves.throttles import LOG_DIR_RATE, RATES, REPLICAS, Throttles
from logctl.client.admin.configs import ALL_BROKERS, Entity
from logctl.client.routing import PartitionReassignment
from logctl.common.errors import AccessDenied, OperationFailed, StalePlan

ONE, TWO, TOPIC = Entity("broker", "1"), Entity("broker", "2"), Entity("topic", "a")


def rates(leader=None, follower=None):
    return {RATES[0]: leader, RATES[1]: follower}


def lists(leader=None, follower=None):
    return {REPLICAS[0]: leader, REPLICAS[1]: follower}


def cluster_with(monkeypatch, settings, moving=()):
    fix_results(monkeypatch, owned_throttles, rates_in_use=())
    return fix_results(monkeypatch, owned_throttles, throttle_settings=settings, apply_edits=None, under_way=moving)


def record(plan_id, action, state=DONE, claimed=None, **fields):
    document = {"steps": [{"action": f"throttles.{action}", "arguments": {"claim": (claimed or claim())._asdict()}}]}
    fields = {"is_foreign": False, "running": False, "steps": [0], "changed_at": plan_id} | fields
    return Mock(plan_id=plan_id, document=document, step=lambda _: Mock(state=state), **fields)


SET = record("p", "set")


def test_earlier_settings_and_the_entries_of_other_moves_survive_a_restore():
    before = {ONE: rates("5"), TOPIC: lists("1:9")}
    owned = owned_throttles.claim_of(before, [A1], [1], 900, RATES)
    now = {ONE: rates("900", "900"), TWO: rates("7"), TOPIC: lists("1:9,1:1,10:1", "1:3")}
    assert owned.restored(now) == {ONE: rates("5"), TWO: rates("7"), TOPIC: lists("1:9,10:1")}
    with pytest.raises(OperationFailed, match="broker 2 cannot be read"):
        owned_throttles.claim_of(before, [A1], [1, 2], 900, RATES)


@pytest.mark.parametrize(
    ("now", "replaces", "is_stale"),
    [(rates("900"), False, False), (rates(None, "5"), False, True), (rates("5"), True, False)],
)
def test_a_rate_that_was_set_since_the_plan_is_not_overwritten(monkeypatch, now, replaces, is_stale):
    calls, session = cluster_with(monkeypatch, {ONE: rates(), TWO: now}), offline_session()
    with pytest.raises(StalePlan) if is_stale else nullcontext():
        owned_throttles.set_throttles(session, {"claim": claim()._asdict(), "replaces": replaces}, True)
    expected = dict.fromkeys((ONE, TWO), rates("900", "900")), session.deadline, True
    assert [call.args[1:] for call in calls.apply_edits.mock_calls] == [expected] * (not is_stale)


@pytest.mark.parametrize(
    ("settings", "moving", "reason"),
    [
        ({ONE: rates(), TWO: rates()}, [A0], "while partitions are moving"),
        ({ONE: rates()}, [], "brokers that are down: 2"),
        ({ONE: rates(), TWO: rates("900")}, [], "may still be set"),
    ],
)
def test_a_throttle_that_is_needed_or_stays_fails_the_restore(monkeypatch, settings, moving, reason):
    calls = cluster_with(monkeypatch, settings, moving)
    assert owned_throttles.restore_throttles(offline_session(0), {"claim": claim()._asdict()}, True) == {}
    with pytest.raises(OperationFailed, match=reason):
        owned_throttles.restore_throttles(offline_session(0), {"claim": claim()._asdict()}, False)
    assert calls.apply_edits.called == (not moving)


def test_a_single_refused_setting_fails_the_throttle(monkeypatch):
    fix_results(monkeypatch, owned_throttles, alter_settings={ONE: None, TWO: AccessDenied("denied")})
    with pytest.raises(AccessDenied):
        owned_throttles.apply_edits(None, {ONE: rates(), TWO: rates()}, None)


@pytest.mark.parametrize("is_copying", [False, True])
def test_a_log_directory_throttle_is_needed_while_any_replica_is_copied(monkeypatch, is_copying):
    fix_results(
        monkeypatch,
        owned_throttles,
        reported_log_dirs=[Mock(replicas=[Mock(is_future=False), Mock(is_future=is_copying)])],
    )
    assert claim(rates={"1": {LOG_DIR_RATE: None}}).is_needed(None, None) == is_copying


@pytest.mark.parametrize(
    ("present", "added"),
    [
        (lists(), lists(["0:1", "0:2"], ["0:3"])),
        (lists("0:1", "*"), {REPLICAS[0]: ["0:2"]}),
    ],
)
def test_a_wave_throttles_sources_and_new_replicas_and_removes_only_its_entries(monkeypatch, present, added):
    calls = cluster_with(monkeypatch, {TOPIC: present})
    wave = owned_throttles.WaveThrottle(
        None, [ReplicaMove(A0, (1, 2), (1, 3), 1), ReplicaMove(A1, (1, 2), (2, 1), 1)], claim().for_waves()
    )
    for action, edit in (wave.begin, "append"), (wave.end, "subtract"):
        action(None)
        assert calls.apply_edits.call_args.args[1] == {
            TOPIC: {name: {edit: entries} for name, entries in added.items()}
        }


def test_the_lowest_rate_of_an_operator_holds_and_removed_settings_return_as_they_were(monkeypatch):
    cluster_with(monkeypatch, settings := {ONE: rates("50", "70"), TOPIC: lists("0:1", "0:2")})
    wave = owned_throttles.WaveThrottle(None, [ReplicaMove(A0, (1,), (2,), 1)], claim().for_waves())
    assert (wave.lost_settings(None), wave.bytes_per_s) == ({}, 50)
    settings |= {ONE: rates("50"), TOPIC: lists("0:1")}
    assert wave.lost_settings(None) == {ONE: {RATES[1]: "70"}, TOPIC: {REPLICAS[1]: {"append": ["0:2"]}}}


@pytest.mark.parametrize(
    ("records", "rate", "brokers"),
    [
        ([SET], "900", "12"),
        ([SET], "5", ""),
        ([SET], None, ""),
        ([record("p", "set", DONE, claim(rates={"2": rates("1")}, adapts=True), is_foreign=True)], None, ""),
        ([record("p", "set", steps=[])], "900", ""),
        ([record("p", "set", running=True)], "5", "12"),
        ([record("p", "set", DONE, claim(adapts=True))], "5", "12"),
        ([record("p", "set", FAILED, claim(adapts=True))], "5", ""),
        ([SET, record("p", "restore")], "900", ""),
        ([SET, record("p", "restore", FAILED)], "900", "12"),
        ([SET, record("q", "restore")], "900", "12"),
        ([record("q", "restore", undoes="p"), SET], "900", ""),
        ([SET, record("q", "restore", DONE, claim("p", brokers="1"))], "5", "2"),
    ],
)
def test_a_throttle_belongs_to_a_plan_only_if_journal_and_cluster_agree(monkeypatch, records, rate, brokers):
    cluster_with(monkeypatch, {ONE: rates("7" if rate else None), TWO: rates(rate)})
    fix_results(monkeypatch, leftovers, cluster_plans=records)
    found = leftovers.open_claims(Mock(cluster_id="here"), None)
    assert [("".join(entry.claim.rates), entry.is_running) for entry in found] == [
        (brokers, records[0].running)
    ] * bool(brokers)


def test_a_broker_that_keeps_a_throttle_is_named(monkeypatch):
    cluster_with(monkeypatch, {ONE: rates(), TOPIC: lists("0:1")}, [A0])
    fix_results(monkeypatch, leftovers, cluster_plans=[SET])
    [found] = leftovers.open_claims(Mock(), None)
    assert found == OpenClaim(claim("p", brokers="1"), False, True, ("2",))
    assert "broker 2 does not answer" in leftovers.restoration([found]).consequences[0].message
    seen = snapshot()
    seen.states[leftovers.UNCLAIMED]["settings"][TWO] = rates(None, "5")
    assert "broker 2 stays" in throttle_changes.RemoveLeftovers().plan(seen).consequences[0].message


def test_the_rate_from_before_the_oldest_claim_is_the_operators(monkeypatch):
    claims = [OpenClaim(claim(rates={"1": rates(before)}), False, False) for before in ("5", "900")]
    fix_results(monkeypatch, leftovers, cluster_plans=[], claims_among=claims, throttle_settings={ONE: rates("900")})
    name = leftovers.UNCLAIMED.name
    assert leftovers.observe_claims(offline_session(), (name,)).states[name] == {"settings": {ONE: rates("5")}}


@pytest.mark.parametrize(("topics", "cleared"), [(None, [ALL_BROKERS, ONE]), (("a",), [ONE])])
def test_clearing_some_topics_keeps_the_rate_of_all_brokers(monkeypatch, topics, cleared):
    fix_results(
        monkeypatch,
        throttle_changes,
        replication_throttles=Throttles({}, {}, rates(5, 5)),
        throttle_settings={ONE: rates("5"), TWO: rates()},
    )
    operation = throttle_changes.RemoveThrottles(topics).resolve(offline_session(refresh=lambda *_: Mock(topics=[])))
    minimums = [throttle_changes._RestoreMinimums()] if topics is None else []
    assert [change.entity for change in operation.operations[: len(cleared)]] == cleared
    assert list(operation.operations[len(cleared) :]) == minimums


@pytest.mark.parametrize(("is_needed", "brokers"), [(True, ["4"]), (False, ["1", "2"])])
def test_a_new_rate_reaches_only_the_brokers_of_a_running_move(monkeypatch, is_needed, brokers):
    fix_results(
        monkeypatch,
        throttle_changes,
        open_claims=[OpenClaim(claim(brokers="4"), False, is_needed)],
        under_way={A0: PartitionReassignment(replicas=(1,))},
        replication_throttles=Throttles({}, {1: rates(5, 5), 2: rates(5, 5), 3: rates(7, 7)}, {}),
    )
    assert [
        change.entity.name for change in throttle_changes.ChangeThrottleRate(9).resolve(offline_session()).operations
    ] == brokers


def test_only_a_denial_is_a_reason_to_move_without_a_throttle(monkeypatch):
    described = Mock(answers={TOPIC: ()}, missing={ONE: OperationFailed("busy"), TWO: AccessDenied("denied")})
    fix_results(monkeypatch, throttle_access, describe_each=described, alter_settings={TOPIC: AccessDenied("denied")})
    assert throttle_access._denied(None, [], RATES, None) == {"2", "a"}


@pytest.mark.parametrize(
    ("used", "calm", "now", "rate"),
    [
        (10, (1, 1), (50, 1), 30),
        (9, (1, 0), (1, 0), 20),
        (20, (1, 0), (51, 0), 10),
        (20, (30, 0), (90, 0), 30),
        (20, (30, 0), (91, 0), 10),
        (20, (1, 1), (1, 2), 10),
    ],
)
def test_an_automatic_rate_rises_only_while_used_and_harmless(used, calm, now, rate):
    assert next_rate(20 << 20, used << 20, 0, ClusterStrain(*calm), ClusterStrain(*now)) == rate << 20


def test_a_low_rate_is_never_taken_for_automatic():
    assert [is_automatic(rate) for rate in (1, 1025, 2 << 20, (2 << 20) + 1)] == [False, False, False, True]


@pytest.mark.parametrize(
    ("module", "action"),
    [(cancel, cancel.cancel), (wave_run, wave_run.move_replicas), (log_dir_moves, log_dir_moves.move_to_log_dirs)],
)
def test_a_rehearsal_sends_nothing(monkeypatch, module, action):
    fix_results(monkeypatch, module, need=None)
    session = offline_session()
    assert action(session, {"partitions": [], "replicas": [], "broker": 1}, True) == {}
    assert session.cluster.mock_calls == []


def test_an_unreadable_partition_is_not_taken_for_deleted(monkeypatch):
    fix_results(monkeypatch, reassignments, partitions_now=({A0: None}, {"b:0": AccessDenied("denied")}))
    assert reassignments.deleted_partitions(None, [A0, A1, B0], None) == {A1}


def wave(monkeypatch, replicas=(1, 2), **options):
    """Return a wave that moves a:0 and a:1 from `replicas` to brokers 3 and 1, and its calls."""
    now = {at: Partition(at[1], 1, 0, replicas, replicas, ()) for at in (A0, A1)}
    outcomes = {A0: None, A1: AccessDenied("denied")}
    calls = fix_results(
        monkeypatch,
        wave_run,
        under_way={},
        partitions_now=(now, {}),
        alter_reassignments=(outcomes, ()),
        elect=None,
        apply_edits=None,
    )
    return wave_run._WaveRun(offline_session(), {"partitions": [[*at, [3, 1]] for at in now], **options}), calls


@pytest.mark.parametrize(("room", "starts"), [(10, True), (9, False)])
def test_a_wave_starts_only_with_room_for_all_partitions(monkeypatch, room, starts):
    run, calls = wave(monkeypatch, checks_room=True)
    fix_results(monkeypatch, wave_run, leader_sizes={A0: 5, A1: 5}, present_room=({3: room}, {}))
    next(run.events())
    assert calls.alter_reassignments.called == starts


def test_a_wave_is_throttled_from_before_its_start_and_elects_only_what_has_moved(monkeypatch):
    run, calls = wave(monkeypatch, throttle=claim().for_waves(), elects=True)
    fix_results(monkeypatch, wave_run, WaveThrottle=(order := Mock()))
    order.attach_mock(calls.alter_reassignments, "start")
    order.attach_mock(fix_results(monkeypatch, run, _wait=())._wait, "wait")
    monkeypatch.setattr(wave_run, "_METADATA_LAG_S", 0)
    assert list(run.events())[-1].consequence.message == "the preferred leader does not lead yet in a:0"
    assert [call[0] for call in order.mock_calls] == ["begin", "start", "wait", "end"]
    assert calls.elect.call_args.args[1] == {"kind": "preferred", "partitions": [A0]}


def test_a_move_is_superseded_by_a_target_that_lacks_any_new_replica(monkeypatch):
    run, calls = wave(monkeypatch)
    calls.under_way.return_value = dict.fromkeys((A0, A1), PartitionReassignment((3, 4)))
    next(run.events())
    assert calls.alter_reassignments.mock_calls[0].args[1] == {A0: None, A1: None}


@pytest.mark.parametrize(
    ("replicas", "has_arrived"), [((3, 1), True), ((1, 3), True), ((1,), False), ((3, 1, 2), False)]
)
def test_a_move_has_arrived_only_on_exactly_its_brokers(monkeypatch, replicas, has_arrived):
    run, _ = wave(monkeypatch, replicas)
    monkeypatch.setattr(wave_run, "_METADATA_LAG_S", -1)
    run._start()
    run._settle({A0})
    assert (run._outcomes[A0] is None) == has_arrived


@pytest.mark.parametrize(
    ("title", "year", "returns"),
    [
        ("remove the replication throttles", "9999", False),
        ("remove the replication throttles", "2000", True),
        ("create a topic", "9999", True),
    ],
)
def test_a_removed_throttle_returns_unless_the_operator_has_cleared_it(monkeypatch, title, year, returns):
    run, calls = wave(monkeypatch)
    fix_results(monkeypatch, throttle_changes, cluster_plans=[SET, Mock(title=title, changed_at=year)])
    run._start()
    run._throttle = Mock(lost_settings=lambda _: {ONE: rates("900")})
    assert [event.consequence.kind for event in run._keep_throttle()] == ["throttle-lost"] * returns
    assert [call.args[1] for call in calls.apply_edits.mock_calls] == [{ONE: rates("900")}] * returns


@pytest.mark.parametrize(
    ("running", "moving", "arguments", "restored"),
    [
        (False, [], {}, "ab"),
        (True, [], {}, ""),
        (False, ["a:0"], {}, "b"),
        (False, ["a:0"], {"ending": [("a", 0)]}, "ab"),
        (False, ["a:0", "a:1"], {"ending": [("a", 0)]}, "b"),
        (False, [], {"topics": ["a"]}, "a"),
    ],
)
def test_a_lowered_minimum_returns_only_when_no_move_needs_it(running, moving, arguments, restored):
    lowering = OpenLowering({"own": "2", "lowered": "1"}, SimpleNamespace(running=running, is_foreign=False))
    states = {leftovers.CLAIMS: {"lowerings": dict.fromkeys("ab", lowering)}, leftovers.MOVES: dict.fromkeys(moving)}
    plan = leftovers.minimum_restoration(Snapshot(states=states), **arguments)
    assert [topic for step in plan.steps for topic in step.arguments["topics"]] == [*restored]


@pytest.mark.parametrize(
    ("answering", "with_unread", "claims"), [([ONE], True, 1), ([ONE], False, 0), ([ONE, TWO], True, 0)]
)
def test_a_silent_broker_may_still_have_a_throttle_that_the_others_lack(monkeypatch, answering, with_unread, claims):
    cluster_with(monkeypatch, {broker: rates() for broker in answering})
    assert len(leftovers.claims_among([SET], Mock(), None, with_unread=with_unread)) == claims


def test_another_machines_claim_covers_the_rates_that_are_set(monkeypatch):
    cluster_with(monkeypatch, {ONE: rates(), TWO: rates("900")})
    [found] = leftovers.claims_among([record("p", "set", is_foreign=True)], Mock(), None)
    assert list(found.claim.rates) == ["2"]


@pytest.mark.parametrize(("restored", "is_throttling"), [("1", True), ("12", False)])
def test_a_running_plan_throttles_until_it_has_restored_all_brokers(monkeypatch, restored, is_throttling):
    records = [record("p", "set", running=True), record("p", "restore", DONE, claim(brokers=restored), running=True)]
    fix_results(monkeypatch, leftovers, cluster_plans=records)
    assert leftovers.is_throttling(Mock()) == is_throttling
