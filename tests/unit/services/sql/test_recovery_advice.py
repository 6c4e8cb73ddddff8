"""Which queries a failover, a repeated input or an erasure concerns, and which restart each of them is to get."""

from functools import partial
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import Raised, commands_in, fix_results, fixed_session, id_text, listed_topic
from support.fakes.sql_queries import definitions_of, mirror_of, query, restarts_in

from logctl.admin.changes.operation import Plan, Step
from logctl.admin.health.findings import FindingSeverity
from logctl.admin.restoring.replaced import ReplacedTopics
from logctl.common.errors import OperationFailed
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import is_followed
from logctl.services.sql.admin import erased_keys
from logctl.services.sql.admin.health import findings_of_queries
from logctl.services.sql.admin.queries import mirror_advice, reads, repeated_input, replaced_topics
from logctl.services.sql.admin.queries.recomputing import recovery_advice, writers_first
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC
from logctl.services.sql.model.input_history import InputHistory, result_changes
from logctl.services.sql.model.mirrored import origin_mirror, restart_start, waiting_problem
from logctl.services.sql.server.problems import restart_advice

COPY, TOTALS, PAIRS = query("sales", "billed"), query("sales", "TOTALS"), query("sales billed", "pairs")
MIRROR = MirrorDefinition("dr", "old:9092", "old", "a", "b")
ALL_TOPICS = {DEFINITIONS_TOPIC, "sales", "billed", "TOTALS", "pairs"}


@pytest.mark.parametrize(
    ("failed", "has_offsets", "has_state", "start"),
    [
        (TOTALS, True, True, "state"),
        (TOTALS, False, True, "earliest"),
        (TOTALS, True, False, "earliest"),
        (COPY, True, False, "committed"),
        (COPY, False, False, "latest"),
        (PAIRS, True, False, "state"),
        (PAIRS._replace(engine="flink"), True, False, "latest"),
        (COPY._replace(engine="flink"), True, False, "latest"),
    ],
)
def test_the_advised_start_doubles_no_result(failed, has_offsets, has_state, start):
    assert restart_start(failed, has_moved_offsets=has_offsets, has_state=has_state) == start


def test_the_origin_of_an_input_is_the_newest_mirror_of_the_querys_own_topic():
    old, new, running = mirror_of("sales", 1), mirror_of("sales", 2), mirror_of("sales")
    assert origin_mirror(COPY, "sales", [old, new, mirror_of("sales", 3, source_id=2)]) is new
    assert origin_mirror(COPY, "sales", [old, running, new]) is running


@pytest.mark.parametrize(
    ("inputs", "topic", "history", "changes"),
    [
        ("sales", "sales", InputHistory("compact", (0,), id_text(1)), 1),
        ("sales SHOPS", "SHOPS", InputHistory(), 1),
        ("sales SHOPS", "SHOPS", InputHistory("delete", (0,), id_text(1)), 0),
        ("SHOPS", "SHOPS", InputHistory("compact", (5,), id_text(1)), 0),
        ("SHOPS", "SHOPS", InputHistory("compact,delete", (5,), id_text(1)), 1),
    ],
)
def test_compaction_changes_only_results_that_come_from_a_stream(inputs, topic, history, changes):
    reader = query(inputs, "out")
    assert len(list(result_changes(reader, {topic: history}, reader))) == changes


@pytest.mark.parametrize(
    ("failed", "first_offset", "start", "first_advised"),
    [
        (COPY, 0, "committed", "earliest"),
        (COPY, 3, "committed", "committed"),
        (TOTALS, 0, "state", "state"),
        (TOTALS, 3, "latest", "earliest"),
    ],
)
def test_keeping_the_results_comes_first_where_computing_them_again_loses_some(
    failed, first_offset, start, first_advised
):
    histories = {"sales": InputHistory("delete", (first_offset,), id_text(1))}
    restarts = restarts_in(recovery_advice([failed], [failed], histories, {failed.id: start}, "now"))
    assert (restarts[0][1], {found for _, found in restarts}) == (first_advised, {start, "earliest"})


@pytest.mark.parametrize(("inputs", "start"), [("sales", "earliest"), ("sales SHOPS", "committed")])
def test_the_service_advises_a_join_with_a_table_to_keep_its_results(inputs, start):
    assert restarts_in(restart_advice(query(inputs, "out")))[0][1] == start


def test_writers_come_before_their_readers():
    assert writers_first([PAIRS, COPY]) == [COPY, PAIRS]


# -- a failover's preview ----------------------------------------------------------------------------------------------


