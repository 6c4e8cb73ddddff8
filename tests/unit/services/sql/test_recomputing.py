"""The steps that compute the results of failed queries again."""

from __future__ import annotations

from types import SimpleNamespace

from support.fakes.fixed_results import commands_in, fix_results, fixed_session, id_text, listed_topic
from support.fakes.sql_queries import query

from logctl.client.admin.configs import TopicSettings
from logctl.client.positions import Range
from logctl.common.errors import AccessDenied
from logctl.services.sql.admin.queries import recomputing
from logctl.services.sql.admin.queries.recomputing import recomputing_steps
from logctl.services.sql.model.input_history import InputHistory


def test_the_readers_and_other_writers_of_an_emptied_topic_start_again_too():
    queries = [
        SimpleNamespace(id=source + sink, input_topics=(source,), sink=SimpleNamespace(topic=sink), engine="logctl")
        for source, sink in ("ab", "bc", "xc", "xy")
    ]
    assert [step.split("`")[1] for step in recomputing_steps(queries[:1], queries)] == [
        "logctl sql query pause ab bc xc",
        "logctl sql query list",
        *(f"logctl topic trim {topic} --to-latest" for topic in "bc"),
        *(f"logctl sql query restart {name} --from earliest" for name in ("ab", "bc", "xc")),
    ]


def test_a_flink_job_is_not_paused_but_restarted_before_its_input_is_written_again():
    writer, job = query("a", "b"), query("b", "c", engine="flink")
    commands = commands_in(" ".join(recomputing_steps([writer], [writer, job])))
    assert commands[0] == "sql query pause Q_b"
    assert commands[-2:] == [f"sql query restart {name} --from earliest" for name in ("Q_c", "Q_b")]
    assert "pause" not in " ".join(recomputing_steps([job], [job]))


def test_an_input_keeps_all_records_only_if_both_limits_are_known_to_be_off(monkeypatch):
    settings = {
        "kept": TopicSettings({"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}, {}),
        "limited": TopicSettings({"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "9"}, {}),
        "denied": AccessDenied("no"),
    }
    topics = [SimpleNamespace(**vars(listed_topic(name)), error_code=name == "gone") for name in (*settings, "gone")]
    held = {(name, 0): Range(2, 9) for name in settings}
    fix_results(monkeypatch, recomputing, topic_settings=settings, ranges=held)
    queries, session = [query("kept limited denied gone", "out")], fixed_session(*topics)
    expected = {
        "kept": InputHistory("delete", (2,), id_text(1), keeps_all=True),
        "limited": InputHistory("delete", (2,), id_text(1)),
        "denied": InputHistory(None, (2,), id_text(1)),
    }
    assert recomputing.input_histories(session, queries) == expected
    assert recomputing.input_histories(fixed_session(), queries, session.cluster) == expected
