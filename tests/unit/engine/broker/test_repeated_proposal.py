"""A proposal for an in-sync set that is sent again after its new member has restarted."""

from logctl.engine.broker.replication.followers import Followers


def test_a_new_member_is_proposed_with_the_broker_epoch_in_which_it_caught_up():
    followers = Followers(1)
    followers.arrange([1, 2], (1,), partition_epoch=0, now_ms=0)
    followers.members[2].asked(offset=50, start_offset=0, broker_epoch=7, end=50, now_ms=0)
    followers.propose((1, 2))
    followers.members[2].asked(offset=0, start_offset=0, broker_epoch=8, end=50, now_ms=1)
    assert followers.proposed_epoch(2) == 7
    followers.withdraw()
    followers.propose((1, 2))
    assert followers.proposed_epoch(2) == 8