@pytest.fixture
def preview(monkeypatch):
    """Returns the consequences by kind. The target's topics have other ids than the source's."""

    def consequences(
        queries,
        *,
        own=(),
        copied=ALL_TOPICS,
        mirror=MIRROR,
        is_lost=False,
        has_state=False,
        offset=0,
        copies=None,
        histories=None,
    ):
        session = fixed_session(*(listed_topic(name, 2) for name in ALL_TOPICS))
        on_target = definitions_of(*own, *(queries if DEFINITIONS_TOPIC in copied else ()))
        monkeypatch.setattr(
            replaced_topics,
            "read_definitions",
            lambda cluster, _: on_target if cluster is session.cluster else definitions_of(*queries),
        )
        positions = {entry.id: [SimpleNamespace(topic="sales", partition=0, offset=offset)] for entry in own}
        event = failover_event(mirror, copied, None if is_lost else object())
        fix_results(
            monkeypatch,
            replaced_topics,
            has_saved_state=has_state,
            input_histories=histories or {},
            query_positions=positions,
        )
        fix_results(monkeypatch, replaced_topics, local_copies=copies or [mirror_of(" ".join(copied))])
        fix_results(monkeypatch, mirror_advice, input_histories={})
        return {entry.kind: entry for entry in replaced_topics.HOOK.consequences(session, event)}

    return consequences


def failover_event(mirror, copied, source):
    names, moves = {name: mirror.target_topic(name) for name in copied}, partial(is_followed, mirror)
    return ReplacedTopics(names, {}, None, moves, source is not None, mirror=mirror.name, source=source)


def named(consequences):
    return {kind: entry.fields["queries"] for kind, entry in consequences.items()}


def test_carried_queries_get_their_restarts_and_the_cost_of_a_missing_state(preview):
    found = preview([query("billed", "pairs"), COPY, TOTALS, query("other", "unconcerned")])
    restarts = restarts_in(found.pop("sql-restart-needed").advice)
    assert restarts == [(COPY.id, "committed"), ("Q_pairs", "committed"), (TOTALS.id, "earliest")]
    assert named(found) == {"sql-tables-recomputed": [TOTALS.id]}


def test_a_join_of_streams_without_offsets_leaves_its_state_behind(preview):
    found = preview([PAIRS], mirror=MIRROR._replace(excluded_groups=("*",)))
    assert named(found)["sql-join-state-left"] == [PAIRS.id]
    assert "sql-tables-recomputed" not in found


@pytest.mark.parametrize(("first", "saves"), [(0, False), (3, True)])
def test_a_table_that_would_lose_rows_is_to_be_saved_before_its_restart(preview, first, saves):
    found = preview([TOTALS], histories={"sales": InputHistory("delete", (first,), id_text(1))})
    assert bool(commands_in(found["sql-tables-recomputed"].advice)) == saves


def test_a_saved_state_is_kept_only_with_the_groups_offsets(preview):
    [kept] = preview([TOTALS], has_state=True).values()
    assert restarts_in(kept.advice) == [(TOTALS.id, "state")]
    found = preview([TOTALS], has_state=True, mirror=MIRROR._replace(excluded_groups=("*",)))
    assert restarts_in(found["sql-restart-needed"].advice) == [(TOTALS.id, "earliest")]


@pytest.mark.parametrize(
    ("site", "kinds"),
    [
        ({"copied": {"sales", "billed"}}, ["sql-queries-left"]),
        ({"mirror": MIRROR._replace(has_prefix=True)}, ["sql-queries-left"]),
        ({"copied": ALL_TOPICS - {"billed"}}, ["sql-topics-left-out", "sql-restart-needed"]),
        ({"is_lost": True}, ["sql-inconsistent-results"]),
        ({"copied": {"other"}}, []),
    ],
)
def test_a_query_that_cannot_simply_move_is_named(preview, site, kinds):
    assert named(preview([COPY], **site)) == {kind: [COPY.id] for kind in kinds}


@pytest.mark.parametrize(("offset", "kinds"), [(9, ["sql-results-copied"]), (10, [])])
def test_a_query_of_the_target_must_skip_input_whose_results_were_copied(preview, offset, kinds):
    own = COPY._replace(id="OWN", topic_ids={"sales": id_text(2)}, created_ms=5)
    found = preview([COPY], own=[own], copied={"sales", "billed"}, offset=offset)
    assert named(found) == {kind: ["OWN"] for kind in kinds}
    assert all(restarts_in(entry.advice) == [("OWN", "latest")] for entry in found.values())


