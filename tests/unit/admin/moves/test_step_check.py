"""Which gates a stored plan may pass, and what hidden topics mean for a drain or a balance."""

import pytest
from support.fakes.move_snapshots import gated, snapshot

from logctl.admin.changes.hidden_topics import HiddenTopics
from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.registry import find
from logctl.admin.journal import shared_actions
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.common.errors import AccessDenied, Declined

LAGGING = snapshot(isr=(1,))
HIDING = snapshot()._replace(hidden=HiddenTopics({"secret": [2, 4]}))


def stored(*replicas, **arguments):
    return Plan("", steps=(Step("replicas.move", "", {"partitions": [["b", 0, replicas]], **arguments}),))


def planned(command, seen, **arguments):
    return find(*command.split()).operation({"throttle": "none", **arguments}).plan(seen)


def test_a_plan_of_an_earlier_release_and_the_undo_of_a_new_order_only_warn():
    assert gated(stored(1, 3), LAGGING).allowed == {"under-replicated"}
    assert gated(stored(2, 1)._replace(undoes="id"), LAGGING).allowed == {"under-replicated"}


def test_an_entry_of_the_shared_journal_allows_no_gate():
    [step] = stored(1, 3, allowed=["under-replicated"], drains=[2]).steps
    step = step._replace(arguments=shared_actions.SHARED_ARGUMENTS["replicas.move"](step.arguments))
    assert step.arguments["drains"] == [2]
    with pytest.raises(Declined, match="under-replicated"):
        gated(Plan("", steps=(step,), is_taken_over=True), LAGGING)


def test_a_running_move_needs_no_further_room_and_does_not_block_its_own_plan():
    seen = snapshot(moving=["b:0"], log_dirs=[BrokerLogDir(3, "/x", 1000, 200, False, ())], sizes={("b", 0): 400})
    assert gated(stored(1, 3, allowed=[]), seen).consequences == ()


@pytest.mark.parametrize("broker", [2, 4])
def test_no_drain_leaves_hidden_replicas_even_if_it_has_nothing_to_move(broker):
    for goal in {"drain": [str(broker)]}, {"replace": [f"{broker}=3"]}:
        with pytest.raises(Declined, match="not authorized"):
            planned("reassign execute", HIDING, **goal)
        assert not gated(planned("reassign execute", HIDING, **goal, topic=["a"]), HIDING).aims


def test_a_saved_drain_is_refused_for_a_user_who_cannot_finish_it():
    with pytest.raises(Declined, match="not authorized"):
        gated(planned("node drain", snapshot(), node=2), HIDING)


def test_a_balance_warns_of_hidden_topics():
    assert "leave out 1 topic" in planned("reassign execute", HIDING, balance="replicas").consequences[0].message


def test_a_hidden_topic_is_denied_rather_than_missing():
    with pytest.raises(AccessDenied):
        planned("reassign move", HIDING, partitions=["secret:0"], to="1")


def test_a_user_who_sees_only_some_topics_drains_only_a_broker_that_lists_its_replicas():
    seen = snapshot()._replace(hidden=HiddenTopics({}, is_complete=False, listed_by={1, 3}))
    assert planned("node drain", seen, node=1).steps
    with pytest.raises(Declined, match="cannot see"):
        planned("node drain", seen, node=2)


def test_a_begun_move_is_finished_in_an_unhealthy_cluster_but_keeps_enough_replicas():
    assert gated(stored(1, 3, allowed=[])._replace(stored_in="journal"), LAGGING).allowed == {"under-replicated"}
    with pytest.raises(Declined, match="fewer replicas"):
        gated(stored(1, allowed=[])._replace(stored_in="journal"), snapshot(min_isr={"b": 2}))


@pytest.mark.parametrize("stored_in", [None, "file"])
def test_a_stored_plan_is_allowed_like_a_command(stored_in):
    with pytest.raises(Declined) as refused:
        gated(stored(1, 3, allowed=[])._replace(stored_in=stored_in), LAGGING)
    assert refused.value.hint.endswith("add --allow under-replicated")
