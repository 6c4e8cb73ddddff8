"""A watcher waits for a slow broker once in each outage."""

from types import SimpleNamespace

from logctl.admin.lag.slow_brokers import BrokerWait
from logctl.client.deadline import Deadline
from logctl.common.errors import Unreachable


def test_a_broker_that_stays_silent_delays_only_one_round():
    answers, waits_s = iter([False, False, True, True]), []

    def entrance(deadline, addresses):
        waits_s.append(deadline.left_s)
        if not next(answers):
            raise Unreachable("no answer")

    cluster = SimpleNamespace(brokers={1: SimpleNamespace(address="slow")}, client=SimpleNamespace(entrance=entrance))
    wait = BrokerWait()
    for _ in range(4):
        wait.connect(cluster, Deadline(30, clock=lambda: 0.0))
    assert waits_s == [20, 0, 0, 20]
