"""What a restore checks before it writes, in which order it writes, and what it advises."""

import re
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in, fix_results, fixed_session, id_text, listed_topic
from support.fakes.sql_queries import definitions_of, query, restarts_in

from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.restoring.replaced import ReplacedTopics
from logctl.client.names import RULES_TOPIC
from logctl.common.errors import AccessDenied, UsageError
from logctl.services.backup.admin import (
    restore,
    restore_advice,
    restore_groups,
    restore_room,
    restore_settings,
    restore_topic,
    service_topics,
)
from logctl.services.backup.admin.location import StoreOptions
from logctl.services.sql.admin.queries import replaced_topics
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC

COPY, TOTALS = query("sales", "billed"), query("sales", "TOTALS", id="CTAS_TOTALS")
CHECKPOINT = '{"step": 9, "changelog": ["id", 0, [40, 3, "digest"], null]}'


def with_stores(variable, of_context):
    settings = ConnectionSettings((), context=SimpleNamespace(name="c", backup_store=of_context), named_store=variable)
    return SimpleNamespace(target=ClusterTarget(), connection_settings=settings)


@pytest.mark.parametrize(
    ("option", "variable", "url", "is_printed"),
    [
        ("s3://o", "s3://v", "s3://o", True),
        ("s3://o", "", "s3://o", True),
        (None, "s3://v", "s3://v", True),
        (None, None, "s3://c", False),
    ],
)
def test_the_option_wins_over_the_variable_and_only_the_contexts_store_goes_unnamed(option, variable, url, is_printed):
    session = with_stores(variable, "s3://c")
    location = StoreOptions(option).locate(session)
    assert (location["url"], "store" in restore_advice.store_arguments(session, location)) == (url, is_printed)


@pytest.mark.parametrize(("variable", "of_context"), [("", "s3://c"), (" ", "s3://c"), (None, None)])
def test_an_empty_variable_names_no_store(variable, of_context):
    with pytest.raises(UsageError):
        StoreOptions().locate(with_stores(variable, of_context))


@pytest.fixture
def topic_plans(monkeypatch):
    """Plans topics of 50 bytes each. `volumes`: the broker and the free bytes of each directory on each volume."""

    def planned(bases, volumes):
        groups = [[SimpleNamespace(broker=broker, usable_bytes=free) for broker, free in one] for one in volumes]
        fix_results(monkeypatch, restore_room, reported_log_dirs=[], by_file_system=groups)
        planner = SimpleNamespace(saved={"service": None}, needed_bytes=50, plan=lambda *_: Plan(""))
        fix_results(monkeypatch, restore, TopicPlanner=planner)
        fix_results(monkeypatch, restore.RestoreRequest, _digest="")
        request = restore.RestoreRequest(StoreOptions("s3://o"), *[()] * 10)
        sources = [{"topic": name, "base": base} for name, base in bases.items()]
        warnings = []
        plans, _ = request._topic_plans(fixed_session(brokers={1: None, 2: None}), None, sources, warnings)
        return plans, warnings

    return planned


@pytest.mark.parametrize(
    ("volumes", "refuses"),
    [
        pytest.param([[(1, 50)], [(2, 50)]], False, id="just fits"),
        pytest.param([[(1, 50)], [(2, 49)]], True, id="a byte short"),
        pytest.param([[(1, 60), (2, 60)]], True, id="a shared volume counts once"),
        pytest.param([[(1, 1)]], False, id="a broker reports nothing"),
    ],
)
def test_a_restore_that_may_fill_the_disks_is_refused(topic_plans, volumes, refuses):
    _, warnings = topic_plans({"a": "1", "b": "1"}, volumes)
    assert [entry.kind for entry in warnings if entry.refuses] == ["restore-fills-disks"] * refuses


def test_a_changelog_is_restored_after_the_definitions(topic_plans):
    plans, _ = topic_plans({TOTALS.changelog_topic: "1", DEFINITIONS_TOPIC: "3", "sales": "2"}, [])
    assert list(plans) == ["sales", DEFINITIONS_TOPIC, TOTALS.changelog_topic]


def test_a_restore_needs_the_write_right_unless_it_previews_or_continues(monkeypatch):
    def check(operations, *, is_read_only=False, is_unfinished=False):
        fix_results(monkeypatch, restore_topic, topic_operations={"orders": operations}, is_unfinished=is_unfinished)
        session = fixed_session(is_read_only=is_read_only, client=SimpleNamespace(principal="User:ann"))
        planner = SimpleNamespace(_session=session, _name="orders", _existing=listed_topic("orders"), _ledger=None)
        restore_topic.TopicPlanner._check_write_right(planner)

    read, write = 1 << 3, 1 << 4
    check(write)
    check(read, is_read_only=True)
    check(read, is_unfinished=True)
    with pytest.raises(AccessDenied):
        check(read)


