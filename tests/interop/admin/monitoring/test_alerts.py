"""The alert rules under `promtool test rules`: each fires for its fault, in that cluster alone, and no other fires."""

from __future__ import annotations

import re

import pytest
import yaml
from support.clusters.prometheus import needs_prometheus, promtool
from support.command_runner import run_command

from logctl.services.exporter.admin.alerts import alert_rules

pytestmark = needs_prometheus

CONTROLLER = "kafka_controller_kafkacontroller_"
REPLICAS = "kafka_server_replicamanager_"
TOPIC = "kafka_server_brokertopicmetrics_"
ODD_GROUP = r"-a\\'; echo $(id)\n"
TARGETS = {
    "n1": 'logctl_role="node", instance="k1:9404", node="1"',
    "n2": 'logctl_role="node", instance="k2:9404"',
    "e1": 'logctl_role="exporter", instance="e1:9308"',
    "e2": 'logctl_role="exporter", instance="e2:9308"',
    "s": 'logctl_role="service", instance="s:9400", local_service="sql"',
}

EXPIRY = 'n1 logctl_listener_certificate_expiry_timestamp_seconds listener="INTERNAL"'
DAY_S = 86_400

# "TARGETS METRIC LABELS" -> a constant, or START+STEP for each 15 s. The group `old` was abandoned with unread records.
# A reassignment adds a replica to the topic `moving`.
IDLE = {
    "n1,n2,e1,e2,s up": "1",
    "n1,n2 logctl_node_ready": "1",
    'n1 logctl_node_info node_id="1"': "1",
    "n1,n2 logctl_node_has_controller": "1",
    f"n1 {CONTROLLER}activecontrollercount": "1",
    f"n2 {CONTROLLER}activecontrollercount": "0",
    f"n1 {CONTROLLER}offlinepartitionscount": "0",
    f"n1,n2 {REPLICAS}underminisrpartitioncount": "0",
    f"n1,n2 {REPLICAS}underreplicatedpartitions": "0",
    'n1 logctl_log_dir_free_bytes log_dir="/a"': "30000",
    'n1 logctl_log_dir_size_bytes log_dir="/a"': "100000",
    'e1,e2 logctl_log_dir_usable_bytes broker="1", path="/a"': "30000",
    'e1,e2 logctl_log_dir_total_bytes broker="1", path="/a"': "100000",
    "n1 kafka_log_logmanager_offlinelogdirectorycount": "0",
    'n1 logctl_log_dir_stalled log_dir="/a"': "0",
    "n1 logctl_flush_duration_seconds_sum": "90",
    "n1 logctl_flush_duration_seconds_count": "90",
    **{f'n1 {TOPIC}{kind}requests_total topic="t"': "7" for kind in ("failedproduce", "totalproduce")},
    **{f'n1 {TOPIC}{kind}requests_total topic="t"': "7" for kind in ("failedfetch", "totalfetch")},
    "n1 logctl_tier_backlog_bytes": "0",
    EXPIRY: str(22 * DAY_S),
    "n1 logctl_tier_uploaded_segments_total": "5",
    'e1,e2 kafka_topic_partition_under_replicated_partition topic="moving", partition="0"': "1",
    'e1,e2 logctl_health_partitions check="under-replicated"': "0",
    'e1,e2 logctl_consumergroup_lag_seconds consumergroup="old", topic="t", partition="0"': "9000+15",
    'e1,e2 kafka_consumergroup_lag_sum consumergroup="old", topic="t"': "40",
    'e1,e2 kafka_consumergroup_members consumergroup="old"': "0",
    'e1,e2 logctl_health_findings check="quorum", severity="critical"': "0",
    'e1,e2 logctl_health_findings check="quorum", severity="info"': "1",
    'e1,e2 logctl_health_findings check="controller", severity="critical"': "0",
    'e1,e2 logctl_health_findings check="missing-brokers", severity="warning"': "0",
    'e1,e2 logctl_health_partitions check="offline-partitions"': "0",
    'e1,e2 logctl_health_partitions check="under-min-isr"': "0",
    "e1,e2 logctl_exporter_up": "1",
    'e1,e2 logctl_exporter_errors_total part="sizes"': "3",
    "s logctl_service_ready": "1",
    's kafka_connect_connector_task_status connector="c", task="0", status="running"': "1",
    's logctl_mirror_lag_seconds mirror="m", topic="t"': "0",
    's logctl_mirror_left_behind mirror="m", kind="topic"': "0",
    's logctl_mirror_stopped_partitions mirror="m", topic="t"': "0",
    's logctl_sql_query_state query="Q", state="failed"': "0",
    's logctl_sql_query_state query="Q", state="paused"': "1",
}
WITHOUT_NODES = {"n1,n2 *": None}
WITHOUT_EXPORTERS = {"e1,e2 *": None}
APACHE_CONTROLLER = {f"n1 {CONTROLLER}activecontrollercount": "0", f"n1 {CONTROLLER}offlinepartitionscount": "_x30"}
NO_CONTROLLER = APACHE_CONTROLLER | {"n1,n2 logctl_node_has_controller": "0"}
NO_CONTROLLER_FOUND = {'e1,e2 logctl_health_findings check="controller", severity="critical"': "1"}
READ_ERRORS = {'e1 logctl_exporter_errors_total part="sizes"': "0+1"}
BROKER_MISSING = READ_ERRORS | {'e1,e2 logctl_health_findings check="missing-brokers", severity="warning"': "1"}
FULL = {
    'n1 logctl_log_dir_free_bytes log_dir="/a"': "10000",
    'e1,e2 logctl_log_dir_usable_bytes broker="1", path="/a"': "10000",
}
OUT_OF_SYNC = {
    f"n2 {REPLICAS}underreplicatedpartitions": "1",
    'e1,e2 logctl_health_partitions check="under-replicated"': "1",
}


