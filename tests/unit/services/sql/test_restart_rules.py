"""Where a restarted query continues, and when it takes the state of its predecessor over."""

import json
import re
from functools import reduce
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in, fix_results, fixed_session, id_text, listed_topic, setting
from support.fakes.sql_queries import definitions_of, mirror_of, query
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_oracle import OracleEvent

from logctl.admin.changes.operation import Plan
from logctl.client.deadline import Deadline
from logctl.client.positions import Range
from logctl.common.errors import AccessDenied, OperationFailed, UsageError
from logctl.common.releases import OldPeer
from logctl.services.sql.admin.definitions import control, new_queries, state_transfer, store
from logctl.services.sql.admin.queries import mirror_advice, positions
from logctl.services.sql.model.continuous.changelog import ChangelogSpan
from logctl.services.sql.model.continuous.pipeline import QueryPipeline
from logctl.services.sql.model.definitions import (
    DEFINITIONS_TOPIC,
    InheritedState,
    ReplayedState,
    query_document,
    query_from,
)
from logctl.services.sql.model.input_history import InputHistory
from logctl.services.sql.model.saved_state import digest_seed, next_digest
from logctl.services.sql.model.status import QueryStatus, status_record
from logctl.services.sql.server import changelog_topic, query_run, supervisor
from logctl.services.sql.server.changelog_topic import ChangelogTopic
from logctl.services.sql.server.checkpoint import QueryCheckpoint
from logctl.services.sql.server.problems import StateLost
from logctl.services.sql.server.query_run import QueryRun
from logctl.wire import errors

COPY, TOTALS, JOIN = query("sales", "billed"), query("sales", "TOTALS"), query("sales SHOPS", "TOTALS")
CHECKPOINT = '{"step": 9, "changelog": ["id", 0, [40, 3, "digest"], null]}'
MOVED = {entry.group_id: {("sales", 0): 7} for entry in (COPY, TOTALS)}


@pytest.fixture
def restart(monkeypatch):
    """Plans a restart on topics with the offsets 2 to 10. `replaced`: the topics that have another id now."""

    def planned(
        old,
        start,
        *,
        committed=7,
        replaced=(),
        mirrors=(),
        checkpoint=CHECKPOINT,
        changelog_on=("here",),
        statuses=(),
    ):
        topics = {name: listed_topic(name, 2 if name in replaced else 1) for _, name in old.topic_rights}
        offsets = {} if committed is None else {(name, 0): committed for name in old.input_topics}
        monkeypatch.setattr(new_queries, "existing_topic", lambda _, name: topics[name])
        fix_results(
            monkeypatch, new_queries, ranges={(name, 0): Range(2, 10) for name in topics}, record_ranges=[(2, 10)]
        )
        fix_results(monkeypatch, new_queries, refuse_copy_under_masks=None, service_warnings=[])
        fix_results(monkeypatch, store, committed_records=statuses)
        fix_results(monkeypatch, control, read_definitions=definitions_of(old), read_statuses={}, grant_plan=Plan(""))
        fix_results(monkeypatch, control, refuse_author_without_rights=None, kept_sink_partitions=(1, []))
        fix_results(monkeypatch, control, committed_offsets={old.id: offsets}, checkpoint_text=checkpoint)
        fix_results(monkeypatch, control, input_histories={"sales": InputHistory("delete", (2,), id_text(1))})
        fix_results(monkeypatch, mirror_advice, local_copies=list(mirrors), read_definitions=definitions_of(old))
        fix_results(monkeypatch, mirror_advice, has_saved_state=True, input_histories={})
        fix_results(monkeypatch, state_transfer, _source=SimpleNamespace(cluster_id="source"))
        monkeypatch.setattr(state_transfer, "_has_topic", lambda cluster, *_: cluster.cluster_id in changelog_on)
        plan = control.RestartQuery(old.id, start).resolve(fixed_session(*topics.values())).plan(None)
        return plan, query_from(plan.steps[-1].arguments["new_queries"][0])

    return planned


