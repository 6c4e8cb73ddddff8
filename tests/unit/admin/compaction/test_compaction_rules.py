"""A compaction trigger restores the right settings, and reports success only for what it has seen."""

from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest
from support.fakes.assessed import warnings_of
from support.fakes.fixed_results import fix_results, setting
from unit.admin.topics.test_topic_plans import snapshot, topic

from logctl.admin.changes.events import Remains
from logctl.admin.compaction import cleaner_settings, compaction, superseded
from logctl.admin.compaction.cleaner_settings import TEMPORARY, CloseTriggers, OpenTrigger, RestoreCleaning
from logctl.admin.compaction.compaction import CompactedReplica, CompactNow, TriggerCompaction
from logctl.admin.compaction.replicas import DOWN, OUT_OF_SYNC, AssignedReplica
from logctl.admin.compaction.segment_roll import MarkerObstacle, MarkerWriter
from logctl.admin.compaction.superseded import KeySearch
from logctl.admin.journal.history import DONE
from logctl.client.admin.configs import Entity
from logctl.client.deadline import Deadline
from logctl.client.positions import Range
from logctl.common.errors import AccessDenied, Declined, LogctlError
from logctl.wire import errors

RATIO, SEGMENT = TEMPORARY
OWN = {RATIO: "0.9", SEGMENT: None}
KILLED, RUNNING = OpenTrigger("plan", OWN, None), OpenTrigger("plan", OWN, 42)
A, B = Entity("topic", "a"), Entity("topic", "b")
A0, A1, B0 = ("a", 0), ("a", 1), ("b", 0)
A0_LEADER, A0_FOLLOWER, B0_LEADER = AssignedReplica(*A0, 1), AssignedReplica(*A0, 2), AssignedReplica(*B0, 1)
DENIED = AccessDenied("denied")


class SimulatedDeadline(Deadline):
    """A deadline whose pauses advance a shared clock."""

    now_s = 0.0

    def __init__(self, timeout_s, whole=None):
        super().__init__(timeout_s, lambda: SimulatedDeadline.now_s, whole)

    def pause(self, seconds):
        SimulatedDeadline.now_s += seconds


@pytest.fixture
def session(monkeypatch):
    monkeypatch.setattr(cleaner_settings, "Deadline", SimulatedDeadline)
    leaders = {place: SimpleNamespace(node_id=1) for place in (A0, A1, B0)}
    return Mock(
        cluster=Mock(leaders=leaders, brokers=[1], offers=lambda _: False), deadline=SimulatedDeadline(60), allowed=()
    )


def finish(action):
    """Run an action. Return the failed topics, and for each topic with a remainder whether that fails the command."""
    remains = {}
    try:
        while True:
            if isinstance(event := next(action), Remains):
                remains[event.consequence.fields["topic"]] = event.fails
    except StopIteration as end:
        return [resource.name for resource, error in end.value.items() if error], remains


def journalled(before=OWN, state="started", **fields):
    step = {"action": cleaner_settings.BY_SETTINGS, "arguments": {"before": {"a": before}}}
    usual = {"plan_id": "plan", "is_foreign": False, "steps": [0], "restored": [], "pid": 42, "running": False}
    return SimpleNamespace(document={"steps": [step]}, step=lambda _: SimpleNamespace(state=state), **usual | fields)


@pytest.mark.parametrize(
    ("records", "trigger"),
    [
        ([journalled()], KILLED),
        ([journalled(running=True)], RUNNING),
        ([journalled(steps=[])], None),
        ([journalled(state=DONE)], None),
        ([journalled(restored=["b"])], KILLED),
        ([journalled(), journalled(restored=["a"])], None),
        ([journalled(), journalled(TEMPORARY, DONE)], KILLED),
    ],
)
def test_a_trigger_is_open_from_its_start_until_the_settings_are_back(records, trigger):
    assert cleaner_settings.triggers_in(records).get("a") == trigger


