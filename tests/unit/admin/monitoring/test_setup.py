"""`logctl metrics setup` without running nodes: the files, edits of the user, and refusals."""

from __future__ import annotations

import itertools
import json
import re
import shlex

import pytest
import yaml
from support.command_runner import run_command

from logctl.admin.nodes import secured_folder
from logctl.local import start_options
from logctl.local.secured_folder import secured_settings
from logctl.local.start_options import StartOptions

pytestmark = pytest.mark.slow

PROD = ("--cluster", "prod", "--node", "kafka1:9404,http://[::1]:9404/metrics", "--exporter", "tools:9308")


def setup(folder, *flags):
    return run_command("metrics", "setup", str(folder), *flags)


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def targets(folder, cluster):
    groups = yaml.safe_load((folder / "targets" / f"{cluster}.yml").read_text())
    return [(*group["targets"], group["labels"]) for group in groups]


@pytest.fixture
def folder(tmp_path):
    assert setup(tmp_path, *PROD).code == 0
    return tmp_path


def test_each_cluster_has_its_own_file_of_targets(folder):
    assert setup(folder, "--cluster", "007", "--service", "sql:9400", "--service", "SQL:9400").code == 0
    assert targets(folder, "007") == [("sql:9400", {"cluster": "007", "logctl_role": "service"})]
    assert targets(folder, "prod") == [
        ("kafka1:9404", {"cluster": "prod", "logctl_role": "node"}),
        ("[::1]:9404", {"cluster": "prod", "logctl_role": "node"}),
        ("tools:9308", {"cluster": "prod", "logctl_role": "exporter"}),
    ]


def test_the_printed_command_quotes_the_folder(tmp_path):
    folder = tmp_path / "it's $HOME"
    assert shlex.split(setup(folder, *PROD).out)[:2] == ["prometheus", f"--config.file={folder}/prometheus.yml"]


def test_a_missing_context_is_reported(tmp_path):
    assert "alerts suggest commands that need context prod: create" in setup(tmp_path, *PROD).err


def test_unedited_files_are_replaced_and_the_interval_is_remembered(folder):
    assert setup(folder, *PROD, "--interval", "1m").code == 0
    assert setup(folder, *PROD).code == 0
    assert yaml.safe_load((folder / "prometheus.yml").read_text())["global"]["scrape_interval"] == "60s"


def test_an_edited_file_is_replaced_only_with_consent(folder):
    (rules := folder / "alerts.yml").write_text("groups: []\n")
    assert f"kept edited {rules}" in setup(folder, *PROD, "--node", "kafka3:9404").err
    assert (rules.read_text(), len(targets(folder, "prod"))) == ("groups: []\n", 4)

    before, refused = contents(folder), setup(folder, *PROD, "--interval", "30s")
    assert (refused.code, refused.out, contents(folder)) == (5, "", before)
    assert "did not write: alerts.yml" in refused.err

    assert setup(folder, *PROD, "--overwrite").code == 0
    assert "LogctlNodeDown" in rules.read_text()


def test_every_edited_file_is_named_and_saved_before_it_is_replaced(folder):
    edited = "prometheus.yml", "targets/prod.yml"
    for text, backup in (("# first\n", "bak"), ("# second\n", "bak2")):
        for name in edited:
            (folder / name).write_text(text)
            (folder / name).chmod(0o600)
        flags = *PROD, "--node", f"{backup}:9404"
        refused = setup(folder, *flags)
        assert (refused.code, [name in refused.err for name in edited]) == (5, [True, True])
        said = setup(folder, *flags, "--overwrite").err
        for name in edited:
            saved = folder / f"{name}.{backup}"
            assert f"replaced edited {folder / name}; backup: {saved}" in said
            assert (saved.read_text(), saved.stat().st_mode & 0o777) == (text, 0o600)
    assert sorted(path.read_text() for path in folder.rglob("*.bak*")) == ["# first\n"] * 2 + ["# second\n"] * 2


@pytest.mark.parametrize("name", ["a[x]", "a*", "a?/b", "a\\b"])
def test_a_folder_that_prometheus_would_read_as_a_pattern_is_refused(tmp_path, name):
    done = setup(tmp_path / name, *PROD)
    assert (done.code, "as a glob pattern" in done.err, list(tmp_path.iterdir())) == (2, True, [])


def stopped_nodes(data, settings, of_nodes=()):
    for node_id in (1, 2):
        (data / f"node-{node_id}").mkdir(parents=True)
        (data / f"node-{node_id}" / "meta.properties").write_text(f"node.id={node_id}\ncluster.id=c\n")
    start_options.save(data, StartOptions(settings=settings, of_nodes=dict(of_nodes)))
    return "--data", str(data)


@pytest.mark.parametrize(("of_nodes", "second"), [({}, "127.0.0.1:9405"), ({2: {"metrics.listener": "a:7"}}, "a:7")])
def test_a_stopped_node_is_scraped_at_its_stored_address(tmp_path, of_nodes, second):
    done = setup(tmp_path, *stopped_nodes(tmp_path / "data", {"metrics.listener": "0.0.0.0:9404"}, of_nodes))
    assert done.code == 0, done.err
    assert [address for address, _ in targets(tmp_path, "data")] == ["127.0.0.1:9404", second]


