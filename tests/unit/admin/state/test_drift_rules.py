"""Which differences are drift, and which reverts -y does not confirm."""

from types import SimpleNamespace

import pytest

from logctl.admin.changes.drift import Author, Difference
from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.applied import Applied
from logctl.admin.state.compared import Compared
from logctl.admin.state.drift_guard import _harm
from logctl.admin.state.removals import Removals
from logctl.admin.state.three_way import Comparison, LastApplied

TOPIC, SETTING = Resource("topic", "t"), "retention.ms"
DENY, ALLOW = Resource("acl", "deny User:a read on topic t"), Resource("acl", "allow User:a read on topic t")
OPERATOR = Author("plan", "operator", "2")


def values(setting):
    return {"exists": "true"} | ({} if setting is None else {SETTING: setting})


def journalled(at, *, by_files=False, release="0.7.0"):
    return SimpleNamespace(
        plan_id="p", by="b", login=None, at=at, is_of_state_files=by_files, release=release, overrides=[]
    )


def verdict(declared, applied, present, *, unconfirmed=(), author=None, deletes=False):
    entry = Applied("topic/t", values(applied), True, dict(unconfirmed), sorted(values(applied)), "a", at="5")
    authors = SimpleNamespace(of=lambda difference: author, of_deletion=lambda resource: None)
    compared = Compared(
        TOPIC, "a", values(declared), values(present), is_complete=True, item=SimpleNamespace(where="f:1")
    )
    comparison = Comparison(
        LastApplied({entry.name: entry}, authors=lambda _: authors), [compared], {}, Removals(deletes), was_applied=True
    )
    return " ".join(["drift" for _ in comparison.drift()] + ["edit" for _ in comparison.edits()])


@pytest.mark.parametrize(
    ("declared", "applied", "present", "circumstances", "expected"),
    [
        ("1", "1", "1", {}, ""),
        ("2", "1", "1", {}, "edit"),
        ("2", None, None, {}, "edit"),
        ("1", "1", "3", {}, "drift"),
        ("2", "1", "3", {}, "drift"),
        ("3", "1", "3", {}, ""),
        ("1", "1", None, {}, "drift"),
        ("2", None, "3", {}, "drift"),
        (None, None, "3", {}, "drift"),
        (None, None, "3", {"deletes": True}, "drift"),
        (None, "1", "1", {}, ""),
        (None, "1", "1", {"deletes": True}, "edit"),
        ("2", "2", "1", {"unconfirmed": {SETTING: "1"}}, "edit"),
        ("2", "2", None, {"unconfirmed": {SETTING: None}}, "edit"),
        ("2", "2", "3", {"unconfirmed": {SETTING: "1"}}, "drift"),
        ("2", "2", "1", {"unconfirmed": {SETTING: "1"}, "author": journalled("6")}, "drift"),
        ("2", "2", "1", {"unconfirmed": {SETTING: "1"}, "author": journalled("4")}, "edit"),
        ("2", "1", "3", {"author": journalled("6", by_files=True, release="")}, "edit"),
        ("2", "1", "3", {"author": journalled("6", by_files=True)}, "drift"),
    ],
)
def test_a_difference_is_an_edit_only_if_an_apply_set_the_value(declared, applied, present, circumstances, expected):
    assert verdict(declared, applied, present, **circumstances) == expected


@pytest.mark.parametrize(
    ("drift", "losing", "expected"),
    [
        *(
            (Difference(TOPIC, name, "1", "2", where="f:1"), ["t"], "deletes records")
            for name in ("retention.ms", "retention.bytes", "cleanup.policy", "remote.storage.enable")
        ),
        (Difference(TOPIC, SETTING, "1", "2", where="f:1"), ["other"], ""),
        (Difference(TOPIC, "segment.ms", "1", "2", where="f:1"), ["t"], ""),
        (Difference(TOPIC, "exists", "true", None), ["t"], "deletes records"),
        (Difference(DENY, "exists", "true", None, author=OPERATOR), [], "gives back withdrawn access"),
        (Difference(DENY, "exists", None, "true", author=OPERATOR), [], ""),
        (Difference(ALLOW, "exists", None, "true", author=OPERATOR), [], "gives back withdrawn access"),
        (Difference(ALLOW, "exists", "true", None, author=OPERATOR), [], ""),
        (Difference(Resource("user", "a"), "exists", None, "true", author=OPERATOR), [], "gives back withdrawn access"),
        (Difference(Resource("quota", "user=a"), "producer_byte_rate", None, "1", author=OPERATOR), [], ""),
    ],
)
def test_a_revert_is_harmful_if_it_deletes_records_or_gives_back_access(drift, losing, expected):
    assert _harm(drift, losing) == expected
