"""What a failover refuses or warns of: the choice of the mirror, schemas, untrimmed copies and connectors."""

import json
from collections import namedtuple
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in, fix_results, fixed_session

from logctl.admin.changes.consequence import Severity
from logctl.admin.changes.operation import Plan, Step
from logctl.client.admin.configs import TopicSettings
from logctl.client.positions import Range
from logctl.client.service_records import customary_format
from logctl.client.service_topics import RecognisedTopic, TopicEvidence
from logctl.common.errors import AccessDenied, OperationFailed, UsageError
from logctl.services.mirror.admin import (
    account_schemas,
    connector_effects,
    copy_effects,
    finding,
    record_schemas,
    service_effects,
    status,
)
from logctl.services.mirror.admin.catch_up import FailoverRefused
from logctl.services.mirror.admin.left_behind import chosen_items
from logctl.services.mirror.model import account_reading
from logctl.services.mirror.model.account import AccountItem, AccountKind, AccountReason, SourceAccount
from logctl.services.mirror.model.control import COMPLETE_KEY, MirrorPhase
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.progress import CopyPosition, UnmatchedRecords

MIRROR = MirrorDefinition("dr", "old:9092", "old", "a", "b")
PLACE = ("orders", 0)


@pytest.mark.parametrize(
    ("states", "chosen"),
    [
        ("complete open", "1"),
        ("open complete", "0"),
        ("open open", None),
        ("complete complete", None),
        ("denied open", None),
    ],
)
def test_a_mirror_needs_no_name_only_if_all_others_are_known_to_have_failed_over(monkeypatch, states, chosen):
    def read_control(_, name, __):
        if (state := states.split()[int(name)]) == "denied":
            raise AccessDenied("no")
        return SimpleNamespace(records=[COMPLETE_KEY] if state == "complete" else [])

    monkeypatch.setattr(finding, "read_control", read_control)
    fix_results(monkeypatch, finding, names_of_mirrors=["0", "1"])
    if chosen is None:
        with pytest.raises(UsageError):
            finding.mirror_name(fixed_session(), None)
    else:
        assert finding.mirror_name(fixed_session(), None) == chosen


@pytest.mark.parametrize(("is_lost", "source"), [(True, None), (False, "source")])
def test_a_failover_carries_the_topics_that_are_still_selected(monkeypatch, is_lost, source):
    definition = MIRROR._replace(excluded_topics=("logs",))
    fix_results(monkeypatch, service_effects, read_mirror=("dr", definition, None), stored_topics=["orders", "logs"])
    fix_results(monkeypatch, service_effects, kept_source=SimpleNamespace(cluster="source"))
    arguments = {"mirror": "dr", "source": None, "source_lost": is_lost}
    plan = Plan("", steps=tuple(Step(action, "", arguments) for action in ("mirror.stop", "mirror.move_groups")))
    assert list(service_effects.failovers_in(plan, fixed_session())) == [(source, definition, {"orders"})]


# -- the account -------------------------------------------------------------------------------------------------------


def test_leave_still_accepts_heartbeats_but_no_other_internal_topic():
    names = ("heartbeats", "__consumer_offsets")
    items = (AccountItem(AccountKind.TOPIC, name, AccountReason.INTERNAL, is_selected=False) for name in names)
    account = SourceAccount(tuple(items))
    assert chosen_items(account, ["topic:heartbeats"]) == set()
    with pytest.raises(OperationFailed):
        chosen_items(account, ["topic:__consumer_offsets"])


def test_access_that_no_failover_carries_counts_as_left_behind():
    kinds = (AccountKind.ACL, AccountKind.USER, AccountKind.QUOTA, AccountKind.TOPIC)
    reasons = (AccountReason.NOT_REQUESTED, AccountReason.AT_FAILOVER, AccountReason.INTERNAL, None)
    items = tuple(AccountItem(kind, "name", reason) for kind in kinds for reason in reasons)
    assert status._access_left_behind(SourceAccount(items)) == 3


@pytest.mark.parametrize(
    ("failed_over_ms", "is_denied", "unrelated", "stays"),
    [(5, False, [], True), (None, False, ["s"], False), (None, True, [], False), (None, True, ["s"], True)],
)
def test_a_missing_schema_is_lag_only_while_the_mirror_will_copy_it(
    monkeypatch, failed_over_ms, is_denied, unrelated, stays
):
    fix_results(monkeypatch, account_schemas, has_denied_extras=is_denied)
    plan = SimpleNamespace(missing=[SimpleNamespace(subject="s")], unrelated=unrelated)
    assert (
        account_schemas._stays_missing(plan, SimpleNamespace(phase=MirrorPhase(failed_over_ms), instances={})) == stays
    )


