"""What others may do while a run waits or is stopped, and how the run continues."""

import pytest

from logctl.admin.topics import changes
from logctl.common.errors import Declined, OperationFailed, PartialFailure, StalePlan

LIMIT = "{change: quota set, with: {user: NAME, limits: {producer_byte_rate: 1024}}, allow: quota-without-logins}"
SET = "{change: config set, with: {topic: NAME, settings: {max.message.bytes: 5000}}}"
ASK = "{approve: Continue}"
ELECT = "{change: partition elect, with: {preferred: true, everywhere: true}}"
WORK = "{change: topic create, with: {topic: NAME-work}}"


@pytest.fixture
def plan(kafka, shell, name):
    return lambda *steps: kafka.playbook.run(shell.write(f"  [{', '.join(steps).replace('NAME', name)}]"))


def stop_at_approval(plan):
    with pytest.raises(Declined, match="not approved"):
        plan.apply(yes=True, approve=lambda question: False)


def topics(kafka, name):
    return {topic["name"].removeprefix(name) for topic in kafka.topic.list(f"{name}*")} - {""}


@pytest.mark.parametrize("was_there", [False, True], ids=["changed", "nothing to do"])
@pytest.mark.parametrize("choice", ["keep", "revert"])
def test_a_step_that_no_longer_holds_needs_a_decision(plan, kafka, name, choice, was_there):
    if was_there:
        plan(LIMIT).apply(yes=True)
    stop_at_approval(plan(f"{{for_each: [a], steps: [{LIMIT}]}}", ASK, WORK))
    kafka.quota.set({"producer_byte_rate": 4096}, user=name).apply(yes=True, allow=["quota-without-logins"])
    with pytest.raises(StalePlan, match=r"step 1.1 \(a\) no longer holds"):
        kafka.playbook.resume("last")
    assert not topics(kafka, name)
    kafka.playbook.resume("last", on_drift=choice).apply(yes=True, approve=True)
    assert kafka.quota.list(user=name)[0]["limits"] == {"producer_byte_rate": 4096 if choice == "keep" else 1024}
    assert topics(kafka, name) == {"-work"}


@pytest.mark.parametrize("later", [SET.replace("5000", "6000"), "{change: topic delete, with: {topics: NAME}}"])
def test_the_runs_own_later_change_is_no_drift(plan, kafka, name, later):
    stop_at_approval(plan(SET, later, ASK, WORK))
    kafka.playbook.resume("last").apply(yes=True, approve=True)
    assert topics(kafka, name) == {"-work"}


@pytest.mark.parametrize("ask", ["{approve: Continue, on_failure: continue}", f"{{for_each: [a], steps: [{ASK}]}}"])
def test_another_playbook_runs_during_an_approval_and_its_drift_ends_the_run(plan, kafka, name, ask):
    steps = SET, ask, WORK

    def meanwhile(question):
        with pytest.raises(Declined, match="same parameters"):
            plan(*steps).apply(yes=True, approve=True)
        return plan(SET.replace("5000", "7000")).apply(yes=True)

    with pytest.raises(StalePlan, match="is now 7000"):
        plan(*steps).apply(yes=True, approve=meanwhile)
    assert not topics(kafka, name)


def test_only_restarts_and_moves_are_refused_while_another_playbook_holds_the_lock(plan, kafka, name):
    def meanwhile(question):
        with pytest.raises(Declined, match="running on this cluster"):
            plan(LIMIT, ELECT).apply(yes=True)
        plan(LIMIT).apply(yes=True)
        kafka.quota.unset(["producer_byte_rate"], user=name).apply(yes=True)
        return plan("{tell: fine}").apply().reports == ("fine",)

    assert (
        plan(SET, f"{{for_each: [a, b], steps: [{ASK}]}}", ELECT).apply(yes=True, approve=meanwhile).document["state"]
        == "done"
    )


def test_the_checks_before_a_change_that_has_not_started_are_repeated(plan, kafka, name):
    planned = plan("""{check: "topics.exists(t, t.name == 'NAME')", otherwise: gone}""", WORK)
    kafka.topic.create(f"{name}-work").apply()
    with pytest.raises(OperationFailed, match="exists"):
        planned.apply(yes=True)
    kafka.topic.delete([name, f"{name}-work"]).apply(yes=True)
    with pytest.raises(OperationFailed, match="gone"):
        kafka.playbook.resume("last").apply(yes=True)


LOOP = """{for_each: [a, b, c], FIELDS,
    steps: [{check: item != 'b'}, {change: topic create, with: {topic: "NAME-${item}"}}]}"""


@pytest.mark.parametrize(
    ("fields", "error", "left"),
    [
        ("on_failure: stop", OperationFailed, {"-a"}),
        ("on_failure: continue", PartialFailure, {"-a", "-c"}),
        ("on_failure: rollback", OperationFailed, set()),
        ("on_failure: rollback, undo: none", OperationFailed, {"-a"}),
        (f"on_failure: rollback, undo: [{WORK}]", OperationFailed, {"-work"}),
    ],
)
def test_a_loop_honours_the_fields_of_a_step(plan, kafka, name, fields, error, left):
    with pytest.raises(error):
        plan(LOOP.replace("FIELDS", fields)).apply(yes=True)
    assert topics(kafka, name) == left


def test_facts_show_what_the_steps_did(plan):
    reset = "{change: group reset, with: {groups: NAME, topic: NAME, to_earliest: true}}"
    facts = (
        "offsets.filter(o, o.group == 'NAME').map(o, o.committed).join('+')",
        "quotas.filter(q, q.user == 'NAME')[0].limits.producer_byte_rate",
        "size(replicas.filter(r, r.topic == 'NAME')) + size(log_offsets.filter(o, o.topic == 'NAME'))",
        "size(members + moves + transactions + streams + compactions.filter(c, c.topic == 'NAME'))",
        "size(log_dirs) > 0 && size(features) > 0 && now_ms > 0",
    )
    result = plan(LIMIT, reset, *(f'{{tell: "${{{fact}}}"}}' for fact in facts)).apply(yes=True)
    assert result.reports == ("0+0", "1024.0", "4", "0", "true")


def test_a_run_that_goes_on_names_the_refused_part_of_a_step(plan, kafka, name, monkeypatch):
    def refuse_one(session, arguments, dry):
        if not dry and arguments["name"].endswith("-b"):
            raise OperationFailed("POLICY_VIOLATION")
        return delete(session, arguments, dry)

    delete = changes.delete.function
    monkeypatch.setattr(changes.delete, "function", refuse_one)
    for suffix in "ab":
        kafka.topic.create(f"{name}-{suffix}").apply(yes=True)
    with pytest.raises(PartialFailure) as ended:
        plan("{change: topic delete, with: {topics: [NAME-a, NAME-b]}, on_failure: continue}").apply(yes=True)
    assert "POLICY_VIOLATION" in ended.value.failures[0]