def requests(api, failed):
    counts = {"total": "0+100", "failed": failed}
    return {f'n1 {TOPIC}{kind}{api}requests_total topic="t"': values for kind, values in counts.items()}


def lagging(group, seconds):
    return {
        f'e1,e2 logctl_consumergroup_lag_seconds consumergroup="{group}", topic="t", partition="0"': seconds,
        f'e1,e2 kafka_consumergroup_members consumergroup="{group}"': "2",
    }


def apache_volume(usable):
    volume = 'e1,e2 logctl_log_dir_{}_bytes broker="3", path="/a"'
    return {volume.format("usable"): usable, volume.format("total"): "100000"}


def warning(check):
    return {f'e1,e2 logctl_health_findings check="{check}", severity="warning"': "1"}


def verdict(word):
    return {f'e1,e2 logctl_consumergroup_verdict consumergroup="jobs", verdict="{word}"': "1"}


def flushes(seconds):
    return {"n1 logctl_flush_duration_seconds_sum": seconds, "n1 logctl_flush_duration_seconds_count": "0+10"}


DEAD_LETTERS = 'e1,e2 logctl_sharegroup_dead_letter_topic_usable consumergroup="jobs", topic="dlq.jobs"'
EXPIRING = 'e1,e2 logctl_consumergroup_expiry_seconds consumergroup="old", topic="t"'
LOST = 'e1,e2 logctl_consumergroup_lost_records consumergroup="old", topic="t"'
ALLOWED_DELAY = 'e1,e2 logctl_consumergroup_allowed_delay_seconds consumergroup="billing"'
GROWING = 'e1,e2 logctl_consumergroup_progress consumergroup="jobs", progress="lag-growing"'
FAULTS = [
    ("NodeDown", {"n2 up": "0"} | READ_ERRORS),
    ("NodeDown", {"n2 up": "0"} | BROKER_MISSING),
    ("BrokerDown", BROKER_MISSING),
    ("NodeNotReady", {"n1 logctl_node_ready": "0"}),
    ("NoController", NO_CONTROLLER | WITHOUT_EXPORTERS),
    ("NoController CriticalHealthFinding", NO_CONTROLLER | NO_CONTROLLER_FOUND),
    ("NoController CriticalHealthFinding", NO_CONTROLLER_FOUND | WITHOUT_NODES),
    ("SeveralControllers", {f"n2 {CONTROLLER}activecontrollercount": "1"}),
    ("OfflinePartitions", {f"n1 {CONTROLLER}offlinepartitionscount": "1"}),
    ("UnderMinIsrPartitions", {f"n1,n2 {REPLICAS}underminisrpartitioncount": "1"}),
    ("OfflinePartitions", APACHE_CONTROLLER | {'e1,e2 logctl_health_partitions check="offline-partitions"': "1"}),
    ("UnderMinIsrPartitions", {'e1,e2 logctl_health_partitions check="under-min-isr"': "1"}),
    *(("UnderReplicatedPartitions", {one_source: "1"}) for one_source in OUT_OF_SYNC),
    ("UnderReplicatedPartitions", OUT_OF_SYNC),
    ("UnderReplicatedPartitions", OUT_OF_SYNC | WITHOUT_NODES),
    ("DiskFilling", apache_volume("10000")),
    ("DiskFullSoon", apache_volume("30000-100")),
    ("DiskFilling", FULL),
    ("DiskFilling", FULL | WITHOUT_NODES),
    ("DiskFullSoon", dict.fromkeys(FULL, "30000-100")),
    ("DiskFullSoon", dict.fromkeys(FULL, "30000-100") | WITHOUT_NODES),
    ("OfflineLogDirectory", {"n1 kafka_log_logmanager_offlinelogdirectorycount": "1"}),
    ("DiskStalled", {'n1 logctl_log_dir_stalled log_dir="/a"': "1"}),
    ("SlowFlushes", flushes("0+6")),
    ("ProduceRequestsFailing", requests("produce", "0+6")),
    ("FetchRequestsFailing", requests("fetch", "0+6")),
    ("TierUploadStalled", {"n1 logctl_tier_backlog_bytes": "2048"}),
    ("ConsumerLag", lagging("billing", "61") | {ALLOWED_DELAY: "60"}),
    ("ConsumerLag", lagging("billing", "301")),
    ("ConsumerLag", {'e1,e2 kafka_consumergroup_lag_sum consumergroup="old", topic="t"': "40+1"}),
    ("ConsumerLag", lagging("jobs", "301") | verdict("falling-behind")),
    ("ConsumerGroupStalled", verdict("stalled")),
    ("ConsumerGroupStalled", dict.fromkeys(verdict("stalled"), "1x27 stale")),
    ("ConsumerGroupStopped", verdict("stopped") | {GROWING: "1"}),
    ("UnreadRecordsExpiring", {EXPIRING: "0"}),
    ("UnreadRecordsLost", {LOST: "5"}),
    ("UnreadRecordsLost", {LOST: "_x25 5 stale"}),
    ("ConnectorFailed", {'s kafka_connect_connector_status connector="c", status="failed"': "1"}),
    ("ConnectorFailed", {'s kafka_connect_connector_task_status connector="c", task="1", status="failed"': "1"}),
    ("ShareWindowFull", verdict("window-full")),
    ("ShareGroupRedelivering", verdict("redelivering")),
    ("StreamsGroupNotReady", verdict("not-ready")),
    ("DeadLetterTopicUnusable", {DEAD_LETTERS: "0"}),
    ("CriticalHealthFinding", {'e1,e2 logctl_health_findings check="quorum", severity="critical"': "1"}),
    *(("LastingHealthWarning", warning(check)) for check in ("connect", "expiring-certificates")),
    *(("QuorumAtRisk", warning(check)) for check in ("lagging-quorum", "quorum-voters")),
    ("CertificateExpiring", {EXPIRY: str(20 * DAY_S)}),
    *(("CertificateAboutToExpire", {EXPIRY: str(end_s)}) for end_s in (DAY_S, 1)),
    ("ClusterUnreachable", {"e1,e2 logctl_exporter_up": "0", 'e1,e2 logctl_exporter_errors_total part="sizes"': "0+1"}),
    ("ExporterDown", {"e1 up": "0"}),
    ("ExporterErrors", READ_ERRORS),
    ("ServiceDown", {"s up": "0"}),
    ("ServiceNotReady", {"s logctl_service_ready": "0"}),
    ("MirrorBehind", {'s logctl_mirror_lag_seconds mirror="m", topic="t"': "301"}),
    ("MirrorLeavesTopics", {'s logctl_mirror_left_behind mirror="m", kind="topic"': "1"}),
    ("MirrorStopped", {'s logctl_mirror_stopped_partitions mirror="m", topic="t"': "1"}),
    ("QueryFailed", {'s logctl_sql_query_state query="Q", state="failed"': "1"}),
]
HARMLESS = [
    {},
    WITHOUT_NODES,
    verdict("stopped"),
    lagging("billing", "899") | {ALLOWED_DELAY: "900"},
    verdict("ok") | {DEAD_LETTERS: "1"} | lagging("jobs", "9000"),
    APACHE_CONTROLLER | WITHOUT_EXPORTERS,
    NO_CONTROLLER,  # the scraped nodes are cut off, and the exporter reaches an Apache controller
    {"n2 up": "1x28 0 0", f"n2 {CONTROLLER}activecontrollercount": "0x27 1 1 1"},
    flushes("0+4") | requests("produce", "0+4") | requests("fetch", "0+4") | lagging("billing", "299"),
    {"n1 logctl_tier_backlog_bytes": "2048", "n1 logctl_tier_uploaded_segments_total": "0+1"},
    dict.fromkeys(FULL, "90000-500"),
    {"e1 logctl_exporter_up": "0", 's logctl_mirror_lag_seconds mirror="m", topic="t"': "299"},
]
SCRAPES = 30
END = f"{SCRAPES * 15}s"