# -- schema ids --------------------------------------------------------------------------------------------------------

Use = namedtuple("Use", "topic id")


@pytest.fixture
def schema_warnings(monkeypatch):
    """The newest records have the id 7. `urls`: of the source's registry and of the target's."""

    def warnings(different=(), missing=(), urls=("a", "b"), copies_schemas=False, is_lost=False):
        reading, session = fixed_session(), fixed_session()
        reading.registry, session.registry = (url and SimpleNamespace(urls=[url]) for url in urls)
        unresolved = record_schemas.UnresolvedIds(dict.fromkeys(missing, "subject"), set(different))
        monkeypatch.setattr(record_schemas, "find_service", lambda side, _: side.registry)
        fix_results(
            monkeypatch,
            record_schemas,
            read_positions={},
            mirror_registries=(None, None),
            shared_ids_warnings=[],
            wanted_subjects=SimpleNamespace(warnings=[]),
            SchemaIdCheck=SimpleNamespace(suspects={7}, unresolved=lambda _: unresolved),
            _sample=({Use("orders", 7): None}, []),
            registry_of=SimpleNamespace(service=reading.registry),
        )
        mirror = SimpleNamespace(name="dr", definition=MIRROR._replace(copies_schemas=copies_schemas))
        return record_schemas.schema_warnings(session, None if is_lost else reading, mirror, {"orders"})

    return warnings


def test_records_that_the_targets_registry_would_decode_wrongly_refuse_the_failover(schema_warnings):
    with pytest.raises(FailoverRefused):
        schema_warnings(different=[7])


@pytest.mark.parametrize(
    ("site", "count"),
    [
        pytest.param({}, 0, id="equal schemas"),
        pytest.param({"missing": [7]}, 1, id="a missing id"),
        pytest.param({"different": [7], "copies_schemas": True}, 1, id="an excluded subject"),
        pytest.param({"different": [7], "urls": ("a", "a")}, 0, id="one registry"),
        pytest.param({"different": [7], "urls": ("a", None)}, 0, id="no registry on the target"),
        pytest.param({"different": [7], "urls": (None, "b")}, 0, id="no registry on the source"),
        pytest.param({"is_lost": True}, 1, id="ids that cannot be compared"),
        pytest.param({"is_lost": True, "urls": ("a", None)}, 0, id="a lost source and no registry"),
    ],
)
def test_other_doubts_about_schema_ids_only_warn(schema_warnings, site, count):
    assert len(schema_warnings(**site)) == count


# -- trims and tiers ---------------------------------------------------------------------------------------------------


@pytest.fixture
def copy_consequences(monkeypatch):
    """The source's topic starts at the copy's offset 10. `unexpired`: the copy's first offset within the retention."""

    def consequences(settings, first=4, unexpired=4, on_target=None, kept=()):
        session, source = fixed_session(), object()
        values = {"cleanup.policy": "delete", "retention.ms": "-1"} | settings

        def topic_settings(cluster, names, _):
            return dict.fromkeys(names, TopicSettings(values if cluster is source else on_target or {}, {}))

        monkeypatch.setattr(copy_effects, "topic_settings", topic_settings)
        fix_results(
            monkeypatch,
            copy_effects,
            failovers_in=[(source, MIRROR, {"orders"})],
            read_control=None,
            stored_topics={"orders": SimpleNamespace(target_id=b"id")},
            SourceStarts=SimpleNamespace(read=lambda *_: {PLACE: 10}),
            read_bounds=({PLACE: Range(first, 20)}, {}),
            read_positions={PLACE: CopyPosition(b"", b"", 20, 20, target_only=UnmatchedRecords(*kept))},
            spots_at=SimpleNamespace(found={PLACE: SimpleNamespace(offset=unexpired)}),
        )
        return list(copy_effects.failover_consequences(Plan(""), session))

    return consequences


