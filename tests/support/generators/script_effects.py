"""The state that a generated command line starts from, and the state that it leaves, for each script.

Every run has a prefix of its own for topics, groups and users. ACLs and quotas, which also have names that take no
prefix, are put back before each run.
"""

from __future__ import annotations

import itertools
import re
from pathlib import Path
from typing import Any

from support.clusters.scram_node import ScramNode
from support.command_runner import CommandResult, run_command
from support.generators.script_lines import PASSWORDS
from support.sessions import session_of
from support.waiting import wait_until

from logctl.admin.acls import acls
from logctl.admin.acls.rules import Filter, PrincipalsAndHosts, rules_for
from logctl.admin.quotas import quotas
from logctl.client.admin.users import list_users
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire.messages.describe_client_quotas import DescribeClientQuotasRequest

THROTTLED = "leader.replication.throttled.replicas=*"
_MARKERS = itertools.count(1)


class Scene:
    """One run of a script on a cluster."""

    def __init__(self, node: ScramNode, cluster: Cluster, prefix: str) -> None:
        self.node, self.cluster, self.prefix = node, cluster, prefix
        self.deadline = Deadline(120)

    def prepare(self) -> None:
        pass

    def observe(self, line: str) -> Any:
        raise NotImplementedError

    def filled(self, words: list[str]) -> list[str]:
        """The words with address, prefix and files in place of their markers."""
        filled = []
        for number, word in enumerate(words):
            word = word.replace("@", self.prefix).replace("BROKER", self.node.address)
            flag, marker, text = word.replace("FOLDER", str(self.node.folder)).partition("FILE:")
            path = self.node.folder / f"{self.prefix}{number}.properties"
            if marker:
                path.write_text(text)
            filled.append(f"{flag}{path}" if marker else word)
        return filled

    def run(self, script: str, words: list[str], stdin: bytes = b"") -> CommandResult:
        environment = {"HOME": str(self.node.folder), "LOGCTL_JOURNAL": "off", "LOGCTL_DEBUG": "1"}
        return run_command("apache", script, *self.filled(words), stdin=stdin, env=environment)

    def script(self, line: str, stdin: bytes = b"") -> str:
        script, *words = line.split()
        done = self.run(script, ["--bootstrap-server", "BROKER", *words], stdin)
        assert done.code == 0, done.out + done.err
        return done.out.replace(self.prefix, "@")


class Acls(Scene):
    def prepare(self) -> None:
        principals = PrincipalsAndHosts(("User:ann", "User:bob"), ("User:ann",), ("*", "10.0.0.1"))
        resources = [(kind, name) for kind in ("topic", "group") for name in ("log", "log*", "*")]
        wanted = {
            *rules_for(principals, resources, ("read", "describe")),
            *rules_for(principals, [("topic", "log"), ("cluster", "kafka-cluster")], ("describe",), "prefixed"),
        }
        stored = set(acls.list_rules(self.cluster, Filter(), self.deadline))
        for action, rules in ((acls.revoke, stored - wanted), (acls.grant, wanted - stored)):
            action(session_of(self.cluster, self.deadline), {"rules": [rule._asdict() for rule in rules]}, False)

    def observe(self, line: str) -> Any:
        return {str(rule).replace(self.prefix, "@") for rule in acls.list_rules(self.cluster, Filter(), self.deadline)}


class Configs(Scene):
    def prepare(self) -> None:
        for quota in quotas.list_quotas(self.cluster, self.deadline):
            removal = {"entity": quota.subject.entity(), "limits": dict.fromkeys(quota.limits)}
            quotas.change_quota(session_of(self.cluster, self.deadline), removal, False)
        self.script("kafka-topics --create --topic @a --config segment.ms=99999")
        self.script("kafka-configs --alter --user @a --add-config producer_byte_rate=99999")
        self.script("kafka-configs --alter --user @a --add-config SCRAM-SHA-256=[password=ab]")

    def observe(self, line: str) -> Any:
        limits = str(quotas.list_quotas(self.cluster, self.deadline)).replace(self.prefix, "@")
        logins = {
            (mechanism, iterations): [word for word in PASSWORDS if self.node.admits(user.name, word, mechanism)]
            for user in list_users(self.cluster, self.deadline, [f"{self.prefix}a"]).users
            for mechanism, iterations in user.mechanisms.items()
            if "SCRAM" in line
        }
        return self.script("kafka-configs --describe --topic @a"), limits, logins


class Placement(Scene):
    """Needs three brokers."""

    def prepare(self) -> None:
        for topic in ("@a", "@b"):
            self.script(f"kafka-topics --create --topic {topic} --replica-assignment 1:2,2:3 --config {THROTTLED}")
        self._wait_for_brokers()

    def _wait_for_brokers(self) -> None:
        """Metadata is applied in order, so a broker that has a new quota has every earlier change."""
        limits = {"producer_byte_rate": next(_MARKERS)}
        quotas.change_quota(
            session_of(self.cluster, self.deadline),
            {"entity": [{"type": "user", "name": "m"}], "limits": limits},
            False,
        )

        def markers() -> set[float]:
            request = DescribeClientQuotasRequest(components=[], strict=False)
            answers = (self.cluster.client.ask(at, request, self.deadline) for at in self.cluster.client.bootstrap)
            return {answer.entries[0].values[0].value if answer.entries else 0 for answer in answers}

        wait_until(lambda: markers() == set(limits.values()), "every broker to have the marker")

    def observe(self, line: str) -> Any:
        wait_until(lambda: "No partition" in self.script("kafka-reassign-partitions --list"), "the moves to end")
        self._wait_for_brokers()
        described = self.script("kafka-topics --describe --topic @.* --if-exists")
        is_placed_by_cluster = "-partitions" in line or "-create" in line
        varying = "TopicId|Leader|Isr" + "|Replicas" * (is_placed_by_cluster and "replica-assignment" not in line)
        return re.sub(rf"\t({varying}): \S*", "", described).splitlines()


class Offsets(Scene):
    def prepare(self) -> None:
        for topic in ("@a", "@b"):
            self.script(f"kafka-topics --create --topic {topic} --partitions 2")
        records = b"".join(b"%d\tvalue\n" % key for key in range(12))
        self.script("kafka-console-producer --topic @a --reader-property parse.key=true", records)
        self.script("kafka-consumer-groups --reset-offsets --execute --group @g --topic @a --topic @b --to-offset 1")

    def observe(self, line: str) -> Any:
        committed = self.script("kafka-consumer-groups --describe --group @g").split()
        return committed, self.script("kafka-get-offsets --topic @a --time earliest")


class Storage(Scene):
    def observe(self, line: str) -> Any:
        meta = Path(self.node.folder, f"{self.prefix}logs", "meta.properties")
        return meta.exists() and sorted(re.findall(r"(?:cluster|node)\.id=.*", meta.read_text()))
