"""A playbook's file: what is read from it, and what each mistake is answered with."""

from __future__ import annotations

import pytest

from logctl.admin.changes.registry import find
from logctl.admin.expressions.fields import InvalidPlaybook
from logctl.admin.playbooks.catalogue import every_playbook, open_playbook
from logctl.admin.playbooks.model import ChangeStep, CheckStep, LoopStep, Playbook, values_of
from logctl.admin.playbooks.reader import read_playbook
from logctl.common.errors import UsageError

HEAD = "name: a\ndescription: For a test.\n"


def read(steps: str, parameters: str = "") -> Playbook:
    return read_playbook(f"{HEAD}{parameters}steps:\n{steps}", "a.yaml")


def faults(text: str) -> list[str]:
    with pytest.raises(InvalidPlaybook) as caught:
        read_playbook(text, "a.yaml")
    return [fault.message for fault in caught.value.faults]


def test_a_change_a_check_and_a_loop() -> None:
    found = read(
        """
  - change: topic create
    with: {topics: ["${name}-a", b], partitions: 3}
    register: made
  - until: cluster.under_replicated == 0 && made.changed
    deadline: 2m
  - for_each: broker
    order: active controller last
    where: broker.rack != 'a'
    steps:
      - tell: broker ${broker.id}
""",
        "parameters: {name: {type: topic, description: Its name.}}\n",
    )
    change, check, loop = (step.kind for step in found.steps)
    assert isinstance(change, ChangeStep)
    assert (change.noun, change.verb, change.arguments["partitions"]) == ("topic", "create", 3)
    assert isinstance(check, CheckStep)
    assert check.deadline_s == 120
    assert isinstance(loop, LoopStep)
    assert (loop.variable, loop.order) == ("broker", "active controller last")
    assert found.steps[0].where == "a.yaml:6:5"


def test_arguments_can_have_the_names_of_the_commands_help() -> None:
    [step] = read("  - change: partition elect\n    with: {preferred: true, all: true}\n").steps
    assert isinstance(step.kind, ChangeStep)
    assert step.kind.arguments == {"preferred": True, "everywhere": True}


@pytest.mark.parametrize(
    ("steps", "complaint"),
    [
        (
            "  - change: topic creat\n",
            "a.yaml:4:13: cannot plan a change: `topic creat` is not a command that changes the cluster",
        ),
        ("  - change: topic create\n    with: {topics: a, b: c}\n", "a.yaml:5:26: `topic create` has no argument 'b'"),
        (
            "  - change: topic create\n    with: {topics: a, partitions: many}\n",
            "a.yaml:5:35: partitions: the value 'many' is not a whole number",
        ),
        (
            "  - change: topic clone\n    with: {target: a}\n",
            "a.yaml:4:13: `topic clone` needs the argument `source`",
        ),
        ("  - check: cluster.offline == 0\n", "a.yaml:4:12: variable `cluster` has no field `offline`"),
        (
            "  - check: size(topcs) > 0\n",
            "a.yaml:4:12: `size(topcs) > 0` reads the variable `topcs`, which is not defined at this point",
        ),
        ("  - check: size(topics\n", "a.yaml:4:12: `size(topics` is not a valid expression: at character"),
        ("  - until: true\n", "a.yaml:4:5: a step with `until` needs the field `deadline`"),
        ("  - tell: a\n    check: 'true'\n", "a.yaml:4:5: a step can have only one of the fields `check`, `tell`"),
        ("  - tell: a\n    tell: b\n", "a.yaml:5:5: the key `tell` is given twice"),
        ("  - tell: a\n    wen: 'true'\n", "a.yaml:5:5: there is no field 'wen' in a step with `tell`"),
        ("  - tell: a\n    gate: [replicas]\n", "a.yaml:5:11: there is no health check 'replicas'"),
        ("  - tell: ${name\n", "a.yaml:4:11: `${name` has an unclosed expression"),
        ("  - run: systemctl stop kafka\n    hosts: a\n", "a.yaml:4:10: a playbook step's command must be a list"),
        ("  - upload: ../\n    hosts: a\n    to: /b\n", "a.yaml:4:13: ../ is not in the folder of the playbook"),
        ("  - tell: &x a\n  - tell: *x\n", "a.yaml:4:11: playbooks do not support YAML aliases"),
        ("  - {check: 'true', retries: 1}\n", "a.yaml:4:30: a playbook's `check` or `until` step cannot have retries"),
        ("  - {tell: a, retries: 1}\n", "a.yaml:4:24: retries have no effect on a playbook's `approve` or `tell` step"),
        (
            "  - {retries: 1, for_each: broker, steps: [tell: a]}\n",
            "a.yaml:4:15: a playbook loop cannot have `retries`",
        ),
        ("  - {retries: 1, service: restart, hosts: a}\n", "a.yaml:4:15: `service: restart` cannot have retries"),
        ("  - {retries: 1, change: node upgrade}\n", "a.yaml:4:15: `node upgrade` cannot have retries"),
        (
            "  - {retries: 1, change: token create, with: {file: a}}\n",
            "a.yaml:4:15: `token create` cannot have retries",
        ),
        (
            "  - {retries: -1, run: [a], hosts: a}\n",
            "a.yaml:4:15: a playbook step's `retries` must be a whole number from 0 to 100",
        ),
        ("  - {retry_delay: 1s, run: [a], hosts: a}\n", "a.yaml:4:19: a playbook step's `retry_delay` has no effect"),
        (
            "  - {where: machine.id > 1, for_each: machine, steps: []}\n",
            "a.yaml:4:13: variable `machine` has no field `id`",
        ),
        ("  - check: quorum.size > 2\n", "a.yaml:4:12: variable `quorum` has no field `size`"),
        ("  []\n", "a.yaml:4:3: the list of playbook steps is empty"),
    ],
)
def test_a_mistake_is_named_with_its_place(steps: str, complaint: str) -> None:
    [found] = faults(f"{HEAD}steps:\n{steps}")
    assert found.startswith(complaint)


