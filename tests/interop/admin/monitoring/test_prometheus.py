"""The walk-through of docs/guides/monitoring.md with a real Prometheus, and every shipped query on real series."""

from __future__ import annotations

import json
import re
import shlex
from pathlib import Path

import pytest
from support.clients.live_groups import streams_member
from support.clients.scrape import scrape
from support.clients.share_worker import share_worker
from support.clusters.prometheus import needs_prometheus, promtool, running_prometheus
from support.command_runner import run_command
from support.manual import blocks, new_user, unprinted
from support.ports import free_port
from support.waiting import settles, wait_until

from logctl.services.exporter.admin.alerts import alert_rules, expanded

INTERVAL_S = 2
PATIENCE_S = 120
EMPTY_WHILE_HEALTHY = {"Firing alerts", "Health findings"}
NEED_TLS = {"CertificateExpiring", "CertificateAboutToExpire"}
NEED_A_FAULT = {
    "ConsumerGroupStalled",
    "ConsumerGroupStopped",
    "UnreadRecordsExpiring",
    "UnreadRecordsLost",
    "ConnectorFailed",
}
GAUGES_WITH_RESERVED_SUFFIX = {  # Strimzi's and kafka_exporter's names, to which promtool objects
    "node": ["kafka_server_socket_server_metrics_connection_count"],
    "exporter": ["kafka_consumergroup_current_offset_sum", "kafka_consumergroup_lag_sum"],
    "service": [],
}
MIRROR_AND_QUERY = """
logctl sql run -C three --detach --metrics-port 0
logctl up --port {port} --data source --detach
logctl topic create events -b 127.0.0.1:{port}
logctl mirror run --from 127.0.0.1:{port} --to three --detach --metrics-port 0
logctl topic create clicks -C three
logctl sql -C three "CREATE STREAM a (n INT) WITH (KAFKA_TOPIC = 'clicks', VALUE_FORMAT = 'JSON');
                     CREATE STREAM b AS SELECT n FROM a;"
"""


def logctl(line):
    done = run_command(*shlex.split(line))
    assert done.code == 0, done.err
    return done


def missing_output(shell, block):
    """Run a block, and return the lines that it shows but does not print. Nodes get a store, for the tier's series."""
    done = shell.run(block.text.replace("--nodes 3", "--nodes 3 --tier archive"))
    assert done.returncode == 0, done.stdout
    return unprinted(shell.with_free_ports(block.shown), done.stdout)


def panels_without_data(prometheus, *, only_exporter=False, topic=".*", group=".*"):
    """With `only_exporter`, of the open rows and as if nothing else were scraped."""
    text = Path("monitoring/grafana-dashboard.json").read_text()
    for variable, value in {"cluster": "three", "__rate_interval": "1m", "topic": topic, "group": group}.items():
        text = text.replace(f"${variable}", value)
    panels = json.loads(text.replace(r"role=\"node", r"role=\"none") if only_exporter else text)["panels"]
    if not only_exporter:
        panels += [panel for row in panels for panel in row.get("panels", ())]
    targets = ((panel["title"], target) for panel in panels for target in panel.get("targets", ()))
    return {title for title, target in targets if not prometheus.query(target["expr"])}


def alerts_without_data(prometheus):
    return {alert.name for alert in alert_rules() if not prometheus.query(expanded(alert.measure, INTERVAL_S))}


def active_alerts(prometheus):
    """Also pending ones."""
    return {alert["labels"]["alertname"] for alert in prometheus.alerts()}


def check_queries_have_data(prometheus):
    """With a share group and a streams group, whose members stay as long as they send heartbeats."""
    logctl("topic create dlq.jobs --config errors.deadletterqueue.group.enable=true -C three")
    logctl(
        "config set --group jobs errors.deadletterqueue.topic.name=dlq.jobs -y -C three --allow dead-letters-dropped"
    )
    address = "{host}:{port}".format_map(logctl("node list -C three -o json").json["nodes"][0])
    with share_worker(address, "jobs", "orders") as worker, streams_member(address, "app", "orders") as beat:

        def without_data():
            worker.beat(), beat()
            return alerts_without_data(prometheus) - NEED_A_FAULT, panels_without_data(prometheus) - EMPTY_WHILE_HEALTHY

        worker.fetch()
        settles(without_data, (NEED_TLS, {"Connector tasks"}), PATIENCE_S)
    assert panels_without_data(prometheus, only_exporter=True, topic="orders", group="billing") <= EMPTY_WHILE_HEALTHY
    assert {"Topic size", "Members per group"} <= panels_without_data(prometheus, topic="other", group="other")
    logctl("group delete jobs app -y -C three")


def check_format(prometheus):
    targets = prometheus.api("targets")["activeTargets"]
    roles = sorted(target["labels"]["logctl_role"] for target in targets)
    assert roles == ["exporter", *["node"] * 3, *["service"] * 2]
    for target in targets:
        code, output = promtool("check", "metrics", stdin=scrape(target["scrapeUrl"]).text)
        known = GAUGES_WITH_RESERVED_SUFFIX[target["labels"]["logctl_role"]]
        assert (code, [line.split()[0] for line in output.splitlines()]) == (3 if known else 0, known), output


