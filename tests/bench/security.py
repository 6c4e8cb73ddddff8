"""What TLS, ACLs, quotas and failed logins cost, beside Apache Kafka.

    .venv/bin/python tests/bench/security.py [--rounds 3] [--seconds 4] [--rows tls,quota,neighbours,java]

- tls: produce records of 1 KiB over TLS.
- quota: broker CPU of producing with a quota, against the runs without one before and after it.
- neighbours: p99 of 1000 records/s alone, beside a producer that a quota holds back, and beside 500 failed logins/s.
- java: the rate that Java's producer reports under a quota, over ten quota windows.

Both brokers run all the time, and take turns. The first round, which brings a JVM to speed, is not in the table.
"""

import argparse
import re
import selectors
import socket
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from types import SimpleNamespace

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench import process  # noqa: E402
from bench.brokers import BROKERS, broker  # noqa: E402
from bench.cleaner import closing_topic, recorder  # noqa: E402
from bench.compare import load  # noqa: E402
from bench.table import Goal, in_turn, render  # noqa: E402
from support.command_runner import run_command  # noqa: E402
from support.generators.certificates import Authority  # noqa: E402
from support.ports import free_port  # noqa: E402

from logctl.engine.broker.quotas.client_quotas import QuotaTable  # noqa: E402
from logctl.engine.broker.quotas.usage import QuotaUsage  # noqa: E402
from logctl.local.apache import run_tool  # noqa: E402
from logctl.security.acl_index import AclIndex  # noqa: E402
from logctl.wire.access_control import AccessControlEntry, AclOperation, AclPermission, AclResource  # noqa: E402
from logctl.wire.frames import request_frame  # noqa: E402
from logctl.wire.messages.sasl_authenticate import SaslAuthenticateRequest  # noqa: E402
from logctl.wire.messages.sasl_handshake import SaslHandshakeRequest  # noqa: E402

QUOTA_BYTES_PER_S = 2 << 20
LOGINS_PER_S = 500
GOALS = (
    Goal("produce 1 KiB over TLS: MB/s", "tls: MB/s", 1.0, at_most=False),
    Goal("the same: broker CPU s/GB", "tls: CPU s/GB", 0, at_most=True),
    Goal("counting one read from a socket against a quota: µs", "bookkeeping", 0, at_most=True),
    Goal("produce CPU with a quota / without", "quota: CPU ratio", 1.02, at_most=True, ratio=False),
    Goal("1000 records/s: p99 ms", "alone", 0, at_most=True),
    Goal("beside a throttled producer / alone", "greedy", 1.5, at_most=True, ratio=False),
    Goal("beside 500 failed logins a second / alone", "logins", 2, at_most=True, ratio=False),
    Goal("rate of Java's producer / its quota", "java", 1.1, at_most=True, ratio=False),
    Goal("rate of Java's producer / its quota", "java", 0.9, at_most=False, ratio=False),
    Goal("first decision among 10,000 ACLs: µs", "acl: first", 3, at_most=True, ratio=False),
    Goal("repeated decision: µs", "acl: repeated", 3, at_most=True, ratio=False),
)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=4)
    parser.add_argument("--rows", default=",".join(ROWS), type=lambda text: text.split(","))
    parser.add_argument("--brokers", default=",".join(BROKERS), type=lambda text: text.split(","))
    options = parser.parse_args()
    samples, warming_up = (defaultdict(lambda: defaultdict(list)) for _ in range(2))
    for _ in range(options.rounds):
        decisions(recorder(samples, "logctl"))
        bookkeeping(recorder(samples, "logctl"))
    with tempfile.TemporaryDirectory(prefix="logctl-security-") as scratch, ExitStack() as stack:
        authority = Authority(Path(scratch))
        brokers = {name: stack.enter_context(running(name, Path(scratch), authority)) for name in options.brokers}
        for row in options.rows:
            rounds = [1] if row == "java" else range(options.rounds + 1)
            for number in rounds:
                for name in in_turn(brokers, number):
                    with closing_topic(brokers[name], f"{row}-{number}", {}):
                        note = recorder(samples if number else warming_up, name)
                        ROWS[row](brokers[name], f"{row}-{number}", options.seconds, note)
    print(render(samples, GOALS))


@contextmanager
def running(name, scratch, authority):
    one = broker(name, scratch / name, "os")
    one.ports, one.trust = {"PLAINTEXT": one.port, "SSL": free_port(), "SASL_PLAINTEXT": free_port()}, authority.trust
    listeners = ",".join(f"{protocol}://localhost:{port}" for protocol, port in one.ports.items())
    one.settings |= {
        "listeners": listeners + (f",CONTROLLER://127.0.0.1:{one.controller_port}" if name == "apache" else ""),
        "advertised.listeners": listeners,
        "listener.security.protocol.map": ",".join(["CONTROLLER:PLAINTEXT", *(f"{key}:{key}" for key in one.ports)]),
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": str(authority.issue("localhost").pem),
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": (
            'org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="right";'
        ),
        "max.connection.creation.rate": "100000",
    }
    try:
        one.start()
        yield one
    finally:
        one.stop()


