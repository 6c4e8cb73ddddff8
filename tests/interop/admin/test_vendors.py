"""The daily commands on kfake and on the models of hosted clusters, and the claims of guides/hosted.md."""

from __future__ import annotations

import re
import shlex
import subprocess
from contextlib import ExitStack, closing

import pytest
from support.clients.go import franz_program
from support.clusters.metadata_barrier import MetadataBarrier
from support.command_runner import run_command
from support.dashboard import dashboard
from support.manual import DOCS
from support.vendors.models import MODELS, backing_cluster
from support.waiting import wait_until

from logctl.admin.changes import executor
from logctl.admin.moves import facts
from logctl.client.connection.client import Client
from logctl.wire import errors
from logctl.wire.messages.delete_acls import DeleteAclsResponse
from logctl.wire.messages.describe_acls import DescribeAclsResponse

GUIDE = (DOCS / "guides/hosted.md").read_text(encoding="utf-8")
CLUSTERS = [*MODELS, "kfake"]
HOSTED = "confluent-cloud msk-serverless event-hubs warpstream"
DAILY = {
    "cluster info": "",
    "cluster clients": "",
    "cluster review": "",
    "node list": "",
    "topic list": "",
    "topic list --idle 30d": "",
    "topic describe orders --usage": "",
    "topic size orders": HOSTED,
    "topic clone orders copy-{name}": "",
    "topic alter copy-{name} --partitions 3 -y": "",
    "config set --topic copy-{name} retention.ms=30d -y": "",
    "record produce copy-{name}": "",
    "topic trim copy-{name} --to-latest -y": "msk-serverless event-hubs",
    "topic delete copy-{name} -y": "",
    "record consume orders --from-beginning --max-messages 3": "",
    "group list": "",
    "group describe billing": "",
    "group lag billing": "",
    "group reset other-{name} --topic orders --to-latest -y": "",
    "compact status": "",
    "compact trigger prices -y": f"{HOSTED} redpanda kfake",
    "quota set --client-id {name} producer_byte_rate=1MiB -y": HOSTED,
    "quota set --user {name} producer_byte_rate=1MiB -y --allow quota-without-logins": f"{HOSTED} redpanda",
    "acl grant --principal User:{name} --operation read --topic orders": "msk-serverless event-hubs",
    "acl revoke --principal User:{name} -y": "event-hubs",
    "reassign execute --topic orders --replication-factor 2 --dry-run": f"{HOSTED} kfake",
}
"""A command -> the clusters that do not allow it."""


class Site:
    """All clusters, each with a context of its name. The models share their nodes, and so their topics."""

    def __init__(self, ports, models, home):
        self.models = models
        self.env = {"HOME": str(home), "XDG_CONFIG_HOME": str(home / "config")}
        self._barrier = MetadataBarrier(ports)

    def run(self, name, command, code=0):
        context = ("-C", name) if name else ()
        done = run_command(*shlex.split(command), *context, env=self.env, stdin=b"a\nb\nc\n")
        assert done.code == code, f"{command}: {done.out}{done.err}"
        self._barrier.wait()
        return done


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with ExitStack() as stack:
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        kfake = stack.enter_context(subprocess.Popen([franz_program(), "kfake"], text=True, **pipes))
        stack.callback(kfake.kill)
        ports = stack.enter_context(backing_cluster(tmp_path_factory.mktemp("nodes")))
        models = {name: stack.enter_context(closing(model(ports))) for name, model in MODELS.items()}
        site = Site(ports, models, tmp_path_factory.mktemp("home"))
        site.run("", f"context add kfake -b {kfake.stdout.readline()}")
        site.run("", f"context add nodes -b 127.0.0.1:{ports[0]}")
        for name, model in models.items():
            site.run("", f"context add {name} {model.context_options}")
        site.run("kfake", "topic create __consumer_offsets --partitions 16")
        for name in ("nodes", "kfake"):
            site.run(name, "topic create orders --partitions 2 --replication-factor 3")
            site.run(name, "topic create prices --partitions 1 --config cleanup.policy=compact")
            site.run(name, "record produce orders")
            site.run(name, "group reset billing --topic orders --to-earliest -y")
        site.run("nodes", "cluster health --wait")
        yield site


@pytest.fixture(autouse=True)
def no_pauses(monkeypatch):
    monkeypatch.setattr(facts, "_SAMPLE_S", 0.01)
    monkeypatch.setattr(executor, "_PROPAGATION_S", 0.01)


@pytest.mark.parametrize("name", CLUSTERS)
def test_a_sound_cluster_is_healthy(site, name, monkeypatch):
    shown = site.run(name, "cluster health").out
    assert "is healthy" in shown
    assert shown.count("does not offer") == 1
    assert "not permitted" not in shown
    monkeypatch.setenv("XDG_CONFIG_HOME", site.env["XDG_CONFIG_HOME"])
    with dashboard("", "overview", context=name) as dash:
        dash.wait_for("HEALTHY")
        dash.wait_for("No problems")


