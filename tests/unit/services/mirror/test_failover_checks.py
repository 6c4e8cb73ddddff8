"""What a failover refuses or warns of: the choice of the mirror, schemas, untrimmed copies and connectors."""

import json
from collections import namedtuple
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in, fix_results, fixed_session, listed_topic

from logctl.admin.changes.consequence import Severity, warning
from logctl.admin.changes.operation import Plan, Step
from logctl.client.admin.configs import TopicSettings
from logctl.client.positions import Range
from logctl.client.service_records import customary_format
from logctl.client.service_topics import RecognisedTopic, TopicEvidence
from logctl.common.errors import AccessDenied, OperationFailed, UsageError
from logctl.services.connect.admin import replaced_topics
from logctl.services.mirror.admin import (
    account_schemas,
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
from logctl.services.mirror.model.service_selection import is_local_state, withheld_reason
from logctl.services.mirror.model.topic_records import StoredTopic

MIRROR = MirrorDefinition("dr", "old:9092", "old", "a", "b")
PLACE = ("orders", 0)
HEARTBEATS = AccountItem(AccountKind.TOPIC, "heartbeats", AccountReason.INTERNAL, is_selected=False)


def connector_consequences(session, source, mirror, copied):
    return replaced_topics.HOOK.consequences(session, service_effects._event(session, source, mirror, set(copied)))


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


@pytest.mark.parametrize("name", ["heartbeats", "__consumer_offsets", "_logctl_journal"])
def test_leave_refuses_an_internal_topic(name):
    account = SourceAccount((AccountItem(AccountKind.TOPIC, name, AccountReason.INTERNAL, is_selected=False),))
    with pytest.raises(OperationFailed):
        chosen_items(account, [f"topic:{name}"])


@pytest.mark.parametrize("label", ["topic:_missing", "group:heartbeats", "topic:*logctl*"])
def test_leave_refuses_a_value_that_names_nothing(label):
    with pytest.raises(OperationFailed):
        chosen_items(SourceAccount((HEARTBEATS,) if label.startswith("group") else ()), [label])


def test_leave_returns_the_item_that_it_names():
    orders = AccountItem(AccountKind.TOPIC, "orders", AccountReason.SERVICE_TOPIC)
    assert chosen_items(SourceAccount((orders, HEARTBEATS)), ["topic:orders"]) == {orders.key}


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


@pytest.mark.parametrize(
    ("topic", "is_local"), [("_logctl_sql_status", True), ("connect-configs", False), ("orders", False)]
)
def test_state_that_no_other_cluster_can_use_is_not_advised_to_be_copied(topic, is_local):
    reason = withheld_reason(RecognisedTopic(TopicEvidence.UNREADABLE, customary_format(topic), AccessDenied("no")))
    assert (is_local_state(topic), "--topic" not in reason) == (is_local, is_local)


@pytest.mark.parametrize(
    ("conflicts", "missing", "is_planned", "is_copied"),
    [([], [], False, True), (["s"], [], True, False), ([], ["s"], False, False), ([], ["s"], True, True)],
)
def test_a_registrys_topic_counts_as_copied_only_if_no_schema_stays_behind(
    monkeypatch, conflicts, missing, is_planned, is_copied
):
    plan = SimpleNamespace(
        conflicts=conflicts, missing=missing, has_unread_settings=False, settings=[], gaps=[], names={}
    )
    copied, session = SourceAccount((HEARTBEATS,)), fixed_session()
    fix_results(monkeypatch, account_schemas, SchemaCopier=SimpleNamespace(plan=lambda *_, **__: plan))
    fix_results(monkeypatch, account_schemas, with_copied_registry=copied)
    control = SimpleNamespace(phase=MirrorPhase(5))
    account = account_schemas.with_schemas(SourceAccount(()), session, session, MIRROR, control, is_planned=is_planned)
    assert bool(account.items) == is_copied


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
        pytest.param({"missing": [7], "copies_schemas": True}, 1, id="an id that is yet to be copied"),
        pytest.param({"different": [7], "copies_schemas": True}, 1, id="an excluded subject"),
        pytest.param({"different": [7], "urls": ("a", "a")}, 0, id="one registry"),
        pytest.param({"different": [7], "urls": ("a", None)}, 0, id="no registry on the target"),
        pytest.param({"different": [7], "urls": (None, "b")}, 0, id="no registry on the source"),
        pytest.param({"is_lost": True}, 1, id="ids that cannot be compared"),
        pytest.param({"is_lost": True, "urls": ("a", None)}, 0, id="a lost source and no registry"),
    ],
)
def test_other_doubts_about_schema_ids_only_warn(schema_warnings, site, count):
    assert [entry.refuses for entry in schema_warnings(**site)] == [False] * count


def test_schemas_that_no_mirror_copies_refuse_the_failover(schema_warnings):
    assert [(entry.kind, entry.refuses) for entry in schema_warnings(missing=[7])] == [("schemas-left-behind", True)]


# -- trims and tiers ---------------------------------------------------------------------------------------------------