@pytest.mark.parametrize(
    ("settings", "site", "severities"),
    [
        ({}, {}, [Severity.WARNING]),
        ({}, {"first": 10}, []),
        ({"retention.bytes": "0"}, {}, [Severity.NOTE]),
        ({"retention.ms": "1000"}, {"unexpired": 9}, [Severity.WARNING]),
        ({"retention.ms": "1000"}, {"unexpired": 10}, []),
        ({"retention.ms": "1000"}, {"unexpired": -1}, []),
    ],
)
def test_a_copy_is_to_be_trimmed_where_time_does_not_explain_the_sources_start(
    copy_consequences, settings, site, severities
):
    found = [(entry.severity, commands_in(entry.advice)) for entry in copy_consequences(settings, **site)]
    assert found == [(severity, ["topic trim orders:0 --before-offset 10"]) for severity in severities]


@pytest.mark.parametrize(("first", "command"), [(8, "record consume orders --offsets 0:8-10 "), (10, "topic trim ")])
def test_only_the_kept_records_that_the_trim_deletes_are_saved_first(copy_consequences, first, command):
    [found] = copy_consequences({}, kept=(first, 14, 14 - first))
    assert commands_in(found.advice)[0].startswith(command)


def test_a_copy_of_a_tiered_topic_gets_the_command_with_the_sources_limits(copy_consequences):
    tiered = {"remote.storage.enable": "true", "local.retention.ms": "5000"}
    [found] = copy_consequences(tiered, first=10)
    assert commands_in(found.advice) == ["tier enable orders --local-retention 5000ms"]
    assert copy_consequences(tiered, first=10, on_target=tiered) == []


# -- connectors --------------------------------------------------------------------------------------------------------

STORED = {
    b"connector-in": {"properties": {"topic": "orders"}},
    b"connector-out": {"payload": {"properties": {"topics": "orders", "value.converter.schema.registry.url": "new/"}}},
    b"connector-unrelated": {"properties": {"topics": "logs", "consumer.override.bootstrap.servers": "old"}},
    b"target-state-in": {"state": "STARTED"},
    b"target-state-unrelated": {"state": "PAUSED"},
}
CARRIED = {"connectors-start-with-worker": ["in", "out"], "connector-keeps-brokers": ["unrelated"]}
LOST = {"connector-offsets-stale": ["in"], "connectors-return-with-source": ["in", "out", "unrelated"]}


@pytest.mark.parametrize(
    ("copied", "mirror", "source_is_lost", "expected"),
    [
        ("configs offsets", MIRROR, False, CARRIED),
        ("configs offsets", MIRROR, True, CARRIED | LOST),
        ("configs", MIRROR, False, CARRIED | {"connector-offsets-left": ["in"]}),
        (
            "configs offsets",
            MIRROR._replace(excluded_groups=("connect-out",)),
            False,
            CARRIED | {"connector-group-left": ["out"]},
        ),
        ("configs offsets", MIRROR._replace(has_prefix=True), False, {"connectors-left": ["in", "out"]}),
        ("", MIRROR, False, {"connectors-left": ["in", "out"]}),
    ],
)
def test_each_connector_is_named_with_what_it_lacks_on_the_target(
    monkeypatch, copied, mirror, source_is_lost, expected
):
    roles = {
        f"{role}s": SimpleNamespace(format=SimpleNamespace(role=role), is_certain=True) for role in ("config", "offset")
    }
    values = {key: json.dumps(value).encode() for key, value in STORED.items()}
    fix_results(monkeypatch, connector_effects, recognise_topics=roles, registry_urls=["new"], repeat_consequences=[])
    fix_results(monkeypatch, connector_effects, NewestValues=SimpleNamespace(values=values, catch_up=lambda *_: None))
    source = None if source_is_lost else fixed_session().cluster
    found = connector_effects.connector_consequences(fixed_session(), source, mirror, ["orders", *copied.split()])
    assert {entry.kind: entry.fields["connectors"] for entry in found} == expected


@pytest.mark.parametrize(
    ("topic", "evidence", "reason"),
    [
        ("heartbeats", TopicEvidence.RECORDS, AccountReason.INTERNAL),
        ("heartbeats", TopicEvidence.UNREADABLE, AccountReason.SERVICE_TOPIC),
        ("connect-offsets", TopicEvidence.RECORDS, AccountReason.SERVICE_TOPIC),
    ],
)
def test_only_proven_heartbeats_stay_behind_without_a_decision(topic, evidence, reason):
    withheld = {topic: RecognisedTopic(evidence, customary_format(topic), AccessDenied("no"))}
    assert account_reading._skipped(MIRROR, [topic], [], withheld)[topic][0] is reason