@pytest.mark.parametrize("name", CLUSTERS)
def test_each_daily_command_works_or_names_what_the_cluster_does_not_allow(site, name):
    for command, refusing in DAILY.items():
        done = site.run(name, command.format(name=name), int(name in refusing.split()))
        assert not done.code or re.search(r"error: .*this cluster .*(does not (allow|offer)|ignores)", done.err)


@pytest.mark.parametrize("name", CLUSTERS)
def test_the_duties_are_those_of_the_guide(site, name):
    header, row = (re.search(rf"(?im)^\| {title} \|(.*)", GUIDE)[1] for title in ("Cluster", name.replace("-", " ")))
    shown = site.run("", f"context test {name}").err
    for duty, verdict in zip(re.findall(r"\w+", header), re.findall(r"\w+", row), strict=True):
        assert re.search(rf"(?m)^{duty} +{verdict}\b", shown), shown


def test_the_contexts_of_the_guide_can_be_saved(site):
    for command in re.findall(r"(?s)```sh\nlogctl (context add .*?)```", GUIDE):
        site.run("", command.replace("\\\n", ""))


def test_the_acls_of_a_service_account_go_by_its_name(site):
    def stored(name):
        return len(site.run(name, "acl list --principal User:sa-abc123 -o json").json["acls"])

    for removal in ("acl revoke --principal User:sa-abc123 -y", "audit undo last -y"):
        site.run("confluent-cloud", "acl preset consumer --principal User:sa-abc123 --topic prices --group billing")
        assert stored("confluent-cloud") == 3
        site.run("confluent-cloud", f"acl revoke --principal User:{int('abc123', 36)} -y", 2)
        site.run("confluent-cloud", removal)
        assert stored("nodes") == 0


def test_access_is_unknown_unless_acls_alone_decide(site, monkeypatch):
    def allowed(name):
        command = "acl explain --principal User:eve --operation read --topic vault -o json"
        return site.run(name, command).json["explanations"][0]["allowed"]

    site.run("nodes", "acl grant --principal User:ann --operation read --topic vault")
    assert [allowed(name) for name in ("nodes", "redpanda", "confluent-cloud")] == [False, None, None]
    explained = site.run("msk-serverless", "acl explain --principal User:eve --operation read --topic vault")
    assert "acl grant" not in explained.out + explained.err
    monkeypatch.setattr(Client, "uses_iam", True)
    assert allowed("nodes") is None
    assert "IAM" in site.run("nodes", "acl grant --deny-principal User:eve --operation read --topic vault -y").err


def test_an_authorizer_that_returns_no_results_is_a_refusal(site, monkeypatch):
    site.run("nodes", "acl grant --principal User:kept --operation read --topic vault")
    monkeypatch.setattr(site.models["warpstream"], "on_delete_acls", lambda *_: DeleteAclsResponse(), raising=False)
    assert "returned no result" in site.run("warpstream", "acl revoke --principal User:kept -y", 1).err


def test_commits_are_found_wherever_the_cluster_places_a_group(site):
    def idle(name, age, code=0):
        return site.run(name, f"group list --idle {age} -o name", code).out.split()

    assert idle("redpanda", "1d") == []
    wait_until(lambda: "billing" in idle("redpanda", "1s"), "the group to count as idle")
    assert idle("kfake", "1d", 4) == []  # its topic __consumer_offsets holds no commits


@pytest.mark.parametrize(
    ("name", "setting"),
    [
        ("redpanda", "min.insync.replicas=2"),
        ("warpstream", "min.insync.replicas=2"),
        ("confluent-cloud", "min.cleanable.dirty.ratio=0.1"),
    ],
)
def test_an_ignored_setting_is_named(site, name, setting):
    ignores = f"ignores {setting.partition('=')[0]}"
    assert ignores in site.run(name, f"topic create lax --config {setting}", 4).err
    site.run(name, "audit undo last -y")
    assert "lax" not in site.run(name, "topic list").out
    refusal = site.run(name, f"config set --topic orders {setting} -y", 1).err
    assert ignores in refusal
    assert "resume" not in refusal


def test_replacing_all_settings_keeps_those_that_were_not_named(site):
    site.run("warpstream", "topic create whole --config cleanup.policy=compact --config delete.retention.ms=5000")
    for change in ("set retention.ms=-1", "append cleanup.policy=delete", "unset delete.retention.ms"):
        site.run("warpstream", f"config {change} --topic whole -y")
    [topic] = site.run("nodes", "topic describe whole -o json").json["topics"]
    assert topic["configs"] == {"cleanup.policy": "compact,delete", "retention.ms": "-1"}


@pytest.mark.parametrize("name", ["confluent-cloud", "msk-serverless"])
def test_a_lower_retention_counts_records_without_sizes(site, name):
    preview = site.run(name, "config set --topic orders retention.ms=1s --dry-run").out
    assert "group billing (3 records)" in preview


def test_an_export_leaves_out_what_the_user_may_not_read(site, monkeypatch):
    denial = DescribeAclsResponse(error_code=errors.CLUSTER_AUTHORIZATION_FAILED)
    monkeypatch.setattr(site.models["redpanda"], "on_describe_acls", lambda *_: denial, raising=False)
    exported = site.run("redpanda", "state export -o json", 8)
    assert exported.json["scope"].keys() == {"topics", "quotas"}
    assert "acls are not exported" in exported.err