def test_a_stopped_node_with_port_0_needs_its_last_port(tmp_path):
    flags = stopped_nodes(tmp_path / "data", {"metrics.listener": "127.0.0.1:0"})
    (tmp_path / "data/node-1/.logctl-metrics-port").write_text("4001\n")
    refused = setup(tmp_path, *flags)
    assert (refused.code, "node 2 is not running" in refused.err) == (2, True)
    (tmp_path / "data/node-2/.logctl-metrics-port").write_text("4007\n")
    assert setup(tmp_path, *flags).code == 0
    assert [address for address, _ in targets(tmp_path, "data")] == ["127.0.0.1:4001", "127.0.0.1:4007"]


def test_the_commands_of_a_secured_folder_use_its_context(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    data = tmp_path / "sec"
    flags = stopped_nodes(data, {"metrics.listener": "127.0.0.1:9404"} | secured_settings(data, "A"))
    (data / "tls").mkdir()
    secured_folder.make_admin(data)
    refused = setup(tmp_path, *flags)
    assert (refused.code, "logctl context add sec -b 127.0.0.1:9092 --command-config" in refused.err) == (2, True)
    secured_folder.save_context(data, ["127.0.0.1:9092"])
    assert setup(tmp_path, *flags).code == setup(tmp_path, *flags, "--cluster", "safe").code == 0
    first = {"logctl_role": "node", "node": "1"}
    assert targets(tmp_path, "sec")[0][1] == {"cluster": "sec", **first}
    assert targets(tmp_path, "safe")[0][1] == {"cluster": "safe", "cli_context": "sec", **first}


@pytest.mark.parametrize("manifest", [b"\xff", b"[]", b'{"interval_s": "15s", "digests": 1}'])
def test_a_foreign_file_is_kept_despite_a_damaged_manifest(tmp_path, manifest):
    (tmp_path / ".logctl-setup.json").write_bytes(manifest)
    (tmp_path / "prometheus.yml").write_text("global: {}\n")
    before = contents(tmp_path)
    assert (setup(tmp_path, *PROD).code, contents(tmp_path)) == (5, before)


def test_a_file_in_place_of_the_folder_is_reported(tmp_path):
    (tmp_path / "file").touch()
    done = setup(tmp_path / "file", *PROD)
    assert (done.code, "Not a directory" in done.err) == (1, True)


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        ("--node a:1", "add --cluster NAME"),
        ("--cluster ../a --node a:1", "cannot be the name of a cluster"),
        ("--cluster c --node a", "'a' is not the HOST:PORT of a metrics endpoint"),
        ("--cluster c --node a:65536", "is not the HOST:PORT of a metrics endpoint"),
        ("--cluster c --node https://a:1", "is not the HOST:PORT of a metrics endpoint"),
        ("--cluster c --node ann:secret@a:1", "must not contain a user name or a password"),
        ("--cluster c --node localhost:1 --exporter 127.0.0.1:1", "with both --node and --exporter"),
        ("--cluster c --node a:1 --interval 1500ms", "whole seconds"),
        ("--cluster c --node a:1 --interval 3m", "from 1s to 2m"),
        ("--data missing", "there are no local nodes"),
    ],
)
def test_bad_options_are_refused(tmp_path, flags, message):
    done = setup(tmp_path / "new", *flags.split())
    assert (done.code, list(tmp_path.iterdir())) == (2, [])
    assert message in done.err


def test_strimzi_s_pod_names_differ_and_begin_with_the_cluster(tmp_path):
    setup(tmp_path, *PROD, "--strimzi-labels")
    pods = [labels["kubernetes_pod_name"] for _, labels in targets(tmp_path, "prod")]
    assert len({pod for pod in pods if pod.startswith("prod-kafka-")}) == 3
    assert [labels["pod"] for _, labels in targets(tmp_path, "prod")] == pods


def test_panels_do_not_overlap_and_select_one_cluster(folder):
    panels = json.loads((folder / "grafana-dashboard.json").read_text())["panels"]
    panels += [panel for row in panels for panel in row.get("panels", ())]
    assert len({panel["id"] for panel in panels}) == len(panels)
    cells = [
        cell
        for box in (panel["gridPos"] for panel in panels)
        for cell in itertools.product(range(box["x"], box["x"] + box["w"]), range(box["y"], box["y"] + box["h"]))
    ]
    assert len(cells) == len(set(cells)) == 24 * (max(y for _, y in cells) + 1)
    for query in (target["expr"] for panel in panels for target in panel.get("targets", ())):
        selectors = re.findall(r"\b(?:up|ALERTS|(?:kafka|logctl|process)_(?!role)\w+)\b(\{[^}]*\})?", query)
        assert {'cluster="$cluster"' in selector for selector in selectors} == {True}, query