def test_a_querys_checkpoint_is_restored_where_other_commit_metadata_is_dropped(monkeypatch):
    committed = {}
    fix_results(monkeypatch, restore_groups, keep_going=None, _refusals=[])
    monkeypatch.setattr(restore_groups, "_commit", lambda _, __, wanted, ___: committed.update(wanted) or {})
    saved = {name: {"type": "classic", "offsets": [(0, 5, "text")]} for name in (TOTALS.group_id, "app")}
    partition = SimpleNamespace(keeps_distances=lambda _: False, new_offset=lambda _: 3)
    restore_groups.move_groups(None, listed_topic("sales"), saved, [partition], overwrites=True, is_new=False)
    assert {name: offsets["sales", 0].metadata for name, offsets in committed.items()} == {
        TOTALS.group_id: "text",
        "app": "",
    }


@pytest.mark.parametrize(
    ("sentence", "is_shown"),
    [("topic orders: lost", True), ("topic orders2 was deleted", False), ("schemas failed", True)],
)
def test_a_points_problems_are_shown_unless_they_are_about_another_topic(sentence, is_shown):
    assert restore._may_concern(sentence, "orders") == is_shown


def saved_topic(reader, *, records=1, metadata=None):
    extents = [{"first_offset": 0, "records": records}] * records
    groups = {} if metadata is None else {reader.group_id: {"offsets": [(0, 1, metadata)]}}
    return {"id": id_text(1), "effective": {}, "groups": groups, "partitions": [{"extents": extents, "end_offset": 0}]}


def query_warnings(saved, groups):
    restored = {name: service_topics._restored(topic, groups) for name, topic in saved.items()}
    event = ReplacedTopics({name: name for name in saved}, {}, None, groups.__contains__, False, restored=restored)
    return list(replaced_topics.HOOK.consequences(fixed_session(), event))


@pytest.mark.parametrize(
    ("reader", "sales", "sets_offsets", "filled", "start"),
    [
        pytest.param(COPY, {"metadata": ""}, True, ["billed"], "committed", id="with offsets"),
        pytest.param(COPY, {"metadata": ""}, False, ["billed"], "latest", id="--no-groups"),
        pytest.param(COPY, {}, True, ["billed"], "latest", id="no saved offsets"),
        pytest.param(COPY, {}, True, [], "committed", id="no results to double"),
        pytest.param(COPY, {"records": 0}, True, ["billed"], "committed", id="no input to repeat"),
        pytest.param(TOTALS, {"metadata": CHECKPOINT}, True, [TOTALS.changelog_topic], "state", id="with a state"),
        pytest.param(TOTALS, {"metadata": CHECKPOINT}, True, [], "earliest", id="no changelog"),
        pytest.param(TOTALS, {"metadata": ""}, True, [TOTALS.changelog_topic], "earliest", id="no checkpoint"),
    ],
)
def test_a_query_on_a_restored_topic_is_advised_a_start_that_doubles_nothing(
    monkeypatch, reader, sales, sets_offsets, filled, start
):
    existing = {name: listed_topic(name) for name in filled}
    fix_results(monkeypatch, replaced_topics, read_definitions=definitions_of(reader), topics_of=(existing, {}))
    fix_results(monkeypatch, replaced_topics, record_ranges=[(0, 1)], input_histories={})
    [warning] = query_warnings({"sales": saved_topic(reader, **sales)}, [reader.group_id] * sets_offsets)
    assert set(restarts_in(warning.advice)) == {(reader.id, start), (reader.id, "earliest")}


@pytest.mark.parametrize(
    ("is_logctl", "is_standard", "final", "covered"),
    [
        (False, True, {}, {"max.message.bytes": "1000", "compression.type": "producer"}),
        (False, True, {"compression.type": "lz4"}, {"max.message.bytes": "1000"}),
        (True, True, {}, {}),
        (False, False, {}, {}),
    ],
)
def test_a_restore_on_apache_kafka_overwrites_the_seal_of_a_deleted_topic(
    monkeypatch, is_logctl, is_standard, final, covered
):
    defaults = {"max.message.bytes": "1000", "compression.type": "producer"}
    fix_results(monkeypatch, restore_settings, may_validate=True, honour_closed_topics=is_logctl, _change_denial=None)
    fix_results(monkeypatch, restore_settings, description_of=SimpleNamespace(is_standard=is_standard))
    fix_results(monkeypatch, restore_settings, record_facts=None, needed_settings={}, margin_settings={})
    fix_results(monkeypatch, restore_settings.SettingsChoice, _read_defaults=defaults, _refusal=None)
    choice = restore_settings.SettingsChoice(fixed_session(), {"name": "t"}, None)
    assert choice.interim(None, None, final, trims=False) == covered


@pytest.fixture
def advised_starts(monkeypatch):
    """Returns the starts for a query, besides earliest. `existing`: by topic, its id; `held`: each topic's ranges."""

    def starts(reader, restored, existing, held=((0, 0), (0, 1)), committed=(), has_state=False):
        listed = {name: listed_topic(name, number) for name, number in existing.items()}
        fix_results(
            monkeypatch,
            replaced_topics,
            _saved_queries=[reader],
            read_definitions=definitions_of(reader),
            topics_of=(listed, {}),
            record_ranges=held,
            input_histories={},
            committed_offsets={reader.id: {(name, 0): 1 for name in committed}},
            has_saved_state=has_state,
        )
        warnings = query_warnings(restored, [reader.group_id])
        return {start for _, start in restarts_in(warnings[0].advice)} - {"earliest"} if warnings else None

    return starts


