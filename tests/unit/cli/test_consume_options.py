"""What `record consume` prints for its options, and what it says of the records that it has read."""

import shlex

import pytest
from support.command_runner import run_command
from support.fakes.scripted import ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs

from logctl.wire.messages.fetch import AbortedTransaction
from logctl.wire.records import NewRecord, build_batch

START_MS = 1_700_000_000_000
RECORDS = [
    NewRecord(b"a", b'{"pin":1}', (), START_MS),
    NewRecord(b"b", None, (), START_MS + 3000),
    NewRecord(b"c", b"1234", (("trace", b"1"),), START_MS + 2000),
]


@pytest.fixture(scope="module")
def consume(tmp_path_factory):
    """Partition 0 has RECORDS, partition 1 a committed and an aborted record, and partition 2 an open transaction."""
    with ScriptedCluster(1, topics={"t": [1, 1, 1]}) as cluster:
        logs = ScriptedLogs(cluster)
        plain, ended, open_ = logs.partitions
        plain.batches = [build_batch([record], base_offset=offset) for offset, record in enumerate(RECORDS)]
        plain.end = len(RECORDS)
        for producer, value in ((1, b"committed"), (2, b"aborted")):
            ended.add(value, producer_id=producer, transactional=True)
            ended.end_transaction(producer, commit=value == b"committed")
        open_.add(b"open", producer_id=3, transactional=True)
        open_.stable = 0

        def fetch(request, version):
            ended.aborted = [AbortedTransaction(producer_id=2, first_offset=2)] if request.isolation_level else []
            return logs.fetch(request, version)

        cluster.answer("Fetch", fetch)
        home = str(tmp_path_factory.mktemp("home"))
        env = {f"XDG_{kind}_HOME": home for kind in ("CONFIG", "STATE", "DATA", "CACHE")}
        env["LOGCTL_BOOTSTRAP_SERVER"] = cluster.bootstrap
        yield lambda line: run_command("record", "consume", *shlex.split(line), env=env)


@pytest.mark.parametrize(
    ("options", "keys"),
    [
        ("--key a", "a"),
        ("--header trace", "c"),
        ("--search 1234", "c"),
        ("--tombstones", "b"),
        ("--newest 1", "b"),
        ("-n 1", "a"),
        (f"--from-timestamp {START_MS + 1}", "bc"),
        (f"--to-timestamp {START_MS + 1}", "a"),
        ("--from 1 --from-beginning", "abc"),
    ],
)
def test_each_filter_and_limit_applies_alone_and_to_a_count(consume, options, keys):
    assert consume(f"t:0 --format %k {options}").out == keys
    assert consume(f"t:0 --count {options}").out == f"{len(keys)}\n"


@pytest.mark.parametrize(
    "line",
    [
        "t --skip-unreadable --key a",
        "t --skip-unreadable --group g",
        "t:0 --include t.*",
        "t --newest 1 --follow",
        "t --decode -o raw",
        "t --decode --value-format hex",
        "t --avro-json",
    ],
)
def test_options_that_conflict_are_refused(consume, line):
    assert consume(line).code == 2


def test_a_format_decodes_without_a_filter(consume):
    assert consume("t:0 --from 2 --value-format int").out == f"{int.from_bytes(b'1234')}\n"


@pytest.mark.parametrize(
    ("options", "printed"),
    [("t:1", "committed"), ("t:1 --count", "1"), ("t:2", ""), ("t:1,2 --isolation read_uncommitted --count", "3")],
)
def test_only_committed_records_are_read_by_default(consume, options, printed):
    assert consume(options).out.strip() == printed


@pytest.mark.parametrize(
    ("options", "is_lossy", "is_idle"),
    [
        ("-o json", True, False),
        ("-o csv", True, False),
        ("", False, False),
        ("-o json --format %s", False, False),
        ("-o json --key c", False, True),
        ("-o json --key absent", False, False),
    ],
)
def test_a_mask_hides_data_and_an_export_says_whether_it_did(consume, options, is_lossy, is_idle):
    result = consume(f"t:0 -X logctl.mask=value:$.pin {options}")
    assert (result.code, ":1}" in result.out) == (0, False)
    assert ("no exported record" in result.err, "***" in result.err) == (is_idle, is_lossy)


@pytest.mark.parametrize(
    ("options", "is_short"), [("-n 4", True), ("-n 3", False), ("--newest 4", False), ("-n 4 --idle 1ms", False)]
)
def test_a_read_that_ends_before_its_limit_advises_to_follow(consume, options, is_short):
    assert ("add --follow" in consume(f"t:0 {options}").err) == is_short


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ("--key a", "1 match in 3 records of topic t, partition 0, from the beginning to the end;"),
        ("--key x --from 1 --to 2", "no match in 1 record of topic t, partition 0, from offset 1 to offset 2;"),
        ("--key c --from -1", "from 1 record before each partition's end to"),
        (f"--key a --from-timestamp {START_MS}", "from 2023-11-14T22:13:20"),
        ("--key a -n 1", "until -n was reached"),
        ("--key b --newest 1", "back to the oldest of these"),
    ],
)
def test_a_search_names_the_range_that_it_has_read(consume, options, words):
    assert words in consume(f"t:0 {options}").err


@pytest.mark.parametrize(
    ("options", "unused"),
    [
        ("--from 1 --from-beginning", "--from"),
        ("--from beginning --from-beginning", ""),
        ("--timeout-ms 1 --idle 1ms", "--idle"),
        ("--count -o json", ""),
        ("--count -o json --format %k", "-o json"),
        ("--format %o --null-value x", "--null-value"),
        ("--format %s --null-value x", ""),
        ("-o json --value-format hex", ""),
        ("--key-format hex --key a", "--key-format"),
        ("-o csv --key-format hex", ""),
    ],
)
def test_an_option_without_effect_is_named(consume, options, unused):
    warnings = [line for line in consume(f"t:0 {options}").err.splitlines() if "no effect" in line]
    assert [unused in line for line in warnings] == [True] * bool(unused)
