"""The life of a service as a process, with the supervisor of a Connect worker as the service."""

from __future__ import annotations

import io
import json
import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from support.clients.scrape import get, scrape
from support.clients.service_metrics import wait_for_readiness
from support.clusters.node import running_node
from support.clusters.services import (
    PATIENT,
    in_foreground,
    is_alive,
    jvm_pids,
    log_of,
    logctl,
    service_named,
    states,
    wait_for_states,
)
from support.command_runner import run_command
from support.ports import free_port
from support.waiting import wait_until

from logctl.admin.contexts.session import open_session
from logctl.admin.contexts.target import ClusterTarget
from logctl.cli.service import background
from logctl.common.detached import Announcer, Detached
from logctl.common.errors import DeadlineExceeded, UsageError
from logctl.common.extras import require_packages
from logctl.local import services
from logctl.services.connect.server.topic_watch import TopicWatch
from logctl.services.runtime.log_file import ServiceLogFile

pytestmark = pytest.mark.usefixtures("folder", "scripted_java")


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with running_node(tmp_path_factory.mktemp("node")) as node:
        yield node.address


def run_words(address: str, *more: object) -> tuple[object, ...]:
    return "connect", "run", "-b", address, "--port", free_port(), *more


def test_detached_services_are_listed_and_stopped_in_order(address: str) -> None:
    started = logctl(*run_words(address, "--detach", "--metrics-port", 0, *PATIENT))
    logctl(*run_words(address, "--detach", "--log-format", "json", *PATIENT))
    first, second = run_command("service", "list", "-o", "json").json["services"]
    assert f"service 'connect' is ready at {first['url']}" in started.err
    assert (first["state"], first["bootstrap"], second["name"]) == ("running", address, "connect-2")
    assert f"metrics of service 'connect' are at {first['metrics_url']}" in started.err
    assert first["metrics_url"].startswith("http://127.0.0.1:")
    assert (get(first["metrics_url"], "/ready"), second["metrics_url"]) == ((200, "ok\n"), None)
    assert first["cluster_id"] == second["cluster_id"] is not None
    assert "already running" in logctl(*run_words(address, "--detach", "--name", "connect", *PATIENT), code=2).err
    assert run_command("service", "stop", "--all").code == 0
    assert states() == {}
    lines = run_command("service", "logs", "connect", "-n", "3").out.splitlines()
    assert [line.split(maxsplit=2)[2] for line in lines] == ["Stopping (SIGTERM)", "INFO Herder stopped", "Stopped"]
    assert json.loads(log_of("connect-2").splitlines()[-1])["message"] == "Stopped"
    assert "is not running" in run_command("service", "stop", "connect").err
    assert run_command("service", "stop", "other").code == run_command("service", "logs", "other").code == 1


def test_a_failed_start_reports_its_cause_and_leaves_no_service(address: str) -> None:
    failed = logctl(*run_words(address, "--detach", "-c", "fail=no disk", *PATIENT), code=1)
    assert "ended while it was starting: java.lang.IllegalStateException: fail=no disk" in failed.err
    taken = logctl("connect", "run", "-b", address, "--port", address.rpartition(":")[2], "--detach", *PATIENT, code=2)
    assert "is in use by another program" in taken.err
    taken = logctl(*run_words(address, "--name", "late", "--metrics-port", address.rpartition(":")[2]), code=2)
    assert f"cannot serve metrics on {address}: Address already in use" in taken.err
    assert jvm_pids("late") == []
    assert states() == {}


def test_a_fatal_error_ends_the_start_although_the_jvm_hangs(address: str) -> None:
    failed = logctl(*run_words(address, "--detach", "-c", "herder=fails", "--timeout", "60s"), code=1)
    assert "starting: org.apache.kafka.common.errors.TopicAuthorizationException: Not authorized" in failed.err
    assert not is_alive(jvm_pids("connect")[0])


def test_a_timeout_names_the_last_error_of_the_log() -> None:
    reading, writing = os.pipe()
    with closing(Announcer(writing)) as announcer, subprocess.Popen(["true"]) as process:
        for line in ("ERROR First", "ERROR Second", "a.OuterException: x", "Caused by: a.InnerException: y", "INFO On"):
            announcer.entry("kafka", line)
        with pytest.raises(DeadlineExceeded, match=r"the last error in its log: a\.InnerException: y$"):
            background._wait_until_ready(Detached(process, reading, "the service"), 0, io.BytesIO())


def test_a_topic_that_is_not_compacted_is_in_the_log_the_list_and_health(address: str) -> None:
    assert run_command("topic", "create", "loose-configs", "-b", address).code == 0
    wait_until(lambda: run_command("config", "list", "--topic", "loose-configs", "-b", address).code == 0, "the topic")
    logctl(*run_words(address, "--detach", "-c", "group.id=loose", *PATIENT))
    wait_until(lambda: service_named("connect").problem, "the check of the topics")
    causes = run_command("cluster", "health", "-b", address, "-o", "json").json["clusters"][0]["causes"]
    [cause] = [cause for cause in causes if cause["kind"] == "service-problem"]
    for text in (log_of("connect"), run_command("service", "list").err, cause["detail"] + cause["hint"]):
        assert "Connect's config topic loose-configs has cleanup.policy=delete" in text
        assert "export the connectors now" in text


