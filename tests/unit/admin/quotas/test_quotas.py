"""Quotas as data: values, entities, and the plans that follow."""

from __future__ import annotations

import json

import pytest
from support.fakes.assessed import judged, warnings_of

from logctl.admin.changes.executor import agrees
from logctl.admin.changes.operation import Risk
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.quotas.explanations import explain, names_of
from logctl.admin.quotas.listing import LISTED, quota_item
from logctl.admin.quotas.quotas import (
    EVERY,
    ChangeQuota,
    ImportQuotas,
    Quota,
    Subject,
    limit_text,
    parse_limit,
    subject_from,
)
from logctl.client.admin.quotas import ObservedRate
from logctl.common.errors import UsageError

ALICE = Subject((("user", "alice"),))
PAIR = Subject((("user", "alice"), ("client-id", None)))
ADDRESS = Subject((("ip", "10.0.0.1"),))


def seen(subject: Subject, **limits: float) -> Snapshot:
    return Snapshot("cluster", states={subject.resource: {"limits": limits}})


@pytest.mark.parametrize(
    ("key", "text", "value"),
    [
        ("producer_byte_rate", "10485760", 10485760),
        ("producer_byte_rate", "10MiB", 10485760),
        ("producer_byte_rate", "10 mib/s", 10485760),
        ("producer_byte_rate", "10MB", 10_000_000),
        ("consumer_byte_rate", "1.5KiB", 1536),
        ("consumer_byte_rate", "1e6", 1_000_000),
        ("request_percentage", "200%", 200),
        ("request_percentage", "12.5", 12.5),
        ("controller_mutation_rate", "5/s", 5),
        ("connection_creation_rate", "100", 100),
    ],
)
def test_figures_are_read_with_and_without_units(key: str, text: str, value: float) -> None:
    assert parse_limit(key, text) == value


@pytest.mark.parametrize(
    ("key", "text"),
    [
        ("producer_byte_rate", "ten"),
        ("producer_byte_rate", "10XB"),
        ("producer_byte_rate", "10%"),
        ("producer_byte_rate", "-1"),
        ("producer_byte_rate", "0"),
        ("producer_byte_rate", "nan"),
        ("producer_byte_rate", ""),
        ("request_percentage", "10MiB"),
        ("request_percentage", "10/s"),
        ("controller_mutation_rate", "5KiB"),
        ("producer_byte_rat", "5"),
    ],
)
def test_figures_that_mean_nothing_are_refused(key: str, text: str) -> None:
    with pytest.raises(UsageError):
        parse_limit(key, text)


def test_a_misspelt_limit_suggests_the_right_one() -> None:
    with pytest.raises(UsageError, match="unknown quota limit 'producer_byte_rat'") as refused:
        parse_limit("producer_byte_rat", "5")
    assert "producer_byte_rate" in refused.value.hint


@pytest.mark.parametrize(
    ("key", "value", "text"),
    [
        ("producer_byte_rate", 10485760, "10 MiB/s"),
        ("producer_byte_rate", 10, "10 B/s"),
        ("consumer_byte_rate", 1.5 * 2**30, "1.5 GiB/s"),
        ("request_percentage", 150.0, "150%"),
        ("controller_mutation_rate", 5.0, "5 partitions/s"),
        ("something_newer", 5.0, "5"),
    ],
)
def test_figures_are_shown_with_their_units(key: str, value: float, text: str) -> None:
    assert limit_text(key, value) == text


def test_each_subject_has_one_text_and_comes_back_from_a_document() -> None:
    named, default = Subject((("user", "<default>"),)), Subject((("user", None),))
    assert str(default) == "user=<default>"
    assert str(named) == 'user="<default>"'
    assert str(PAIR) == "user=alice client-id=<default>"
    for subject in (named, default, ALICE, PAIR, ADDRESS):
        assert subject_from(json.loads(json.dumps(subject.entity()))) == subject


@pytest.mark.parametrize(
    ("subject", "key", "sentence"),
    [
        (Subject(()), "producer_byte_rate", "no user, client id or IP address was named"),
        (Subject((("user", "a"), ("ip", "10.0.0.1"))), "producer_byte_rate", "combine the entity types user and ip"),
        (Subject((("user", ""),)), "producer_byte_rate", "client id or IP address is empty"),
        (ADDRESS, "producer_byte_rate", "quota cannot be set for ip 10.0.0.1"),
        (ALICE, "connection_creation_rate", "quota cannot be set for user alice"),
        (ALICE, "nonsense", "unknown quota limit 'nonsense'"),
    ],
)
def test_what_kafka_would_refuse_is_found_before_any_request(subject: Subject, key: str, sentence: str) -> None:
    with pytest.raises(UsageError, match=sentence):
        ChangeQuota(subject, {key: 5.0}).check()