def test_a_refused_declaration_is_named_with_its_position(site, tmp_path):
    state = tmp_path / "state.yaml"
    for section in (
        "quotas: [{client_id: a, limits: {producer_byte_rate: 1MiB}}]",
        "topics: [{name: orders, replication_factor: 2}]",
    ):
        state.write_text(f"owner: shop\n{section}")
        assert "state.yaml:2" in site.run("confluent-cloud", f"state plan {state}", 1).err


def test_topics_without_replica_lists_can_be_created_exported_and_planned(site, tmp_path):
    assert "cannot be verified" in site.run("event-hubs", "topic create hub --replication-factor 2").err
    (tmp_path / "state.yaml").write_bytes(site.run("event-hubs", "state export").data)
    site.run("event-hubs", f"state plan {tmp_path}/state.yaml --exit-code")
    declared = (tmp_path / "state.yaml").read_text()
    (tmp_path / "state.yaml").write_text(re.sub(r"(?m)^( +)partitions:", r"\1replication_factor: 2\n\g<0>", declared))
    plan = site.run("event-hubs", f"state plan {tmp_path}/state.yaml")
    assert "neither checked nor applied" in plan.out + plan.err
    assert "does not offer reassignments" in site.run("warpstream", f"state plan {tmp_path}/state.yaml", 1).err


def test_replicas_move_without_throttles_and_elections(site):
    site.run("redpanda", "topic create moved --replica-assignment 1")
    move = "reassign execute --topic moved --to-brokers 2 -y"
    assert "--throttle none" in site.run("redpanda", f"{move} --throttle 5MiB", 1).err
    assert "without a throttle" in site.run("redpanda", move).err


def test_a_volume_that_is_smaller_than_its_free_space_has_no_known_size(site):
    log_dirs = site.run("kfake", "logdir list -o json").json["logdirs"]
    assert {log_dir["total_bytes"] for log_dir in log_dirs} == {None}


def test_a_replica_on_an_absent_broker_is_not_in_sync(site, monkeypatch):
    monkeypatch.setattr(site.models["redpanda"], "absent_broker", 3)
    partitions = site.run("redpanda", "partition list orders --under-replicated -o json").json["partitions"]
    assert [sorted(partition["isr"]) for partition in partitions] == [[1, 2], [1, 2]]
    health = site.run("redpanda", "cluster health -o json", 1).out
    assert "start the broker" in health
    assert not re.search("node decommission|partition elect", health)


def test_unreported_disks_and_replicas_are_not_called_fine(site):
    assert "no broker reports" in site.run("event-hubs", "playbook run disk-nearly-full -p topic=orders -y", 1).err
    assert "does not report replicas" in site.run("event-hubs", "partition list --under-replicated").err
    assert "does not report replicas" in site.run("event-hubs", "playbook run preferred-leaders -y", 1).err
    report = site.run("event-hubs", "playbook run weekly-health-report").out
    assert (report.partition("## Risks")[0].count("does not"), report.count("replicas unknown")) == (1, 3)


def test_the_dashboard_asks_for_no_permission_that_cannot_help(site, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", site.env["XDG_CONFIG_HOME"])
    with dashboard("", "logdirs", context="confluent-cloud") as dash:
        assert "not permitted" not in dash.wait_for("does not allow")


def test_settings_that_are_known_to_fail_are_named(site):
    line = "config set --topic orders segment.ms=1h cleanup.policy=compact -y --allow keyless-records"
    refused = site.run("msk-serverless", line, 1).err
    assert "does not allow segment.ms" in refused
    assert "does not allow changing the cleanup.policy" in refused
    preview = site.run("redpanda", "topic create planned --config min.insync.replicas=1 --dry-run")
    assert "ignores min.insync.replicas" in preview.out + preview.err
    assert "account number" in site.run("confluent-cloud", "acl list --principal User:123456", 2).err


@pytest.mark.parametrize("name", ["nodes", "event-hubs"], ids=["by settings", "by leadership"])
def test_every_command_names_swapped_mappings(site, name):
    first, second, third = re.findall(r"127.0.0.1:\d+", site.run(name, "node list").out)
    site.run("nodes", f"topic create spread-{name} --replica-assignment 1,2,3")
    mappings = f"--map-address {second}={third} --map-address {third}={second}"
    site.run("", f"context add swapped -b {first} {mappings} --replace")
    for command in ("logdir list", "cluster health", "group describe billing", "record produce orders"):
        assert "of broker 2 leads to broker 3" in site.run("swapped", command, 1).err
    assert "of broker 3 leads to broker 2" in site.run("", "context test swapped", 4).err


@pytest.mark.parametrize("name", CLUSTERS)
def test_the_journal_is_shared_with_the_settings_that_the_cluster_allows(site, name):
    site.run(name, "audit share -y")
    site.run(name, "audit unshare -y")