def test_the_watch_follows_a_topic_that_is_changed_deleted_and_created_again(address: str) -> None:
    watch = TopicWatch({f"w-{role}": role for role in ("config", "offset", "status")}, "http://w")

    def change(*words: str, expected: str | None) -> None:
        assert run_command(*words, "-b", address, "-y").code == 0
        with open_session(ClusterTarget(address), 60) as session:
            wait_until(lambda: (watch.check(session.cluster, session.deadline) or [None])[0] == expected, str(expected))

    policy, topic = ("config", "set", "--topic", "w-offset"), "Connect's offset topic w-offset"
    create = "topic", "create", "w-offset", "--config"
    uncompacted = f"{topic} has cleanup.policy=compact,delete, but Connect needs cleanup.policy=compact"
    change(*create, "cleanup.policy=compact,delete", expected=uncompacted)
    change(*policy, "cleanup.policy=compact", expected=None)
    change("topic", "delete", "w-offset", expected=f"{topic} was deleted")
    change(*create, "cleanup.policy=compact", expected=f"{topic} was deleted and created again")


def test_a_password_inside_a_url_of_a_config_file_stays_out_of_the_log(address: str, tmp_path: Path) -> None:
    (file := tmp_path / "worker.properties").write_text("fail=https://ann:open-sesame@vault/")
    file.chmod(0o644)
    failed = logctl(*run_words(address, "--config", file), code=1)
    assert "holds a secret, and other users can read the file" in failed.err
    assert "ann:(not shown)@vault" in failed.err
    assert "open-sesame" not in failed.err + log_of("connect")


def test_a_service_that_is_not_ready_in_time_is_stopped() -> None:
    late = logctl(*run_words(f"127.0.0.1:{free_port()}", "--detach", "--timeout", "1s"), code=6)
    assert "was not ready after 1 s, and was stopped" in late.err
    assert not any(service.is_running for service in services.all_services())


def test_a_service_waits_for_a_cluster_that_is_away_and_stops_at_ctrl_c(tmp_path: Path) -> None:
    port = free_port()
    with in_foreground(*run_words(f"127.0.0.1:{port}", "--metrics-port", 0)) as process:
        wait_until(lambda: "Waiting for the cluster: no broker could be reached" in log_of("connect"), "the log entry")
        assert states() == {"connect": "starting"}
        metrics_url = service_named("connect").metrics_url
        assert (get(metrics_url, "/health")[0], get(metrics_url, "/ready")[0]) == (200, 503)
        with running_node(tmp_path / "late", port=port):
            wait_for_states(connect="running")
            wait_for_readiness(metrics_url, 200)
        process.send_signal(signal.SIGINT)
        assert process.wait() == 0
    assert states() == {}


def test_a_service_is_not_ready_while_it_stops(address: str) -> None:
    logctl(*run_words(address, "--detach", "--metrics-port", 0, *PATIENT))
    service, jvm_pid = service_named("connect"), jvm_pids("connect")[0]
    os.kill(jvm_pid, signal.SIGSTOP)
    services.ask_service_to_stop(service)
    wait_for_readiness(service.metrics_url, 503, "service 'connect' is stopping")
    os.kill(jvm_pid, signal.SIGCONT)
    wait_for_states()


def test_a_service_stops_while_it_waits_for_the_cluster() -> None:
    with in_foreground(*run_words(f"127.0.0.1:{free_port()}")) as process:
        wait_until(lambda: "Starting service" in log_of("connect"), "the start")
        assert run_command("service", "stop", "connect").code == 0
        assert process.wait() == 0


def test_a_crashed_jvm_is_restarted_and_no_jvm_outlives_its_supervisor(address: str) -> None:
    logctl(*run_words(address, "--detach", "--metrics-port", 0, *PATIENT))
    os.kill(jvm_pids("connect")[0], signal.SIGKILL)
    wait_until(lambda: log_of("connect").count("is ready") == 2, "the second JVM")
    seen = scrape(service_named("connect").metrics_url)
    assert [seen.value(f"logctl_service_{name}") for name in ("ready", "jvm_up", "jvm_restarts_total")] == [1, 1, 1]
    assert seen.value("logctl_connect_connectors") is None, "the script has no REST API"
    assert "The Connect worker's JVM ended (signal SIGKILL)" in log_of("connect")
    assert "Problem: the Connect worker's JVM ended" in log_of("connect")
    assert service_named("connect").problem is None
    assert is_alive(jvm_pids("connect")[1])
    services.signal_service(service_named("connect"), signal.SIGKILL)
    wait_until(lambda: not is_alive(jvm_pids("connect")[1]), "the end of the JVM")
    wait_for_states(connect="died")
    assert "had already ended unexpectedly" in run_command("service", "stop", "connect").err
    assert states() == {}


