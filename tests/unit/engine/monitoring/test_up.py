"""`logctl up --metrics-port`, and the metrics of a cluster that loses nodes."""

import pytest
from support.command_runner import run_command
from support.ports import free_ports_in_a_row

from logctl.common.errors import UsageError
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.local import start_options
from logctl.local.apache.translation import for_apache
from logctl.local.metrics_ports import with_metrics, without_kept_metrics
from logctl.local.reporter import Reporter
from logctl.local.start_flags import StartChoice, StartFlags
from logctl.local.start_options import StartOptions

SETTING = "metrics.listener"


def entries(**texts):
    return [ConfigFileEntry(name.replace("_", "."), text, "here") for name, text in ({"node_id": "1"} | texts).items()]


@pytest.mark.parametrize("text", ["9404", ":9404", "host:", "host:65536", "host:-1", "::1:9404", "http://a:1", "a:٤"])
def test_an_address_that_is_not_host_and_port_is_refused(text):
    with pytest.raises(UsageError, match="must be HOST:PORT"):
        Settings.of(entries(metrics_listener=text))


@pytest.mark.parametrize(("text", "is_open"), [("0.0.0.0:1", True), ("[::1]:1", False), ("localhost:1", False)])
def test_an_address_beyond_loopback_gets_a_remark(text, is_open):
    assert ("readable without a login" in str(Settings.of(entries(metrics_listener=text)).remarks)) == is_open


def test_each_node_has_the_next_port_unless_it_has_its_own_setting():
    chosen = StartChoice(StartOptions(settings={SETTING: "[::1]:9404"}, of_nodes={4: {SETTING: "a:7"}}))
    assert [chosen.entries(node_id)[0].text for node_id in (1, 3, 4)] == ["[::1]:9404", "[::1]:9406", "a:7"]


def test_another_port_keeps_the_stored_host(tmp_path):
    start_options.save(tmp_path, StartOptions(settings={SETTING: "[::1]:9404"}))
    assert with_metrics(tmp_path, StartFlags(), 9500, Reporter()).settings == (f"{SETTING}=[::1]:9500",)


@pytest.mark.parametrize("words", [("--metrics-port", "9404"), ("-c", f"{SETTING}=127.0.0.1:9404")])
def test_apache_kafka_is_refused_before_the_folder_is_made(tmp_path, words):
    done = run_command("up", "--engine", "apache", "--data", str(tmp_path / "data"), *words)
    assert (done.code, "only with logctl's own broker" in done.err, (tmp_path / "data").exists()) == (2, True, False)


def test_apache_kafka_does_not_get_a_stored_setting():
    assert without_kept_metrics(StartChoice(StartOptions(settings={SETTING: "127.0.0.1:9404"}))) == []
    assert SETTING not in for_apache(
        entries(
            metrics_listener="127.0.0.1:9404",
            process_roles="broker,controller",
            listeners="PLAINTEXT://127.0.0.1:1,CONTROLLER://127.0.0.1:2",
            controller_listener_names="CONTROLLER",
            controller_quorum_voters="1@127.0.0.1:2",
        )
    )


def test_a_metrics_port_among_the_ports_of_the_brokers_is_refused(tmp_path):
    port = free_ports_in_a_row(3)
    done = run_command("up", "--nodes=2", f"--port={port}", f"--metrics-port={port + 1}", f"--data={tmp_path}")
    assert (done.code, f"port {port + 1}: node 2 needs that port" in done.err) == (2, True)


def test_a_first_port_that_leaves_no_port_for_a_node_is_refused(tmp_path):
    done = run_command("up", "--nodes=2", "--port=0", "--metrics-port=65535", f"--data={tmp_path / 'data'}")
    assert (done.code, "--metrics-port" in done.err, f"-c {SETTING}" in done.err) == (2, True, False)
    assert "node 2 would serve metrics on port 65536" in done.err
