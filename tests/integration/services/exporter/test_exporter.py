"""`logctl metrics run` as a service, and the exporter of a user who lacks rights."""

from __future__ import annotations

import re
import socket
from contextlib import closing
from pathlib import Path

from kafka import KafkaProducer
from support.clients.committed import Committed
from support.clients.scrape import Scrape, get, scrape
from support.clusters.node import running_node
from support.clusters.scram_node import scram_node
from support.clusters.services import PATIENCE_S, PATIENT, log_of, logctl, service_named, states
from support.command_runner import run_command
from support.ports import free_port
from support.waiting import wait_until


def test_the_exporter_starts_without_its_cluster_and_follows_it(folder: Path, tmp_path: Path) -> None:
    port = free_port()
    logctl("metrics", "run", "--detach", "--port", 0, "-b", f"127.0.0.1:{port}", "--read-timeout", "30s", *PATIENT)
    url = service_named("metrics").url
    away = scrape(url)
    assert (away.value("logctl_exporter_up"), away.value("logctl_exporter_errors_total", part="offsets")) == (0, 1)
    assert not [name for name in away.kinds if not name.startswith(("logctl_exporter_", "logctl_build_", "process_"))]
    assert (get(url, "/health")[0], get(url, "/ready")[0]) == (200, 503)
    assert f"127.0.0.1:{port}" in (service_named("metrics").problem or "")
    with running_node(tmp_path / "node", port=port) as node:
        assert run_command("topic", "create", "orders", "-b", node.address).code == 0
        wait_until(lambda: get(url, "/ready")[0] == 200 and not service_named("metrics").problem, "ready", PATIENCE_S)
        back = scrape(url)
        assert back.value("kafka_topic_partition_current_offset", topic="orders") == 0
        assert back.value("logctl_exporter_errors_total", part="offsets") == 1
    gone = scrape(url)
    assert (gone.value("logctl_exporter_up"), gone.value("kafka_brokers")) == (0, None)
    assert get(url, "/ready")[0] == 503
    last_success_s = gone.value("logctl_exporter_last_success_timestamp_seconds", part="offsets")
    assert last_success_s == back.value("logctl_exporter_reading_timestamp_seconds")
    logged = re.findall(r"The metrics of the category 'offsets' are (\w+)", log_of("metrics"))
    assert logged == ["incomplete", "complete", "incomplete"]
    assert run_command("service", "stop", "metrics", *PATIENT).code == 0
    assert states() == {}


def test_a_scrape_s_timeout_shortens_the_reading_of_a_broker_that_hangs(folder: Path) -> None:
    port = free_port()
    logctl("metrics", "run", "--detach", "--port", 0, "-b", f"127.0.0.1:{port}", "--read-timeout", "10m", *PATIENT)
    with socket.create_server(("127.0.0.1", port)):
        status, text = get(service_named("metrics").url, headers={"X-Prometheus-Scrape-Timeout-Seconds": "0.5"})
    assert (status, Scrape(text).value("logctl_exporter_up")) == (200, 0)


def test_up_starts_the_exporter_with_the_login_of_a_secured_node(folder: Path) -> None:
    options = "--secure", "--no-service-logins", "--with", "metrics", "--metrics-port", 0
    started = logctl("up", "--detach", "--port", 0, *options, *PATIENT)
    wait_until(lambda: scrape(service_named("metrics").url).value("kafka_brokers") == 1, "a broker", PATIENCE_S)
    node = scrape(re.search(r"http://[\d.:]+/metrics", started.err + started.out)[0])
    [expiry] = node.select("logctl_listener_certificate_expiry_timestamp_seconds")
    assert expiry.value * 1000 == logctl("context", "test", "-o", "json").json["contexts"][0]["certificate_until_ms"]


def test_the_age_of_a_lag_costs_one_batch_for_each_partition(folder: Path, tmp_path: Path) -> None:
    with running_node(tmp_path / "node") as node:
        assert run_command("topic", "create", "orders", "--partitions", "4", "-b", node.address).code == 0
        with closing(KafkaProducer(bootstrap_servers=node.address)) as producer:
            for number in range(40):
                producer.send("orders", b"x" * 1000, partition=number % 4).get(PATIENCE_S)
        Committed(node.address, "billing").put("orders", dict.fromkeys(range(4), 1))
        metrics = Scrape(run_command("metrics", "show", "-b", node.address).out)
    assert len(metrics.select("logctl_consumergroup_lag_seconds")) == 4
    assert metrics.value("logctl_broker_logs_size_bytes", broker="1") == metrics.total("logctl_topic_size_bytes")
    batch_bytes = metrics.value("logctl_topic_size_bytes", topic="orders") / 40
    commits_bytes = metrics.value("logctl_topic_size_bytes", topic="__consumer_offsets")
    assert metrics.value("logctl_exporter_fetched_bytes_total") == 4 * batch_bytes + commits_bytes


def test_missing_rights_leave_out_their_parts(folder: Path, tmp_path: Path) -> None:
    with scram_node(tmp_path / "node", {"allow.everyone.if.no.acl.found": "false"}) as node:
        for words in (
            "topic create orders --partitions 1",
            "user create ann --password env:PASSWORD",
            "acl grant --principal User:ann --operation describe --topic orders --group billing -y",
        ):
            done = node.logctl(*words.split(), PASSWORD="secret")
            assert done.code == 0, done.err
        assert run_command("record", "produce", "orders", "-b", node.address, stdin=b"a\nb\n").code == 0
        Committed(node.address, "billing").put("orders", {0: 1})
        login = "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512", "sasl.username=ann"
        flags = [word for pair in (*login, "sasl.password=env:PASSWORD") for word in ("-X", pair)]
        done = node.logctl("metrics", "show", "-b", node.login_address, *flags, PASSWORD="secret")
        # With Describe on the cluster, brokers also list the groups that the user may not describe.
        Committed(node.address, "hidden").put("orders", {0: 1})
        for rights in ("describe --cluster", "read --topic orders"):
            assert node.logctl(*f"acl grant --principal User:ann -y --operation {rights}".split()).code == 0
        again = Scrape(node.logctl("metrics", "show", "-b", node.login_address, *flags, PASSWORD="secret").out)
    metrics = Scrape(done.out)
    incomplete = {sample.labels["part"] for sample in metrics.select("logctl_exporter_complete") if not sample.value}
    assert (done.code, incomplete) == (4, {"time_lag", "sizes", "health"})
    assert "sizes: cannot describe the log directories of broker 1: CLUSTER_AUTHORIZATION_FAILED" in done.err
    assert metrics.value("kafka_consumergroup_lag_sum", consumergroup="billing") == 1
    assert not [name for name in metrics.kinds if name.endswith(("lag_seconds", "_bytes"))]
    assert metrics.select("logctl_health_verdict") == []
    assert metrics.select("logctl_health_findings", check="full-log-dirs") == []
    assert metrics.value("logctl_health_finding", check="full-log-dirs", outcome="could not run") == 1
    assert metrics.value("logctl_health_findings", check="offline-partitions", severity="critical") == 0
    assert [again.value("logctl_exporter_complete", part=part) for part in ("groups", "time_lag")] == [0, 0]
