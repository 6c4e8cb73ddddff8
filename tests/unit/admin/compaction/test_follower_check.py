"""After a trigger by settings, each follower is reported as compacted, behind or unchecked."""

from types import SimpleNamespace

from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.compaction import cleaner_settings
from logctl.admin.compaction.cleaner_settings import SLOW
from logctl.admin.compaction.replicas import DOWN, AssignedReplica


def test_only_followers_in_sync_are_searched_and_an_unread_one_leaves_a_doubt(monkeypatch):
    """Broker 1 leads. The followers of partition 1 cannot be read, and the others repeat a key."""
    places = [("t", number) for number in range(3)]
    down, slow = AssignedReplica("t", 0, 3), AssignedReplica("t", 0, 2)
    states = {AssignedReplica(*place, broker): "" for place in places for broker in (1, 2)} | {down: DOWN}
    fix_results(monkeypatch, cleaner_settings, assigned_replicas=states)
    monkeypatch.setattr(
        cleaner_settings, "find_uncompacted_followers", lambda _, held, __: {one: one.partition != 1 for one in held}
    )
    session = offline_session(leaders=dict.fromkeys(places, SimpleNamespace(node_id=1)))
    found = cleaner_settings._check_followers(session.cluster, dict.fromkeys(places), [("t", 2)], session.deadline)
    assert found == (states | {slow: SLOW}, {("t", 1)})
