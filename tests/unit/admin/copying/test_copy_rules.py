"""Which records a copy leaves out or stops at, which arguments it takes, and how it reports what is left."""

from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from logctl.admin.copying import consequences, run
from logctl.admin.copying.arguments import copy_decoding, with_offsets
from logctl.admin.copying.chunks import ChunkMaker
from logctl.admin.copying.ledger import LeftOut
from logctl.admin.copying.operation import CopyRecords
from logctl.admin.copying.progress import CopyProgress
from logctl.admin.copying.rewriting import record_rewriter
from logctl.admin.records.search.terms import Unexamined
from logctl.client.consuming.span_reader import Portion
from logctl.common.errors import UsageError
from logctl.wire.record_list import read_records
from logctl.wire.records import NewRecord, Record, build_batch

NO_FILTERS = dict.fromkeys(("key", "key_regex", "grep", "search", "tombstones", "invert")) | {"headers": []}
COMMAND = CopyRecords(**dict.fromkeys(CopyRecords._fields) | CopyRecords._field_defaults)._replace(
    source="s", target="t", partitions=(), filters=NO_FILTERS, given={}
)
COPY = {"source": "s", "spans": [[1, 0, 9]], "targets": {"t": {"partitions": 2}}, "rate": None, "group": None}
COPY |= {"keeps_partitions": True, "keeps_timestamps": True, "to_origin": False, "origin_headers": False}


def keep(record):
    if record.value == b"?":
        raise Unexamined("unreadable")
    return record.value != b"-"


def copied(values, left_out=(), **parts):
    """Copy a record per letter; the filter drops '-' and cannot examine '?'. Return the copied letters, the offsets
    that were not examined, and the offset that was reached."""
    selection = SimpleNamespace(keep=keep, is_plain=lambda _: True, prefilter_in=lambda _: None)
    earlier = LeftOut().with_places(left_out)
    maker = ChunkMaker(COPY | parts, selection, {}, SimpleNamespace(window_bytes=1 << 20), earlier)
    batch = memoryview(build_batch([NewRecord(None, letter.encode()) for letter in values]))
    letters, unexamined = "", []
    for chunk in maker.chunks(Portion(("s", 1), 0, len(values), 0, [batch], [])):
        for _, made in chunk.batches:
            letters += "".join(record.value.decode() for record in read_records(memoryview(made.stamp(1, 0, 0))))
        unexamined += [offset for offset, _ in chunk.unexamined]
        if chunk.refused:
            break
    return letters, unexamined, chunk.until


@pytest.mark.parametrize(
    ("values", "options", "expected"),
    [
        ("a-?b?", {}, ("a", [], 2)),
        ("?a", {}, ("", [], 0)),
        ("a-?b?", {"skips_unreadable": True}, ("ab", [2, 4], 5)),
        ("-abc", {"left_out": [[1, 1], [0, 2]]}, ("bc", [], 4)),
    ],
)
def test_a_copy_passes_a_matching_or_unexamined_record_only_on_request(values, options, expected):
    assert copied(values, **options) == expected


def test_unexamined_records_count_once_they_are_committed_and_fail_the_copy(monkeypatch):
    monkeypatch.setattr(run, "read_progress", lambda _: CopyProgress())
    monkeypatch.setattr(run, "save_progress", lambda *_: None)
    copy_run = run._CopyRun(SimpleNamespace(deadline=None, timeout_s=1, allowed=set()), Mock(), COPY)
    assert not list(copy_run._remains())
    copy_run._unexamined = [(1, offset, "unreadable") for offset in (3, 4, 5)]
    copy_run._writer, copy_run._intent_text = Mock(), lambda _: ""
    copy_run._store({1: 5})
    [(found, fails)] = copy_run._remains()
    assert (found.kind, found.fields["records"], fails) == ("records-not-examined", 2, True)
    copy_run._session.allowed.add(found.kind)
    assert [event.fails for event in copy_run._remains()] == [False]


def test_headers_are_dropped_and_set_before_the_origin_is_added():
    changes = {"drop": ["x-*", "logctl.*"], "set": ["a=new=1"]}
    rewrite = record_rewriter(COPY | {"header_changes": changes, "origin_headers": True}, ("s", 1))
    headers = rewrite(Record(7, 0, None, None, (("a", b"old"), ("x-1", b""), ("b", b"kept")))).headers
    assert headers[:3] == (("b", b"kept"), ("a", b"new=1"), ("logctl.origin.topic", b"s"))