def input_series(cluster_labels, changes):
    series = {}
    for key, values in [*IDLE.items(), *changes.items()]:
        targets, metric, labels = [*key.split(" ", 2), ""][:3]
        for target in targets.split(","):
            if metric == "*":
                series = {name: old for name, old in series.items() if TARGETS[target] not in name}
            else:
                name = f"{metric}{{{cluster_labels}, {TARGETS[target]}, {labels}}}"
                series[name] = values if "x" in values else f"{values}x{SCRAPES}"
    return [{"series": name, "values": values} for name, values in series.items()]


@pytest.fixture(scope="module")
def check(tmp_path_factory):
    folder = tmp_path_factory.mktemp("rules")
    assert run_command("metrics", "setup", str(folder), "--cluster", "prod", "--node", "k1:9404").code == 0
    assert promtool("check", "config", "prometheus.yml", cwd=folder)[0] == 0

    def run(series, **expected):
        test = {"interval": "15s", "input_series": series, **expected}
        document = {"rule_files": ["alerts.yml"], "evaluation_interval": "15s", "tests": [test]}
        (folder / "test.yml").write_text(yaml.safe_dump(document))
        code, output = promtool("test", "rules", "test.yml", cwd=folder)
        assert code == 0, output

    return run


def test_each_fault_fires_its_alerts_in_its_own_cluster(check):
    assert {name for names, _ in FAULTS for name in names.split()} == {alert.name for alert in alert_rules()}
    cases = [changes for _, changes in FAULTS] + HARMLESS
    series = [one for number, changes in enumerate(cases) for one in input_series(f'cluster="{number}"', changes)]
    all_faults = {key: values for _, changes in FAULTS for key, values in changes.items() if values}
    foreign = [
        {"series": re.sub(r'logctl_role="\w+", ', "", one["series"]), "values": one["values"]}
        for one in input_series('cluster="foreign"', all_faults)
    ]
    firing = [
        {"labels": f'{{alertname="Logctl{name}", cluster="{number}"}}', "value": 1}
        for number, (names, _) in enumerate(FAULTS)
        for name in names.split()
    ]
    query = 'count by (alertname, cluster) (ALERTS{alertstate="firing"})'
    check(series + foreign, promql_expr_test=[{"expr": query, "eval_time": END, "exp_samples": firing}])