def test_a_process_that_has_the_id_of_a_dead_service_gets_no_signal() -> None:
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as other:
        stale = services.LocalService("connect", "connect", "running", other.pid)
        with services.claimed_name("connect", None):
            services.publish_service(stale)
        services.signal_service(stale, signal.SIGKILL)
        assert run_command("service", "stop", "connect", "--force").code == 0
    assert other.returncode == 0


def test_secrets_are_only_in_private_files(address: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("VAULT", "open-sesame")
    refused = logctl(*run_words(address, "-c", "vault.password=open-sesame"), code=2)
    secret = "-c", "vault.password=env:VAULT"
    failed = logctl(*run_words(address, "--detach", *secret, "-c", "fail=open-sesame", *PATIENT), code=1)
    logctl(*run_words(address, "--detach", *secret, *PATIENT))
    pids = service_named("connect").pid, jvm_pids("connect")[-1]
    visible = [refused.err, failed.err, log_of("connect"), *(Path(f"/proc/{pid}/cmdline").read_text() for pid in pids)]
    assert [text for text in visible if "open-sesame" in text] == []
    file = services.service_folder("connect") / "worker.properties"
    assert "vault.password=open-sesame" in file.read_text()
    assert [path.stat().st_mode & 0o077 for path in (file, file.parent, services.service_log("connect"))] == [0, 0, 0]
    run_command("service", "stop", "connect")
    assert not file.exists()


def test_the_systemd_unit_runs_the_same_service_in_the_foreground(address: str) -> None:
    assert run_command("context", "add", "here", "-b", address).code == 0
    assert run_command("context", "use", "here").code == 0
    options = ["--port", str(free_port()), "-c", "client.id=50% $off", "--name", "billing", "--metrics-port", "0"]
    unit = run_command("connect", "run", *options, "--systemd-unit").out
    assert states() == {}
    words = shlex.split(unit.partition("ExecStart=")[2].partition("\n")[0])
    assert words[:6] == [sys.executable, "-P", "-m", "logctl", "connect", "run"]
    assert words[6:] == [*options[:3], "client.id=50%% $$off", *options[4:], "--context", "here"]
    assert f"Environment=XDG_STATE_HOME={os.environ['XDG_STATE_HOME']}\n" in unit
    with in_foreground(*words[4:]) as process:
        wait_for_states(billing="running")
        assert scrape(service_named("billing").metrics_url).value("logctl_service_info", name="billing") == 1
        process.terminate()
        assert process.wait() == 0


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["--name", "../up"], "cannot be the name of a logctl service"),
        (["--detach", "--systemd-unit"], "cannot be combined with --detach"),
        (["--host", "192.0.2.1", "--systemd-unit"], "or add --insecure"),
        (["-c", "vault.url=https://ann:pw@vault/", "--systemd-unit"], "a secret on the command line"),
        (["-c", "db.url=jdbc:postgresql://db/shop?password=pw", "--systemd-unit"], "a secret on the command line"),
        (["--metrics-host", "127.0.0.1"], "--metrics-host requires --metrics-port"),
        (["--metrics-port", "0", "--metrics-host", "127.0.0.1:9"], "is not a host name or an IP address"),
        (["--metrics-port", "0", "--metrics-host", "", "--systemd-unit"], "is not a host name or an IP address"),
        (["--heap", "lots"], "is not a size"),
        (["-c", "bootstrap.servers=127.0.0.1:1", "--systemd-unit"], "differs from the cluster of this command"),
        (["-c", "vault.password=prompt:", "--systemd-unit"], "a systemd unit cannot prompt"),
    ],
)
def test_invalid_options_are_usage_errors(address: str, words: list[str], message: str) -> None:
    done = run_command("connect", "run", "-b", address, *words)
    assert (done.code, message in done.err) == (2, True), done.err


def test_guards_of_a_context_refuse_a_service(address: str) -> None:
    assert run_command("context", "add", "locked", "-b", address, "--guard", "read-only").code == 0
    assert "is read-only" in logctl("connect", "run", "-C", "locked", code=5).err
    assert run_command("context", "add", "other", "-b", address, "--cluster-id", "A" * 22).code == 0
    refused = logctl("connect", "run", "-C", "other", "--port", 0, "--detach", *PATIENT, code=5)
    assert f"expects cluster {'A' * 22}" in refused.err


def test_missing_packages_are_named_with_the_command_that_installs_them() -> None:
    with pytest.raises(UsageError, match=r"not installed: absent, also-absent$") as refusal:
        require_packages("a service", {"json": "json", "absent.module": "absent", "also_absent": "also-absent"})
    assert refusal.value.hint.endswith(" absent also-absent")


def test_a_full_log_file_is_rolled(tmp_path: Path) -> None:
    file = ServiceLogFile(tmp_path / "service.log", is_detached=False, roll_bytes=8)
    for line in ("one\n", "two\n", "three\n", "four\n"):
        file.write(line)
    file.close()
    assert {path.name: path.read_text() for path in tmp_path.glob("service.*")} == {
        "service.log": "four\n",
        "service.log.1": "three\n",
    }