DEFINED = {DEFINITIONS_TOPIC: saved_topic(COPY)}


@pytest.mark.parametrize(
    ("restored", "sales_id", "site", "starts"),
    [
        pytest.param(DEFINED, 1, {}, None, id="the input is the original"),
        pytest.param({"other": saved_topic(COPY)}, 2, {}, None, id="an unrelated restore"),
        pytest.param(DEFINED, 2, {"committed": ["sales", "other"]}, {"committed"}, id="restored earlier with offsets"),
        pytest.param(DEFINED, 2, {"committed": ["other"]}, {"latest"}, id="restored earlier without offsets"),
        pytest.param(DEFINED, 2, {"held": [(3, 3)]}, {"committed"}, id="all records have expired"),
    ],
)
def test_restored_definitions_fail_on_inputs_with_other_ids(advised_starts, restored, sales_id, site, starts):
    assert advised_starts(COPY, restored, {"sales": sales_id, "billed": 1}, **site) == starts


def test_a_joined_table_needs_no_offsets(advised_starts):
    join = query("sales SHOPS", "billed")
    assert advised_starts(join, {"SHOPS": saved_topic(join)}, {"sales": 1, "billed": 1}) == {"committed"}


def test_a_state_is_advised_only_if_all_inputs_go_back_to_its_checkpoint(advised_starts):
    join = query("a b", "TOTALS")
    with_checkpoint, existing = saved_topic(join, metadata=CHECKPOINT), {join.changelog_topic: 1, "a": 1, "b": 1}
    with_checkpoint["groups"][join.group_id]["offsets"].append((1, 1, ""))
    assert advised_starts(join, {"a": with_checkpoint, "b": saved_topic(join, metadata="")}, existing) == {"state"}
    assert advised_starts(join, {"a": with_checkpoint}, existing) == set()
    assert advised_starts(join, {"a": saved_topic(join), "b": with_checkpoint}, existing) == set()
    assert advised_starts(join, {"b": saved_topic(join)}, existing | {"a": 2}, has_state=True) == {"state"}


def test_a_saved_partition_begins_at_its_oldest_extent():
    topic = saved_topic(COPY) | {
        "partitions": [{"extents": [{"first_offset": 2}, {"first_offset": 7}], "end_offset": 9}]
    }
    assert service_topics._restored(topic, ()).first_offsets == (2,)


@pytest.mark.parametrize(
    ("declared", "options"),
    [
        (None, []),
        ({"partitions": "3", "retention.ms": "5"}, []),
        ({"partitions": "4"}, [None]),
        (
            {"retention.ms": "6", "cleanup.policy": "compact"},
            ["--config retention.ms=6 --config cleanup.policy=compact"],
        ),
    ],
)
def test_a_restore_warns_where_a_state_file_declares_more_partitions_or_other_settings(monkeypatch, declared, options):
    entry = declared and SimpleNamespace(owner="team", values=declared, declared=list(declared))
    fix_results(monkeypatch, restore_advice, read_owners=SimpleNamespace(of=lambda _: entry))
    warnings = restore_advice.state_file_warnings(None, "orders", {"retention.ms": "5"}, 3)
    assert [(found := re.search("--config [^,]*", warning.message)) and found[0] for warning in warnings] == options


def test_only_the_settings_that_change_are_named_for_a_restore_in_place():
    topic = SimpleNamespace(name="orders", partitions=[0], replication_factor=1, configs={"retention.ms": "5"})
    saved, final = {"partitions": [0], "replication_factor": 2, "configs": {}}, {"retention.ms": "5", "segment.ms": "9"}
    [gained] = restore_advice.in_place_warnings(topic, saved, final)
    factor = restore_advice.fewer_replicas(topic, saved)
    assert commands_in(factor.advice) == ["topic alter orders --replication-factor 2"]
    assert gained.fields["gained"] == ["segment.ms=9"]


@pytest.mark.parametrize(
    ("name", "base", "following", "count"),
    [
        (RULES_TOPIC, "p1", None, 1),
        (RULES_TOPIC, None, "p1", 1),
        (RULES_TOPIC, "p2", None, 0),
        ("orders", "p1", None, 0),
    ],
)
def test_the_restored_rules_of_another_cluster_are_said_to_be_inactive(name, base, following, count):
    points = [{"id": "p1", "cluster_id": "lost"}, {"id": "p2", "cluster_id": "here"}]
    planner = SimpleNamespace(
        _name=name,
        _source={"base": base, "following": following},
        _store=SimpleNamespace(points=lambda: (points, {})),
        _session=fixed_session(),
    )
    assert len(list(restore_topic.TopicPlanner._rules_warnings(planner))) == count