@pytest.mark.parametrize(("name", "start"), [("dr", "earliest"), ("another", "state")])
def test_a_table_is_computed_again_if_this_mirror_has_kept_records_of_its_input(preview, name, start):
    copy = mirror_of("sales").topics["sales"]._replace(kept_records=3)
    found = preview([TOTALS], has_state=True, copies=[mirror_of("")._replace(mirror=name, topics={"sales": copy})])
    assert restarts_in(found["sql-restart-needed"].advice) == [(TOTALS.id, start)]


def test_only_the_query_with_an_uncopied_input_is_named_as_lacking_it(preview):
    found = named(preview([COPY, query("sales other", "pairs")]))
    assert found["sql-topics-left-out"] == ["Q_pairs"]


@pytest.mark.parametrize("is_lost", [False, True])
def test_a_query_that_already_runs_on_the_target_needs_no_restart(preview, is_lost):
    own = COPY._replace(topic_ids={"sales": id_text(2)})
    assert preview([own], own=[own], offset=10, is_lost=is_lost) == {}


def test_a_query_with_one_foreign_input_does_not_belong_to_the_target(preview):
    mixed = PAIRS._replace(topic_ids={"sales": id_text(2), "billed": id_text(1)})
    assert named(preview([mixed])) == {"sql-restart-needed": [PAIRS.id]}


def test_each_query_of_the_target_is_judged_by_this_mirror_alone(preview):
    own = [COPY._replace(id=f"OWN{ms}", topic_ids={"sales": id_text(2)}, created_ms=ms) for ms in (5, 9)]
    site = {"own": own, "copied": {"sales", "billed"}}
    assert named(preview([], **site)) == {"sql-results-copied": ["OWN9"]}  # the last of both warnings
    assert preview([], copies=[mirror_of("sales billed")._replace(mirror="another")], **site) == {}


# -- the state of a query on a mirror's target -------------------------------------------------------------------------

COMPETITOR = mirror_of("sales billed", source_id=3)


@pytest.mark.parametrize(
    ("state", "problem", "topic_id", "mirrors", "awaited", "restarts"),
    [
        pytest.param("failed", None, 2, [mirror_of("sales")], "dr", [], id="before the failover"),
        pytest.param("failed", None, 2, [mirror_of(DEFINITIONS_TOPIC)], "dr", [], id="only definitions are copied"),
        pytest.param("failed", None, 1, [mirror_of(DEFINITIONS_TOPIC)], None, [], id="a query of this cluster"),
        pytest.param("failed", None, 2, [mirror_of("sales", 9)], None, ["committed"], id="after the failover"),
        pytest.param("failed", None, 2, [mirror_of("sales", 9, True)], None, ["earliest", "latest"], id="source lost"),
        pytest.param("running", None, 2, [mirror_of("sales")], None, [], id="running"),
        pytest.param("waiting", waiting_problem(COPY, COMPETITOR), 1, [COMPETITOR], "dr", [], id="results are copied"),
        pytest.param("unassigned", None, 1, [COMPETITOR], "dr", [], id="without a service"),
        pytest.param(
            "unassigned", None, 1, [mirror_of("sales billed", 9, source_id=3)], None, [], id="an ended mirror"
        ),
        pytest.param("failed", "another cause", 1, [COMPETITOR], None, [], id="another failure is not excused"),
        pytest.param("failed", None, 2, Raised(OperationFailed("unreadable")), None, [], id="unreadable mirrors"),
    ],
)
def test_only_a_query_that_a_mirror_holds_up_awaits_the_failover(
    monkeypatch, state, problem, topic_id, mirrors, awaited, restarts
):
    fix_results(monkeypatch, mirror_advice, local_copies=mirrors, read_definitions=definitions_of(COPY))
    fix_results(monkeypatch, mirror_advice, has_saved_state=False, input_histories={})
    before = {COPY.id: reads.QueryCondition(state, problem)}
    [after] = (
        before | reads._mirror_conditions(fixed_session(listed_topic("sales", topic_id)), [COPY], before)
    ).values()
    assert (after.awaited_mirror, [start for _, start in restarts_in(after.advice or "")]) == (awaited, restarts)


def test_the_remedy_after_a_loss_covers_the_queries_of_that_source_alone(monkeypatch):
    queries = query("sales local", "pairs"), query("moved", "billed"), query("local", "own")
    mirrors = [mirror_of("sales", 9, True), mirror_of("moved", 9)._replace(mirror="another")]
    fix_results(monkeypatch, mirror_advice, local_copies=mirrors, read_definitions=definitions_of(*queries))
    fix_results(monkeypatch, mirror_advice, input_histories={})
    advice = mirror_advice.MirroredQueries(fixed_session(), queries).copied(queries[0]).advice
    assert {name for name, _ in restarts_in(advice)} == {"Q_pairs"}


