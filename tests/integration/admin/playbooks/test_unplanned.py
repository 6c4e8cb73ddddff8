"""The cluster changes between the plan of a playbook and its run."""

from __future__ import annotations

import pytest
from support.fixtures.cli import run_in_process

from logctl.common.errors import Declined

DELETE_NEW = "{change: topic delete, with: {topics: NAME-new}, when: \"topics.exists(t, t.name == 'NAME-new')\"}"
LOOP = """{for_each: topic, where: "topic.name.startsWith('NAME')",
    steps: [{change: topic delete, with: {topics: "${topic.name}"}}]}"""
PATTERN = "{change: topic delete, with: {matching: 'NAME*'}, retries: 1, retry_delay: 1ms}"


@pytest.fixture
def outdated_plan(kafka, shell, name):
    """Return a function that plans the steps, and then creates the topic NAME-new."""

    def plan(steps):
        planned = kafka.playbook.run(shell.write(f"  [{steps.replace('NAME', name)}]"))
        kafka.topic.create(f"{name}-new").apply()
        return planned

    return plan


@pytest.mark.parametrize(
    "steps",
    [LOOP, PATTERN, f"{DELETE_NEW}, {PATTERN}", "{pause: 1ms}, " + PATTERN.replace("*", "-n*")],
    ids=["loop", "pattern", "condition", "deferred pattern"],
)
def test_a_further_deletion_needs_a_new_answer(outdated_plan, shell, name, steps):
    questions = []
    with pytest.raises(Declined):
        outdated_plan(steps).apply(yes=True, approve=True, confirm_unplanned=questions.append)
    [question] = questions
    assert f"delete topic {name}-new," in question
    assert f"delete topic {name}," not in question
    assert shell.topic(f"{name}-new")


def test_an_unattended_run_names_a_further_deletion(outdated_plan, shell, name):
    result = outdated_plan(PATTERN).apply(yes=True)
    [entry] = result.document["unplanned"]
    assert entry.startswith(f"1 delete topic {name}-new,")
    assert any(entry[2:] in warning for warning in result.warnings)
    assert not shell.topic(f"{name}-new")


def test_a_deferred_step_is_confirmed_for_the_topic_that_it_names(outdated_plan, shell, name):
    outdated_plan("{pause: 1ms}, " + DELETE_NEW).apply(yes=True, confirm_unplanned=pytest.fail)
    assert not shell.topic(f"{name}-new")


def test_new_records_need_no_new_answer(outdated_plan, shell, name):
    produce = ("record", "produce", name, "-b", shell.address, "--partition")
    assert run_in_process(*produce, "0", stdin="a\n").code == 0
    plan = outdated_plan("{change: topic trim, with: {topic: NAME, to_latest: true}}")
    assert run_in_process(*produce, "1", stdin="b\n").code == 0
    assert plan.apply(yes=True, confirm_unplanned=pytest.fail).document["unplanned"] == []
