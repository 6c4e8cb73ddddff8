"""Plan files: written and read again, and the errors of wrong files."""

from __future__ import annotations

import json
from typing import Any

import pytest
import yaml
from support.fakes import fake_resources
from unit.admin.changes.test_plans import snapshot, topic

from logctl.admin.changes import plan_files
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.operation import Plan, Risk, StateFiles
from logctl.admin.changes.plan_files import read_plan, secrets_missing
from logctl.admin.changes.snapshot import Resource, SnapshotRequest
from logctl.admin.topics.changes import CreateTopic, DeleteTopics
from logctl.client.admin.configs import Entity
from logctl.common.errors import UsageError
from logctl.security.secrets import Secret


@pytest.fixture(autouse=True)
def _wall(monkeypatch: pytest.MonkeyPatch) -> None:
    fake_resources.wall(monkeypatch)


PLANS = [
    CreateTopic("a", 3, 1, {"retention.ms": "1"}).plan(snapshot()),
    DeleteTopics(("a", "b")).plan(snapshot(topic("a", 2), topic("b"))),
    fake_resources.painting("a", "b", risk=Risk.DISRUPTIVE, gates=("offline", "under-replicated")),
    Plan(
        "nothing",
        notes=("it is so",),
        consequences=(warning("first-apply", "but see", "check", topic="a"),),
        wants=SnapshotRequest(None, settings=(Entity("broker", "1"),)),
    ),
]


@pytest.mark.parametrize("plan", PLANS, ids=lambda plan: plan.title)
@pytest.mark.parametrize("form", ["json", "yaml"])
def test_a_plan_comes_back_from_a_file_as_it_went(plan: Plan, form: str) -> None:
    document = plan.document()
    text = json.dumps(document) if form == "json" else yaml.safe_dump(document, sort_keys=False)
    back = read_plan(text, f"plan.{form}")
    assert back.document() == document
    assert back._replace(changes=(), steps=()) == plan._replace(
        changes=(), steps=(), wants=plan.wants._replace(near=False)
    )
    for one, other in zip(plan.steps, back.steps, strict=True):
        assert (one.risk, one.undo, one.about, one.gates) == (other.risk, other.undo, other.about, other.gates)


def test_a_secret_does_not_come_back() -> None:
    text = json.dumps(fake_resources.painting("a", colour=Secret("canary")).document())
    assert "canary" not in text
    assert secrets_missing(read_plan(text, "plan.json").steps[0].arguments)
    assert not secrets_missing({"a": [{"b": "shown"}], "c": None})


def broken(path: str, value: Any) -> str:
    """A plan in JSON with one field changed: 'steps.0.risk'."""
    document: Any = fake_resources.painting("a", "b").document()
    *way, last = [int(part) if part.isdecimal() else part for part in path.split(".")]
    place = document
    for part in way:
        place = place[part]
    place[last] = value
    return json.dumps(document)


@pytest.mark.parametrize(
    ("path", "value", "sentence"),
    [
        ("logctl_plan", 2, "logctl_plan: plan format 2 is not supported; this logctl reads format 1"),
        ("logctl_plan", None, "the file is not a plan: the field logctl_plan is missing"),
        ("colour", 1, "unknown field 'colour'; valid fields: logctl_plan, title,"),
        ("title", 7, "title: a string was expected, not 7"),
        ("title", None, "title: a string was expected"),
        ("cluster_id", 7, "cluster_id: a string was expected, not 7"),
        ("changes", {}, "changes: {} is not a list"),
        ("changes.1", "x", "changes[1]: 'x' is not a JSON object"),
        ("changes.0.name", None, "changes[0].name: a string was expected"),
        ("changes.0.before", 3, "changes[0].before: 3 is not a JSON object"),
        ("changes.0.now", 3, "changes[0]: unknown field 'now'; valid fields: kind, name, before, after"),
        ("steps.1.risk", "wild", "steps[1].risk: 'wild' is not one of safe, disruptive, destructive"),
        ("steps.1.risk", ["safe"], "steps[1].risk: ['safe'] is not one of safe, disruptive, destructive"),
        ("steps.0.action", "os.system", "steps[0].action: the plan has the unknown action 'os.system'"),
        ("steps.0.arguments", [], "steps[0].arguments: [] is not a JSON object"),
        ("steps.0.about", [{"kind": "toy"}], "steps[0].about[0].name: a string was expected"),
        ("steps.0.undo.risk", "", "steps[0].undo.risk: '' is not one of"),
        ("steps.0.undo.action", None, "steps[0].undo.action: a string was expected"),
        ("steps.0.gates", [1], "steps[0].gates[0]: a string was expected, not 1"),
        ("notes", "x" * 100, "notes: 'xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx... is not a list"),
        ("wants.topics", [None], "wants.topics[0]: a string was expected"),
        ("wants.configs", "yes", "wants.configs: 'yes' is neither true nor false"),
        (
            "wants.looks",
            [{"kind": "moon", "name": "a"}],
            "wants.looks[0].kind: 'moon' is not a kind of resource whose state a plan can check",
        ),
        (
            "wants.settings",
            [{"kind": "moon", "name": "a"}],
            "wants.settings[0].kind: 'moon' is not a kind of resource with settings",
        ),
        ("wants", [], "wants: [] is not a JSON object"),
    ],
)
def test_an_error_is_reported_with_its_position(path: str, value: Any, sentence: str) -> None:
    with pytest.raises(UsageError) as refused:
        read_plan(broken(path, value), "plan.json")
    assert refused.value.message.startswith(f"plan.json: {sentence}")
    assert refused.value.hint == "to write a plan file, run the command that makes the change with --dry-run -o json"