@pytest.fixture
def copy_consequences(monkeypatch):
    """The source's topic starts at the copy's offset 10. `unexpired`: the copy's first offset within the retention."""

    def consequences(settings, first=4, unexpired=4, on_target=None, kept=(), topic="orders", is_lost=False):
        session, source, place = fixed_session(), object(), (topic, 0)
        values = {"cleanup.policy": "delete", "retention.ms": "-1"} | settings

        def topic_settings(cluster, names, _):
            found = values if cluster is source or is_lost else on_target or {}
            return dict.fromkeys(names, AccessDenied("no") if "denied" in found else TopicSettings(found, {}))

        monkeypatch.setattr(copy_effects, "topic_settings", topic_settings)
        fix_results(
            monkeypatch,
            copy_effects,
            failovers_in=[(None if is_lost else source, MIRROR, {topic})],
            last_seen_starts={place: 8},
            read_control=None,
            stored_topics={topic: StoredTopic(b"id", {}, source_firsts=(30,))},
            SourceStarts=SimpleNamespace(read=lambda *_: {place: 10}),
            read_bounds=({place: Range(first, 20)}, {}),
            read_positions={place: CopyPosition(b"", b"", 20, 20, target_only=UnmatchedRecords(*kept))},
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
        ({"retention.ms": "1000"}, {"unexpired": 0}, [Severity.WARNING]),
        ({}, {"unexpired": 10}, [Severity.WARNING]),
        ({}, {"topic": "app-repartition"}, []),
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


@pytest.mark.parametrize(("records", "has_copies"), [(4, False), (3, True)])
def test_the_saved_output_is_warned_of_copied_records_among_the_kept_ones(copy_consequences, records, has_copies):
    [found] = copy_consequences({}, kept=(6, 10, records))
    assert ("also holds copied records" in found.advice) == has_copies


def test_without_the_source_a_copy_is_trimmed_to_the_start_that_was_last_seen(copy_consequences):
    [found] = copy_consequences({}, is_lost=True)
    assert commands_in(found.advice) == ["topic trim orders:0 --before-offset 8"]
    assert copy_consequences({"denied": ""}, is_lost=True) == []


def test_unreadable_settings_hide_no_trim_and_no_missing_tier(copy_consequences):
    assert [entry.kind for entry in copy_consequences({"denied": ""})] == ["unknown"]
    [found] = copy_consequences({"remote.storage.enable": "true"}, first=10, on_target={"denied": ""})
    assert found.kind == "copies-not-tiered"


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
    fix_results(monkeypatch, service_effects, recognise_topics=roles)
    fix_results(monkeypatch, replaced_topics, registry_urls=["new"], repeat_consequences=[])
    fix_results(monkeypatch, service_effects, NewestValues=SimpleNamespace(values=values, catch_up=lambda *_: None))
    source = None if source_is_lost else fixed_session().cluster
    found = connector_consequences(fixed_session(), source, mirror, ["orders", *copied.split()])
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


@pytest.mark.parametrize(
    ("settings", "kinds"),
    [
        ({"topics.regex": "o.*"}, ["connector-group-left"]),
        ({"topics": "orders", "consumer.override.group.id": "own"}, []),
        ({"topic": "orders"}, ["connector-offsets-left"]),
    ],
)
def test_a_sink_needs_its_own_group_and_a_source_the_offset_topic(settings, kinds):
    event = SimpleNamespace(moves_group=lambda group: not group.startswith("connect-"))
    found = replaced_topics._uncopied_consequences({"one": settings}, event, ["offsets"])
    assert [entry.kind for entry in found] == kinds


def test_unrelated_connectors_get_no_warning():
    sinks = {"out": {"topics": "logs"}}
    assert list(replaced_topics.left_consequences(sinks, ["configs"], ["orders"])) == []


@pytest.mark.parametrize(
    ("copied", "is_lost", "expected"),
    [
        pytest.param([], False, {"connectors-left": ["in", "out"]}, id="found on the source"),
        pytest.param([], True, {}, id="the target's own workers"),
        pytest.param(["connect-configs"], False, CARRIED | {"connector-offsets-left": ["in"]}, id="a named topic"),
        pytest.param(["connect-configs"], True, CARRIED | LOST | {"repeated": ["in"]}, id="only sources repeat"),
    ],
)
def test_the_workers_topics_are_looked_for_on_the_source_or_else_among_the_copies(
    monkeypatch, copied, is_lost, expected
):
    def recognise_topics(_, names, __):
        roles = {"connect-configs": "config", "positions": "offset", "connect-status": "status"}
        found = {name: SimpleNamespace(format=SimpleNamespace(role=roles[name]), is_certain=True) for name in names}
        return found | {
            "unread": SimpleNamespace(format=SimpleNamespace(role="config"), is_certain=False),
            "plain": SimpleNamespace(format=None, is_certain=True),
        }

    monkeypatch.setattr(service_effects, "recognise_topics", recognise_topics)
    monkeypatch.setattr(
        replaced_topics, "repeat_consequences", lambda _, name, __: [warning("repeated", "", "", connectors=[name])]
    )
    values = {key: json.dumps(value).encode() for key, value in STORED.items()}
    fix_results(monkeypatch, replaced_topics, registry_urls=["new"])
    fix_results(monkeypatch, service_effects, NewestValues=SimpleNamespace(values=values, catch_up=lambda *_: None))
    listing = fixed_session(*map(listed_topic, ("connect-configs", "connect-status", "positions")))
    session, source = (listing, None) if is_lost else (fixed_session(), listing.cluster)
    mirror = MIRROR._replace(topics=("orders", "positions"))
    found = list(connector_consequences(session, source, mirror, ["orders", *copied]))
    assert {entry.kind: entry.fields["connectors"] for entry in found} == expected
    assert not any("connect-status" in entry.advice for entry in found)


@pytest.mark.parametrize(("topic", "is_withheld"), [("heartbeats", True), ("heartbeats", False)])
def test_the_heartbeats_that_the_opposite_mirror_writes_are_internal_unless_they_are_copied(topic, is_withheld):
    opposite = SimpleNamespace(definition=MIRROR, copies=(), failed_over_ms=None)
    found = RecognisedTopic(TopicEvidence.UNREADABLE, customary_format(topic), AccessDenied("no"))
    skipped = account_reading._skipped(MIRROR, [topic], [opposite], {topic: found} if is_withheld else {})
    assert skipped == ({topic: (AccountReason.INTERNAL, "")} if is_withheld else {})
