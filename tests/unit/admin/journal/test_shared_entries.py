"""What a shared journal publishes of an entry, and what its readers admit."""

import json
from types import SimpleNamespace

import pytest
from support.forged_entries import planned, setting, step, turn

from logctl.admin.changes.resource_kinds import kind_modules, resource_kind
from logctl.admin.journal import privacy
from logctl.admin.journal.admission import admitted
from logctl.admin.journal.history import read_history
from logctl.admin.journal.review import OnlyListed, claimed_plan, step_reviews
from logctl.admin.journal.shared_actions import SHARED_ARGUMENTS

SECRET = "hunter2"
DELETION = step("topic.delete", name="orders")
CLAIM = {"bytes_per_s": 1, "partitions": {"orders": [0]}, "rates": {}, "lists": {}}
DONE = {"event": "ended", "outcome": "done"}


def history(local=(), shared=()):
    entries = [*local, *(admitted(entry, "ours") for entry in shared)]
    assert None not in entries
    return read_history(SimpleNamespace(entries=lambda: entries, is_running=lambda _: False, closed_ids=()))


def published(event):
    entry = privacy.published(*turn(event))
    assert SECRET not in json.dumps(entry)
    assert admitted(entry, "ours")
    return entry


def test_each_action_is_reviewed_or_listed_without_its_values():
    actions = {action.name for kind in kind_modules() for action in resource_kind(kind).actions}
    assert step_reviews().keys() == SHARED_ARGUMENTS.keys() <= actions
    for action in actions - step_reviews().keys():
        private = step(action, value=SECRET) | {"sentence": SECRET}
        [record] = history(shared=[published(planned(private | {"undo": private}, warnings=[SECRET]))]).records
        if action != "user.set":  # refused once the step is due
            with pytest.raises(OnlyListed):
                claimed_plan(record)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("ssl.key.password", SECRET),
        ("plugin.access.key", SECRET),
        ("plugin.url", f"https://ann:{SECRET}@store/x"),
        ("plugin.url", f"https://store/x?sig={SECRET}"),
        ("plugin.options", f"user=ann;Password={SECRET}"),
    ],
)
def test_a_secret_setting_is_withheld_everywhere(name, value):
    resource, state = {"kind": "topic", "name": "orders"}, {"configs": {name: value, "segment.ms": "5"}}
    change = step("config.change", **setting("orders", name, value)) | {"sentence": f"set {value}"}
    entry = published(planned(change, changes=[{**resource, "before": state, "after": state}], warnings=[value]))
    assert entry["plan"]["changes"][0]["after"]["configs"]["segment.ms"] == "5"
    published({"event": "verified", "resources": [{**resource, "seen": state}]})


@pytest.mark.parametrize(
    "event",
    [
        planned(DELETION) | {"command": f"logctl config set --broker 1 x={SECRET}", "command_config": SECRET},
        planned(DELETION) | {"command": f"logctl sql 'INSERT INTO s VALUES ({SECRET})'", "bootstrap": SECRET},
        planned(DELETION, title=f"prune s3://ann:{SECRET}@bucket", services={"connect": SECRET}),
        planned(DELETION, consequences=[{"message": SECRET}], summary=[SECRET], notes=[SECRET], aims={"x": SECRET}),
        planned(step("topic.delete", name="orders", save_first={"store": SECRET})),
        {"event": "verified", "resources": [{"kind": "connector", "name": "sink", "seen": {"x": SECRET}}]},
        {"event": "outcome", "step": 0, "outcomes": [{"kind": "table", "name": "t", "error": {"message": SECRET}}]},
        {"event": "ended", "outcome": "failed", "error": {"message": SECRET, "failures": [SECRET]}},
    ],
)
def test_texts_that_can_quote_a_secret_are_withheld(event):
    published(event)


def test_an_oversized_plan_is_only_listed(monkeypatch):
    monkeypatch.setattr(privacy, "_MAX_BYTES", 1000)
    [record] = history(shared=[published(planned(*[DELETION] * 20, title="delete 20 topics"))]).records
    assert record.title == "delete 20 topics"
    with pytest.raises(OnlyListed):
        claimed_plan(record)


@pytest.mark.parametrize(
    "event",
    [
        planned(DELETION, cluster_id="another"),
        planned(DELETION) | {"undoes": "../../file"},
        planned(DELETION) | {"part_of": "../../file:1"},
        planned(step("throttles.restore", claim=CLAIM | {"rates": {"1": {"log.retention.ms": "1"}}})),
        planned(step("throttles.restore", claim=CLAIM | {"lists": {"orders": {"retention.ms": "1"}}})),
        planned(step("compaction.restore", before={"orders": {"retention.ms": "1"}})),
        {"event": "begun", "step": -1},
    ],
)
def test_a_malformed_entry_is_not_admitted(event):
    assert admitted(*turn(event), "ours") is None


@pytest.mark.parametrize(
    ("action", "cluster_id", "done"),
    [
        ("topic.delete", "ours", {0}),
        ("topic.delete", "another", set()),
        ("node.stop", "ours", set()),
        ("user.set", "ours", set()),
    ],
)
def test_another_machine_reports_only_on_steps_that_it_can_run(action, cluster_id, done):
    local = turn(planned(step(action), cluster_id=cluster_id))
    [record] = history(local, turn({"event": "outcome", "step": 0, "outcomes": []}, plan_id=local[0]["id"])).records
    assert (record.done, record.is_continued_elsewhere) == (done, bool(done))


def test_another_machine_cannot_undo_a_plan_for_nodes():
    local = turn(planned(step("node.stop"), cluster_id="ours"))
    assert history(local, turn(planned(DELETION) | {"undoes": local[0]["id"]}, DONE)).records[0].undone_by is None


def test_another_machine_does_not_replace_a_verified_topic_id():
    def verified(topic_id):
        return {"event": "verified", "resources": [{"kind": "topic", "name": "orders", "seen": {"id": topic_id}}]}

    local = turn(planned(DELETION, cluster_id="ours"), verified("first"))
    [record] = history(local, turn(verified("second"), plan_id=local[0]["id"])).records
    assert record.verified == {("topic", "orders"): {"id": "first"}}


def test_plans_that_undo_each_other_end_the_search():
    local = turn(planned(DELETION) | {"undoes": "a" * 10})
    forged = [
        turn(planned(DELETION) | {"undoes": other * 10}, plan_id=own * 10)[0] for own, other in ("ab", "bc", "ca")
    ]
    assert history([*forged, *local]).to_undo("last").plan_id == local[0]["id"]