def test_health_only_notes_a_query_that_awaits_a_failover():
    failed = reads.QueryCondition("failed", "a problem")
    [note] = findings_of_queries([(COPY, failed._replace(awaited_mirror="dr"))], 10**9)
    [problem] = findings_of_queries([(COPY, failed)], 10**9)
    assert note.severity is FindingSeverity.INFO is not problem.severity


# -- repeated and erased input -----------------------------------------------------------------------------------------

CHAIN = definitions_of(query("billed", "mailed"), COPY, query("SHOPS", "NAMES"))


def plan_with(**arguments):
    return Plan("", steps=(Step("", "", arguments),))


@pytest.mark.parametrize(("topics", "ids"), [(["sales", "unread"], [[COPY.id]]), (["SHOPS"], []), ([], [[COPY.id]])])
def test_only_the_readers_of_a_stream_count_repeated_records_twice(monkeypatch, topics, ids):
    fix_results(monkeypatch, repeated_input, read_definitions=CHAIN)
    found = repeated_input.repeat_consequences(plan_with(name="in", topics=topics), fixed_session())
    assert [entry.fields["queries"] for entry in found if entry.kind == "sql-input-repeated"] == ids


def test_a_table_keeps_the_rows_that_a_new_snapshot_lacks_until_its_input_is_trimmed(monkeypatch):
    fix_results(monkeypatch, repeated_input, read_definitions=CHAIN)
    [found] = repeated_input.repeat_consequences(plan_with(name="in", topics=["SHOPS"]), fixed_session())
    assert (found.kind, found.fields["queries"]) == ("sql-deleted-rows-stay", ["Q_NAMES"])
    assert "topic trim SHOPS --to-latest" in commands_in(found.advice)


def test_the_repeated_input_is_trimmed_with_the_results_and_no_unread_topic_is(monkeypatch):
    fix_results(monkeypatch, repeated_input, read_definitions=CHAIN)
    [found] = repeated_input.repeat_consequences(plan_with(name="in", topics=["sales", "unread"]), fixed_session())
    trims = [command.split()[2] for command in commands_in(found.advice) if command.startswith("topic trim")]
    assert trims == ["sales", "billed", "mailed"]


def test_an_erased_value_is_followed_through_the_results_of_queries(monkeypatch):
    fix_results(monkeypatch, erased_keys, read_definitions=CHAIN)
    found = erased_keys.queries_of_erased_key(plan_with(topic="sales"), fixed_session())
    assert [entry.fields["topic"] for entry in found] == ["billed", "mailed"]


@pytest.mark.parametrize(("has_state", "starts"), [(True, ["state", "earliest"]), (False, ["earliest"])])
def test_the_service_advises_a_table_no_restart_that_resets_its_totals(has_state, starts):
    advice = restart_advice(query("sales", "TOTALS"), has_state=has_state)
    assert [start for _, start in restarts_in(advice)] == starts


def test_a_join_keeps_the_deleted_rows_of_one_of_its_inputs(monkeypatch):
    fix_results(monkeypatch, repeated_input, read_definitions=definitions_of(query("SHOPS TOWNS", "NAMES")))
    [found] = repeated_input.repeat_consequences(plan_with(name="in", topics=["SHOPS"]), fixed_session())
    assert (found.kind, found.fields["topics"]) == ("sql-deleted-rows-stay", ["SHOPS"])


def test_deleted_rows_concern_only_tables_and_the_topics_that_they_read(monkeypatch):
    queries = query("SHOPS", "NAMES"), query("TOWNS", "PLACES"), query("sales SHOPS", "billed")
    fix_results(monkeypatch, repeated_input, read_definitions=definitions_of(*queries))
    plan = plan_with(name="in", topics=["SHOPS", "TOWNS", "unread"])
    [found] = repeated_input.repeat_consequences(plan, fixed_session())
    assert (found.fields["queries"], found.fields["topics"]) == (["Q_NAMES", "Q_PLACES"], ["SHOPS", "TOWNS"])


def test_a_table_that_counts_a_repeated_stream_gets_one_warning(monkeypatch):
    fix_results(monkeypatch, repeated_input, read_definitions=definitions_of(TOTALS))
    found = repeated_input.repeat_consequences(plan_with(name="in", topics=["sales"]), fixed_session())
    assert [entry.kind for entry in found] == ["sql-input-repeated"]
