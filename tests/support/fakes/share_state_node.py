"""A node without sockets whose share coordinator is called through `broker.share_state`."""

from __future__ import annotations

from support.fakes.group_node import GroupNode

from logctl.engine.broker.shares.state.model import SharePartitionKey, StateWrite

AVAILABLE, ACKNOWLEDGED, ARCHIVING, ARCHIVED = 0, 2, 3, 4
STATE_TOPIC = "__share_group_state"


class ShareStateNode(GroupNode):
    """`key` is partition 0 of orders in the group jobs."""

    def __init__(self, folder, **settings):
        super().__init__(folder, ready=False, **{"share_coordinator_state_topic_num_partitions": "1", **settings})
        self.key = SharePartitionKey("jobs", self.broker.image.topics["orders"].topic_id, 0)

    def start(self, method, *arguments, key=None):
        """Call the client; the returned list gets the answer."""
        answers = []
        getattr(self.broker.share_state, method)(key or self.key, *arguments, answers.append)
        assert not answers
        return answers

    def call(self, method, *arguments, key=None):
        answers = self.start(method, *arguments, key=key)
        self.wait_for(answers)
        [answer] = answers
        return answer

    def wait_for(self, answers):
        self.settle()
        for _ in range(1000):
            if answers:
                return
            self.pass_time(50)
        raise AssertionError("there is no answer")

    def write(self, start_offset, *ranges, key=None):
        assert self.call("write", StateWrite(1, 0, start_offset, 0, ranges), key=key).code == 0

    @property
    def state_log(self):
        return self.broker.replicas.get(STATE_TOPIC, 0).log