def test_a_command_selects_the_cluster_and_quotes_a_group_s_name(check):
    group = "-a\\'; echo $(id)\n"
    series = input_series('cluster="prod"', lagging(ODD_GROUP, "400"))
    series += input_series('cluster="three", bootstrap="a:1,b:2"', lagging("billing", "400"))
    series += input_series('cluster="safe", cli_context="sec"', lagging("billing", "400"))

    def alert(labels, command):
        summary = f"Consumer group {labels['consumergroup']} is 6m 40s behind (cluster {labels['cluster']})"
        annotations = {"summary": summary, "command": command}
        return {"exp_labels": {**labels, "severity": "warning"}, "exp_annotations": annotations}

    expected = [
        alert({"cluster": "prod", "consumergroup": group}, "logctl group lag -C 'prod' -- '-a??; echo $(id)?'"),
        alert(
            {"cluster": "three", "bootstrap": "a:1,b:2", "consumergroup": "billing"},
            "logctl group lag -b 'a:1,b:2' -- 'billing'",
        ),
        alert(
            {"cluster": "safe", "cli_context": "sec", "consumergroup": "billing"},
            "logctl group lag -C 'sec' -- 'billing'",
        ),
    ]
    check(series, alert_rule_test=[{"alertname": "LogctlConsumerLag", "eval_time": END, "exp_alerts": expected}])
