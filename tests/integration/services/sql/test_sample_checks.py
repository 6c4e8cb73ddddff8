"""What CREATE says about a sample of its topic."""

import time

import pytest
from support.allowances import FIRST_ACL

WITH = "WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON')"


@pytest.mark.parametrize(
    ("declaration", "record", "warning"),
    [
        ("STREAM s (net_price INT)", 'k|{"netPrice": 1}', "did you mean `netPrice`?"),
        ("STREAM s (a STRUCT<zip_code INT>)", 'k|{"a": {"zipCode": 1}}', "A->ZIP_CODE"),
        ("STREAM s (n INT)", 'k|{"schema": {}, "payload": {"n": 1}}', "payload STRUCT"),
        ("TABLE s (id INT PRIMARY KEY, n INT)", '1000|{"n": 1}', "KEY_FORMAT='DELIMITED'"),
        ("TABLE s (id INT PRIMARY KEY, n INT)", '{"n": 1}', "no sampled record has a key"),
        ("STREAM s (n INT)", 'k|{"n": 7.5}', "1 of 1 sampled record cannot be read"),
        ("STREAM s (n INT)", 'k|{"n": 7.5}\nk|{"n": 7}', "1 of 2 sampled records"),
        ("STREAM s (n INT, coupon STRING)", 'k|{"n": 1}', "COUPON"),
    ],
)
def test_create_warns_of_a_misfit_even_if_strict(operator, declaration, record, warning):
    operator.run("record", "produce", "orders", *["--key-separator", "|"] * ("|" in record), stdin=record)
    assert warning in operator.sql(f"CREATE {declaration} {WITH}", "--strict").err


def test_a_fitting_masked_or_forbidden_sample_gives_no_warning(operator):
    operator.produce("orders", '1000|{"Pin": "secret", "note": null}')
    fitting = "(id INT PRIMARY KEY, pin STRING, note INT) " + WITH.replace(")", ", KEY_FORMAT='DELIMITED')")
    assert "sampled" not in operator.sql(f"CREATE TABLE a {fitting}").err
    masked = operator.sql(f"CREATE STREAM b (id INT KEY, pin INT) {WITH}", "--mask", "value:$.Pin", "--mask", "key")
    assert "sampled" not in masked.err
    operator.run(
        "acl", "grant", FIRST_ACL, "--principal", "User:ANONYMOUS", "--operation", "describe", "--topic", "orders", "-y"
    )
    assert "sampled" not in operator.sql(f"CREATE STREAM c (pin INT) {WITH}", "--strict").err


def test_create_warns_of_results_that_would_expire_on_arrival(node, operator):
    node.create_topic("sales", partitions=1)
    operator.produce("sales", f'k|{{"n": 1, "sold": {int(time.time() - 30 * 86_400) * 1000}}}')
    columns = "(n INT, sold BIGINT) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON'"
    printed = operator.apply(
        f"CREATE STREAM timed {columns}, TIMESTAMP='sold')",
        f"CREATE STREAM plain {columns})",
        "CREATE STREAM history AS SELECT * FROM timed",
        "CREATE STREAM kept WITH (RETENTION_MS=-1) AS SELECT * FROM timed",
        "CREATE STREAM later WITH (RETENTION_MS=86400000) AS SELECT * FROM kept",
        "CREATE STREAM filtered AS SELECT * FROM timed WHERE n > 1",
        "CREATE TABLE counts AS SELECT n, COUNT(*) AS c FROM timed GROUP BY n",
        "CREATE STREAM copied AS SELECT * FROM plain",
        "CREATE STREAM stamped WITH (TIMESTAMP='sold') AS SELECT * FROM plain",
    ).err
    warned = [line.partition(" will expire")[0].split()[-1] for line in printed.splitlines() if "RETENTION_MS" in line]
    assert warned == ["HISTORY", "LATER", "STAMPED"]
    assert "topic alter COPIED" in operator.apply("INSERT INTO copied SELECT * FROM timed").err