@pytest.mark.parametrize(
    ("site", "offset", "warnings"),
    [
        pytest.param({}, 7, 1, id="the same topic"),
        pytest.param({"committed": 1}, 2, 2, id="unread records have expired"),
        pytest.param({"committed": None}, 5, 1, id="nothing was committed"),
        pytest.param({"replaced": ["sales"], "committed": 10}, 10, 2, id="restored with offsets"),
        pytest.param({"replaced": ["sales"], "committed": 11}, 2, 2, id="an offset behind the new end"),
        pytest.param({"replaced": ["sales"], "committed": None}, 2, 2, id="created again"),
        pytest.param({"replaced": ["sales"], "mirrors": [mirror_of("sales", 9, False, MOVED)]}, 7, 1, id="failed over"),
        pytest.param({"replaced": ["sales"], "mirrors": [mirror_of("sales", 9, True, MOVED)]}, 7, 2, id="source lost"),
        pytest.param({"mirrors": [mirror_of("sales billed", 9, source_id=3)]}, 7, 2, id="results were copied back"),
    ],
)
def test_a_query_continues_at_the_commits_that_fit_its_input(restart, site, offset, warnings):
    plan, new = restart(COPY._replace(start_offsets={"sales": (5,)}), "committed", **site)
    assert (new.start_offsets, len(plan.warnings), new.inherited) == ({"sales": (offset,)}, warnings, None)


def test_tables_are_read_again_unless_the_state_is_kept(restart):
    assert restart(JOIN, "committed")[1].start_offsets == {"sales": (7,), "SHOPS": (2,)}
    assert restart(JOIN, "state")[1].start_offsets == {"sales": (7,), "SHOPS": (7,)}


@pytest.mark.parametrize(("mirrors", "source"), [([], None), ([mirror_of("sales", 9, False, MOVED)], "dr")])
def test_the_state_is_verified_before_the_old_query_ends(restart, mirrors, source):
    plan, new = restart(TOTALS, "state", replaced=["sales"], mirrors=mirrors)
    assert [step.action for step in plan.steps] == ["definition.transfer_state", "definition.edit"]
    assert plan.steps[0].arguments["from_mirror"] == source
    assert new.inherited == InheritedState(TOTALS.id, 3, 9, "digest", 1)


@pytest.mark.parametrize(
    ("old", "start", "site"),
    [
        pytest.param(COPY, "earliest", {"mirrors": [mirror_of(DEFINITIONS_TOPIC)]}, id="definitions are still copied"),
        pytest.param(
            COPY,
            "committed",
            {"replaced": ["sales"], "mirrors": [mirror_of("sales", groups=MOVED)]},
            id="the input is still copied",
        ),
        pytest.param(
            COPY, "committed", {"replaced": ["sales"], "mirrors": [mirror_of("sales", 9)]}, id="the group was not moved"
        ),
        pytest.param(COPY, "state", {}, id="no state"),
        pytest.param(
            TOTALS, "state", {"replaced": ["sales"], "mirrors": [mirror_of("sales")]}, id="before the failover"
        ),
        pytest.param(
            TOTALS, "state", {"replaced": ["sales"], "mirrors": [mirror_of("sales", 9, True, MOVED)]}, id="source lost"
        ),
        pytest.param(JOIN, "state", {"replaced": ["SHOPS"]}, id="one input was replaced"),
        pytest.param(TOTALS, "state", {"checkpoint": ""}, id="no checkpoint"),
        pytest.param(TOTALS, "state", {"replaced": ["sales"], "committed": 11}, id="an offset behind the new end"),
        pytest.param(TOTALS, "state", {"replaced": ["sales"], "committed": None}, id="no offsets"),
    ],
)
def test_a_restart_that_would_lose_or_double_results_is_refused(restart, old, start, site):
    with pytest.raises(OperationFailed):
        restart(old, start, **site)


def test_a_flink_job_has_no_state_to_restart_from(restart):
    with pytest.raises(UsageError):
        restart(TOTALS._replace(engine="flink"), "state")


def test_a_restart_from_the_beginning_warns_of_expired_input(restart):
    assert "use --from committed" in restart(COPY, "earliest")[0].warnings[-1]
    assert len(restart(COPY._replace(start_offsets={"sales": (2,)}), "earliest")[0].warnings) == 1


PAIRS = query("sales billed", "pairs")
PAIRS_CHECKPOINT = CHECKPOINT.replace("{", '{"watermark_ms": 77, ')


def failed_over(*, is_lost=False):
    groups = {PAIRS.group_id: {("sales", 0): 7, ("billed", 0): 7}}
    return {"replaced": ["sales", "billed"], "mirrors": [mirror_of("sales billed", 9, is_lost, groups)]}


