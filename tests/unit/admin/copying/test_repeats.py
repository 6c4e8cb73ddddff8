"""Which records an earlier copy has brought. Too few are sent twice, and too many are lost to --skip-copied."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.copying import repeats
from logctl.admin.copying.origins import origin_headers
from logctl.wire.records import Record


def plan(name, spans=((0, 0, 10),), at=1, changed_at=None, action=repeats.COPY_ACTION, **fields):
    """Return a journalled copy that has reached offset 8 of partition 0, and has not begun partition 1."""
    progress = SimpleNamespace(positions={"0": 8}, skipped=[], target_ids={"to": "id", "also": "id"})
    copy = {"id": name, "source_id": "from", "spans": spans, "filters": {}, "to_origin": False, "targets": {"to": {}}}
    document = {"steps": [{"action": action, "arguments": copy | {"progress": progress} | fields}]}
    return SimpleNamespace(plan_id=name, at=at, changed_at=changed_at or at, document=document)


def journal(monkeypatch, *plans, topic_id="id"):
    fix_results(monkeypatch, repeats, Journal=None, plans_in=plans)
    monkeypatch.setattr(repeats, "read_progress", lambda copy: copy["progress"])
    monkeypatch.setattr(repeats, "existing_topics", lambda _, names: {names[0]: SimpleNamespace(id_text=topic_id)})
    return offline_session()


@pytest.mark.parametrize(
    ("earlier", "wanted", "shared"),
    [
        (plan("a"), [(0, 2, 5)], [[0, 2, 5]]),
        (plan("a", [(0, 4, 6)]), [(0, 2, 20)], [[0, 4, 6]]),
        (plan("a", [(0, 0, 10), (1, 0, 10), (2, 0, 10)]), [(0, 2, 20), (1, 0, 5)], [[0, 2, 8]]),
        (plan("a", [(0, 0, 10), (1, 0, 10)]), [(0, 2, 20), (1, 10, 15)], [[0, 2, 8]]),
        (plan("a"), [(0, 8, 20)], None),
        (plan("a", progress=None), [(0, 0, 5)], None),
        (plan("a", source_id="other"), [(0, 0, 5)], None),
        (plan("a", action="topic.create"), [(0, 0, 5)], None),
    ],
)
def test_an_earlier_copy_counts_only_for_the_offsets_that_it_has_reached(monkeypatch, earlier, wanted, shared):
    found = repeats.earlier_copies(journal(monkeypatch, earlier), "from", wanted, "to")
    assert [copy["spans"] for copy in found] == ([shared] if shared else [])


@pytest.mark.parametrize(
    ("target", "topic_id", "targets"),
    [("to", "id", [{"to"}]), (None, "id", [{"to", "also"}]), ("other", "id", []), ("to", "created again", [])],
)
def test_an_earlier_copy_counts_only_for_targets_that_still_exist(monkeypatch, target, topic_id, targets):
    found = repeats.earlier_copies(journal(monkeypatch, plan("a"), topic_id=topic_id), "from", [(0, 0, 5)], target)
    assert [set(copy["target_ids"]) for copy in found] == targets


@pytest.mark.parametrize(("to_origin", "targets"), [(False, {"to"}), (True, {"to", "also"})])
def test_a_resumed_copy_finds_the_copies_that_have_run_since_it_began(monkeypatch, to_origin, targets):
    own = plan("own", at=5, changed_at=6, to_origin=to_origin)
    session = journal(monkeypatch, plan("before"), plan("resumed", changed_at=7), own, plan("own", at=9))
    copy = own.document["steps"][0]["arguments"]
    found = repeats.intervening_copies(session, copy)
    assert [(other["plan_id"], set(other["target_ids"])) for other in found] == [("resumed", targets)]
    assert repeats.intervening_copies(session, copy | {"id": "not begun"}) == []


def copied(target, to_origin=False):
    """Return the records of a copy that has read offsets 1 to 3 of partition 0, and has skipped offset 2."""
    copy = {"plan_id": "a", "spans": [[0, 1, 4], [1, 7, 9]], "skipped": [[0, 2]], "target_ids": {"to": "id"}}
    return repeats.CopiedRecords(None, "t", target, [copy | {"filters": {}, "planned_ms": 0, "to_origin": to_origin}])


def test_a_skipped_record_was_read_but_not_brought():
    records, earlier = [Record(offset, 0, None, b"v", ()) for offset in range(9)], copied("to")
    assert earlier.plans_by_offset(0, records) == {1: "a", 3: "a"}
    assert [offset for offset in range(9) if earlier.has_read(0, offset)] == [1, 2, 3]


@pytest.mark.parametrize(("target", "to_origin"), [(None, True), (None, False), ("to", True)])
@pytest.mark.parametrize("origin", ["to", "other", None])
def test_a_dead_letter_was_brought_only_if_the_earlier_target_is_its_origin(target, to_origin, origin):
    record = Record(1, 0, None, b"v", ())
    letter = record._replace(headers=origin_headers((origin, 0), record)) if origin else record
    assert bool(copied(target, to_origin).plans_by_offset(0, [letter])) is (origin == "to")


@pytest.mark.parametrize(
    ("is_foreign", "steps", "name", "warns"),
    [(True, [1], "t", True), (False, [1], "t", False), (True, [], "t", False), (True, [1], "other", False)],
)
def test_a_begun_copy_of_another_machine_is_a_warning(monkeypatch, is_foreign, steps, name, warns):
    document = {"changes": [{"kind": "group", "name": "g"}, {"kind": "copy", "name": name}]}
    other = SimpleNamespace(plan_id="a", by="kim", is_foreign=is_foreign, steps=steps, document=document)
    fix_results(monkeypatch, repeats, readable_plans=[other])
    assert bool(list(repeats.colleagues_warnings(offline_session(), ("copy", "t")))) is warns
