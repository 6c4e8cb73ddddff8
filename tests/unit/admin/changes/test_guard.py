"""Guards: the level of the context, the risk, the flags, and whether there is a terminal."""

from __future__ import annotations

import itertools

import pytest

from logctl.admin.changes.guard import LEVELS, GuardInputs, GuardVerdict, RulesCheck, decide, name_of
from logctl.admin.changes.operation import Change, Plan, Risk, StateFiles, Step
from logctl.admin.changes.snapshot import Resource

GO, ASK, NAME, NO = GuardVerdict.GO, GuardVerdict.ASK, GuardVerdict.ASK_NAME, GuardVerdict.REFUSE


def plan(risk: Risk, *names: str) -> Plan:
    changes = tuple(Change(Resource("topic", name), None, {}) for name in names or ("orders",))
    return Plan("change topics", changes, (Step("topic.x", "x", {}, risk),), cluster_id="here")


# Per guard: of a safe change and of a risky one, what follows from (-y at a terminal, -y in a script, nothing at a
# terminal, nothing in a script).
TABLE = {
    "none": ((GO, GO, GO, GO), (GO, GO, ASK, NO)),
    "confirm": ((GO, GO, ASK, NO), (GO, GO, ASK, NO)),
    "type-name": ((GO, GO, ASK, NO), (NAME, NO, NAME, NO)),
    "read-only": ((NO, NO, NO, NO), (NO, NO, NO, NO)),
}


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("risk", list(Risk))
def test_each_guard_requires_its_confirmation(level: str, risk: Risk) -> None:
    rulings = [
        decide(plan(risk), GuardInputs(level, "prod", yes=yes, interactive=interactive)).verdict
        for yes, interactive in ((True, True), (True, False), (False, True), (False, False))
    ]
    assert tuple(rulings) == TABLE[level][risk is not Risk.SAFE]


@pytest.mark.parametrize("level", ["none", "confirm", "type-name"])
@pytest.mark.parametrize("risk", list(Risk))
def test_a_name_given_confirms_in_a_script_and_a_wrong_one_refuses(level: str, risk: Risk) -> None:
    assert decide(plan(risk), GuardInputs(level, "prod", confirmed="orders")).verdict is GO
    wrong = decide(plan(risk), GuardInputs(level, "prod", yes=True, confirmed="payments"))
    assert wrong.verdict is NO
    assert wrong.sentence == (
        "cannot change topics: --confirm payments does not match the name to confirm, which is orders"
    )


def test_the_name_is_the_resource_s_or_of_several_the_context_s() -> None:
    assert name_of(plan(Risk.SAFE, "orders"), "prod") == "orders"
    assert name_of(plan(Risk.SAFE, "orders", "payments"), "prod") == "prod"
    asked = decide(plan(Risk.DESTRUCTIVE, "a", "b"), GuardInputs("type-name", "prod", interactive=True))
    assert (asked.verdict, asked.name) == (NAME, "prod")


def test_a_script_without_a_confirmation_gets_a_hint() -> None:
    refused = decide(plan(Risk.DESTRUCTIVE), GuardInputs("type-name", "prod", yes=True))
    assert refused.sentence == (
        "cannot change topics without --confirm; "
        "-y is not enough for this change (context prod is protected with --guard type-name)"
    )
    assert refused.hint == "add --confirm orders"
    assert decide(plan(Risk.DESTRUCTIVE), GuardInputs()).hint == "add -y to confirm"


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("risk", list(Risk))
@pytest.mark.parametrize(
    "more", [{"read_only": True}, {"expected_cluster_id": "elsewhere"}], ids=["LOGCTL_READ_ONLY", "another cluster"]
)
def test_no_flag_helps_in_a_read_only_shell_or_on_another_cluster(level: str, risk: Risk, more: dict[str, str]) -> None:
    for yes, confirmed in itertools.product((True, False), (None, "orders")):
        inputs = GuardInputs(level, "prod", yes=yes, confirmed=confirmed, interactive=True)._replace(**more)
        assert decide(plan(risk), inputs).verdict is NO


def test_refusals_name_the_actual_and_the_expected_cluster() -> None:
    other = decide(plan(Risk.SAFE), GuardInputs(context="prod", expected_cluster_id="there"))
    assert (
        other.sentence == "cannot change topics: context prod expects cluster there, but is connected to cluster here"
    )
    nameless = decide(plan(Risk.SAFE)._replace(cluster_id=None), GuardInputs(expected_cluster_id="there"))
    assert (
        nameless.sentence
        == "cannot change topics: the context expects cluster there, but is connected to a cluster without an id"
    )
    assert decide(plan(Risk.SAFE), GuardInputs(expected_cluster_id="here")).verdict is GO


def test_an_unknown_guard_counts_as_the_strictest() -> None:
    refused = decide(plan(Risk.SAFE), GuardInputs("careful", "prod", yes=True))
    assert refused.verdict is NO
    assert "its protection level, --guard 'careful', is unknown to this logctl" in refused.sentence


def test_a_broken_rule_tells_a_job_of_state_files_how_to_go_on() -> None:
    of_files = plan(Risk.SAFE, "orders", "mail")._replace(state_files=StateFiles())
    refusal = decide(of_files, GuardInputs(yes=True, rules=RulesCheck(("topic orders is protected: ask us",))))
    assert "topic orders" in refusal.sentence
    assert "take that edit back in the files" in refusal.hint
    assert "--override-rules" in refusal.hint