@pytest.mark.parametrize(
    ("site", "changelog_on", "is_replayed"),
    [
        pytest.param({}, ["here"], False, id="on this cluster"),
        pytest.param({}, ["source"], True, id="without a mirror"),
        pytest.param(failed_over(), ["source"], False, id="on the mirror's source"),
        pytest.param(failed_over(), [], True, id="on neither cluster"),
        pytest.param(failed_over(is_lost=True), ["here"], True, id="source lost"),
    ],
)
def test_a_join_of_streams_reads_its_inputs_again_if_its_changelog_is_out_of_reach(
    restart, site, changelog_on, is_replayed
):
    plan, new = restart(PAIRS, "state", checkpoint=PAIRS_CHECKPOINT, changelog_on=changelog_on, **site)
    assert (new.replayed, new.inherited is None) == (ReplayedState(77) if is_replayed else None, is_replayed)
    assert (control.REPLAY_COST in plan.warnings) == is_replayed


def test_a_state_is_not_taken_over_while_the_failover_moves_the_groups(restart):
    switching = mirror_of("sales", 9, False, MOVED)._replace(is_switching=True)
    with pytest.raises(OperationFailed):
        restart(TOTALS, "state", replaced=["sales"], mirrors=[switching])


@pytest.mark.parametrize(
    ("old", "start", "effect"),
    [
        (COPY, "earliest", "duplicate results"),
        (TOTALS, "earliest", "keeps its old rows"),
        (COPY, "committed", "continues at its committed offsets"),
        (TOTALS, "committed", "without state"),
        (COPY, "latest", "skips the records"),
    ],
)
def test_a_restart_without_state_names_its_one_cost(restart, old, start, effect):
    assert [
        effect in warning for warning in restart(old._replace(start_offsets={"sales": (2,)}), start)[0].warnings
    ] == [True]


def test_restored_offsets_fit_only_if_no_partition_is_beyond_its_end(monkeypatch):
    fix_results(monkeypatch, new_queries, record_ranges=[(0, 10), (0, 10)])
    assert not control._has_fitting_offsets(None, listed_topic("sales"), {("sales", 0): 7, ("sales", 1): 11})


@pytest.mark.parametrize(
    ("is_copied", "source_start", "offset", "count"), [(True, 6, 6, 1), (True, 1, 2, 0), (False, 6, 2, 0)]
)
def test_a_copied_query_skips_the_results_that_the_source_had_replaced(
    monkeypatch, is_copied, source_start, offset, count
):
    starts = {("billed", 0): source_start, ("sales", 0): 9}
    fix_results(monkeypatch, control, read_mirror=(None,) * 3, stored_topics={}, last_seen_starts=starts)
    mirrored = SimpleNamespace(copied=lambda _: SimpleNamespace(mirror=mirror_of("billed")) if is_copied else None)
    offsets, warnings = control._without_replaced_results(
        fixed_session(), PAIRS, definitions_of(COPY, PAIRS), {"sales": (2,), "billed": (2,)}, mirrored
    )
    assert (offsets, len(warnings)) == ({"sales": (2,), "billed": (offset,)}, count)


@pytest.mark.parametrize(
    ("writer", "count"),
    [
        pytest.param({"created_ms": 6}, 0, id="computed again from the beginning"),
        pytest.param({"created_ms": 5}, 1, id="no later writer"),
        pytest.param({"created_ms": 6, "start_offsets": {"sales": (0, 1)}}, 1, id="skips records"),
        pytest.param({"created_ms": 6, "replayed": ReplayedState(None)}, 1, id="a replayed state"),
        pytest.param({"created_ms": 6, "inherited": InheritedState("OLD", 1, 2, "", 1)}, 1, id="an inherited state"),
    ],
)
def test_a_trimmed_input_has_lost_nothing_if_a_later_query_writes_all_of_it_again(monkeypatch, writer, count):
    firsts = {"sales": (0, 0), "billed": (8,)}
    histories = {name: InputHistory("delete", offsets, id_text(1)) for name, offsets in firsts.items()}
    fix_results(monkeypatch, control, input_histories=histories)
    reader = query("billed", "TOTALS", created_ms=5)
    definitions = definitions_of(COPY._replace(**writer), reader, query("sales", "unread", created_ms=6))
    warnings = control._changed_results(None, reader, definitions)
    assert ["are overwritten" in warning.message for warning in warnings] == [True] * count


def reported(*missing, state="running"):
    fields = json.loads(status_record(QueryStatus("Q", state, "instance", 0))[1])
    return SimpleNamespace(value=json.dumps({name: fields[name] for name in fields.keys() - set(missing)}).encode())


