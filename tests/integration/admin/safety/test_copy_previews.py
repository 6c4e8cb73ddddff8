"""The preview of a copy warns of the harm that the records show, and of no other."""

import pytest
from support.fakes.fixed_results import commands_in
from support.shared.record_copies import Stored, numbered, read, write

from logctl.admin.copying import consequences
from logctl.client.producing.partitioner import partition_for

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]

COPY = "record copy @ @-out"
REDRIVE = "record copy @ --to-origin"


@pytest.fixture
def fill(logctl):
    """Create the target, and return a function that writes records to the source or to the target."""
    logctl("topic create @-out --partitions 2")
    return lambda records, suffix="": write(logctl.bootstrap, logctl.topic + suffix, records)


def hashed(partitioner):
    keys = (b"key-%d" % number for number in range(40))
    return [Stored(partition_for(key, 2, partitioner), key, b"v") for key in keys]


def letter(origin, value=b"v", **fields):
    headers = [(f"__connect.errors.{name}", text.encode()) for name, text in {"topic": origin, **fields}.items()]
    return Stored(0, b"key", value, headers)


def harm(logctl, line, kind):
    """Assert that the kind refuses the command, and return its consequence."""
    assert f"--allow {kind}" in logctl(f"{line} -y", 5).err
    return logctl.consequences(f"{line} --allow {kind}")[kind]


def test_a_key_whose_records_meet_from_two_partitions_may_lose_its_order(logctl, fill):
    fill([Stored(0, b"a", b"old"), Stored(1, b"a", b"new"), Stored(0, b"b", b"only")])
    assert harm(logctl, f"{COPY} --partitioner murmur2", "key-order-lost")["fields"]["keys"] == 1
    assert "key-order-lost" not in logctl.consequences(f"{COPY} --partitioner murmur2 --key b")


@pytest.mark.parametrize("is_hashed", [True, False])
def test_in_a_partial_sample_keys_that_fit_no_partitioner_may_lose_their_order(logctl, fill, monkeypatch, is_hashed):
    records = hashed("murmur2")
    fill(records if is_hashed else [one._replace(partition=row % 2) for row, one in enumerate(records)])
    line = f"{COPY} --partitioner crc32"
    assert "key-order-doubtful" not in logctl.consequences(line)
    monkeypatch.setattr(consequences, "_SAMPLED_RECORDS", 1)
    assert ("key-order-doubtful" in logctl.consequences(line)) != is_hashed


def test_a_partial_sample_cannot_rule_out_outdated_values_unless_keys_are_selected(logctl, fill, monkeypatch):
    logctl("config set --topic @ cleanup.policy=compact -y")
    fill([Stored(0, b"a", b"gold"), Stored(1, b"b", b"gold")])
    assert "values-maybe-outdated" not in logctl.consequences(f"{COPY} --grep gold")
    monkeypatch.setattr(consequences, "_SAMPLED_RECORDS", 1)
    assert "values-maybe-outdated" in logctl.consequences(f"{COPY} --grep gold")
    assert "values-maybe-outdated" not in logctl.consequences(f"{COPY} --key *")


def test_a_copy_follows_the_partitioner_of_the_target_or_warns(logctl, fill):
    fill(hashed("murmur2"))
    fill(hashed("crc32"), "-out")
    harm(logctl, f"{COPY} --partitioner murmur2", "keys-misplaced")
    assert "keys-misplaced" not in logctl.consequences(COPY)
    logctl(f"{COPY} -y")
    places = {(one.partition, one.key) for one in read(logctl.bootstrap, f"{logctl.topic}-out")}
    assert places == {(one.partition, one.key) for one in hashed("crc32")}


def test_a_redrive_warns_if_the_headers_name_another_partition_than_that_of_the_key(logctl, fill):
    fill(held := hashed("murmur2"), "-out")
    number = 1 - held[0].partition
    fill([letter(f"{logctl.topic}-out", partition=str(number))._replace(key=held[0].key)])
    harm(logctl, REDRIVE, "keys-misplaced")


def test_old_values_replace_newer_ones_only_in_a_compacted_target(logctl, fill):
    logctl.write("a")
    fill([Stored(0, b"a", b"newer")], "-out")
    assert "newer-values-replaced" not in logctl.consequences(COPY)
    logctl("config set --topic @-out cleanup.policy=compact -y")
    assert harm(logctl, COPY, "newer-values-replaced")["fields"]["keys"] == 1


