"""What `service start` and `service restart` store, repeat and refuse."""

import os
from types import SimpleNamespace

import pytest
import typer
from support.fakes.fixed_results import commands_in, fix_results

from logctl.admin.contexts.target import ClusterTarget
from logctl.cli.service import again, background, run_command
from logctl.cli.service.service import restart_command, start_command
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.local import services
from logctl.local.service_launches import StoredLaunch, read_launch, store_launch
from logctl.local.services import LocalService
from logctl.services.runtime.process import ServiceSetup, run_service

LAUNCH = StoredLaunch(["mirror", "run", "--context", "prod"], "/", {"JAVA_HOME": None, "AWS_REGION": "north"})
STOPPED = LocalService("m", "mirror", "died", has_launch=True)
RUNNING = STOPPED._replace(state="running", pid=1)


@pytest.mark.parametrize(
    ("word", "stored"),
    [
        ("sasl.password=hunter2", "sasl.password=SECRET"),
        ("schema.registry.url=https://ann:hunter2@host", "schema.registry.url=SECRET"),
        ("https://ann:hunter2@host", "SECRET"),
        ('options=Module required password="hunter2";', "options=SECRET"),
        ("sasl.password=env:PASSWORD", None),
        ("ssl.key.password=${file:/keys:name}", None),
        ("basic.auth.credentials.source=USER_INFO", None),
        ("client.id=mirror", None),
        ("https://host:8081", None),
    ],
)
def test_a_secret_in_an_option_is_not_stored_but_its_source_is(word, stored):
    launch = again.launch_of(["-X", word, "--trace"], is_detached=True, data=None)
    assert (launch.words, launch.secret_options) == (["-X", stored or word], [f"-X {stored}"] if stored else [])


def test_a_variable_that_may_hold_a_secret_is_stored_only_by_name(monkeypatch):
    monkeypatch.setenv("LOGCTL_REGISTRY_URL", "https://ann:hunter2@host")
    monkeypatch.setenv("KAFKA_OPTS", "hunter2")
    monkeypatch.setenv("AWS_REGION", "north")
    launch = again.launch_of([], is_detached=True, data=None)
    assert (launch.needed_variables, launch.variables["AWS_REGION"]) == (["LOGCTL_REGISTRY_URL", "KAFKA_OPTS"], "north")
    assert "hunter2" not in repr(launch)


@pytest.fixture
def site(monkeypatch, tmp_path):
    """The stopped service 'm'. `runs` collects the commands that would be started, which end with `code`."""
    site = SimpleNamespace(service=STOPPED, code=0, runs=[])

    def run(command, env, **_):
        site.runs.append((command[command.index("logctl") + 1 :], env))
        return SimpleNamespace(returncode=site.code)

    fix_results(monkeypatch, services, services_home=tmp_path)
    monkeypatch.setattr(services, "find_service", lambda _: site.service)
    monkeypatch.setattr(again, "subprocess", SimpleNamespace(run=run))
    (tmp_path / "m").mkdir()
    store_launch("m", LAUNCH)
    return site


def test_a_start_has_the_stored_cluster_and_variables_whatever_this_shell_sets(monkeypatch, site):
    for name in ("LOGCTL_CONTEXT", "LOGCTL_BOOTSTRAP_SERVER", "JAVA_HOME", "AWS_REGION", "PASSWORD"):
        monkeypatch.setenv(name, "of this shell")
    start_command("m")
    [(words, env)] = site.runs
    assert " ".join(words) == "mirror run --name m --detach --again --timeout 60s --context prod"
    assert (os.environ.keys() - env.keys()) >= {"LOGCTL_CONTEXT", "LOGCTL_BOOTSTRAP_SERVER", "JAVA_HOME"}
    assert (env["AWS_REGION"], env["PASSWORD"]) == ("north", "of this shell")


@pytest.mark.parametrize(("command", "runs"), [(start_command, 0), (restart_command, 1)])
def test_only_restart_touches_a_running_service(site, command, runs):
    site.service = RUNNING
    command("m")
    assert len(site.runs) == runs


def test_a_service_that_ran_in_the_foreground_can_be_started_once_it_has_stopped(site):
    store_launch("m", LAUNCH._replace(is_detached=False))
    start_command("m")
    assert len(site.runs) == 1


