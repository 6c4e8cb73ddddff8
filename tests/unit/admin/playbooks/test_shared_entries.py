"""What a shared journal gets of a playbook run, and what forged entries can do to a run."""

import json

import pytest

from logctl.admin.journal.journal import Journal
from logctl.admin.journal.playbook_entries import admitted_run_entry, published_key, published_run_entry
from logctl.admin.playbooks.catalogue import open_playbook
from logctl.admin.playbooks.launch import recorded_values
from logctl.admin.playbooks.listings import run_item
from logctl.admin.playbooks.reach import leaves_cluster
from logctl.admin.playbooks.reader import read_playbook
from logctl.admin.playbooks.runs import PlaybookRecord, PlaybookStepRecord
from logctl.admin.playbooks.shared_runs import playbook_to_resume
from logctl.common.errors import UsageError

RUN = "1nk3v8q2xa"
BEGUN = {
    "event": "playbook", "at": "2026-01-01T00:00:00.000Z", "by": "ann@far", "pid": 7, "name": "trial",
    "text": "PRIVATE", "source": "PRIVATE", "path": "PRIVATE", "command": "PRIVATE", "context": "PRIVATE",
    "bootstrap": "PRIVATE", "command_config": "PRIVATE", "services": {"registry": "PRIVATE"}, "cluster_id": "c",
    "parameters": {"topic": "orders", "file": "/PRIVATE", "password": "PRIVATE", "install": ["get", "-p", "PRIVATE"]},
}  # fmt: skip
OUTPUT = {"n1": {"output": "PRIVATE"}}
STEP = PlaybookStepRecord("1.item=/PRIVATE.1", "PRIVATE", "done", OUTPUT, "PRIVATE", succeeded=OUTPUT, kind="check")
ENTRIES = [
    BEGUN,
    {**BEGUN, "event": "playbook-resumed"},
    {"event": "playbook-step", **STEP._asdict()},
    {"event": "playbook-items", "key": "1", "items": ["PRIVATE"], "fields": []},
    {"event": "playbook-items", "key": "2", "items": [{"name": "a", "cause": "PRIVATE"}], "fields": ["name"]},
    {"event": "playbook-unplanned", "key": "1", "sentences": ["PRIVATE"]},
    {"event": "playbook-ended", "outcome": "failed", "error": "PRIVATE"},
]


def received(entry, **forged):
    return admitted_run_entry({**published_run_entry(entry), "foreign": True, **forged})


def foreign_run(playbook, **parameters):
    begun = {**BEGUN, "name": playbook.name, "text": playbook.text}
    return PlaybookRecord(RUN, received(begun, parameters=parameters), Journal())


def playbook_of(step, kind="text"):
    parameters = f"parameters: {{x: {{type: {kind}, description: X.}}}}"
    return read_playbook(f"name: trial\ndescription: T.\n{parameters}\nsteps:\n  - {step}\n", "trial.yaml")


@pytest.mark.parametrize("entry", ENTRIES)
def test_no_text_path_or_output_is_published(entry):
    assert "PRIVATE" not in json.dumps(published_run_entry(entry))
    assert received(entry) is not None


@pytest.mark.parametrize("key", ["3", "3.partition=a.b:0.1.undo.2", "3.item=/etc/a.1", "3.item=a b.1.broker=2.1"])
def test_a_plan_and_its_step_have_the_same_published_key(key):
    assert published_key(f"{RUN}:{key}") == f"{RUN}:{published_key(published_key(key))}"


@pytest.mark.parametrize("entry", ENTRIES)
def test_any_value_in_any_field_is_skipped_or_readable(entry):
    for name in published_run_entry(entry).keys() - {"event", "at"}:
        for value in (None, 1, float("nan"), "\x1b[2J", "x" * 9999, [[float("inf")]], {"a": {"\ud800": 10**30}}):
            if forged := received(entry, **{name: value}):
                record = PlaybookRecord(RUN, forged if entry is BEGUN else received(BEGUN), Journal())
                record.add(forged)
                assert len(json.dumps(run_item(record), allow_nan=False, ensure_ascii=False).encode()) < 1000


def test_forged_places_and_text_are_dropped():
    assert "PRIVATE" not in json.dumps(received(BEGUN, **BEGUN))
    assert received(BEGUN, name="/etc/trial.yaml") is None


def test_forged_entries_replace_nothing_of_a_local_run():
    record = PlaybookRecord(RUN, BEGUN, Journal())
    record.add(ENTRIES[2])
    record.add(ENTRIES[3])
    record.add(received(ENTRIES[1], text="forged", parameters={"topic": "payments"}))
    record.add(received(ENTRIES[2], state="begun"))
    record.add(received(ENTRIES[3], items=["forged"]))
    assert (record.text, record.parameters) == (BEGUN["text"], BEGUN["parameters"])
    assert (record.steps, record.items) == ({STEP.key: STEP}, {"1": ["PRIVATE"]})


@pytest.mark.parametrize(
    ("step", "leaves"),
    [
        ("{change: topic create, with: {topics: ['${x}']}}", False),
        ("{change: quota import, with: {file: quotas.yaml}}", False),
        ("{change: quota import, with: {file: '${x}'}}", True),
        ("{change: node restart, with: {rolling: true}}", True),
        ("{for_each: [a], steps: [{pause: 1s, undo: [{run: [date], hosts: localhost}]}]}", True),
    ],
)
def test_steps_that_reach_beyond_the_cluster(step, leaves):
    assert leaves_cluster(playbook_of(step).steps[0]) == leaves


def test_an_entry_selects_only_a_playbook_that_stays_within_the_cluster():
    leaders, restart = open_playbook("preferred-leaders"), open_playbook("rolling-restart-ssh")
    assert playbook_to_resume(foreign_run(leaders), None, reload=False).text == leaders.text
    assert playbook_to_resume(foreign_run(restart), restart.name, reload=False).text == restart.text
    for name in (None, leaders.name):
        with pytest.raises(UsageError):
            playbook_to_resume(foreign_run(restart), name, reload=False)


@pytest.mark.parametrize(
    ("step", "kind", "value"),
    [
        ("{run: ['${x}'], hosts: localhost}", "text", "reboot"),
        ("{pause: 1s}", "secret", "env:PATH"),
        ("{pause: 1s}", "text", "/etc/hosts"),
    ],
)
def test_a_parameter_must_be_given_again(step, kind, value):
    playbook = playbook_of(step, kind)
    record = foreign_run(playbook, x=value)
    with pytest.raises(UsageError) as refused:
        recorded_values(playbook, record, {})
    assert "-p x=" in refused.value.hint
    assert recorded_values(playbook, record, {"x": value})["x"]


def test_a_reported_parameter_is_checked_and_cannot_be_replaced():
    playbook = playbook_of("{pause: 1s}", "integer")
    assert recorded_values(playbook, foreign_run(playbook, x=3), {}) == {"x": 3}
    for reported, given in (("three", {}), ({"a": 1}, {}), (3, {"x": "4"})):
        with pytest.raises(UsageError):
            recorded_values(playbook, foreign_run(playbook, x=reported), given)