@pytest.mark.parametrize(
    "statuses",
    [[], [reported()], [reported("release")], [reported("release", "inherits_state", state="stopped")]],
    ids=["none", "this release", "the previous release", "an older release that has stopped"],
)
def test_a_service_that_can_keep_a_state_is_not_refused(monkeypatch, statuses):
    fix_results(monkeypatch, store, committed_records=statuses)
    store.refuse_old_service(None, Deadline(1))


def test_a_restart_with_state_is_refused_while_an_older_service_runs(restart):
    with pytest.raises(OldPeer) as refusal:
        restart(TOTALS, "state", statuses=[reported("release", "inherits_state"), SimpleNamespace(value=None)])
    assert refusal.value.peers == ["the SQL service"]


# -- the inherited changelog -------------------------------------------------------------------------------------------

ENTRIES = [(b"1:1/1", b"a"), (b"2:1/1", b"b")]
DIGEST = reduce(next_digest, (b"a", b"b"), digest_seed("OLD", TOTALS))
HEIR = TOTALS._replace(inherited=InheritedState("OLD", 1, 2, DIGEST, 1))


def test_a_definition_without_an_inherited_state_is_stored_as_by_earlier_releases():
    assert "inherited" not in query_document(TOTALS)
    assert query_from(query_document(HEIR)) == HEIR


@pytest.mark.parametrize(
    ("here", "there", "mirror", "is_usable"),
    [
        pytest.param(ENTRIES, [], None, True, id="complete"),
        pytest.param(ENTRIES[:1], ENTRIES, None, False, id="incomplete"),
        pytest.param([ENTRIES[0], (b"2:1/1", b"x")], [], None, False, id="altered"),
        pytest.param(ENTRIES[:1], ENTRIES, "dr", True, id="completed from the source"),
        pytest.param([], ENTRIES[:1], "dr", False, id="incomplete on the source"),
    ],
)
def test_the_transfer_fails_unless_this_cluster_ends_up_with_the_state(monkeypatch, here, there, mirror, is_usable):
    records = list(here)
    fix_results(monkeypatch, state_transfer, _records=records, _source=None)
    monkeypatch.setattr(state_transfer, "_copy", lambda *_: records.extend(there))
    arguments = {"successor": query_document(HEIR), "from_mirror": mirror}
    assert (state_transfer.transfer_state(fixed_session(), arguments, True), records) == ({}, here)
    if is_usable:
        assert state_transfer.transfer_state(fixed_session(), arguments, False) == {}
    else:
        with pytest.raises(OperationFailed):
            state_transfer.transfer_state(fixed_session(), arguments, False)


def test_a_changelog_that_is_out_of_reach_refuses_the_plan(monkeypatch):
    def plan(here, there, mirror):
        session, source = (fixed_session(SimpleNamespace(name="", topic_id=b"", error_code=n)) for n in (here, there))
        fix_results(monkeypatch, state_transfer, _source=source.cluster)
        return state_transfer.transfer_plan(session, HEIR, mirror)

    absent = errors.UNKNOWN_TOPIC_OR_PARTITION
    assert plan(0, absent, None).steps
    assert plan(absent, 0, "dr").steps
    for there, mirror in ((0, None), (absent, "dr")):
        with pytest.raises(OperationFailed):
            plan(absent, there, mirror)
    with pytest.raises(AccessDenied):
        plan(errors.TOPIC_AUTHORIZATION_FAILED, 0, None)


def test_the_service_reads_an_inherited_changelog_from_its_beginning_whatever_its_id(monkeypatch, tmp_path):
    fix_results(monkeypatch, ChangelogTopic, _current_id="copy", offsets=Range(0, 2))
    monkeypatch.setattr(ChangelogTopic, "_records", lambda _, first, end: (entry for entry in ENTRIES[first:end]))
    topic, file = ChangelogTopic(None, HEIR, Deadline(60), "OLD"), tmp_path / "state"
    assert topic.name == HEIR.inherited.changelog_topic
    assert list(topic.download(None, ChangelogSpan(40, 1, DIGEST), 2, file)()) == [b"a", b"b"]
    for topic_id, last_step in (("original", 2), (None, 3)):
        with pytest.raises(StateLost):
            topic.download(topic_id, ChangelogSpan(0, 1, DIGEST), last_step, file)