def test_only_differences_are_changed_and_undo_has_the_old_values() -> None:
    wanted = {"producer_byte_rate": 2048.0, "consumer_byte_rate": 4096.0, "request_percentage": None}
    plan = judged(ChangeQuota(ALICE, wanted), seen(ALICE, producer_byte_rate=1024.0, consumer_byte_rate=4096.0))
    [change], [step] = plan.changes, plan.steps
    assert (change.before, change.after) == (
        {"limits": {"producer_byte_rate": 1024}},
        {"limits": {"producer_byte_rate": 2048}},
    )
    assert step.sentence == "change the quota of user alice: producer_byte_rate 1 KiB/s -> 2 KiB/s per broker"
    assert step.undo is not None
    assert step.undo.arguments["limits"] == {"producer_byte_rate": 1024}
    assert plan.notes == (
        "consumer_byte_rate is already 4 KiB/s for user alice",
        "no request_percentage quota is set for user alice",
    )
    assert plan.risk is Risk.SAFE


def test_taking_the_last_limit_away_is_seen_as_done() -> None:
    plan = ChangeQuota(ALICE, {"producer_byte_rate": None}).plan(seen(ALICE, producer_byte_rate=1024.0))
    assert agrees({"limits": {}}, plan.changes[0].after)
    assert plan.steps[0].sentence == "change the quota of user alice: producer_byte_rate 1 KiB/s -> none"


def test_a_rate_of_a_few_bytes_is_doubted_and_needs_a_confirmation() -> None:
    plan = judged(ChangeQuota(ALICE, {"producer_byte_rate": 10.0}), seen(ALICE))
    assert plan.risk is Risk.DISRUPTIVE
    [warning] = warnings_of(plan)
    assert "is a larger unit meant" in warning
    assert judged(ChangeQuota(ALICE, {"request_percentage": 10.0}), seen(ALICE)).risk is Risk.SAFE


def test_an_import_sets_what_differs_and_leaves_the_rest() -> None:
    now = [{"entity": ALICE.entity(), "limits": {"producer_byte_rate": 2048.0, "consumer_byte_rate": 1.0}}]
    snapshot = Snapshot("cluster", states={EVERY: {"subjects": now}})
    wanted = (Quota(ALICE, {"producer_byte_rate": 2048.0}), Quota(ADDRESS, {"connection_creation_rate": 5.0}))
    plan = ImportQuotas(wanted).plan(snapshot)
    assert [str(change.resource) for change in plan.changes] == ["quota ip=10.0.0.1"]
    assert plan.notes == ("producer_byte_rate is already 2 KiB/s for user alice",)
    assert plan.wants.resources == (ADDRESS.resource,)


def test_a_misspelt_user_is_reported() -> None:
    alice, typo = Subject((("user", "alice"),)), Subject((("user", "alcie"),))
    every = {EVERY: {"subjects": [{"entity": alice.entity(), "limits": {"producer_byte_rate": 5000.0}}]}}
    plan = ChangeQuota(typo, {"producer_byte_rate": None}).plan(Snapshot("cluster", states=every))
    assert plan.notes == ("no producer_byte_rate quota is set for user alcie (did you mean user=alice?)",)


# -- explaining them ---------------------------------------------------------------------------------------------------


def test_the_quota_that_applies_comes_before_those_it_shadows() -> None:
    quotas = [
        Quota(Subject((("user", None),)), {"producer_byte_rate": 3.0}),
        Quota(Subject((("user", "ann"), ("client-id", "app"))), {"producer_byte_rate": 1.0}),
        Quota(Subject((("user", "ann"),)), {"producer_byte_rate": 2.0, "consumer_byte_rate": 9.0}),
        Quota(Subject((("user", "bob"),)), {"request_percentage": 9.0}),
    ]
    rate = ObservedRate(2, 0.5, 0)
    found = {one.key: one for one in explain(quotas, names_of("ann", "app", None), {"producer_byte_rate": rate})}
    produced = found["producer_byte_rate"]
    assert [(str(one.subject), one.value) for one in produced.limits] == [
        ("user=ann client-id=app", 1.0),
        ("user=ann", 2.0),
        ("user=<default>", 3.0),
    ]
    assert produced.observed is rate
    assert [str(one.subject) for one in found["consumer_byte_rate"].limits] == ["user=ann"]
    assert found["request_percentage"].limits == ()
    assert "connection_creation_rate" not in found
    assert [one.key for one in explain(quotas, names_of(None, None, "10.0.0.1"), {})] == ["connection_creation_rate"]


@pytest.mark.parametrize("names", [(None, None, None), ("ann", None, "10.0.0.1")])
def test_a_client_or_an_address_is_explained(names: tuple[str | None, ...]) -> None:
    with pytest.raises(UsageError):
        names_of(*names)


@pytest.mark.parametrize(
    ("user", "shown"), [("Jürgen", "Jürgen"), ("𠮷田", "𠮷田"), ("ü\u202e", r"ü\u202e"), (r"a \u00fc", r"a \\u00fc")]
)
def test_letters_are_shown_and_stored_names_keep_their_escapes(user, shown):
    subject = Subject((("user", user),))
    item = quota_item(Quota(subject, {}))
    assert str(subject.resource) == f'quota user="{shown}"'
    assert LISTED.columns[0].cell(item) == f'user="{shown}"'
    assert item["name"] == subject.resource.name == f"user={json.dumps(user)}"
