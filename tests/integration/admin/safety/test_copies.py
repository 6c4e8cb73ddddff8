"""A copy loses no record: at a refusal, at a limit, after an interruption, and behind a group's filter."""

import json
import re
from itertools import count

import pytest
from support.allowances import FIRST_ACL
from support.shared.record_copies import Stored, numbered, read, write

from logctl.admin.copying import run
from logctl.client.deadline import now_ms

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]

COPY = "record copy @ @-out"
FAILED_MS = now_ms()


@pytest.fixture
def fill(logctl):
    """Create the target, and return a function that writes records to the source."""
    logctl("topic create @-out --partitions 2")
    return lambda records: write(logctl.bootstrap, logctl.topic, records)


@pytest.fixture
def copied(logctl):
    return lambda: sorted(int(record.value) for record in read(logctl.bootstrap, f"{logctl.topic}-out"))


@pytest.fixture
def interrupt(logctl, fill, monkeypatch):
    """Return a function that runs a copy of two partitions, with Ctrl-C before its second commit."""
    fill(numbered(20, 2))
    store, calls = run._CopyRun._store, count(1)

    def interrupted_store(*given):
        if next(calls) == 2:
            raise KeyboardInterrupt
        store(*given)

    monkeypatch.setattr(run, "_COMMIT_S", 0)
    monkeypatch.setattr(run._CopyRun, "_store", interrupted_store)
    return lambda line: logctl(line, 130)


def hinted(result):
    return re.search(r"run `logctl (.*?)`", result.err)[1]


@pytest.mark.parametrize("flag", ["", "--allow-repeats"])
def test_a_copy_continues_at_a_refused_record(logctl, fill, copied, flag):
    fill([Stored(0, None if row == 5 else b"k%d" % row, b"%d" % row) for row in range(10)])
    logctl("config set --topic @-out cleanup.policy=compact -y")
    logctl(f"{COPY} {flag} -y", 5)
    logctl(f"{COPY} {flag} --allow records-refused -y", 1)
    logctl("config set --topic @-out cleanup.policy=delete -y")
    logctl(f"{COPY} {flag} -y")
    assert set(copied()) == set(range(10))


def test_a_limited_copy_has_its_last_record_and_its_group_no_more(logctl, fill, copied):
    fill(numbered(10))
    logctl(f"{COPY} -n 4 --group @ -y")
    assert (copied(), logctl.offsets()[0]) == ([0, 1, 2, 3], 4)


def test_a_repeated_command_finishes_an_interrupted_copy_once(logctl, interrupt, copied):
    interrupt(f"{COPY} -y")
    assert 0 < len(copied()) < 20
    logctl(f"{COPY} -y")
    assert copied() == list(range(20))


def test_a_resume_refuses_a_target_that_the_copy_created_and_that_was_created_again(logctl, interrupt):
    interrupt("record copy @ @-new --create -y")
    plan_id = logctl.plan_id
    logctl("topic delete @-new -y")
    logctl("topic create @-new --partitions 2")
    assert "was deleted after the copy was planned" in logctl(f"audit resume {plan_id} -y", 9).err


def test_records_that_are_deleted_during_a_copy_are_reported(logctl, interrupt):
    interrupt(f"{COPY} -y")
    logctl("topic trim @ --to-latest -y")
    assert [entry["kind"] for entry in logctl(f"{COPY} -y -o json", 4).json["remaining"]] == ["records-not-copied"]


@pytest.mark.parametrize(
    ("filters", "passed"), [("--key key-3", 18), ("--key key-3 -n 2", 12), ("--key key-3 --invert", 2)]
)
def test_the_records_that_a_group_passes_are_counted_and_can_be_copied_later(logctl, fill, copied, filters, passed):
    fill(numbered(20))
    assert "--allow records-passed" in logctl(f"{COPY} --group @ {filters} -y", 5).err
    result = logctl(f"{COPY} --group @ {filters} --allow records-passed -y")
    assert f"moves past {passed} records" in result.err
    logctl(f"{hinted(result)} -y")
    logctl(f"{COPY} --group @ -y")
    assert copied() == list(range(20))


def test_a_filtered_read_moves_a_group_only_on_request(logctl, fill):
    fill(numbered(20))
    logctl(line := "record consume @ --group @ --key key-3", 5)
    assert logctl.offsets() == {}
    assert (logctl(f"{line} --allow records-passed").out.split(), logctl.offsets()[0]) == (["3", "13"], 20)


def test_dead_letters_of_a_missing_origin_can_be_sent_later(logctl, fill, copied):
    origins = [f"{logctl.topic}-{name}".encode() for name in ("gone", "out", "gone")]
    fill([Stored(0, None, b"%d" % row, [("kafka_dlt-original-topic", name)]) for row, name in enumerate(origins)])
    logctl("record copy @ --to-origin --group @ -y", 5)
    logctl("record copy @ --to-origin -y", 4)
    logctl("topic create @-gone")
    logctl("record copy @ --to-origin --group @ -y")
    assert (logctl("record consume @-gone").out.split(), copied()) == (["0", "2"], [1])


