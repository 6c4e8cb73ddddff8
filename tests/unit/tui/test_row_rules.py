"""What the dashboard derives from a row or a page: ACLs, addresses, and the statement of what was not searched."""

from types import SimpleNamespace

import pytest

from logctl.admin import runner
from logctl.admin.acls.rules import Rule
from logctl.admin.records.origins import origin_headers
from logctl.common.errors import UsageError
from logctl.tui.records.range_texts import no_match_text, status_parts
from logctl.tui.records.record_address import parse_address
from logctl.tui.records.record_writes import _dead_letter_warning
from logctl.tui.screens import acls
from logctl.wire.records import Record

ALLOW = {"principal": "User:a", "host": "*", "operation": "read", "permission": "allow"}
ALLOW |= {"resource_type": "topic", "resource_name": "t", "pattern_type": "literal"}
DENY = ALLOW | {"principal": "User:b", "host": "10.0.0.1", "permission": "deny", "pattern_type": "prefixed"}


@pytest.mark.parametrize(
    ("item", "arguments"),
    [
        (ALLOW, {"principal": ["User:a"], "topic": ["t"]}),
        (ALLOW | {"resource_type": "cluster"}, {"principal": ["User:a"], "cluster": True}),
        (DENY, {"deny_principal": ["User:b"], "deny_host": ["10.0.0.1"], "topic": ["t"], "pattern": "prefixed"}),
    ],
)
def test_a_new_acl_from_a_row_has_the_rows_permission_host_and_pattern(item, arguments):
    assert acls._like([item]) == arguments | {"operation": ["read"]}


def test_exactly_the_marked_acls_are_revoked(monkeypatch):
    monkeypatch.setattr(runner, "plan_or_continue", lambda session, operation, origin: operation)
    started = []
    jobs = SimpleNamespace(start=lambda title, command, make: started.append((command, make(None))))
    acls._revoke(SimpleNamespace(jobs=jobs, shell_command=str), [ALLOW, DENY])
    [(command, operation)] = started
    assert (operation.rules, command.count("acl revoke")) == ((Rule(**ALLOW), Rule(**DENY)), 2)


@pytest.mark.parametrize("text", ["t@5", "t:0@-1", f"t:0@{1 << 63}"])
def test_an_offset_needs_a_partition_and_must_fit(text):
    with pytest.raises(UsageError):
        parse_address(text)


def test_a_corrected_dead_letter_warns_unless_it_goes_to_its_origin():
    plain = Record(0, 0, None, b"v", ())
    letter = plain._replace(headers=origin_headers(("orders", 0), plain))
    cases = ((letter, "dead"), (letter, "orders"), (plain, "dead"))
    assert [bool(_dead_letter_warning(*case)) for case in cases] == [True, False, False]


def search(*, covered=900, unexamined=0, offline=()):
    """Return a finished search without a match, of the newest of 900 records."""
    progress = SimpleNamespace(covered=covered, records=covered, matched=0, unexamined=unexamined, reason="binary")
    page = SimpleNamespace(progress=progress, offset_count=900, unsearched=900 - covered, offline=offline, held=[0])
    vars(page).update(is_first=covered == 900, is_last=True, start=None, notices=[], records=[])
    idle = dict.fromkeys(("search_fault", "error", "notice", "partition", "masks", "binary_warning"))
    idle |= dict.fromkeys(("is_searching", "is_following", "is_running"), False)
    return SimpleNamespace(page=page, terms=SimpleNamespace(description="a"), no_match_notes=list, **idle)


@pytest.mark.parametrize(
    ("gap", "in_sentence", "in_status"),
    [
        ({"covered": 600}, "600 of 900", "other 300"),
        ({"unexamined": 7}, "examined", "7 records"),
        ({"offline": [1]}, "1 of 2 partitions", "1 offline"),
    ],
)
def test_a_search_without_a_match_says_what_it_has_not_seen(gap, in_sentence, in_status):
    for browsing, has_gap in ((search(**gap), True), (search(), False)):
        assert (in_sentence in no_match_text(browsing)) is has_gap
        assert (in_status in " ".join(status_parts(browsing))) is has_gap
