"""The current code opens the data of release 0.4.0; `v0.4.0/write_data.py` lists it."""

import json

import pytest
from released.clients import values
from released.since_v0_3 import SOURCE, described
from released.since_v0_4_0 import *  # noqa: F403 - the tests, their fixtures and `pytestmark`
from support.waiting import settles


@pytest.fixture(scope="module")
def release():
    return "v0.4.0"


def test_a_reader_of_an_aggregate_is_warned_and_gets_every_update_from_then_on(source):
    assert "only the last update" in str(described(source, "habits")["former_rules"])
    created = source.run(
        "sql",
        "CREATE STREAM updates (visitor STRING KEY, pages BIGINT) WITH (KAFKA_TOPIC='HABITS', VALUE_FORMAT='JSON');"
        "CREATE STREAM seen AS SELECT * FROM updates",
    )
    assert "is of an earlier release and has merged its updates" in created.err
    settles(lambda: described(source, "seen")["state"], "running", 60)
    source("topic", "alter", "HABITS", "--config", "cleanup.policy=delete", "--config", "retention.ms=-1", "-y")
    visits = (json.dumps({"visitor": "eve", "page": page, "seen": 110_000}) for page in "abc")
    source("record", "produce", "visits", stdin="\n".join(visits).encode())
    settles(lambda: [json.loads(row)["PAGES"] for row in values(SOURCE, "HABITS")[-3:]], [1, 2, 3], 60)
