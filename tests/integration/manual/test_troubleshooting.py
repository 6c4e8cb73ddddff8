"""Each trouble of docs/guides/troubleshooting.md is staged, and the page's commands print what the page shows."""

from __future__ import annotations

import re
import shlex
import socket
import subprocess

from confluent_kafka import Producer
from support.command_runner import run_command
from support.manual import blocks, new_user, unprinted
from support.waiting import wait_until

VARYING = re.compile(r"\d{4}-\S+Z|\d+ ms|[\d.]+ MiB|ann@ops")
"""The times, ages, sizes and authors on the page, which differ between runs."""


class Operator:
    """Runs commands inside this process, and keeps the blocks of the page that have not run yet."""

    def __init__(self, shell):
        self.shell = shell
        self.unchecked = [block for block in blocks("guides/troubleshooting.md") if block.language == "sh"]

    def run(self, command, records=""):
        done = self._run(command, records)
        assert done.code == 0, done.err
        return done.out

    def check(self, beginning):
        """Repeat the page's block with this beginning until the brokers have noticed the trouble."""
        [block] = [block for block in self.unchecked if block.text.startswith(f"logctl {beginning}")]
        self.unchecked.remove(block)
        shown = VARYING.sub("...", self.shell.with_free_ports(block.shown))

        def missing():
            results = [self._run(line.removeprefix("logctl ")) for line in block.text.splitlines()]
            return unprinted(shown, "".join(done.out + done.err for done in results))

        wait_until(lambda: not missing(), lambda: f"{block.text} to print {missing()}")

    def _run(self, command, records=""):
        arguments = shlex.split(self.shell.with_free_ports(command))
        done = run_command(*arguments, stdin=records.encode(), env=self.shell.environment)
        print(command, done.out, done.err, sep="\n")
        return done


def wrong_advertised_address(operator):
    start = "logctl up --detach --data shop --port 19092 -c advertised.listeners=PLAINTEXT://localhost:29092"
    operator.shell.run(start).check_returncode()
    operator.run("context add shop -b 127.0.0.1:19092")
    operator.check("context test")


def refused_and_limited_clients(operator):
    (operator.shell.folder / "client.properties").write_text("security.protocol=SSL\n")
    operator.check("cluster info")
    operator.run("acl preset consumer --principal User:billing --topic orders --group billing")
    operator.check("acl explain")
    operator.run("quota set --client nightly producer_byte_rate=100KiB -y")
    operator.check("quota explain")


def consumer_that_left(operator):
    operator.run("topic create orders --replica-assignment 1:3 --config min.insync.replicas=2")
    operator.run("record produce orders", "order\n" * 100)
    operator.run("record consume orders --group billing --max-messages 40")
    operator.check("group lag")
    operator.check("group history")


def open_transaction(operator):
    operator.run("topic create payments")
    login = (operator.shell.folder / "prod/tls/admin.properties").read_text()
    settings = {
        "bootstrap.servers": operator.shell.with_free_ports("127.0.0.1:9092"),
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": "prod/tls/ca.pem",
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": "admin",
        "sasl.password": re.search(r'password="?([^"\n]+)', login)[1],
        "transactional.id": "import",
        "transaction.timeout.ms": 600_000,
    }
    producer = Producer(settings)
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("payments", b"payment")
    producer.flush()
    operator.check("cluster health --transaction-age")
    operator.run("txn terminate import -y")


def kept_and_deleted_records(operator):
    operator.run("topic create clicks --replica-assignment 1:2 --config retention.bytes=1MiB")
    operator.run("record produce clicks", f"{0:01000}\n" * 9000)
    operator.check("topic size")
    operator.run("topic create prices --config cleanup.policy=compact")
    operator.run("record produce prices -K :", "tea:3\n" * 100)
    operator.check("compact status")
    operator.run("topic create refunds")
    operator.run("record produce refunds", "refund\n")
    operator.run("topic trim refunds --to-latest -y")
    operator.check("audit list")


def killed_move(operator):
    command = shlex.split("logctl reassign move clicks:0 --to 1,3 --throttle 1KiB -y")
    with subprocess.Popen(command, env=operator.shell.environment) as move:
        try:
            wait_until(lambda: "ADDING" in operator._run("reassign status").out, "the cluster to accept the move")
        finally:
            move.kill()
    operator.check("audit show")


def stopped_nodes(operator):
    operator.run("node stop 3 --data prod --blocking")
    operator.check("cluster health\n")
    operator.check("reassign status")
    operator.run("node stop 2 --data prod --blocking")
    with socket.create_server(("127.0.0.1", int(operator.shell.with_free_ports("9094")))):
        operator.check("node status")


def test_the_commands_find_the_staged_troubles(tmp_path, monkeypatch):
    with new_user(tmp_path) as shell:
        monkeypatch.chdir(shell.folder)
        operator = Operator(shell)
        quick = "-c offsets.topic.num.partitions=1 -c transaction.state.log.num.partitions=1"
        shell.run(f"logctl up --nodes 3 --secure --detach --data prod {quick}").check_returncode()
        operator.run("context use prod")
        wrong_advertised_address(operator)
        refused_and_limited_clients(operator)
        consumer_that_left(operator)
        open_transaction(operator)
        kept_and_deleted_records(operator)
        killed_move(operator)
        stopped_nodes(operator)
        assert operator.unchecked == []