@pytest.mark.parametrize(("code", "exit_code"), [(3, 3), (-9, 1)])
def test_a_failed_start_gives_its_exit_code(site, code, exit_code):
    site.code = code
    with pytest.raises(typer.Exit) as raised:
        restart_command("m")
    assert raised.value.exit_code == exit_code


@pytest.mark.parametrize(
    ("service", "fields", "error"),
    [
        pytest.param(RUNNING._replace(has_launch=False), {}, OperationFailed, id="the launch is of an earlier start"),
        pytest.param(RUNNING, {"is_detached": False}, OperationFailed, id="in the foreground"),
        pytest.param(RUNNING, {"secret_options": ["-X SECRET"]}, OperationFailed, id="a secret"),
        pytest.param(RUNNING, {"needed_variables": ["NOT_SET_ANYWHERE"]}, UsageError, id="an unset variable"),
        pytest.param(RUNNING, {"folder": "/no/such/folder"}, OperationFailed, id="no working folder"),
    ],
)
def test_a_start_that_cannot_be_repeated_is_refused_before_anything_runs(site, service, fields, error):
    site.service = service
    store_launch("m", LAUNCH._replace(**fields))
    with pytest.raises(error):
        restart_command("m")
    assert site.runs == []


@pytest.mark.parametrize(("service", "stopped"), [(RUNNING, [RUNNING]), (STOPPED, [])])
def test_a_restart_stops_the_predecessor_and_stays_with_its_cluster_folder(monkeypatch, site, service, stopped):
    site.service, ended = service, []
    monkeypatch.setattr(background, "stop_services", lambda found, _: ended.extend(found))
    store_launch("m", LAUNCH._replace(data="/data"))
    assert (str(run_command._stop_predecessor("m", 1.0)), ended) == ("/data", stopped)


@pytest.mark.parametrize(("gets_ready", "kept"), [(False, LAUNCH.words), (True, ["new"])])
def test_a_start_that_fails_leaves_the_earlier_launch(site, gets_ready, kept):
    def main(service):
        service.was_ready = gets_ready
        raise OperationFailed("refused")

    site.service = None
    with pytest.raises(LogctlError, match="refused"):
        run_service(ServiceSetup("mirror", None, "nowhere", "m", launch=LAUNCH._replace(words=["new"])), main)
    assert read_launch("m").words == kept


@pytest.mark.parametrize(
    ("target", "words"),
    [
        (ClusterTarget(context="prod"), ["--context", "prod"]),
        (ClusterTarget(bootstrap="a:1"), ["--bootstrap-server", "a:1"]),
    ],
)
def test_a_cluster_that_a_variable_names_becomes_an_option_of_the_stored_command(target, words):
    place = SimpleNamespace(command_path="logctl sql run", command=SimpleNamespace(params=[]))
    common = {"place": place, "bootstrap": None, "context": None}
    assert run_command._words(common, SimpleNamespace(target=target)) == ["sql", "run", *words]


def test_only_the_variables_that_were_set_are_needed_again(monkeypatch, site):
    monkeypatch.delenv("KAFKA_OPTS", raising=False)
    assert "KAFKA_OPTS" not in again.launch_of([], is_detached=True, data=None).needed_variables
    monkeypatch.setenv("KAFKA_OPTS", "-Dx=1")
    store_launch("m", LAUNCH._replace(needed_variables=["KAFKA_OPTS"]))
    start_command("m")
    assert len(site.runs) == 1


def test_a_service_without_a_description_starts_from_its_stored_options(site):
    site.service = None
    start_command("m")
    assert len(site.runs) == 1
    with pytest.raises(OperationFailed):
        again.run_again("other", None, "60s")


@pytest.mark.parametrize("service", [RUNNING, STOPPED])
def test_only_a_running_service_must_be_stopped_before_a_start_by_hand(site, service):
    site.service = service
    store_launch("m", LAUNCH._replace(secret_options=["-X SECRET"]))
    with pytest.raises(OperationFailed) as refused:
        restart_command("m")
    assert ("service stop m" in commands_in(refused.value.hint)) == service.is_running


@pytest.mark.parametrize("name", ["m", "never-started"])
def test_a_predecessor_without_a_cluster_folder_passes_on_none(site, name):
    assert run_command._stop_predecessor(name, 1.0) is None