def check_values(prometheus):
    (group,) = logctl("group lag billing -C three -o json").json["groups"]
    lags = {(str(row["partition"]),): row["lag"] for row in group["partitions"] if row["lag"] is not None}
    assert sum(lags.values()) == 30
    settles(lambda: prometheus.query('kafka_consumergroup_lag{consumergroup="billing"}', "partition"), lags, PATIENCE_S)
    (topic,) = logctl("topic size orders -C three -o json").json["topics"]
    assert topic["size_bytes"] > 0
    as_strimzi_selects = 'namespace="logctl", strimzi_io_cluster="three", kubernetes_pod_name=~"three-.*"'
    for query, size_bytes in {
        'logctl_topic_size_bytes{topic="orders"}': topic["leader_size_bytes"],
        'logctl_topic_all_replicas_size_bytes{topic="orders"}': topic["size_bytes"],
        f'sum(kafka_log_log_size{{topic="orders", {as_strimzi_selects}}})': topic["size_bytes"],
    }.items():
        settles(lambda query=query: prometheus.query(query), {(): size_bytes}, PATIENCE_S)


def check_commands(prometheus):
    names = {"topic": "orders", "consumergroup": "billing"}
    for label, metric in (("mirror", "logctl_mirror_leader"), ("query", "logctl_sql_query_state")):
        ((names[label],),) = prometheus.query(metric, label)
    for command in {alert.command.removeprefix("logctl ").removesuffix(" > /dev/null") for alert in alert_rules()}:
        line = re.sub(r"<(\w+)>", lambda label: shlex.quote(names[label[1]]), command.replace("CLUSTER", "-C three"))
        done = run_command(*shlex.split(line))
        assert done.code in ((0, 1) if command.startswith("cluster health") else (0,)), (line, done.err)


def check_other_local_setups():
    logctl("metrics setup without-context --data three")
    (bootstrap,) = set(re.findall("bootstrap: (.*)", Path("without-context/targets/three.yml").read_text()))
    assert len(bootstrap.split(",")) == 3
    assert "orders" in logctl(f"topic list -b {bootstrap}").out
    refused = run_command("metrics", "setup", "without-endpoints", "--data", "source")
    assert (refused.code, "serves metrics" in refused.err) == (2, True)


@pytest.fixture
def shell(tmp_path, monkeypatch):
    """A new user's shell. Commands that run in this process use the same folders."""
    with new_user(tmp_path) as shell:
        monkeypatch.chdir(shell.folder)
        for kind in ("DATA", "STATE", "CONFIG"):
            monkeypatch.setenv(f"XDG_{kind}_HOME", shell.environment[f"XDG_{kind}_HOME"])
        yield shell


@needs_prometheus
@pytest.mark.timeout(900)
def test_from_nothing_to_a_firing_alert(shell):
    start, setup, serve, lag, stop_node, alert, clean_up, _ = blocks("guides/monitoring.md")
    server = shell.with_free_ports(serve.text)
    assert missing_output(shell, start) == missing_output(shell, setup) == []
    printed = logctl(setup.text.removeprefix("logctl ")).out
    assert printed.rpartition(":")[0] == server.rpartition(":")[0]

    with running_prometheus(server, shell.folder) as prometheus:
        assert shell.run(MIRROR_AND_QUERY.format(port=free_port())).returncode == 0
        logctl(f"{setup.text.removeprefix('logctl ')} --strimzi-labels")
        check_queries_have_data(prometheus)
        wait_until(lambda: not missing_output(shell, lag), "the lag", PATIENCE_S)
        check_format(prometheus)
        check_values(prometheus)
        check_commands(prometheus)
        check_other_local_setups()
        settles(lambda: active_alerts(prometheus), set(), PATIENCE_S)
        assert {rule["health"] for rule in prometheus.api("rules")["groups"][0]["rules"]} == {"ok"}

        logctl("topic trim orders --to-latest -y -C three")
        wait_until(lambda: "LogctlUnreadRecordsLost" in active_alerts(prometheus), "the loss", PATIENCE_S)

        assert missing_output(shell, stop_node) == []
        wait_until(lambda: not missing_output(shell, alert), "the alert", PATIENCE_S)
        settles(lambda: panels_without_data(prometheus) & EMPTY_WHILE_HEALTHY, set(), PATIENCE_S)
        settles(lambda: "Size on disk" in panels_without_data(prometheus), False, PATIENCE_S)
        assert {
            "summary": "Node 3 does not answer scrapes (cluster three)",
            "command": "logctl cluster health -C 'three'",
        } in [one["annotations"] for one in prometheus.alerts() if one["state"] == "firing"]

    with_stopped_node = logctl(f"{setup.text.removeprefix('logctl ')} --strimzi-labels")
    assert "unchanged monitoring/targets/three.yml" in with_stopped_node.err
    logctl("service stop sql mirror --force")
    assert missing_output(shell, clean_up) == []
