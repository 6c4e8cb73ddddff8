"""A redrive restores the original record. The header names and encodings are those of spring-kafka 3.3.10, Spring Cloud
Stream 4.3.0, SmallRye Reactive Messaging 4.28.0, Connect 4.3.1 and Kafka Streams 4.2.0."""

import pytest

from logctl.admin.catalogue import record as commands
from logctl.admin.copying.rewriting import changes_records, record_rewriter
from logctl.admin.records.origins import NO_HEADER, MissingParts, origin_headers, origin_of, restored
from logctl.common.errors import UsageError
from logctl.wire.records import Record

WRITTEN_MS, FAILED_MS = 1_700_000_000_000, 1_700_000_009_000
OWN = (("trace", b"\xff"), ("trace", None), ("x-original-url", b"/"), ("dead-letter-policy", b""), ("kafka_key", b"k"))
ORIGINAL = Record(7, WRITTEN_MS, b"k", b"v", OWN)


def texts(prefix, names):
    return tuple((prefix + name, b"1") for name in names.split())


def digits(prefix, topic="pay"):
    return (f"{prefix}topic", topic.encode()), (f"{prefix}partition", b"2"), (f"{prefix}offset", b"7")


def binary(prefix, topic="pay"):
    values = {"topic": topic.encode(), "partition": (2).to_bytes(4), "offset": (7).to_bytes(8)}
    values |= {"timestamp": WRITTEN_MS.to_bytes(8), "timestamp-type": b"CreateTime"}
    return tuple((prefix + name, value) for name, value in values.items())


def letter(*headers):
    return ORIGINAL._replace(timestamp=FAILED_MS, headers=headers)


FAILURE = "exception-fqcn exception-cause-fqcn exception-message exception-stacktrace key-exception-fqcn"
CAUSES = "exception-class-name reason cause-class-name cause"
LETTERS = {
    "spring": letter(
        *OWN,
        *texts("", "kafka_deliveryAttempt springDeserializerExceptionValue"),
        *binary("kafka_dlt-original-"),
        *texts("kafka_dlt-", f"original-consumer-group {FAILURE}"),
    ),
    "spring retry topics": letter(
        *OWN,
        *binary("kafka_original-"),
        *texts("kafka_", f"dlt-original-consumer-group {FAILURE}"),
        *texts("retry_topic-", "original-timestamp attempts backoff-timestamp") * 3,
    ),
    "spring cloud stream": letter(*OWN, *binary("x-original-"), *texts("x-exception-", "fqcn message stacktrace")),
    "quarkus": letter(
        *texts("dead-letter-", CAUSES),
        *digits("dead-letter-"),
        *OWN,
        *texts("deserialization-failure-", "deserializer topic reason value-data data"),
    ),
    "quarkus retry topics": letter(
        *texts("delayed-retry-", CAUSES),
        *digits("delayed-retry-", "pay_retry_1000"),
        *digits("delayed-retry-"),
        *OWN,
        ("delayed-retry-original-timestamp", b"%d" % WRITTEN_MS),
        *texts("delayed-retry-", "first-processing-timestamp count"),
    ),
    "connect": letter(*OWN, *digits("__connect.errors."), *texts("__connect.errors.", "task.id exception.message")),
    "streams": letter(*OWN, *texts("__streams.errors.", "exception message stacktrace"), *digits("__streams.errors.")),
    "share group": letter(*digits("__dlq.errors."), *texts("__dlq.errors.", "group delivery.count message")),
    "logctl": letter(*OWN, *origin_headers(("pay", 2), ORIGINAL)),
}


@pytest.mark.parametrize("writer", LETTERS)
def test_a_dead_letter_becomes_its_original(writer):
    assert origin_of(LETTERS[writer]) == ("pay", 2)
    timestamp = FAILED_MS if writer in ("quarkus", "connect", "streams", "share group") else WRITTEN_MS
    headers = () if writer == "share group" else OWN
    assert restored(LETTERS[writer]) == ORIGINAL._replace(timestamp=timestamp, headers=headers)


@pytest.mark.parametrize("writer", LETTERS)
def test_a_dead_letter_that_was_set_aside_returns_as_that_dead_letter(writer):
    aside = letter(*LETTERS[writer].headers, *origin_headers(("pay-dlt", 0), LETTERS[writer]))
    assert (origin_of(aside), restored(aside)) == (("pay-dlt", 0), LETTERS[writer])


@pytest.mark.parametrize(
    "headers",
    [
        (*OWN, *binary("kafka_dlt-original-"), *binary("kafka_dlt-original-", "ship")),
        (*digits("dead-letter-", "ship"), *digits("dead-letter-"), *OWN),
        (*digits("dead-letter-", "ship"), *digits("delayed-retry-"), *OWN),
        (*OWN, *digits("logctl.origin.", "ship"), *digits("logctl.origin.", "ship"), *binary("x-original-", "ship")),
    ],
)
def test_the_last_failure_counts_and_earlier_bookkeeping_goes_too(headers):
    assert (origin_of(letter(*headers)).topic, restored(letter(*headers)).headers) == ("ship", OWN)


@pytest.mark.parametrize("value", [None, b"", b"soon", b"\xff" * 8, b"\x7f" * 8, b"9" * 5000])
def test_an_unusable_timestamp_is_ignored(value):
    assert restored(letter(*binary("x-original-"), ("x-original-timestamp", value))) == letter()


def test_warnings_name_what_is_missing_in_the_targets():
    missing = MissingParts()
    for record in LETTERS.values():
        missing.add(record)
    shared, undated = missing.warnings(["pay"], lambda origin, offset: f"{origin.topic} {origin.partition} {offset}")
    assert "headers and timestamp are missing in 1 record" in shared.sentence
    assert "`pay 2 7`" in shared.sentence
    assert "timestamp is missing in 1 record" in undated.sentence
    assert not list(missing.warnings(["ship"], str))
    [doubt] = missing.doubts("ship-dlt", ["pay"], {"ship"}.__contains__)
    assert "1 record will go to topic pay, but may have failed in topic ship" in doubt.sentence
    for source in ("pay-dlt", "all-dlt", "ship"):
        assert not list(missing.doubts(source, ["pay"], {"pay", "ship"}.__contains__))


def test_headers_are_dropped_and_set_before_the_origin_is_added():
    copy = {"origin_headers": True, "header_changes": {"drop": ["*-*", "logctl.*"], "set": ["trace=a=b", "new-one="]}}
    assert record_rewriter(copy, ("pay", 2))(ORIGINAL).headers == (
        ("kafka_key", b"k"),
        ("trace", b"a=b"),
        ("new-one", b""),
        *origin_headers(("pay", 2), ORIGINAL),
    )


def test_a_plan_of_an_earlier_release_continues_as_it_began():
    assert not changes_records({"to_origin": True, "origin_headers": False})
    assert origin_of(LETTERS["quarkus"], is_early_plan=True) == NO_HEADER
    assert commands.copy.operation({"source": "pay-dlt", "to_origin": True})._digest() == "d2bb2e914a3d93ca"


@pytest.mark.parametrize(
    "options",
    [{"keep_bookkeeping": True}, {"drop_header": ("",)}, *({"set_header": (w,)} for w in ("a", "=1", "\udcff=1"))],
)
def test_bad_header_options_are_refused(options):
    with pytest.raises(UsageError, match=next(iter(options)).replace("_", "-")):
        commands.copy.operation({"source": "pay", "target": "other", **options}).check()