def test_variables_can_have_the_names_of_newer_facts() -> None:
    steps = "  - {run: [a], hosts: a, register: quorum}\n  - check: quorum.a.output == lags + isrs\n"
    parameters = "parameters: {lags: {type: text, description: a}, isrs: {type: text, description: b}}\n"
    assert read(steps, parameters).steps[0].register == "quorum"


def test_all_mistakes_are_found_at_once() -> None:
    found = faults(f"{HEAD}parameters: {{cluster: {{}}, b: {{type: int}}}}\nsteps:\n  - tell: ${{c}}\n  - nothing: 1\n")
    assert [one.partition(": ")[0] for one in found] == ["a.yaml:3:23", "a.yaml:3:30", "a.yaml:5:11", "a.yaml:6:5"]


def test_aliases_that_unfold_to_a_large_file_are_refused_at_once() -> None:
    levels = "".join(f"  l{n}: &l{n} [{', '.join([f'*l{n - 1}'] * 9)}]\n" for n in range(1, 60))
    [found] = faults(f"{HEAD}parameters:\n  l0: &l0 [x]\n{levels}steps: [{{tell: a}}]\n")
    assert "an alias" in found


PARAMETERS = """parameters:
  topic: {type: topic, description: The topic.}
  factor: {type: integer, description: Replicas., default: 3, check: value > 0}
  mode: {type: text, description: How., default: fast, choices: [fast, safe]}
"""


def test_parameters_get_their_types_and_defaults() -> None:
    playbook = read("  - tell: a\n", PARAMETERS)
    assert values_of(playbook, {"topic": "a", "factor": "2"}) == {"topic": "a", "factor": 2, "mode": "fast"}


@pytest.mark.parametrize(
    ("given", "complaint"),
    [
        ({}, "playbook a needs the parameter topic: The topic."),
        ({"topic": "a b"}, "playbook parameter topic: the value 'a b' is not a valid topic name"),
        ({"topic": "a", "factor": "x"}, "factor: the value 'x' is not a whole number"),
        ({"topic": "a", "factor": "0"}, "playbook parameter factor: 0 does not meet the condition `value > 0`"),
        ({"topic": "a", "mode": "slow"}, "playbook parameter mode: 'slow' is not one of fast, safe"),
        ({"topic": "a", "more": "1"}, "playbook a has no parameter 'more'"),
    ],
)
def test_a_wrong_parameter_is_refused(given: dict[str, str], complaint: str) -> None:
    with pytest.raises(UsageError, match=complaint.replace("(", r"\(")):
        values_of(read("  - tell: a\n", PARAMETERS), given)