def test_a_restore_leaves_running_triggers_and_other_topics_alone(monkeypatch, session):
    fix_results(monkeypatch, cleaner_settings, open_triggers={"a": KILLED, "b": RUNNING, "c": KILLED})
    assert list(RestoreCleaning().resolve(session).triggers) == ["a", "c"]
    assert list(RestoreCleaning(("c",)).resolve(session).triggers) == ["c"]
    with pytest.raises(Declined):
        RestoreCleaning(("a", "b")).resolve(session)


def test_a_restore_warns_of_a_kept_value_and_can_be_undone():
    now, operation = TEMPORARY | {SEGMENT: "5"}, CloseTriggers({"a": KILLED, "b": KILLED})
    plan = operation.plan(snapshot(topic("a", 1, now)))
    [step], [warning] = plan.steps, warnings_of(plan)
    assert step.arguments["before"] == {"a": OWN | {SEGMENT: "5"}}
    assert (step.undo.arguments["each"][0]["changes"], warning.split()[0]) == (now, SEGMENT)
    with pytest.raises(AccessDenied):
        operation.plan(snapshot()._replace(failures={"b": DENIED}))


def test_a_restore_sends_all_values_and_closes_only_the_restored_triggers(monkeypatch, session):
    journal, change = [], Mock(return_value={A: DENIED, B: None})
    described = Mock(answers={A: [], B: [setting(RATIO, "0.9")]}, missing={Entity("topic", "c"): DENIED})
    triggers = dict.fromkeys("abc", KILLED)
    fix_results(
        monkeypatch, cleaner_settings, journal_to_write=journal, describe_each=described, open_triggers=triggers
    )
    monkeypatch.setattr(cleaner_settings, "change_settings", change)
    outcomes = cleaner_settings.restore(session, {"before": dict.fromkeys("abc", OWN)}, False)
    assert outcomes == {A: DENIED, B: None, ("topic", "c"): DENIED}
    assert [entry["topic"] for entry in journal] == ["b"]
    assert [part["changes"] for part in change.call_args.args[1]["each"]] == [dict.fromkeys(OWN), OWN]


@pytest.mark.parametrize(
    ("state", "reason"),
    [
        ({"triggers": {"b": RUNNING}}, "pid 42"),
        ({"policy": "delete"}, "b is not compacted"),
        ({"missing": {B: DENIED}}, "denied"),
        ({"leader": -1}, "b:0 has no leader"),
        ({"partitions": (0, 1)}, "b has no partition 1"),
        ({"obstacle": "no sizes"}, "no sizes"),
        ({"marker": MarkerObstacle("no permission", "grant it")}, "cannot be closed: no permission"),
    ],
)
def test_an_obstacle_in_any_topic_refuses_the_trigger(monkeypatch, session, state, reason):
    policies = {A: "compact,delete", B: state.get("policy", "compact")}
    answers = {entity: [setting("cleanup.policy", None, policy)] for entity, policy in policies.items()}
    fix_results(
        monkeypatch,
        compaction,
        _existing=["a", "b"],
        describe_each=Mock(answers=answers, missing=state.get("missing", {})),
        trigger_support=Mock(obstacle=state.get("obstacle")),
        open_triggers=state.get("triggers", {}),
        marker_obstacle=state.get("marker"),
    )
    session.cluster.leaders[A0].node_id, session.cluster.leaders[B0].node_id = 0, state.get("leader", 1)
    with pytest.raises(LogctlError, match=reason):
        CompactNow(("a", "b"), state.get("partitions", ()), closes_segments="marker" in state).resolve(session)


@pytest.mark.parametrize("lacking", [RATIO, SEGMENT, cleaner_settings.Trait.LOG_DIRS])
def test_a_trigger_needs_both_settings_and_the_sizes(monkeypatch, lacking):
    def fact(name, *_):
        return Mock(obstacle="lacking" if name == lacking else "")

    fix_results(monkeypatch, cleaner_settings, description_of=Mock(topic_setting=fact, fact=fact))
    assert cleaner_settings.trigger_support(None, ["a"], None).obstacle


