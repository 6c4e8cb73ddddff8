"""The steps that compute the results of failed queries again."""

from __future__ import annotations

from types import SimpleNamespace

from logctl.services.sql.admin.queries.recomputing import recomputing_steps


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
