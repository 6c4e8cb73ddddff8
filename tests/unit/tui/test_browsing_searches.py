"""Which page the record browser shows when a search begins, changes and ends."""

from types import SimpleNamespace

import pytest

from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.records.browse import BrowsedRecord, RecordPage
from logctl.admin.records.text import Forms
from logctl.client.positions import Range
from logctl.tui.records.browsing import TopicBrowsing
from logctl.wire.records import Record

CLUSTER = SimpleNamespace(target=ClusterTarget(), flags=(), connection_settings=ConnectionSettings(()))


def page_of(*values):
    records = [BrowsedRecord(0, Record(offset, 0, None, value, ()), 1) for offset, value in enumerate(values)]
    return RecordPage(records, {0: 0}, {0: len(values)}, {0: Range(0, len(values))})


@pytest.fixture
def browsing(monkeypatch):
    """A browser with two records on its page, whose operations begin but read nothing."""
    monkeypatch.setattr(TopicBrowsing, "_work", lambda *_: None)
    made = TopicBrowsing("t", None, CLUSTER, None)
    made._take(page_of(b"a", b"b"))
    return made


def test_a_search_drops_the_page_and_its_end_brings_that_page_back(browsing):
    for text in ("a", "ab"):
        browsing.search(text)
        assert (list(browsing.items), browsing.is_searching, browsing.is_following) == ([], True, False)
        browsing._take(page_of(b"a"))
    number = browsing.number
    browsing.search("")
    assert (browsing.page, len(browsing.items)) == (page_of(b"a", b"b"), 2)
    assert (browsing.is_running, browsing.number) == (False, number + 1)


def test_following_goes_on_through_a_search_and_its_end(browsing):
    browsing.follow()
    assert not browsing.is_searching
    for step in (lambda: browsing.search("a"), browsing.search_rest, lambda: browsing.search("")):
        step()
        assert browsing.is_following


def test_a_search_is_over_when_it_is_stopped_or_only_follows(browsing):
    browsing.search("a")
    browsing._take(page_of(b"a")._replace(is_followed=True))
    assert not browsing.is_searching
    browsing.search_rest()
    assert (browsing.is_searching, browsing.is_following) == (True, False)
    browsing.stop()
    assert not browsing.is_searching


def test_entering_the_typed_search_keeps_its_matches(browsing):
    browsing.search("a")
    browsing._take(page_of(b"a"))
    browsing.search("a", is_unfinished=False)
    assert len(browsing.items) == 1


def test_the_end_of_a_search_reads_again_after_a_change_of_format(browsing):
    browsing.search("a")
    browsing.show_as(Forms(value="long"))
    browsing.search("")
    assert (browsing.is_running, browsing.format.forms.value) == (True, "long")


def test_a_browser_begins_with_the_given_formats():
    assert TopicBrowsing("t", None, CLUSTER, None, Forms(key="long")).format.forms.key == "long"