@contextmanager
def quota(one, client, bytes_per_s):
    def change(verb, limit):
        done = run_command("quota", verb, "--client", client, limit, "-b", one.address, "-y", env=unjournalled)
        assert done.code == 0, done.err

    unjournalled = {"LOGCTL_JOURNAL": "off"}
    change("set", f"producer_byte_rate={bytes_per_s}")
    yield
    change("unset", "producer_byte_rate")


def produced(one, topic, seconds, *properties):
    """MB/s, and the broker's CPU s/GB."""
    cpu_s = process.cpu_s(one.pid)
    done = load(one, "produce", topic, f"--seconds={seconds}", "--partitions=1", *(f"-X{text}" for text in properties))
    return done["mb_s"], (process.cpu_s(one.pid) - cpu_s) / done["bytes"] * 1e9


def tls(one, topic, seconds, note):
    secured = f"bootstrap.servers=localhost:{one.ports['SSL']}", "security.protocol=SSL", f"ssl.ca.location={one.trust}"
    rate, cpu = produced(one, topic, seconds, *secured)
    note("tls: MB/s", rate)
    note("tls: CPU s/GB", cpu)


def quota_overhead(one, topic, seconds, note):
    """With a quota that is never reached. The spread between runs is larger than the goal: use many rounds."""
    produced(one, topic, seconds)  # the first load on a topic costs more
    _, cpu_before = produced(one, topic, seconds)
    with quota(one, "rdkafka", 1 << 40):
        _, cpu_with = produced(one, topic, seconds)
    _, cpu_after = produced(one, topic, seconds)
    note("quota: CPU ratio", 2 * cpu_with / (cpu_before + cpu_after))


def bookkeeping(note):
    """Timed alone: the CPU of a broker differs by more between two runs than a quota adds."""
    table, peer = QuotaTable("producer_byte_rate", QuotaUsage, 11, 1000), SimpleNamespace(principal="User:ann")
    table.configure({(("user", "ann"),): {table.key: 1 << 40}})
    count, began = 200_000, time.process_time()
    for now_ms in range(count):
        table.usage(peer, "rdkafka", now_ms).record(1024, now_ms)
    note("bookkeeping", (time.process_time() - began) / count * 1e6)


def neighbours(one, topic, seconds, note):
    def p99_ms():
        return load(one, "pace", topic, f"--seconds={seconds}", "--partitions=1")["p99_ms"]

    alone = p99_ms()
    note("alone", alone)
    greedy = [sys.executable, HERE / "load.py", "produce", one.address, topic, "--partitions=1", "-Xclient.id=greedy"]
    with quota(one, "greedy", QUOTA_BYTES_PER_S), subprocess.Popen([*greedy, f"--seconds={seconds + 9}"]) as producer:
        time.sleep(1)  # for the burst that a quota allows
        note("greedy", p99_ms() / alone)
        producer.kill()
    with ThreadPoolExecutor() as aside:
        refused = aside.submit(fail_logins, one.ports["SASL_PLAINTEXT"], seconds + 1)
        note("logins", p99_ms() / alone)
    note("failed logins/s", refused.result() / (seconds + 1))


def fail_logins(port, seconds):
    """Returns how many the broker has refused."""
    login = request_frame(17, 1, 1, "", SaslHandshakeRequest("PLAIN"))
    login += request_frame(36, 1, 2, "", SaslAuthenticateRequest(b"\0ann\0wrong"))
    began, refused = time.monotonic(), 0
    with selectors.DefaultSelector() as waiting:
        for number in range(int(seconds * LOGINS_PER_S)):
            time.sleep(max(0, began + number / LOGINS_PER_S - time.monotonic()))
            waiting.register(socket.create_connection(("127.0.0.1", port)), selectors.EVENT_READ).fileobj.sendall(login)
            for key, _ in waiting.select(0):
                answer = key.fileobj.recv(4096)
                refused += b"Authentication failed" in answer
                if not answer:
                    waiting.unregister(key.fileobj).fileobj.close()
        for key in waiting.get_map().values():
            key.fileobj.close()
    return refused


def java(one, topic, seconds, note):
    options = f"--topic {topic} --num-records {QUOTA_BYTES_PER_S * 110 // 1024} --record-size 1024 --throughput -1"
    options += f" --producer-props bootstrap.servers={one.address} client.id=java"
    with quota(one, "java", QUOTA_BYTES_PER_S):
        printed = run_tool("org.apache.kafka.tools.ProducerPerformance", *options.split(), timeout_s=240).stdout
    records_per_s = float(re.findall(r"([\d.]+) records/s", printed)[-1])
    note("java", records_per_s * 1024 / QUOTA_BYTES_PER_S)


def decisions(note):
    """500 users, and a tenth of the ACLs for prefixes."""
    read, topic = AclOperation.READ, AclResource.TOPIC
    asked = [(f"User:u{number % 500}", f"topic-{number}.") for number in range(10_000)]
    index = AclIndex(
        AccessControlEntry(topic, name, 3 if number % 10 else 4, user, "*", read, AclPermission.ALLOW)
        for number, (user, name) in enumerate(asked)
    )
    for which in ("first", "repeated"):
        began = time.process_time()
        for user, name in asked:
            assert index.decide(user, "127.0.0.1", read, topic, name).allowed
        note(f"acl: {which}", (time.process_time() - began) / len(asked) * 1e6)


ROWS = {"tls": tls, "quota": quota_overhead, "neighbours": neighbours, "java": java}

if __name__ == "__main__":
    main()