@pytest.mark.parametrize(("is_saved", "deleted"), [(None, {"ENDED"}), (False, {"ENDED"}), (True, {"ENDED", "OLD"})])
def test_an_inherited_changelog_stays_until_the_heir_has_saved_its_state(monkeypatch, is_saved, deleted):
    topics, defined = {"OLD", "ENDED", HEIR.id}, SimpleNamespace(queries={HEIR.id: HEIR}, unreadable={})
    fix_results(monkeypatch, supervisor, changelog_query_ids=set(topics))
    fix_results(monkeypatch, supervisor.QuerySupervisor, _deadline=Deadline(60))
    monkeypatch.setattr(supervisor, "delete_changelogs", lambda _, ids, __: topics.difference_update(ids) or [])
    service = object.__new__(supervisor.QuerySupervisor)
    service._cluster, service._definitions = None, SimpleNamespace(is_current=lambda *_: True, defined=defined)
    worker = SimpleNamespace(status=SimpleNamespace(is_state_saved=is_saved))
    service._workers = {} if is_saved is None else {HEIR.id: worker}
    service._sweep_changelogs(defined)
    assert topics == {"OLD", "ENDED", HEIR.id} - deleted
    assert (service._changelogs_sweep.left_s > 60) == bool(is_saved)


def test_a_partition_without_a_commit_in_a_restored_topic_is_read_from_its_beginning(monkeypatch):
    fix_results(monkeypatch, control, committed_offsets={COPY.id: {("sales", 0): 7}})
    fix_results(monkeypatch, new_queries, record_ranges=[(0, 10), (0, 10)])
    fix_results(monkeypatch, mirror_advice, local_copies=[])
    old, session = COPY._replace(start_offsets={"sales": (5, 5)}), fixed_session()
    topics, mirrored = {"sales": listed_topic("sales", 2)}, mirror_advice.MirroredQueries(session, [old])
    assert control._after_commits(session, old, topics, {"sales": (0, 0)}, mirrored)[0] == {"sales": (7, 0)}


@pytest.mark.parametrize(
    ("run", "read", "state"),
    [
        (HEIR, 0, "inherited"),
        (PAIRS._replace(replayed=ReplayedState(77)), 0, "inherited"),
        (HEIR, 1, "rebuilt"),
        (TOTALS, 0, "rebuilt"),
    ],
)
def test_an_heir_that_has_read_nothing_recovers_the_inherited_state(run, read, state):
    store, committed = SimpleNamespace(save=lambda _: None), QueryCheckpoint({}, "sink", "token")
    running = SimpleNamespace(
        _query=run,
        _committer=SimpleNamespace(check_sink=lambda _: 1),
        _open_pipeline=lambda _: None,
        _begin_state=lambda *_: setattr(store, "state", "inherited"),
        _rebuild=lambda *_: setattr(store, "state", "rebuilt"),
    )
    QueryRun._recover(running, store, committed._replace(totals=committed.totals._replace(read=read)), None)
    assert store.state == state


def test_a_record_of_a_copy_is_newer_than_the_inherited_records_despite_a_lower_offset(tmp_path):
    plan = plan_of_text(
        "CREATE TABLE t AS SELECT customer, LATEST_BY_OFFSET(amount) AS a FROM orders GROUP BY customer;"
    )
    stepped = SteppedQuery(plan, tmp_path)
    stepped.offsets["orders", 0] = 100
    stepped.rows(OracleEvent("orders", 0, 1000, "k", {"customer": "ann", "amount": 1}))
    stepped.pipeline = QueryPipeline(stepped.database, plan, None, generation=1)
    stepped.offsets.clear()
    assert stepped.rows(OracleEvent("orders", 0, 1000, "k", {"customer": "ann", "amount": 2})) == [("ann", 2)]


def test_the_service_deletes_only_the_groups_of_terminated_queries(monkeypatch):
    present = [f"logctl-sql-{name}" for name in ("ENDED", "RESTORED", "STOPPING", HEIR.id)]
    monkeypatch.setattr(supervisor, "listed_groups", lambda _, is_wanted, *__: list(filter(is_wanted, present)))
    calls = fix_results(monkeypatch, supervisor.QuerySupervisor, _deadline=Deadline(60), _delete_group=None)
    service = object.__new__(supervisor.QuerySupervisor)
    service._cluster, service._workers = None, {"STOPPING": None}
    service._sweep_groups(SimpleNamespace(queries={HEIR.id: HEIR}, retired=frozenset({"ENDED", "STOPPING", "GONE"})))
    assert [call.args[0] for call in calls._delete_group.mock_calls] == ["logctl-sql-ENDED"]