def test_temporary_values_without_a_journal_entry_stay_with_a_warning():
    plan = TriggerCompaction((A0, B0), dict.fromkeys("ab", TEMPORARY), True, False, {"a": KILLED}).plan(snapshot())
    [step], (kept, killed) = plan.steps, warnings_of(plan)
    assert (step.arguments["before"], step.arguments["closes_segments"]) == ({"a": OWN, "b": TEMPORARY}, False)
    assert kept.startswith("topic b already has")
    assert "compact restore" in killed


@pytest.mark.parametrize(
    ("state", "failed", "remains", "marked"),
    [
        ({}, [], {}, []),
        ({"closes": True}, [], {}, [A0, B0]),
        ({"closes": True, "refused": DENIED}, ["b"], {}, [A0]),
        ({"closes": True, "cancelled": True}, [], {}, []),
        ({"unrestored": DENIED}, ["b"], {}, []),
        ({"backoff_s": 60}, ["b"], {}, []),
        ({"left": {A0, B0}}, ["b"], {"a": True}, []),
        ({"unchecked": {A0, B0}}, [], {"a": False, "b": True}, []),
        ({"follower": DOWN}, [], {"a": True}, []),
        ({"follower": OUT_OF_SYNC}, [], {"a": True}, []),
        ({"repeats": {A0_FOLLOWER: True}}, [], {"a": True}, []),
        ({"repeats": {A0_FOLLOWER: False}}, [], {"a": False}, []),
    ],
)
def test_a_trigger_by_settings_reports_each_topic(monkeypatch, session, state, failed, remains, marked):
    """Only topic a shrinks, and only in the second round of the log cleaner."""
    written, shrinks_s = [], SimulatedDeadline.now_s + 29
    fix_results(
        monkeypatch,
        cleaner_settings,
        _backoff_s=state.get("backoff_s", 15),
        ranges=dict.fromkeys((A0, B0), Range(0, 9)),
        assigned_replicas={A0_LEADER: "", A0_FOLLOWER: state.get("follower", ""), B0_LEADER: ""},
        find_uncompacted_followers=state.get("repeats", {}),
        describe_settings=[],
        MarkerWriter=Mock(write=lambda places, _: written.extend(places)),
        change_settings={A: None, B: state.get("refused")},
        _restore={"b": state.get("unrestored")},
        find_uncompacted=KeySearch(state.get("left", ()), state.get("unchecked", ())),
    )
    monkeypatch.setattr(
        cleaner_settings,
        "replica_sizes",
        lambda *_: {A0_LEADER: 9 if SimulatedDeadline.now_s < shrinks_s else 5, B0_LEADER: 9},
    )
    if "cancelled" in state:
        session.deadline.cancel()
    arguments = {"places": [A0, B0], "before": dict.fromkeys("ab", OWN)}
    arguments |= {"closes_segments": True} if "closes" in state else {}
    assert finish(cleaner_settings.trigger_by_settings(session, arguments, False)) == (failed, remains)
    assert written == marked


