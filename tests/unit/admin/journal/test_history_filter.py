"""The filters of `audit list`."""

import pytest

from logctl.admin.journal.history import JournalledPlan
from logctl.admin.journal.history_filter import HistoryFilter
from logctl.common.errors import Declined, UsageError


def change_of(resource):
    kind, _, name = resource.partition(" ")
    plan = {"changes": [{"kind": kind, "name": name}]}
    record = JournalledPlan("id", {"at": "2020-01-02T00:00:00Z", "by": "root@east (sudo of ann)", "plan": plan})
    record.add({"event": "resumed", "at": "2020-01-04T00:00:00Z", "by": "bob@west", "pid": 7})
    return record


@pytest.mark.parametrize(
    ("resource", "noun"),
    [
        ("topic orders", "topics"),
        ("replicas orders:3", "topics"),
        ("replica-dir orders:3@1", "topics"),
        ("open-transaction orders-3@17", "topics"),
        ("acl allow User:a read on topic orders from 10.0.0.1", "topics"),
        ("acl deny User:a read on topic prefix ord", "topics"),
        ("acl allow User:a read on group *", "groups"),
        ("member m-1 of group orders", "groups"),
        ("acl allow User:orders read on topic ord", None),
        ("log orders-2:0", None),
        ("user orders", None),
    ],
)
def test_a_topic_or_group_includes_what_belongs_to_it(resource, noun):
    for argument in ("topics", "groups"):
        assert HistoryFilter(**{argument: ["orders"]}).accepts(change_of(resource)) == (argument == noun)


@pytest.mark.parametrize(
    ("arguments", "is_accepted"),
    [
        ({"authors": ["ann"]}, True),
        ({"authors": ["eve", "*@west"]}, True),
        ({"authors": ["bo"]}, False),
        ({"authors": ["bob"], "resources": ["quota"]}, False),
        ({"resources": ["broker 1"]}, True),
        ({"since": "2020-01-03T00:00Z", "until": "2020-01-03T01:00Z"}, True),
        ({"since": "7d"}, False),
        ({"until": "2020-01-01T00:00Z"}, False),
    ],
)
def test_a_change_must_match_every_filter(arguments, is_accepted):
    assert HistoryFilter(**arguments).accepts(change_of("broker 1")) == is_accepted


@pytest.mark.parametrize(
    "arguments", [{"since": "soon"}, {"since": ""}, {"since": "1h", "until": "2h"}, {"topics": [""]}]
)
def test_a_wrong_filter_is_refused(arguments):
    with pytest.raises(UsageError):
        HistoryFilter(**arguments)


def test_a_running_plan_names_the_user_who_resumed_it():
    record = change_of("topic orders")
    record.running = True
    with pytest.raises(Declined, match="process 7 of bob@west"):
        record.refuse_unsettled("undone")


def test_the_login_counts_as_an_author():
    change = change_of("broker 1")
    change.login = "ci"
    assert [HistoryFilter(authors=[name]).accepts(change) for name in ("ci", "cd")] == [True, False]