def test_a_playbook_is_listed_under_the_name_that_finds_it(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    path = tmp_path / "logctl" / "playbooks" / "nightly.yaml"
    path.parent.mkdir(parents=True)
    path.write_text("name: another-name\ndescription: A check.\nsteps:\n  - check: size(brokers) > 0\n")
    [own] = [playbook for playbook in every_playbook()[0] if not playbook["ready_made"]]
    assert open_playbook(own["name"]).source == str(path)
    path.write_text(path.read_text().replace("size(brokers)", "size(brokkers)"))
    assert list(every_playbook()[1]) == ["nightly"]


@pytest.mark.parametrize(
    ("condition", "wrong", "valid"),
    [
        ("lags.all(g, g.lag < 100)", "lag", "records"),
        ("topics.filter(t, t.name != 'a').exists(u, u.size_byte > 1)", "size_byte", "did you mean `size_bytes`"),
        ("size(brokers) > 0 && brokers[size(brokers) - 1].rak == 'a'", "rak", "rack"),
        ("lags.exists(g, topics.all(t, t.name != g.grup))", "grup", "group"),
        ("lags[0]['recrods'] < 100", "recrods", "did you mean `records`"),
        ('topic_usage[0]["readers"].all(r, r.grup != "")', "grup", "group"),
        ("lags.records == 0", "records", "a list's entries"),
    ],
)
def test_a_field_that_a_fact_lacks_is_named_with_the_right_ones(condition: str, wrong: str, valid: str) -> None:
    text = f"{HEAD}steps:\n  - check: {condition}\n"
    with pytest.raises(InvalidPlaybook) as caught:
        read_playbook(text, "a.yaml")
    assert f"`{wrong}`" in caught.value.message
    assert valid in caught.value.hint
    assert read_playbook(text, "a.yaml", checks_fields=False).steps


@pytest.mark.parametrize(
    "condition",
    [
        "topics.all(t, t.name != 'cluster.x' && t.name != \"it's t.x\" && t.name.startsWith(r'\\') && 1.5 > 1)",
        "topics.map(t, {'n':t.name}).all(t, t.n != '')",
        "topics.all(x, lags.all(x, x.records > 0) && x.name != '')",
        "topics.all(cluster, cluster.name != '') // cluster.x",
        "lags[0]['records'] > 0 && lags[0].group in ['a'] && {'a': 1}['a'] == 1",
        "causes.anything",
    ],
)
def test_texts_and_variables_of_other_types_are_not_taken_for_facts(condition: str) -> None:
    assert read(f"  - check: |\n      {condition}\n", "parameters:\n  causes: {type: text, description: A.}\n").steps


def test_a_list_and_the_spelling_of_the_shell_are_accepted() -> None:
    moved, created, paused = read("""
  - change: reassign move
    with: {partitions: [a], to: [1, 2]}
  - change: topic create
    with: {topic: a, replica-assignment: [[1, 2], [2, 3]], --if-not-exists: true}
  - change: sql query pause
    with: {query: q}
""").steps
    assert "--to 1,2" in find("reassign", "move").command_line(moved.kind.arguments)
    assert "1:2,2:3 --if-not-exists" in find("topic", "create").command_line(created.kind.arguments)
    assert paused.kind[:2] == ("query", "pause")


def test_a_template_of_another_tool_gets_a_warning() -> None:
    [warning] = read("  - tell: done for {{ team }} # {{ x }}\n  - tell: docker prints {{.State}}\n").warnings
    assert warning.startswith("a.yaml:4:11: `{{ team }}`")
    assert "${team}" in warning


def test_a_ready_made_playbook_that_restarts_nodes_can_accept_an_outage() -> None:
    def changes(steps: tuple) -> list[ChangeStep]:
        inner = [change for step in steps if isinstance(step.kind, LoopStep) for change in changes(step.kind.steps)]
        return [*inner, *(step.kind for step in steps if isinstance(step.kind, ChangeStep))]

    for listed in every_playbook()[0]:
        for change in changes(open_playbook(listed["name"]).steps):
            if find(change.noun, change.verb).fields_named("blocking"):
                assert "blocking" in change.arguments, listed["name"]


def test_a_regular_expression_among_the_contexts_is_a_fault() -> None:
    [fault] = faults(f"{HEAD}contexts: [staging.*, 'dev|test']\nsteps: [{{tell: hello}}]\n")
    assert "dev|test" in fault
