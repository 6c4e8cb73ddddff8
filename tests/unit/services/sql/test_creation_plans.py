"""What a script of CREATE and INSERT statements plans: its topics, its queries and its warnings."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import Raised, commands_in, fix_results, fixed_session, listed_topic
from support.fakes.sql_queries import definitions_of

from logctl.admin.changes.operation import Plan
from logctl.client.description import Support
from logctl.client.positions import Range
from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.definitions import create, draft_topics, new_queries, replacement
from logctl.services.sql.admin.definitions.topic_settings import KEPT_UPDATES
from logctl.services.sql.admin.flink import jobs
from logctl.services.sql.model.ksql.parsing import parse_statement

SALES = "CREATE STREAM sales (k VARCHAR KEY, n INT) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON'{})"
COPY = "CREATE STREAM copied WITH (KAFKA_TOPIC='out'{}) AS SELECT k, n FROM sales"
TOTALS = "CREATE TABLE totals WITH (KAFKA_TOPIC='out'{}) AS SELECT k, SUM(n) AS n FROM sales {} GROUP BY k"
WINDOW = "WINDOW TUMBLING (SIZE 1 HOUR)"
TABLE = TOTALS.format("", "")


def replacing(statement):
    return statement.replace("CREATE", "CREATE OR REPLACE")


class Site:
    """Three brokers, and the topic sales with two partitions, two replicas and records."""

    def __init__(self):
        self.topics, self.definitions, self.refused = {}, definitions_of(), ()
        self.add("sales", records=5)

    def add(self, name, *, partitions=2, replicas=2, records=0, configs=None):
        topic = self.topics[name] = listed_topic(name)
        topic.partitions = [SimpleNamespace(number=number) for number in range(partitions)]
        topic.replication_factor, topic.configs, topic.records, topic.internal = replicas, configs, records, False

    def ranges(self, _, places, *__):
        return {(name, n): Range(0, 0 if n else self.topics[name].records) for name, n in places}

    def topic_setting(self, name):
        return SimpleNamespace(support=Support.REFUSED if name in self.refused else None)

    def draft(self, *texts, **options):
        draft = create._DefinitionDraft(fixed_session(*self.topics.values(), brokers=range(3)))
        for text in texts:
            draft.add(create.CreateStatement(text, parse_statement(text), SqlOptions(**options)))
        return draft

    def apply(self, *texts, **options):
        """Store the definitions, and create their topics."""
        for topic in self.draft(*texts, **options)._topics.new.values():
            self.add(topic.name, partitions=topic.partitions, configs=dict(topic.configs))


def sentences(draft):
    return [entry.sentence for entry in draft._warnings]


@pytest.fixture
def site(monkeypatch):
    site = Site()
    samples = SimpleNamespace(relation_warnings=lambda *_: [], expiry_warnings=lambda *_: [])
    fix_results(monkeypatch, create, read_definitions=site.definitions, type_lookup=lambda _: None, observe_jobs=None)
    fix_results(monkeypatch, create, SampleChecks=samples, registry_schemas=None, check_existing_subjects=[])
    fix_results(monkeypatch, new_queries, masking_rules=(), service_topics={})
    fix_results(monkeypatch, draft_topics, observe=site, description_of=site)
    fix_results(monkeypatch, replacement, deletion_plan=Plan(""), refuse_old_service=None)
    fix_results(monkeypatch, jobs, check_plan=[])
    monkeypatch.setattr(new_queries, "find_topic", lambda _, name: site.topics.get(name))
    monkeypatch.setattr(new_queries, "ranges", site.ranges)
    site.apply(SALES.format(""))
    return site


@pytest.mark.parametrize(
    ("source_replicas", "properties", "shape"),
    [(0, "", (2, None)), (4, "", (2, 4)), (4, ", PARTITIONS=5, REPLICAS=1", (5, 1))],
)
def test_a_result_topic_gets_the_shape_of_its_source(site, source_replicas, properties, shape):
    site.add("sales", replicas=source_replicas)
    assert site.draft(COPY.format(properties))._topics.shape("out") == shape


def test_a_result_follows_a_source_topic_that_the_same_script_creates(site):
    declared = SALES.format(", PARTITIONS=7, RETENTION_MS=5000").replace("sales", "fresh")
    topic = site.draft(declared, COPY.format("").replace("sales", "fresh"))._topics.new["out"]
    assert (topic.partitions, topic.configs["retention.ms"]) == (7, "5000")


@pytest.mark.parametrize(
    ("properties", "is_refused"),
    [
        (", PARTITIONS=2, REPLICAS=2, RETENTION_MS=5000", False),
        (", PARTITIONS=3", True),
        (", REPLICAS=3", True),
        (", RETENTION_MS=6000", True),
    ],
)
def test_an_existing_topic_is_used_unless_it_contradicts_the_statement(site, properties, is_refused):
    site.add("out", configs={"retention.ms": "5000"})
    if is_refused:
        with pytest.raises(OperationFailed):
            site.draft(COPY.format(properties))
    else:
        assert site.draft(COPY.format(properties))._topics.new == {}


def test_an_unknown_replication_factor_contradicts_no_statement(site):
    site.add("out", replicas=0)
    assert site.draft(COPY.format(", REPLICAS=3"))._topics.new == {}


@pytest.mark.parametrize(
    ("statement", "options", "refused", "keeps_updates"),
    [
        pytest.param(TABLE, {}, (), True, id="a table"),
        pytest.param(COPY.format(""), {}, (), False, id="a stream"),
        pytest.param(TABLE, {"merges_updates": True}, (), False, id="merged updates"),
        pytest.param(TOTALS.format("", WINDOW) + " EMIT FINAL", {}, (), False, id="final results"),
        pytest.param(TABLE, {}, ("segment.ms",), False, id="the cluster refuses a setting"),
    ],
)
def test_compaction_is_delayed_where_readers_are_to_get_every_update(site, statement, options, refused, keeps_updates):
    site.refused = refused
    configs = site.draft(statement, **options)._topics.new["out"].configs
    assert KEPT_UPDATES.keys() & configs.keys() == (KEPT_UPDATES.keys() if keeps_updates else set())


def test_only_a_replaced_table_is_advised_the_settings_that_its_topic_lacks(site):
    site.add("out", configs={"cleanup.policy": "compact", "segment.ms": "1", "segment.bytes": "1"})
    assert site.draft(TABLE)._warnings == []
    [warning] = sentences(site.draft(replacing(TABLE.replace("SUM", "MAX"))))
    assert commands_in(warning) == ["topic alter out --config min.compaction.lag.ms=3600000"]


@pytest.mark.parametrize(
    ("engine", "properties", "window", "partitions"),
    [("flink", "", WINDOW, 1), ("flink", ", PARTITIONS=3", "", 3), ("logctl", "", WINDOW, 2)],
)
def test_only_flink_puts_all_windows_into_one_partition(site, engine, properties, window, partitions):
    assert site.draft(TOTALS.format(properties, window), engine=engine)._topics.new["out"].partitions == partitions


def test_windows_in_several_partitions_are_refused_on_flink(site):
    with pytest.raises(UsageError):
        site.draft(TOTALS.format(", PARTITIONS=3", WINDOW), engine="flink")


@pytest.mark.parametrize(("earlier", "expected"), [([], (True, 2)), ([", PARTITIONS=2"], (False, 0))])
def test_a_table_owns_only_a_topic_that_its_own_statement_creates(site, earlier, expected):
    declared = (SALES.format(properties).replace("sales", "out") for properties in earlier)
    [new] = site.draft(*declared, TABLE)._queries
    assert (new.has_own_topic, new.sink_partitions) == expected


def test_an_insert_may_write_to_a_topic_that_the_same_script_creates(site):
    draft = site.draft(SALES.format(", PARTITIONS=2").replace("sales", "out"), "INSERT INTO out SELECT k, n FROM sales")
    assert (len(draft._queries), draft._warnings) == (1, [])


@pytest.mark.parametrize(
    ("statement", "input_records", "policy", "effects"),
    [
        (COPY.format(""), 5, "delete", {"twice"}),
        (COPY.format(""), 0, "delete", set()),
        (TABLE, 5, "compact", {"stale rows"}),
        (TABLE, 5, "delete", {"stale rows", "cleanup.policy=compact"}),
    ],
)
def test_the_earlier_records_of_a_result_topic_are_remembered_and_explained(
    site, statement, input_records, policy, effects
):
    site.add("sales", records=input_records)
    site.add("out", records=4, configs={"cleanup.policy": policy})
    draft = site.draft(statement)
    found = {word for word in ("twice", "stale rows", "cleanup.policy=compact") if word in " ".join(sentences(draft))}
    assert (draft._queries[0].foreign_ends, found) == ((4, 0), effects)


def test_a_querys_own_results_do_not_count_as_foreign_when_it_is_replaced(site):
    site.apply(TABLE)
    site.topics["out"].records = 4
    draft = site.draft(replacing(TABLE.replace("SUM", "MAX")))
    assert (draft._queries[0].foreign_ends, len(draft._replacements.consequences)) == ((), 1)


def test_a_replacement_warns_if_compaction_has_removed_input(site):
    site.apply(TABLE)
    site.topics["sales"].configs = {"cleanup.policy": "compact"}
    assert (
        "may lose results" in site.draft(replacing(TABLE.replace("SUM", "MAX")))._replacements.consequences[-1].message
    )


@pytest.mark.parametrize(
    ("results", "from_beginning", "has_writer", "warns"),
    [(4, True, False, True), (0, True, False, False), (4, False, False, False), (4, True, True, False)],
)
def test_the_first_insert_into_a_filled_topic_may_double_results(site, results, from_beginning, has_writer, warns):
    site.add("out", records=results)
    site.apply(
        COPY.format("") if has_writer else SALES.format("").replace("'sales'", "'out'").replace("sales", "copied")
    )
    draft = site.draft("INSERT INTO copied SELECT k, n + 1 AS n FROM sales", from_beginning=from_beginning)
    assert any("twice" in sentence for sentence in sentences(draft)) == warns


@pytest.mark.parametrize(
    ("properties", "exists", "warnings"),
    [("", True, 0), ("", False, 1), (", PARTITIONS=3", True, 1), (", RETENTION_MS=5000", True, 1)],
)
def test_a_repeated_declaration_warns_if_its_topic_is_gone_or_differs(site, properties, exists, warnings):
    if not exists:
        site.topics.clear()
    assert len(site.draft(SALES.format(properties))._warnings) == warnings


@pytest.mark.parametrize(
    ("options", "is_replaced"), [({}, False), ({"engine": "flink"}, True), ({"merges_updates": True}, True)]
)
def test_the_same_statement_replaces_its_query_only_with_other_options(site, options, is_replaced):
    site.apply(TABLE)
    assert site.draft(replacing(TABLE), **options)._replacements.emptied_topics == ({"out"} if is_replaced else set())


def test_an_unchanged_query_is_computed_again_with_its_emptied_input(site):
    reader = "CREATE OR REPLACE TABLE large WITH (KAFKA_TOPIC='large') AS SELECT k, n FROM totals WHERE n > 9"
    site.apply(TABLE, reader)
    assert site.draft(replacing(TOTALS.format("", "WHERE n > 0")), reader)._replacements.emptied_topics == {
        "out",
        "large",
    }


def test_a_star_is_planned_again_after_its_input_has_gained_a_column(site):
    star = replacing(COPY.format("").replace("k, n", "*"))
    site.apply(star)
    [new] = site.draft(replacing(SALES.format("").replace("n INT", "n INT, m INT")), star)._queries
    assert [column.name for column in new.sink.columns] == ["K", "N", "M"]


@pytest.mark.parametrize("statement", [COPY.format(""), "INSERT INTO results SELECT k, n FROM sales"])
def test_a_subject_that_refuses_the_results_refuses_a_new_query(site, monkeypatch, statement):
    site.apply(SALES.format(", PARTITIONS=2").replace("sales", "results"))
    fix_results(monkeypatch, create, check_existing_subjects=Raised(OperationFailed("incompatible")))
    with pytest.raises(OperationFailed, match="incompatible"):
        site.draft(statement)


def test_an_insert_into_the_topic_of_a_service_is_declined(site, monkeypatch):
    site.apply(COPY.format(""))
    fix_results(monkeypatch, new_queries, service_topics={"out": SimpleNamespace(reason="it holds schemas")})
    with pytest.raises(Declined):
        site.draft("INSERT INTO copied SELECT k, n + 1 AS n FROM sales")


@pytest.mark.parametrize(
    ("former_rules", "serves", "is_up_to_date"),
    [((), [True, True], True), (("old",), [True, True], False), ((), [True, False], False)],
)
def test_a_query_with_former_rules_or_one_changed_input_is_out_of_date(
    monkeypatch, site, former_rules, serves, is_up_to_date
):
    site.apply(
        "CREATE TABLE names (k VARCHAR PRIMARY KEY, s INT) WITH (KAFKA_TOPIC='n', VALUE_FORMAT='JSON', PARTITIONS=2)",
        "CREATE STREAM joined AS SELECT sales.k, s FROM sales JOIN names ON sales.k = names.k",
    )
    [query] = site.definitions.queries.values()
    fix_results(monkeypatch, create, former_rules=former_rules, serves_input=None).serves_input.side_effect = serves
    assert site.draft()._is_up_to_date(query, SqlOptions()) == is_up_to_date


@pytest.mark.parametrize(("engine", "is_checked"), [("logctl", True), ("flink", False)])
def test_an_insert_warns_of_its_results_subject_unless_it_runs_on_flink(monkeypatch, site, engine, is_checked):
    site.apply(COPY.format(""))
    fix_results(monkeypatch, create, check_existing_subjects=["subject"])
    draft = site.draft("INSERT INTO copied SELECT k, n FROM sales WHERE n > 1", engine=engine)
    assert ("subject" in sentences(draft)) == is_checked
