"""The risks, undo values and warnings of quota changes."""

from unittest.mock import Mock

import pytest
from support.fakes.assessed import assessed, judged, warnings_of
from support.fakes.fixed_results import fix_results

from logctl.admin.changes.operation import Risk, StateFiles
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.quotas import consequences as quotas
from logctl.admin.quotas import quota_check
from logctl.admin.quotas.client_survey import ClientSurvey, SeenClient
from logctl.admin.quotas.quota_reach import CONSUME_RATE as READ
from logctl.admin.quotas.quota_reach import PRODUCE_RATE as WRITE
from logctl.admin.quotas.quota_reach import QuotaReach, oversized_batches
from logctl.admin.quotas.quotas import EVERY, ChangeQuota, ImportQuotas, Quota, Subject, parse_limit, parts_of
from logctl.common.errors import UsageError

SAFE, DISRUPTIVE, _ = Risk
ANN, USERS, EVE = (Subject((("user", name),)) for name in ("ann", None, "eve"))
APP, CLIENTS = (Subject((("client-id", name),)) for name in ("app", None))
CONNECTIONS = "connection_creation_rate"
WRITER = SeenClient("ann", "app", is_measured=True, produced={(1, "a"): 1000, (1, "b"): 1000})


def seen(stored):
    every = [{"entity": subject.entity(), "limits": limits} for subject, limits in stored.items()]
    states = {subject.resource: {"limits": limits} for subject, limits in stored.items()}
    return Snapshot("cluster", states={EVERY: {"subjects": every}, **states})


@pytest.mark.parametrize(
    ("before", "wanted", "risk", "undo_risk"),
    [
        ({}, {WRITE: 1024}, SAFE, SAFE),
        ({READ: 2048}, {WRITE: 1024, READ: 1023}, DISRUPTIVE, SAFE),
        ({READ: 1023}, {READ: None, WRITE: 1024}, SAFE, DISRUPTIVE),
        ({READ: 1, "request_percentage": 12.5}, {"request_percentage": 12.75}, SAFE, SAFE),
    ],
)
@pytest.mark.parametrize("operation", [ChangeQuota, lambda *quota: ImportQuotas((Quota(EVE, {}), Quota(*quota)))])
def test_a_change_and_its_undo_have_exactly_the_named_limits(operation, before, wanted, risk, undo_risk):
    plan = judged(operation(ANN, wanted), seen({ANN: before, USERS: {WRITE: 5}}))
    [step] = plan.steps
    assert step.arguments == {"entity": ANN.entity(), "limits": wanted}
    assert step.undo.arguments == {"entity": ANN.entity(), "limits": {key: before.get(key) for key in wanted}}
    assert (step.risk, step.undo.risk, bool(warnings_of(plan))) == (risk, undo_risk, risk is DISRUPTIVE)
    assert plan.wants.resources == (ANN.resource,)


def test_an_address_in_another_spelling_changes_the_stored_quota():
    other, stored, given = (Subject((("ip", name),)) for name in ("::2", "0:0:0:0:0:0:0:1", "::1"))
    for operation in (ChangeQuota(given, {CONNECTIONS: 9}), ImportQuotas((Quota(given, {CONNECTIONS: 9}),))):
        [step] = operation.plan(seen({other: {CONNECTIONS: 1}, stored: {CONNECTIONS: 5}})).steps
        assert step.undo.arguments == {"entity": stored.entity(), "limits": {CONNECTIONS: 5}}


@pytest.mark.parametrize(
    "check",
    [
        ChangeQuota(ANN, {}).check,
        ChangeQuota(ANN, {WRITE: 5, CONNECTIONS: 5}).check,
        ChangeQuota(Subject((*ANN.parts, ("client-id", ""))), {WRITE: 5}).check,
        ImportQuotas((Quota(ANN, {WRITE: 5}), Quota(APP, {CONNECTIONS: 5}))).check,
        lambda: parse_limit(WRITE, "9" * 400),
        lambda: parts_of("ann", None, None, True, False, False),
        lambda: parts_of("ann", "", None, False, True, False),
    ],
)
def test_one_wrong_part_refuses_the_change(check):
    with pytest.raises(UsageError):
        check()


def test_an_empty_name_does_not_widen_the_quota():
    assert parts_of(None, "", None, True, False, False) == [("user", None), ("client-id", "")]


@pytest.mark.parametrize("name", ["User:ann", "ann*", "<default>", "ann,bob", "ann "])
def test_a_misleading_name_is_a_warning_unless_limits_are_only_removed(name):
    subject = Subject((("user", name),))
    assert warnings_of(assessed(ChangeQuota(subject, {READ: None, WRITE: 2048}).against({READ: 5})))
    assert not warnings_of(assessed(ChangeQuota(subject, {READ: None}).against({READ: 5})))


