"""A node without sockets whose transaction coordinator is loaded, with control over its clock, writes and crashes."""

from __future__ import annotations

from support.clients.transaction_requests import RawProducer
from support.fakes.group_node import GroupNode

from logctl.engine.log.disk import DiskFault
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest


class TransactionNode(GroupNode):
    """`producer` has the id "payments" and writes to orders."""

    def __init__(self, folder, **settings):
        super().__init__(folder, transaction_state_log_num_partitions="1", **settings)
        self.say(FindCoordinatorRequest(key_type=1, coordinator_keys=["payments"]), 4)
        self.producer = RawProducer(self.say, "payments", "orders", self.now_ms)

    @property
    def transaction(self):
        """The coordinator's state of the producer's id."""
        return self.broker.transactions.coordinator("payments").shard.transactions["payments"]

    def state(self):
        return self.producer.describe().transaction_state

    def write_and_flush(self):
        """Make what is staged durable, and let the node take one step after that."""
        appends = self.broker.appends
        assert not appends.write(self.now_ms)
        dirty, appends.dirty = appends.dirty, set()
        for log in dirty:
            log.flush()
            appends.flushed(log)
        self.broker.waiting.settle(self.now_ms)
        self.deliver()

    def lose_staged(self, monkeypatch):
        """The disk is full for the next write."""

        def refuse(appender):
            raise DiskFault("Writing to", appender.log.path, 28)

        with monkeypatch.context() as full:
            full.setattr("logctl.engine.log.appender.Appender.write", refuse)
            assert self.broker.appends.write(self.now_ms)
        self.settle()

    def recover(self):
        """Crash, load the coordinators, and give them time to finish decided transactions."""
        self.crash()
        self.load()
        self.pass_time(200)