@pytest.mark.parametrize(("kept_records", "start"), [(0, "state"), (40, "earliest")])
def test_a_table_is_computed_again_if_its_input_has_kept_records(restart, kept_records, start):
    mirror = mirror_of("sales", 9, False, MOVED)
    mirror = mirror._replace(topics={"sales": mirror.topics["sales"]._replace(kept_records=kept_records)})
    plan, _ = restart(TOTALS, "state", replaced=["sales"], mirrors=[mirror])
    assert any("will not count" in sentence for sentence in plan.warnings) == bool(kept_records)
    assert f"--from {start}" in mirror_advice.MirroredQueries(fixed_session(), [TOTALS]).copied(TOTALS).advice


@pytest.mark.parametrize(
    ("run", "saved_ms", "source", "watermark_ms"),
    [
        (TOTALS, 5, [], None),
        (HEIR, 5, ["changelog"], 5),
        (HEIR, query_run.NO_TIME, ["changelog"], None),
        (PAIRS._replace(replayed=ReplayedState(77)), 5, ["inputs"], 77),
    ],
)
def test_a_new_query_begins_with_the_state_and_the_watermark_of_its_predecessor(
    monkeypatch, run, saved_ms, source, watermark_ms
):
    fix_results(monkeypatch, query_run.EventTime, load=SimpleNamespace(watermark_ms=saved_ms))
    read = []
    running = SimpleNamespace(
        _query=run,
        _cluster=None,
        _lifetime=Deadline(60),
        checkpoint=QueryCheckpoint({}, "sink", "token"),
        _open_pipeline=lambda _: None,
        _restore=lambda *_: read.append("changelog"),
        _replay_inputs=lambda _: read.append("inputs"),
    )
    QueryRun._begin_state(running, SimpleNamespace(discard=lambda: None, database=None), lambda *_: None)
    assert (read, running.checkpoint.watermark_ms) == (source, watermark_ms)


@pytest.mark.parametrize(
    ("retention", "commands"),
    [("-1", []), ("5000", [f"topic alter {TOTALS.changelog_topic} --config retention.ms=-1"])],
)
def test_a_changelog_whose_records_expire_is_a_problem(monkeypatch, retention, commands):
    settings = [setting("retention.ms", retention), setting("cleanup.policy", "delete")]
    fix_results(monkeypatch, changelog_topic, describe_settings=settings)
    topic = ChangelogTopic(None, TOTALS, Deadline(60))
    topic._check_settings()
    assert (topic.problem and re.findall("`([^`]+)`", topic.problem.advice)) == (commands or None)


@pytest.mark.parametrize(("run", "generation"), [(HEIR, 1), (TOTALS, 0)])
def test_an_heir_runs_in_the_generation_of_its_state(monkeypatch, run, generation):
    changes = SimpleNamespace(tables=())
    monkeypatch.setattr(query_run, "QueryPipeline", lambda *_, **named: SimpleNamespace(state_changes=changes, **named))
    fix_results(monkeypatch, query_run, ChangelogWriter=None)
    running = SimpleNamespace(_query=run, _plan=None, _schemas=None, checkpoint=QueryCheckpoint({}, "sink", "token"))
    QueryRun._open_pipeline(running, SimpleNamespace(database=None))
    assert running._pipeline.generation == generation


@pytest.mark.parametrize(("checkpoint", "has_state"), [(CHECKPOINT, True), ("", False)])
def test_a_table_has_a_saved_state_only_with_a_checkpoint(monkeypatch, checkpoint, has_state):
    fix_results(monkeypatch, positions, checkpoint_text=checkpoint)
    assert positions.has_saved_state(None, TOTALS, None) == has_state
    assert not positions.has_saved_state(None, TOTALS._replace(engine="flink"), None)


def test_a_restart_after_a_lost_source_without_offsets_gets_advice_to_compute_the_results_again(restart):
    with pytest.raises(OperationFailed) as raised:
        restart(COPY, "committed", replaced=["sales"], mirrors=[mirror_of("sales", 9, True)])
    assert "topic trim billed --to-latest" in commands_in(raised.value.hint)


def test_a_running_mirror_of_input_and_results_doubles_nothing_yet(restart):
    assert len(restart(COPY, "committed", mirrors=[mirror_of("sales billed", source_id=3)])[0].warnings) == 1