@pytest.mark.parametrize("last", ["", "--group @", "--search key=key-*", "-n 3 --group @"])
@pytest.mark.parametrize("earlier", [["--key key-1", "--offsets 0:1-3"], ["--key key-0", "--grep 3 --allow-repeats"]])
def test_copies_of_overlapping_parts_bring_each_record_once_from_any_machine(
    logctl, new_operator, fill, copied, earlier, last
):
    fill(numbered(6))
    for options in earlier:
        logctl(f"{COPY} {options} -y")
    count = len(copied())
    new_operator()(f"{COPY} {last} -y".replace("@", logctl.topic))
    assert len(copied()) == (count + 3 if last.startswith("-n") else 6)
    fill(numbered(2, first=6))
    logctl(f"{COPY} -y")
    assert copied() == list(range(8))


def test_copied_records_are_sent_again_only_on_request_or_to_a_new_target(logctl, fill, copied):
    fill(numbered(2))
    logctl(f"{COPY} -y")
    logctl(f"{hinted(logctl(f'{COPY} -y'))} -y")
    assert copied() == [0, 0, 1, 1]
    logctl("topic delete @-out -y")
    logctl(f"{COPY} --create -y")
    assert copied() == [0, 1]


def test_a_loaded_table_loses_the_apostrophes_that_guard_against_formulas(logctl, tmp_path):
    (path := tmp_path / "rows.csv").write_text("phone,seat,note\n'+4917,'-,'twas\n")
    assert "such apostrophes are left out" in logctl(f"record produce @ {path} --csv").err
    assert logctl("record consume @").json == {"phone": "+4917", "seat": "-", "note": "'twas"}


def test_an_input_file_is_not_taken_for_a_new_topic(logctl, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "export.json").write_text("{}")
    assert "record produce TOPIC export.json" in logctl("record produce --json export.json", 2).err
    assert "export.json" not in logctl("topic list").out


def test_the_newest_record_of_a_key_names_a_later_record_with_an_older_timestamp(logctl):
    logctl("record produce @:0 -k a --value deleted --timestamp 1h")
    assert "later record" not in logctl("record consume @ --key a --newest 1").err
    logctl("record produce @:0 -k a --value restored --timestamp 2h")
    assert "offset 1 has an older timestamp" in logctl("record consume @ --key a --newest 1").err


def test_a_pattern_reads_the_topics_that_the_user_may_read(logctl, fill):
    fill(numbered(2))
    logctl("record produce @-out --value secret")
    logctl(f"acl grant {FIRST_ACL} --principal User:ANONYMOUS --topic @-out --operation describe")
    result = logctl("record consume @ @-o* --count", 4)
    assert (result.out, f"may not read: topic {logctl.topic}-out" in result.err) == ("2\n", True)
    logctl("record consume @-o*", 8)


def test_the_rest_after_a_filtered_copy_moves_the_group(logctl, fill, copied):
    fill(numbered(6))
    logctl(f"{COPY} --key key-3 -y")
    logctl(f"{COPY} --group @ -y")
    assert (copied(), logctl.offsets()[0]) == (list(range(6)), 6)


def test_a_loaded_dead_letter_warns_of_its_bookkeeping(logctl, fill, tmp_path):
    fill([Stored(0, None, b"1", [("kafka_dlt-original-topic", f"{logctl.topic}-out".encode())])])
    (path := tmp_path / "letter.json").write_text(logctl("record consume @ -o json").out)
    assert "keeps the headers about its failure" in logctl(f"record produce @-out {path} --json").err


def test_a_range_of_times_names_the_search_for_older_timestamps_behind_its_end(logctl, fill, copied):
    logctl("config set --topic @ retention.ms=-1 -y")
    logctl("config set --topic @-out retention.ms=-1 -y")
    for value, day in enumerate(("03", "05", "03")):
        logctl(f"record produce @:0 -k key --value {value} --timestamp 2026-01-{day}T09:00:00Z")
    for command in ("record consume @", f"{COPY} --dry-run"):
        assert "--search 'timestamp < TIME'" in logctl(f"{command} --key key --to 2026-01-04").err
    assert "timestamp < TIME" not in logctl(f"{COPY} --dry-run --to 2026-01-06").err
    assert logctl("record consume @ --search timestamp<2026-01-04").out.split() == ["0", "2"]