@pytest.mark.parametrize(
    ("accepted", "wrong"),
    [
        ({"target": None, "keeps_bookkeeping": True}, {"target": "t"}),
        ({"target": None, "skips_superseded": True}, {"target": "t"}),
        ({"dropped_headers": ("a",)}, {"dropped_headers": ("a", "")}),
        ({"set_headers": ("a=",)}, {"set_headers": ("a",)}),
        ({"set_headers": ("a=1",)}, {"set_headers": ("=1",)}),
        ({"skips_unreadable": True, "filters": NO_FILTERS | {"search": "a"}}, {"filters": NO_FILTERS}),
        ({"filters": NO_FILTERS | {"grep": "a", "decoding": {}}}, {"filters": NO_FILTERS | {"decoding": {}}}),
    ],
)
def test_options_that_could_have_no_effect_are_refused(accepted, wrong):
    COMMAND._replace(**accepted).check()
    with pytest.raises(UsageError):
        COMMAND._replace(**accepted | wrong).check()


def test_only_a_command_that_copies_the_same_records_continues_an_unfinished_copy():
    same = [{}, {"rate": 5.0}, {"skips_unreadable": True}]
    other = [dict.fromkeys([name], True) for name in ("skips_copied", "skips_superseded", "keeps_bookkeeping")]
    other += [{"dropped_headers": ("a=1",)}, {"set_headers": ("a=1",)}]
    assert len({COMMAND._replace(**fields)._digest() for fields in same}) == 1
    assert len({COMMAND._replace(**fields)._digest() for fields in same + other}) == 1 + len(other)


@pytest.mark.parametrize(
    ("fields", "earlier", "is_read"),
    [
        ({}, [], False),
        ({}, [[0, 1]], True),
        ({"group": "g"}, [], True),
        ({"at_most": 1}, [], True),
        ({"target": None}, [], True),
    ],
)
def test_a_plan_that_depends_on_an_unexamined_record_is_refused(fields, earlier, is_read):
    selection = SimpleNamespace(unexamined="", scan=lambda *_, **__: setattr(selection, "unexamined", "offset 1"))
    selection.spans = [[0, 0, 9]]
    command = COMMAND._replace(**fields, given={"source": "s", "target": "t"})
    command._scan(selection, "filters", LeftOut().with_places(earlier))
    found = command._filter_warnings(SimpleNamespace(target=None), selection, None)
    assert [(entry.kind, entry.refuses) for entry in found] == [("records-unreadable", True)] * is_read


def test_decoding_is_stored_with_absolute_paths_and_refuses_two_forms_of_a_part():
    assert copy_decoding({"key": (None, False, None)}) is None
    found = copy_decoding({"key": ("long", False, None), "value": (None, False, "a.avsc")})
    assert found == {"forms": {"key": "long"}, "parts": ["value"], "files": {"value": str(Path.cwd() / "a.avsc")}}
    for wrong in (("long", True, None), ("long", False, "a.avsc"), (None, False, "")):
        with pytest.raises(UsageError):
            copy_decoding({"key": wrong})


def test_a_command_for_some_offsets_has_no_other_range_and_no_group():
    given = with_offsets({"group": "g", "start": "5", "max_messages": 1, "rate": 2}, "s", [(0, 3, 4), (1, 5, 5)])
    assert {name: value for name, value in given.items() if value} == {"rate": 2, "source": "s", "offsets": "0:3-4"}


@pytest.mark.parametrize(
    ("matching", "policy", "is_whole", "expected"),
    [
        ({0}, "compact", True, [1]),
        ({0}, "delete", True, []),
        ({1}, "compact", True, []),
        ({0, 1}, "compact", True, []),
        ({0, 1}, "compact", False, [None]),
    ],
)
def test_filters_that_miss_the_last_record_of_a_key_are_reported(monkeypatch, matching, policy, is_whole, expected):
    settings = {"s": SimpleNamespace(values={"cleanup.policy": policy})}
    monkeypatch.setattr(consequences, "known_settings", lambda *_: settings)
    sample = SimpleNamespace(is_outdated={}, splits_keys=True, is_whole=is_whole)
    consequences._Sample._follow_keys(sample, [NewRecord(key, None) for key in (b"a", b"a", b"b")], matching)
    assert [found.fields["keys"] for found in consequences._outdated_keys(None, "s", sample)] == expected
