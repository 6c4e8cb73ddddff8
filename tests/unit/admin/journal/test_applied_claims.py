"""Who owns an applied resource, and whose values logctl may overwrite."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.journal import applied
from logctl.admin.journal.applied import Applied

ENTRY = Applied("topic/t", {"retention.ms": "9"}, unconfirmed={}, owner="shop", file="shop.yaml")


@pytest.mark.parametrize(("owner", "file"), [("shop", "shop.yaml"), ("web", "")])
def test_a_new_owner_does_not_inherit_the_file_of_the_old_owner(owner, file):
    entry = ENTRY.with_owners([owner, "mail"])
    assert (entry.owners, entry.file) == ([owner, "mail"], file)


@pytest.mark.parametrize(("owner", "stored"), [("", [{"retention.ms": "5"}]), ("shop", [])])
def test_replaced_settings_are_noted_only_where_no_state_file_owns_the_topic(monkeypatch, owner, stored):
    added = []
    fix_results(monkeypatch, applied, newest_entries={ENTRY.name: ENTRY._replace(owner=owner)})
    monkeypatch.setattr(applied, "APPLIED", SimpleNamespace(stored=lambda _: [], add=lambda _, new: added.extend(new)))
    applied.note_replaced_settings(None, "t", {"retention.ms": "5"})
    assert [entry.values for entry in added] == stored