def test_a_compacted_target_that_was_not_compared_whole_refuses_the_copy(logctl, fill, monkeypatch):
    fill([Stored(0, b"a", b"1"), Stored(1, b"b", b"1")])
    fill([Stored(0, b"c", b"1")], "-out")
    logctl("config set --topic @-out cleanup.policy=compact -y")
    monkeypatch.setattr(consequences, "_SAMPLED_RECORDS", 1)
    assert "--allow unchecked" in logctl(f"{COPY} -y", 5).err


def test_records_that_the_filters_cannot_examine_refuse_a_copy_unless_they_are_skipped(logctl, fill):
    fill([Stored(0, None, b"\x01"), Stored(0, None, b"\xc1")])
    line = f"{COPY} --value-format msgpack --search value=1"
    assert harm(logctl, line, "records-unreadable")["fields"]["records"] == 1
    assert "records-unreadable" in logctl.consequences(f"{line} --skip-unreadable")
    [command] = {one for one in commands_in(logctl(f"{line} -y", 5).err) if "--skip-unreadable" in one}
    logctl(f"{command} -y", 4)
    assert [one.value for one in read(logctl.bootstrap, f"{logctl.topic}-out")] == [b"\x01"]


def test_a_search_in_binary_values_may_miss_matches(logctl, fill):
    fill([Stored(0, None, b"\xff\x01\x02"), Stored(1, None, b"text")])
    found = logctl.consequences(f"{COPY} --grep t")
    assert ("records-binary" in found, "records-unreadable" in found) == (True, False)
    assert "records-binary" not in logctl.consequences(f"{COPY} --grep t -p 1")
    empty = logctl.plan(f"{COPY} --grep absent -n 1")
    assert (empty["steps"], "are binary" in str(empty["warnings"])) == ([], True)


def test_a_start_is_said_to_be_ignored_once_the_group_has_offsets(logctl, fill):
    fill(numbered(4))
    first = logctl(f"{COPY} --group @ --from 0 --dry-run")
    assert ("has no offsets" in first.out, "--from applies" in first.err) == (True, False)
    logctl(f"{COPY} --group @ -n 2 -y")
    assert "--from applies" not in logctl(f"{COPY} --group @ --dry-run").err
    later = logctl(f"{COPY} --group @ --from 0 --dry-run")
    assert commands_in(later.err)[0].startswith(f"group reset {logctl.topic} --topic {logctl.topic} --to-earliest")
    assert "has no offsets" not in later.out


def test_a_group_moves_although_no_record_matches_and_names_the_opposite_copy(logctl, fill):
    fill(numbered(3))
    assert "moves past" not in logctl(f"{COPY} --key key-1 -n 1 --dry-run").err
    done = logctl(f"{COPY} --group @ --key absent --allow records-passed -y")
    assert (logctl.offsets()[0], "no record matches" in done.out + done.err) == (3, True)
    assert "--invert" in commands_in(done.err)[0]
    assert "cannot go back" not in done.err


@pytest.mark.parametrize(
    ("options", "names"),
    [("--drop-header own", set()), ("--set-header new=1", {"own", "new"})],
)
def test_each_option_for_headers_has_its_effect_alone(logctl, fill, options, names):
    one = letter(f"{logctl.topic}-out")
    fill([one._replace(headers=[("own", b"1"), *one.headers])])
    done = logctl(f"{REDRIVE} {options} -y")
    [copy] = read(logctl.bootstrap, f"{logctl.topic}-out")
    assert {name for name, _ in copy.headers or () if not name.startswith("logctl.")} == names
    assert "old timestamps" in done.out + done.err


def test_only_a_missing_origin_gets_a_command_for_later(logctl, fill):
    fill([letter(f"{logctl.topic}-out"), letter(f"{logctl.topic}-gone"), letter(logctl.topic)])
    warnings = logctl.plan(f"{REDRIVE} --group @ --allow dead-letters-passed")["warnings"]
    [passed] = [one for one in warnings if "move past" in one]
    _, resend = commands_in(passed)
    assert f"__connect.errors.topic={logctl.topic}-gone" in resend
    assert "partition 0, offset 1" in str(warnings)


def test_a_redrive_of_unrelated_letters_has_no_warning_of_corrections(logctl, fill):
    fill([letter(f"{logctl.topic}-out", b"%d" % row, partition="0", offset=str(row)) for row in range(2)])
    warnings = str(logctl.plan(f"{REDRIVE} --group @")["warnings"])
    assert [word for word in ("correction", "supersedes", "moves past", "--skip-copied") if word in warnings] == []