@pytest.mark.parametrize(
    ("text", "name", "sentence"),
    [
        ("", "plan.json", "plan.json: the file is empty"),
        ('{\n "a": 1,\n b}', "plan.json", "plan.json:3: the text is not JSON: "),
        ('{"title": "a", "title": "b"}', "plan.json", "plan.json:1: the field 'title' is given twice"),
        ('{"a":' * 100_000, "plan.json", "plan.json: the JSON document is nested too deeply"),
        ('{"steps": [1e999]}', "plan.json", "plan.json: 1e999 is not a finite number"),
        ("[]", "plan.json", "plan.json: [] is not a JSON object"),
        ("steps: [.nan]", "plan.yaml", "plan.yaml:1: nan is not a finite number"),
        ("a: 1\nb: [", "plan.yaml", "plan.yaml:3: the text is not YAML: "),
        ("title: a\ntitle: b", "plan.yml", "plan.yml:2: the field 'title' is given twice"),
        ("!!python/object/apply:os.getpid []", "plan.yaml", "plan.yaml:1: a value that begins with !"),
        ("[" * 10_000, "plan.yaml", "plan.yaml:1: the text is not YAML: exceeded maximum nesting depth"),
        ("? [a]\n: b", "plan.yaml", "plan.yaml:1: a field's name must be a string"),
        ("#", "plan.yaml", "plan.yaml: None is not a JSON object"),
    ],
)
def test_a_file_without_a_plan_is_reported_with_its_line(text: str, name: str, sentence: str) -> None:
    with pytest.raises(UsageError) as refused:
        read_plan(text, name)
    assert refused.value.message.startswith(sentence)


def test_empty_fields_may_be_left_out() -> None:
    plan = read_plan('{"logctl_plan": 1, "title": "nothing"}', "plan.json")
    assert plan == Plan("nothing")
    assert Resource("toy", "a") not in plan.wants.resources


SETTINGS = """{"logctl_plan": 1, "title": "t", "steps": [{"action": "config.change", "sentence": "s", "risk": "safe",
  "arguments": {"kind": "topic", "name": "a", "changes": {"x": 0.10, "y": 604800000, "z": true, "u": null}}}]}"""


@pytest.mark.parametrize("name", ["plan.json", "plan.yaml"])
def test_settings_that_were_written_as_numbers_are_the_text_that_was_written(name: str) -> None:
    in_yaml = yaml.safe_dump(json.loads(SETTINGS)).replace("x: 0.1", "x: 0.10")
    [step] = read_plan(SETTINGS if name == "plan.json" else in_yaml, name).steps
    assert step.arguments["changes"] == {"x": "0.10", "y": "604800000", "z": "true", "u": None}


@pytest.mark.parametrize("reverts", [(), ("topic/a",)])
def test_a_stored_plan_keeps_the_chosen_reverts_of_drift(monkeypatch: pytest.MonkeyPatch, reverts: Any) -> None:
    monkeypatch.setattr(plan_files, "state_file_owners", lambda _: ["team"])
    document = json.loads(json.dumps(Plan("apply", state_files=StateFiles(chosen_reverts=reverts)).document()))
    assert document.get("aims") == ({"reverted_drift": list(reverts)} if reverts else None)
    assert plan_files.plan_from(document, "plan").state_files == StateFiles(chosen_reverts=reverts)
