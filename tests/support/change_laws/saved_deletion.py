"""The laws of changes for a deletion with a backup store, and for its undo.

A restored topic has a new id and may have other offsets. So the state has the records, and those that a group has yet
to read, in place of ids and offsets.
"""

from time import time_ns

from confluent_kafka import Producer
from support.change_laws.judge import BrokenLaw, Law, differences
from support.change_laws.operator import Crash, Operator
from support.change_laws.reader import Fact
from support.clients import PATIENCE_S
from support.clients.backups import commit, read_topic

_DAY_MS = 86_400_000


class SavedTopic:
    """A topic with a group. The judge reads at `bootstrap`, and the operators connect with `context_options`."""

    def __init__(self, reader, bootstrap, context_options, folder):
        self.name = f"orders-{time_ns()}"
        self.deletion = f"topic delete {self.name}"
        self.direct = Operator(folder / "direct", bootstrap)
        self._reader, self._bootstrap, self._options, self._folder = reader, bootstrap, context_options, folder
        (folder / "store").mkdir()
        self.operator = self.new_operator("ann")
        self.first_state = {}

    def new_operator(self, name):
        operator = Operator(self._folder / name, "", LOGCTL_CONTEXT="saving")
        self.run(f"context add saving {self._options} --backup-store {self._folder / 'store'}", operator)
        return operator

    def create(self, configs, age_days=1):
        options = " ".join(f"--config {name}={value}" for name, value in configs.items())
        self.run(f"topic create {self.name} --partitions 2 {options}", self.direct)
        producer = Producer({"bootstrap.servers": self._bootstrap})
        producer.list_topics(self.name, PATIENCE_S)
        written_ms = time_ns() // 10**6 - age_days * _DAY_MS
        for number in range(6):
            producer.produce(self.name, b"value", b"%d" % number, number % 2, timestamp=written_ms + number)
        assert not producer.flush(PATIENCE_S)
        commit(self._bootstrap, self.name, self.name, 1)
        self.first_state = self.state()

    def run(self, line, operator=None, crash_after=None, code=0):
        print(f"logctl {line}")
        try:
            result = (operator or self.operator).run(line, crash_after)
        finally:
            self._reader.await_brokers()
        assert result.code == code, result.out + result.err
        return result

    def settings(self):
        return {
            fact: value
            for fact, value in self._reader.read().items()
            if (fact.kind == "acl" or fact[:2] == ("topic", self.name)) and fact.field != "id"
        }

    def state(self):
        if state := self.settings():
            state[Fact("topic", self.name, "records")] = read_topic(self._bootstrap, self.name)
            state[Fact("group", self.name, "unread")] = read_topic(self._bootstrap, self.name, self.name)
        return state

    def expect(self, law, expected):
        state = self.state()
        if wrong := differences(expected, state):
            lines = (f"{' '.join(fact)}: expected {expected.get(fact)!r}, found {state.get(fact)!r}" for fact in wrong)
            raise BrokenLaw(law, "\n".join(lines))

    def delete_and_undo(self, crash_after=None):
        """Run both commands, each with a crash after so many writes or else with a dry run. Return whether a command
        has crashed."""
        plan_id, deletion_crashed = self._apply(self.deletion, crash_after)
        self.expect(Law.RESUME if deletion_crashed else Law.EFFECT, {})
        _, undo_crashed = self._apply(f"audit undo {plan_id}", crash_after)
        self.expect(Law.UNDO, self.first_state)
        return deletion_crashed or undo_crashed

    def _apply(self, line, crash_after):
        operator = self.operator
        if crash_after is None:
            self.run(f"{line} --dry-run")
            if operator.writes:
                raise BrokenLaw(Law.DRY_RUN, f"the dry run wrote {operator.writes}")
        try:
            self.run(f"{line} -y", crash_after=crash_after)
        except Crash:
            print(f"    crashed after {', '.join(operator.writes)}")
            plan_id = operator.plan_id
            self._check_health()
            self.run(f"audit resume {plan_id} -y")
            return plan_id, True
        return operator.plan_id, False

    def _check_health(self):
        """Health fails exactly while the topic is closed."""
        own = {fact.field: value for fact, value in self.settings().items()}
        is_closed = "configs.flush.ms" in own
        self.run("cluster health closed-topics", code=int(is_closed))