@pytest.mark.parametrize("load", ["-k 7 --value new", "--csv {path} --key-column id"])
def test_a_key_of_text_among_binary_keys_is_refused(logctl, tmp_path, load):
    (path := tmp_path / "rows.csv").write_text("id,name\n7,Ann\n")
    logctl("record produce @ -k 7 --key-format long --value old")
    line = f"record produce @ {load.format(path=path)}"
    assert "binary keys" not in logctl(f"{line} --key-format long").err
    assert "give --key-format long" in logctl(line, 5).err


def test_undecodable_records_beyond_the_first_are_only_counted(logctl, fill):
    fill(numbered(50))
    printed = logctl("record consume @ --key-format long -c", 4).err
    assert (printed.count("was not decoded"), "50 records could not be decoded" in printed) == (20, True)


def test_a_mask_covers_quoted_json_and_an_export_without_masks_warns(logctl, fill):
    wrapped = json.dumps({"error": "late", "payload": json.dumps({"Email": "zoe@example.org"})})
    fill([Stored(0, None, wrapped.encode())])
    masked = logctl("record consume @ -X logctl.mask=value:$..email -o json")
    assert json.loads(masked.json["value"]) == {"error": "late", "payload": "***"}
    assert "no exported record" not in masked.err
    assert "no exported record" in logctl("record consume @ -X logctl.mask=value:$..emial -o json").err


def test_an_empty_search_names_the_shape_of_keys_and_lists(logctl, fill):
    fill([Stored(0, b'{"id":"c"}', b'{"items":["a"]}')])
    assert "such as key:$.id" in logctl("record consume @ --key c").err
    assert "$.items[*]" in logctl("record consume @ --search $.items=a").err


@pytest.mark.parametrize("policy", ["compact", "delete"])
def test_a_filter_by_value_warns_of_the_later_records_of_a_compacted_topic(logctl, fill, policy):
    logctl(f"config set --topic @ cleanup.policy={policy} -y")
    history = [(b"a", b"gold"), (b"a", None), (b"b", b"gold"), (b"b", b"tin"), (b"c", b"tin"), (b"c", b"gold")]
    fill([Stored(0, key, value) for key, value in history])
    logctl(f"{COPY} --search gold --dry-run", 5 if policy == "compact" else 0)
    found = logctl.consequences(f"{COPY} --search gold --allow outdated-values").get("outdated-values", {})
    assert found.get("fields", {}).get("keys") == (2 if policy == "compact" else None)
    assert "outdated-values" not in logctl.consequences(f"{COPY} --key a")
    assert ("replaced or deleted since" in logctl("record consume @ --search gold").err) == (policy == "compact")
    assert "replaced or deleted since" not in logctl("record consume @ --key a").err


@pytest.mark.parametrize("earlier", ["", "--offsets 0:2-3"])
def test_a_redrive_leaves_out_the_dead_letters_that_a_correction_supersedes(logctl, fill, copied, earlier):
    fill(dead_letters(logctl, "100@7 5@8 10@7"))
    if earlier:
        logctl(f"record copy @ --to-origin {earlier} -y")
    assert logctl.consequences("record copy @ --to-origin")["superseded-left-out"]["fields"] == {"records": 1}
    logctl("record copy @ --to-origin --group @ -y")
    assert (copied(), logctl.offsets()) == ([5, 10], {0: 3, 1: 0})
    logctl("record copy @ --to-origin -y")
    assert copied() == [5, 10]
    logctl("record copy @ --to-origin --no-skip-superseded -y")
    assert copied() == [5, 10, 100]
    logctl(f"{COPY} --skip-superseded -y", 2)


def test_a_key_rules_out_the_undecodable_records_of_other_keys(logctl, fill):
    fill([Stored(0, b"a", b"\x01"), Stored(0, b"b", b"\xc1")])
    assert logctl("record consume @ --key a --value-format msgpack").out == "1\n"
    logctl("record consume @ --key b --value-format msgpack", 4)


@pytest.mark.parametrize(
    ("values", "options", "sent"),
    [
        ("1@7 2@9 3@7 4@9", "", [3, 4]),
        ("1@7 2@9 3@7", "-n 1", [2]),
        ("1@7 1@9", "", [1, 1]),
        ("1@7 2@7", "--grep 1", []),
        ("1@7 2@8 3@7", "--offsets 0:0-2", [2]),
    ],
)
def test_only_the_last_dead_letter_of_an_original_goes_back(logctl, fill, copied, values, options, sent):
    fill(dead_letters(logctl, values))
    logctl(f"record copy @ --to-origin {options} -y")
    assert copied() == sent


