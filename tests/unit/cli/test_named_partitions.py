"""Which partitions and keys a command takes from TOPIC:PARTITION and from its options."""

import pytest

from logctl.admin.catalogue import compact, record, txn
from logctl.common.errors import UsageError


def copy_of(source="t", **options):
    return record.copy.operation({"source": source, "target": "target", **options})


@pytest.mark.parametrize(
    ("source", "options", "partitions"), [("t:0,1", (), ("0", "1")), ("t", ("2",), ("2",)), ("t", (), ())]
)
def test_a_copy_reads_only_the_named_partitions(source, options, partitions):
    copy = copy_of(source, partitions=options)
    assert (copy.source, copy.partitions) == ("t", partitions)


@pytest.mark.parametrize(("patterns", "kept"), [((), None), (("a",), "a"), (("",), [""]), (("a", "b"), ["a", "b"])])
def test_a_copy_keeps_every_key_pattern_including_the_empty_one(patterns, kept):
    assert copy_of(key=patterns).filters["key"] == kept


def test_the_filters_of_a_copy_decode_on_request():
    assert "decoding" in copy_of(grep="a", decode=True).filters


def test_an_abort_takes_exactly_one_partition():
    def abort(topic, **options):
        return txn.abort.operation({"topic": topic, "start_offset": 5, **options})

    assert abort("t:1") == abort("t", partition=1)
    for topic in ("t", "t:0,1"):
        with pytest.raises(UsageError):
            abort(topic)


def test_a_compaction_takes_a_topics_own_partitions_only_without_matching():
    def trigger(**arguments):
        return compact.trigger.operation(arguments)

    assert trigger(topics=["t:1"]) == trigger(topics=["t"], partition=["1"]) != trigger(topics=["t"])
    trigger(matching=["t*"])
    trigger(matching=["t*"], partition=["1"])
    with pytest.raises(UsageError):
        trigger(topics=["t:1"], matching=["t*"])