@pytest.mark.parametrize(
    ("replica", "state", "failed", "remains"),
    [
        ({"first_dirty_offset": 10}, {}, [], {}),
        ({}, {}, ["a"], {}),
        ({"state": "dirty"}, {}, ["a"], {}),
        ({"state": "due"}, {}, ["a"], {}),
        ({"is_leader": False}, {}, ["a"], {}),
        ({"first_dirty_offset": 10, "failure": "damaged"}, {}, ["a"], {}),
        ({"state": "clean"}, {}, [], {}),
        ({"state": "clean"}, {"missing": {1: DENIED}}, ["a"], {}),
        ({"state": "clean"}, {"code": errors.POLICY_VIOLATION}, ["a"], {}),
        ({"state": "held", "held_by": "last stable offset"}, {}, ["a"], {}),
        ({"state": "held", "held_by": "min.compaction.lag.ms"}, {"size": 5}, [], {"a": True}),
        ({"first_dirty_offset": 10, "held_by": "last stable offset"}, {}, [], {}),
        ({"state": "clean"}, {"follower": DOWN}, [], {"a": True}),
        ({"state": "clean"}, {"follower": DOWN, "waits": False}, [], {"a": True}),
        ({"state": "clean"}, {"follower": OUT_OF_SYNC}, [], {"a": True}),
        ({"state": "clean"}, {"follower": "", "missing": {2: DENIED}, "waits": False}, [], {"a": True}),
        ({"state": "clean"}, {"follower": ""}, [], {"a": True}),
    ],
)
def test_a_trigger_by_request_must_reach_the_end_offset(monkeypatch, session, replica, state, failed, remains):
    entry = SimpleNamespace(error_code=state.get("code", 0), error_message=None, end_offset=10)
    replicas = [CompactedReplica(A0, 1, True, "cleaning", 9, first_dirty_offset=9)._replace(**replica)]
    assigned = {A0_LEADER: ""} | ({A0_FOLLOWER: state["follower"]} if "follower" in state else {})
    missing = state.get("missing", {})
    gathered = Mock(answers={(node, A0): entry for node in (1, 2) if node not in missing}, missing=missing)
    fix_results(monkeypatch, compaction, assigned_replicas=assigned)
    fix_results(monkeypatch, compaction, compact_partitions=gathered, _reported=Mock(replicas=replicas))
    sizes = Mock(side_effect=[{A0_LEADER: 9}, {A0_LEADER: state.get("size", 9)}])
    monkeypatch.setattr(cleaner_settings, "replica_sizes", sizes)
    arguments = {"places": [A0], "waits": state.get("waits", True)}
    assert compaction.trigger(session, arguments, True) == {}
    assert finish(compaction.trigger(session, arguments, False)) == (failed, remains)


@pytest.mark.parametrize(
    ("newest", "older", "left", "unchecked"),
    [
        ([(A0, [1], True), (A1, [1], True)], [(A0, [2], True)], [], []),
        ([(A0, [1], True), (A1, [1], True)], [(A0, [1], True)], [A0], []),
        ([(A0, [1, 1], False), (A1, [None], True)], [], [A0, A1], []),
        ([(A0, [1], True), (A1, [1], False)], [], [], [A0, A1]),
        ([(A0, [1, 2], True), (A1, [1], True)], [(A0, [3], True)], [], [A0]),
    ],
)
def test_a_partition_is_compacted_only_if_all_keys_were_read_and_differ(monkeypatch, newest, older, left, unchecked):
    monkeypatch.setattr(superseded, "_REMEMBERED_KEYS", 3)
    monkeypatch.setattr(superseded, "_key_hashes", Mock(side_effect=[newest, older]))
    held = {A0: Range(0, 1001), A1: Range(0, 1000), B0: Range(5, 5)}
    assert superseded.find_uncompacted(None, held, Deadline(9)) == ({*left}, {*unchecked})


def test_markers_reach_every_partition_in_a_committed_transaction_with_its_own_id(monkeypatch):
    requests = Mock(return_value=Mock(init_producer_id=lambda *_: "id"))
    monkeypatch.setattr("logctl.client.producing.transaction_requests.TransactionRequests", requests)
    MarkerWriter(None, None)
    MarkerWriter(None, None).write([A0, A1, B0], None)
    assert len({made.args for made in requests.call_args_list}) == 2
    assert requests.return_value.mock_calls == [
        call.add_partitions("id", "a", [0, 1], None),
        call.add_partitions("id", "b", [0], None),
        call.end("id", True, None),
    ]