@pytest.mark.parametrize(
    ("changes", "options", "sent"),
    [
        ({"partition": 1}, "", None),
        ({"partition": 1}, "--skip-superseded", None),
        ({"partition": 1, "value": b"1"}, "", [1]),
        ({"timestamp": FAILED_MS + 1, "value": b"1"}, "", [1]),
        ({"timestamp": FAILED_MS + 1, "key": b"other"}, "", [1, 2]),
        ({"timestamp": FAILED_MS + 1}, "", None),
        ({"timestamp": FAILED_MS + 1}, "--skip-superseded", [2]),
    ],
)
def test_a_redrive_does_not_guess_which_dead_letter_is_the_last(logctl, fill, copied, changes, options, sent):
    first, second = dead_letters(logctl, "1@7 2@7")
    fill([first, second._replace(**changes)])
    logctl(f"record copy @ --to-origin {options} -y", 0 if sent else 5)
    assert copied() == (sent or [])


def test_a_loaded_correction_stays_in_the_partition_of_its_dead_letter(logctl, fill, copied):
    fill([one._replace(key=b"k%d" % row) for row, one in enumerate(dead_letters(logctl, "1@1 1@2 1@3 1@4"))])
    corrected = logctl("record consume @ -o json").data.replace(b'"value": "1", "headers', b'"value": "2", "headers')
    assert logctl.run(f"record produce {logctl.topic} --json --partitioner murmur2", stdin=corrected).code == 0
    logctl("record copy @ --to-origin -y")
    assert copied() == [2] * 4


def test_a_record_that_has_failed_again_after_its_return_goes_back_once(logctl, fill, copied):
    write(logctl.bootstrap, f"{logctl.topic}-out", [Stored(0, b"key", b"1")])
    fill(dead_letters(logctl, "1@0"))
    logctl("record copy @ --to-origin -y")
    fill(dead_letters(logctl, "1@1"))
    logctl("record copy @ --to-origin -y")
    assert copied() == [1, 1, 1]


def dead_letters(logctl, words):
    """Return a dead letter for each word, which has the value and the offset in the origin."""
    letters = []
    for value, offset in (word.split("@") for word in words.split()):
        fields = {"topic": f"{logctl.topic}-out", "partition": "0", "offset": offset}
        headers = [(f"__connect.errors.{name}", text.encode()) for name, text in fields.items()]
        letters.append(Stored(0, b"key", value.encode(), headers, FAILED_MS))
    return letters


@pytest.mark.parametrize("resume", [f"{COPY} -y", "audit resume {plan_id} -y"])
@pytest.mark.parametrize("meanwhile", ["--grep 1[89]", "--from 0"])
def test_a_continued_copy_leaves_out_what_was_copied_meanwhile(logctl, interrupt, copied, resume, meanwhile):
    interrupt(f"{COPY} -y")
    plan_id = logctl.plan_id
    before = copied()
    logctl(f"{COPY} {meanwhile} -y")
    assert len(copied()) > len(before)
    logctl(resume.format(plan_id=plan_id))
    assert copied() == list(range(20))


def test_a_continued_redrive_leaves_out_what_was_corrected_meanwhile(logctl, fill, copied, monkeypatch):
    def interrupted_store(*given):
        raise KeyboardInterrupt

    fill(dead_letters(logctl, "1@7 2@8"))
    line = "record copy @ --to-origin --group @"
    with monkeypatch.context() as patched:
        patched.setattr(run._CopyRun, "_store", interrupted_store)
        logctl(f"{line} -y", 130)
    fill(dead_letters(logctl, "3@8"))
    logctl(f"{line} -y")
    assert copied() == [1]
    logctl(f"{line} -y")
    assert copied() == [1, 3]


def test_a_dead_letter_that_a_filter_has_left_out_has_not_gone_back(logctl, fill, copied):
    fill(dead_letters(logctl, "1@1 2@2 3@3"))
    logctl("record copy @ --to-origin --group @ --grep 1 --allow records-passed -y")
    fill(dead_letters(logctl, "4@2 3@3"))
    logctl("record copy @ --to-origin --group @ -y")
    assert copied() == [1, 3, 4]


def test_the_newest_records_may_all_lie_in_one_partition(logctl, fill):
    times = {0: (10, 20, 30, 40), 1: (1, 2, 3, 4)}
    fill([Stored(number, None, b"%d" % at, None, FAILED_MS + at) for number in times for at in times[number]])
    assert logctl("record consume @ --newest 4").out.split() == ["10", "20", "30", "40"]


def test_a_record_that_a_copy_has_skipped_does_not_count_as_copied(logctl, fill, copied):
    fill([Stored(0, None if row == 1 else b"k%d" % row, b"%d" % row) for row in range(3)])
    logctl("config set --topic @-out cleanup.policy=compact -y")
    logctl(f"{COPY} --allow records-refused -y", 1)
    logctl(f"{COPY} --skip-record 0:1 -y")
    logctl("config set --topic @-out cleanup.policy=delete -y")
    logctl(f"{COPY} --offsets 0:0-3 -y")
    assert copied() == [0, 1, 2]
