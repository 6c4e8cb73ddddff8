"""Documents as records, and the merge of a local journal with a cluster's."""

from random import Random

import pytest

from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.merged import documents_about, merged
from logctl.admin.journal.tables import MAX_PARTS, PART_BYTES, DocumentTable
from logctl.admin.journal.team_topics import OPEN_WORK
from logctl.wire.records import Record


def table_with(records):
    table = DocumentTable(OPEN_WORK, "here")
    for key, value in records:
        table.add(Record(0, 0, key, value, ()))
    return table


def test_only_plans_that_are_known_to_change_other_resources_are_left_out():
    orders, prices = ({"plan": {"changes": [{"kind": "topic", "name": name}]}} for name in ("orders", "prices"))
    kept = {"hotfix/a.0": orders, "hotfix/a.1": {}, "hotfix/b.0": prices, "expired/a.1": {}, "bad/a.0": {"plan": 1}}
    documents = kept | {"other/a.0": prices, "other/a.1": {}, "other/b.0": {"event": "resumed"}}
    table = table_with(record for named in documents.items() for record in table_with([]).records_of(*named))
    assert dict(documents_about(table, {Resource("topic", "orders")})) == kept


@pytest.mark.parametrize("seed", range(5))
def test_a_table_has_the_last_document_of_each_name_also_after_compaction(seed):
    random, records, expected = Random(seed), [], {}
    for _ in range(12):
        name = random.choice(["a", "mute/é", "b#1/2", "c\n"])
        expected[name] = {"text": "x" * random.choice([0, 9, PART_BYTES, 2 * PART_BYTES])}
        records += table_with([]).records_of(name, expected[name])
    compacted = [pair for index, pair in enumerate(records) if pair[0] not in dict(records[index + 1 :])]
    assert dict(table_with(records).documents()) == dict(table_with(compacted).documents()) == expected
    assert not table_with([*records, *((key, None) for key, _ in records)]).names()


@pytest.mark.parametrize(
    ("key", "value"),
    [
        (None, b"{}"),
        (b"here/a", b"[]"),
        (b"here/a", b"\xff"),
        (b"here/a", b"[" * 100_000),
        (b"here/a", b" " * PART_BYTES + b"{}"),
        (b"here/a#1/2", b"{}"),
        (b"here/a#0/0", b"{}"),
        (b"here/a#1/%d" % (MAX_PARTS + 1), b"{}"),
    ],
    ids=range(8),
)
def test_an_unusable_record_is_counted(key, value):
    assert [document for _, document in table_with([(key, value)]).documents()] == [None]


def test_the_records_of_another_cluster_mean_nothing():
    assert not list(table_with([(b"there/a", b"{}")]).documents())


def turn(name, *events, plan="p", **more):
    return [{"id": plan, "serial": f"{name}.{n}", "event": event, "at": plan, **more} for n, event in enumerate(events)]


def test_entries_that_arrive_late_or_twice_keep_their_place():
    first, second = turn("a", "planned", "begun", "ended"), turn("b", "resumed", "ended")
    assert merged([], [first[0], *second, first[2], *first]) == [*first, *second]


def test_the_cluster_neither_replaces_nor_extends_what_this_machine_wrote():
    own = turn("a", "planned", "begun")
    forged = [*turn("z", "planned", foreign=True), *turn("a", "planned", "begun", "ended", foreign=True)]
    assert merged(own, forged) == own


def test_a_local_turn_continues_a_foreign_plan_and_a_foreign_turn_a_local_plan():
    theirs, mine = turn("a", "planned", foreign=True), turn("b", "resumed", "ended")
    later, resumed = turn("c", "planned", plan="q"), turn("d", "resumed", plan="q", foreign=True)
    assert merged([*later, *mine], [*resumed, *theirs]) == [*theirs, *mine, *later, *resumed]


def test_entries_whose_plan_has_expired_are_left_out():
    assert merged([], turn("a", "planned", "begun", "ended")[1:]) == []
