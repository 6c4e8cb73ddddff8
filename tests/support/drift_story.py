"""A seeded story of two owners' state files, direct changes and killed applies, with librdkafka as the witness.

A *field* is a topic's setting, or an ACL. The model is only the set of fields that have drifted.
"""

import itertools
import json
import random
from collections import namedtuple

from confluent_kafka import admin
from support.clients.librdkafka import SILENCE
from support.killed_commands import MOMENTS, Kill
from support.team import Operator, team_table

from logctl.admin.journal.team_topics import DECLARATIONS

Field = namedtuple("Field", "owner topic name")
ACL = "acl"
NAMES = ("retention.ms", "segment.ms", ACL)


class DriftStory:
    def __init__(self, address, folder, commands, seed):
        self.address, self.folder, self.commands, self.random = address, folder, commands, random.Random(seed)
        self.client = admin.AdminClient({"bootstrap.servers": address, "logger": SILENCE})
        self.owners = [f"story{seed}{letter}" for letter in "ab"]
        self.files = {Field(o, f"{o}.{n}", name): None for o in self.owners for n in range(2) for name in NAMES}
        self.numbers = itertools.count(10**9)
        self.drifted, self.unconfirmed = set(), set()

    def play(self, length):
        for owner in self.owners:
            self.apply(owner)
        for _ in range(length):
            field = self.random.choice([*self.files])
            action = self.random.choice(["edit", "edit", "edit", "adopt", "logctl", "client", "apply", "kill"])
            print(action, field)
            if action == "edit":
                self.files[field] = self.random.choice([None, self.new_value(field), self.new_value(field)])
            elif action == "adopt" and self.drifted:
                field = self.random.choice(sorted(self.drifted))
                self.files[field] = self.read(field)
            elif action in ("logctl", "client"):
                self.change(field, action)
            else:
                self.apply(
                    field.owner,
                    Kill(self.random.randrange(6), self.random.choice(MOMENTS)) if action == "kill" else None,
                )
        for owner in self.owners:
            self.apply(owner)

    def new_value(self, field):
        return "granted" if field.name == ACL else str(next(self.numbers))

    def machine(self):
        return Operator(self.address, self.folder / str(next(self.numbers)))

    def change(self, field, tool):
        """Change the cluster to a value that no apply has set. A return to such a value is by definition no drift."""
        can_remove = field not in self.drifted | self.unconfirmed
        if field.name == ACL and not can_remove:
            return
        removes = can_remove and self.read(field) and (field.name == ACL or self.random.random() < 0.3)
        value = None if removes else self.new_value(field)
        (self.change_by_logctl if tool == "logctl" else self.change_by_client)(field, value)
        assert self.read(field) == value
        self.drifted.add(field)

    def change_by_logctl(self, field, value):
        if field.name == ACL:
            words = "acl", "grant" if value else "revoke", "--principal", f"User:{field.owner}", "--operation", "read"
        else:
            words = ("config", "set", f"{field.name}={value}") if value else ("config", "unset", field.name)
        self.machine()(*words, "--topic", field.topic, "-y")

    def change_by_client(self, field, value):
        if field.name != ACL:
            operation = admin.AlterConfigOpType["SET" if value else "DELETE"]
            entry = admin.ConfigEntry(field.name, value, incremental_operation=operation)
            result(
                self.client.incremental_alter_configs(
                    [admin.ConfigResource("topic", field.topic, incremental_configs=[entry])]
                )
            )
        elif value:
            result(self.client.create_acls([admin.AclBinding(*binding(field))]))
        else:
            result(self.client.delete_acls([admin.AclBindingFilter(*binding(field))]))

    def read(self, field):
        if field.topic not in self.client.list_topics(timeout=30).topics:
            return None
        if field.name == ACL:
            return "granted" if self.client.describe_acls(admin.AclBindingFilter(*binding(field))).result(30) else None
        entry = result(self.client.describe_configs([admin.ConfigResource("topic", field.topic)]))[field.name]
        return entry.value if entry.source == admin.ConfigSource.DYNAMIC_TOPIC_CONFIG.value else None

    def run(self, owner, kill=None, choice="keep"):
        """Apply the owner's file from a new machine. Returns the exit code, and the cluster before and after."""
        values = {field: value for field, value in self.files.items() if field.owner == owner and value}
        topics = [
            {
                "name": topic,
                "configs": {f.name: value for f, value in values.items() if f.topic == topic and f.name != ACL},
            }
            for topic in (f"{owner}.0", f"{owner}.1")
        ]
        rule = {"principal": f"User:{owner}", "operation": "read", "resource_type": "topic"}
        acls = [{**rule, "resource_name": field.topic} for field in values if field.name == ACL]
        path = self.folder / f"{owner}.json"
        path.write_text(
            json.dumps({"owner": owner, "scope": {"acls": [f"User:{owner}"]}, "topics": topics, "acls": acls})
        )
        before = {field: self.read(field) for field in self.files}
        words = "state", "apply", str(path), "--delete", "-y", "--on-drift", choice, "-b", self.address
        words += "--allow", "retention-dropped"
        done = self.commands.run(*words, env=self.machine().env, kill=kill)
        print(done.err)
        assert done.code == 0 or (kill and done.code < 0), done
        return done.code, before, {field: self.read(field) for field in self.files}

    def apply(self, owner, kill=None):
        code, before, after = self.run(owner, kill)
        for field, declared in self.files.items():
            if field.owner == owner and before[field] == declared:
                self.drifted.discard(field)
            if field.owner != owner or field in self.drifted:
                assert after[field] == before[field], f"the drift or another owner's value was lost: {field}"
            elif code == 0:
                assert after[field] == declared, f"the edit did not arrive: {field}"
                self.unconfirmed.discard(field)
            else:
                assert after[field] in (before[field], declared)
                self.unconfirmed.add(field)

    def apply_with_forged_values(self):
        """Whatever is stored, each field keeps its value or gets the declared value."""
        nonsense = [None, 1, "1", [], ["\x1b[2J"], {"retention.ms": "1"}, {"exists": None}, {"a": {}}, True, "\ud800"]
        for owner, choice in zip(self.owners, ("keep", "revert"), strict=True):
            self.files |= {field: self.new_value(field) for field in self.random.sample([*self.files], 6)}
            with team_table(self.address, DECLARATIONS) as (cluster, table):
                stored = {name: entry for name, entry in table.documents() if owner in name}
                assert stored
                for entry in stored.values():
                    entry["values"] |= {"retention.ms": "1", "cleanup.policy": "compact"}
                    entry[self.random.choice([*entry])] = self.random.choice(nonsense)
                table.write(cluster, stored)
            _, before, after = self.run(owner, choice=choice)
            for field, declared in self.files.items():
                assert after[field] in (before[field], declared if field.owner == owner else before[field])
                assert self.read(field._replace(name="cleanup.policy")) is None


def binding(field):
    return "topic", field.topic, "literal", f"User:{field.owner}", "*", "read", "allow"


def result(futures):
    [future] = futures.values()
    return future.result(30)