@pytest.fixture
def assess(monkeypatch):
    """Return the kinds in the preview and in the final check. Ann's app writes 2,000 B/s, and reads large batches."""

    def assess(wanted, stored=None, unmeasured=(), is_logctl=False, files=None):
        stored = stored or {}
        fix_results(monkeypatch, quotas, list_quotas=[Quota(*item) for item in stored.items()], unknown_users=[])
        fix_results(
            monkeypatch,
            quota_check,
            read_quota_settings=Mock(is_anonymous=False, window_s=10),
            group_clients=([], {}),
            survey_clients=ClientSurvey([WRITER, SeenClient("ann", "app", assigned={("a", 0)})], unmeasured, 0, {}),
            write_rates={("a", 0): 2000},
            largest_batches={"a": 50_000},
        )
        cluster = Mock(refresh=lambda _: Mock(brokers=[1, 2]), offers=lambda _: is_logctl, by_leader=lambda p: {1: p})
        plan, session = ImportQuotas(tuple(wanted.items())).plan(seen(stored)), Mock(cluster=cluster)
        remains = {event.consequence.kind for event in quotas.check_quotas(plan, session)}
        return {
            row.kind: row.severity.name for row in quotas.quota_consequences(plan._replace(state_files=files), session)
        }, remains

    return assess


@pytest.mark.parametrize(
    ("subject", "limits", "severity"),
    [
        (USERS, {WRITE: 2048, READ: None}, "WARNING"),
        (CLIENTS, {WRITE: 2048}, "WARNING"),
        (Subject(USERS.parts + CLIENTS.parts), {WRITE: 2048}, "WARNING"),
        (Subject(USERS.parts + APP.parts), {WRITE: 2048}, None),
        (USERS, {WRITE: None, READ: 2048}, None),
    ],
)
def test_every_default_that_limits_all_producers_is_a_warning(assess, subject, limits, severity):
    others = {Subject((("user", name),)): {WRITE: 2048} for name in "abcde"}
    preview, _ = assess(others | {subject: limits}, {subject: {WRITE: 9, READ: 9}})
    assert (preview.get("all-producers-limited"), preview["more-quotas-changed"]) == (severity, "NOTE")


@pytest.mark.parametrize(
    ("wanted", "state", "notes", "warnings"),
    [
        ({APP: {WRITE: 2000}}, {}, "quota-total quota-covers", ""),
        ({APP: {WRITE: 1999}}, {"stored": {APP: {WRITE: 9999}}}, "quota-total quota-slows producer-timeouts", ""),
        ({APP: {WRITE: 2000}}, {"stored": {ANN: {READ: 9}}}, "quota-total quota-covers", ""),
        ({APP: {WRITE: 9, READ: None}}, {"stored": {ANN: {WRITE: 9}}}, "", "quota-shadowed"),
        ({APP: {READ: 1999}}, {}, "quota-total quota-slows", "quota-below-batch"),
        ({APP: {READ: 5000}}, {}, "quota-total quota-covers", "quota-batch-limit"),
        ({APP: {READ: 2000}}, {"is_logctl": True}, "quota-total quota-covers", ""),
        ({EVE: {WRITE: 9}}, {}, "quota-total quota-unmatched", ""),
        ({EVE: {WRITE: 9}}, {"unmeasured": [2]}, "quota-total unknown", ""),
        (
            {APP: {WRITE: 9}},
            {"stored": {ANN: {WRITE: 9}}, "unmeasured": [2]},
            "quota-total quota-overridden unknown",
            "",
        ),
        ({ANN: {"controller_mutation_rate": 9}}, {}, "", ""),
        (
            {APP: {WRITE: 2000}, ANN: {WRITE: None}},
            {"stored": {ANN: {WRITE: 9}}},
            "quota-total quota-covers quota-fallback",
            "",
        ),
    ],
)
def test_the_preview_and_the_final_check_name_the_effect_on_clients(assess, wanted, state, notes, warnings):
    preview, remains = assess(wanted, **state)
    assert ({*preview}, remains) == ({"quota-scope", *notes.split(), *warnings.split()}, {*warnings.split()})
    assert all(preview[kind] == "WARNING" for kind in remains)


def test_a_limit_that_is_already_set_is_still_checked(assess):
    assert assess({APP: {WRITE: 9}}, {APP: {WRITE: 9}, USERS: {WRITE: 5}}) == ({}, {"quota-shadowed"})


def test_a_limit_that_wins_for_no_client_is_found_beside_a_limit_that_does():
    limits = {READ: 9, WRITE: 9}
    reach = QuotaReach(
        {APP: limits, ANN: {WRITE: 5}}, ClientSurvey([WRITER, SeenClient("eve", "app")], [], 0, {}), False
    )
    assert reach.obstacle(APP, limits).fields["limits"] == [WRITE]


@pytest.mark.parametrize(("throttled", "omitted", "label"), [(0, 0, "Within it"), (0.5, 0, "Covers"), (0, 1, "Covers")])
def test_clients_are_within_a_limit_only_if_all_are_known_and_unthrottled(throttled, omitted, label):
    other = SeenClient("eve", "app", produced={(2, "a"): 1}, throttled_share=throttled)
    reach = QuotaReach({APP: {WRITE: 2000}}, ClientSurvey([WRITER, other], [], omitted, {}), False)
    assert [row.label for row in reach.traffic_rows(APP, WRITE)] == [label]


def test_the_advised_rate_is_for_the_largest_blocked_batch():
    [row] = oversized_batches(APP, 10, 10, "abc", {"a": 100, "b": 101, "c": 500, "d": 900})
    assert (row.fields["topics"], row.fields["batch_bytes"]) == (["b", "c"], 500)


def test_state_files_warn_of_a_slowed_client(assess):
    preview, _ = assess({APP: {WRITE: 1999}}, files=StateFiles())
    assert preview["quota-slows"] == "WARNING"
