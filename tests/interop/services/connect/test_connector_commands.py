"""`logctl connector`, its playbook steps and its view, against Apache's worker. Each test has its own connectors."""

from __future__ import annotations

import json
import shlex
import signal
import subprocess
import sys

import pytest
from support.clusters.connect import PATIENCE_S, running_worker
from support.command_runner import run_command
from support.dashboard import dashboard
from support.waiting import wait_until

from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.journal.journal import Journal
from logctl.admin.runner import Confirmation
from logctl.cli.completion.complete import answer
from logctl.tui.forms.tasks import ChangeTask

SECRETS = {"combination": "hunter2", "vault.url": "https://ann:s3cr3t@vault/a"}
CAUSE = "IllegalStateException: https://ann:(not shown)@vault/a refused (not shown)"


@pytest.fixture(scope="module")
def worker(tmp_path_factory):
    with running_worker(tmp_path_factory.mktemp("connect")) as running:
        yield running


@pytest.fixture
def logctl(worker):
    """Runs a command, and checks its exit code, and that neither its output nor the journal has a secret."""

    def call(*words, code=0, stdin=b""):
        result = worker.logctl(*words, stdin=stdin)
        assert result.code == code, result.err
        assert_no_secret(result.out + result.err + (Journal().path.read_text() if Journal().path.exists() else ""))
        return result

    return call


def assert_no_secret(text):
    assert [secret for secret in ("hunter2", "hunter3", "s3cr3t") if secret in text] == []


def vault(folder, name, state="running", **settings):
    """The file of a connector whose tasks fail while the file `broken` exists."""
    config = {"connector.class": "VaultSource", "broken.while": str(folder / "broken"), **SECRETS, **settings}
    path = folder / f"{name}.json"
    path.write_text(json.dumps({"name": name, "initial_state": state, "config": config}))
    return path


def listed(logctl, name):
    [item] = logctl("connector", "list", name, "-o", "json").json["connectors"]
    return item


def offsets(logctl, name):
    return [entry["offset"] for entry in logctl("connector", "offsets", name, "-o", "json").json["offsets"]]


def test_lines_pass_from_a_source_to_a_sink_and_again_after_their_offsets_change(logctl, worker, tmp_path):
    (tmp_path / "in.txt").write_text("a\nb\nc\n")
    source = f"name=lines in?\nconnector.class=FileStreamSource\ntopic=lines\nfile={tmp_path}/in.txt\n"
    (tmp_path / "sink.yaml").write_text(
        f"name: lines-out\nconfig: {{connector.class: FileStreamSink, topics: lines, file: {tmp_path}/out.txt}}"
    )
    assert run_command("topic", "create", "lines", "--partitions", "1", "-b", worker.bootstrap).code == 0
    created = logctl("connector", "apply", "-", tmp_path, stdin=source.encode())
    assert "created connector lines in?: running, 1 of 1 task running" in created.err
    assert not logctl("connector", "apply", "-", tmp_path, "-o", "json", stdin=source.encode()).json["changed"]
    wait_until(lambda: offsets(logctl, "lines-out") == [{"kafka_offset": 3}], "the sink's commit", PATIENCE_S)
    wait_until(lambda: offsets(logctl, "lines in?") == [{"position": 6}], "the source's commit", PATIENCE_S)
    assert "not stopped" in logctl("connector", "reset-offsets", "lines-out", "-y", code=1).err

    logctl("connector", "stop", "--matching", "lines*", "-y")
    saved = logctl("connector", "offsets", "lines in?", "-o", "json").data
    logctl("connector", "reset-offsets", "lines in?", "-y")
    assert offsets(logctl, "lines in?") == []
    logctl("connector", "set-offsets", "lines in?", "--file", "-", "-y", stdin=saved)
    assert offsets(logctl, "lines in?") == [{"position": 6}]
    refused = logctl("connector", "set-offsets", "lines-out", "lines:0=2", "lines:7=1", "nosuch:0=5", "-y", code=1)
    assert "these partitions do not exist: lines:7, nosuch:0" in refused.err
    assert offsets(logctl, "lines-out") == [{"kafka_offset": 3}]
    previewed = logctl("connector", "set-offsets", "lines-out", "lines:0=99", "--dry-run", code=5)
    assert "--allow connector-offset-outside-log" in previewed.err
    assert "offset 99 is outside the log of lines:0 (offsets 0 to 3)" in previewed.err
    logctl("connector", "set-offsets", "lines-out", "lines:0=1", "-y")
    logctl("connector", "set-offsets", "lines-out", "lines:0=0", "-y")
    logctl("audit", "undo", "last", "-y")
    wait_until(lambda: listed(logctl, "lines-out")["lag"] == 2, "the sink's lag", PATIENCE_S)
    logctl("connector", "resume", "lines-out")
    wait_until(lambda: (tmp_path / "out.txt").read_text() == "a\nb\nc\nb\nc\n", "the repeated lines", PATIENCE_S)

    logctl("connector", "delete", "lines in?", "-y")
    logctl("audit", "undo", "last", "-y")
    assert listed(logctl, "lines in?")["state"] == "stopped"
    logctl("connector", "delete", "--matching", "lines*", "-y")
    assert logctl("connector", "list", "lines*", "-o", "name").out == ""


def test_secrets_are_applied_but_never_shown_or_overwritten_by_their_mask(logctl, worker, tmp_path, monkeypatch):
    def stored():
        return {name: worker.get("/connectors/safe/config").get(name) for name in (*SECRETS, "note")}

    plan = logctl("connector", "apply", vault(tmp_path, "safe", "stopped"), "--dry-run", "-o", "json").data
    assert "needs a secret" in logctl("connector", "apply", "--plan", "-", stdin=plan, code=2).err
    logctl("connector", "apply", tmp_path / "safe.json", "-o", "yaml")
    changed = vault(tmp_path, "safe", combination="hunter3")
    preview = logctl("connector", "apply", changed, "--dry-run").out
    assert "~ combination: (not shown) (the secret in this setting changes)" in preview
    logctl("connector", "apply", changed, "-o", "json")
    assert stored() == {**SECRETS, "combination": "hunter3", "note": None}

    monkeypatch.setenv("COMBINATION", "hunter2")
    logctl("connector", "set", "safe", "combination=env:COMBINATION")
    exported = logctl("connector", "export", "safe").data
    logctl("connector", "apply", "-", stdin=exported + b"    note: edited\n")
    assert stored() == {**SECRETS, "note": "edited"}
    assert run_command("audit", "undo", "last", "-y").code == 0  # the journal names the worker
    assert stored() == {**SECRETS, "note": None}
    for edited in (exported.replace(b"@vault", b"@other"), exported.replace(b"name: safe", b"name: copy")):
        assert "'(not shown)' instead of a secret" in logctl("connector", "apply", "-", stdin=edited, code=2).err
    logctl("connector", "describe", "safe", "-o", "json")
    logctl("connector", "delete", "safe", "-y")
    assert "cannot be undone" in logctl("audit", "undo", "last", "-y", code=1).err


def test_the_dashboards_command_line_enters_the_journal_without_its_settings(logctl, worker, tmp_path):
    logctl("connector", "apply", vault(tmp_path, "typed", "stopped"))
    task = ChangeTask(find("connector", "set"))
    arguments = {"connector": "typed", "settings": {"combination": "hunter3"}}
    with open_session(ClusterTarget(worker.bootstrap, services={"connect": worker.url}), PATIENCE_S) as session:
        list(task.maker(arguments, task.command_line(arguments))(session).events(Confirmation(yes=True)))
    assert worker.get("/connectors/typed/config")["combination"] == "hunter3"
    assert '"command":"logctl connector set"' in Journal().path.read_text()
    assert_no_secret(Journal().path.read_text())


def test_one_invalid_file_stops_all_files(logctl, tmp_path):
    vault(tmp_path, "invalid-a")
    vault(tmp_path, "invalid-b", **{"vault.url": "https://ann:s3cr3t@", "tasks.max": "many"})
    vault(tmp_path, "invalid-c", **{"connector.class": "VaultSorce"})
    error = logctl("connector", "apply", tmp_path, code=1).err
    assert "tasks.max: Invalid value many" in error
    assert "vault.url: Invalid value (not shown) for configuration" in error
    assert "connector invalid-c: the Connect worker has no plugin VaultSorce" in error
    assert logctl("connector", "list", "invalid-*", "-o", "name").out == ""


def test_a_task_that_fails_at_once_fails_the_command_with_its_cause(logctl, tmp_path):
    (tmp_path / "broken").touch()
    failure = f"task 0 of connector doomed failed: {CAUSE}"
    created = logctl("connector", "apply", vault(tmp_path, "doomed"), "-o", "json", code=1)
    assert failure in created.err
    assert f"warning: connector doomed: task 0 failed: {CAUSE}" in logctl("connector", "apply", tmp_path).err
    assert CAUSE in logctl("connector", "list", "--failed", "-o", "csv").out
    described = logctl("connector", "describe", "doomed", "--trace", "--task-settings").out
    assert "at VaultSource$VaultTask.check" in described
    assert "task 0: combination" in described
    logctl("connector", "pause", "doomed", "-y")
    for _ in ("paused", "running"):
        assert f"0 of 1 task running; task 0 failed: {CAUSE}" in logctl("connector", "resume", "doomed", code=1).err
    logctl("audit", "undo", created.json["id"], "-y")
    assert "connector doomed does not exist" in logctl("connector", "describe", "doomed", code=1).err


def test_the_watch_restarts_a_task_until_it_runs(logctl, worker, tmp_path):
    (tmp_path / "broken").touch()
    logctl("connector", "apply", vault(tmp_path, "watched"), code=1)
    words = "connector restart watched --failed --watch --interval 200ms --max-backoff 1s --timeout 60s --connect"
    log = tmp_path / "watch.log"
    with (
        log.open("w") as output,
        subprocess.Popen([sys.executable, "-m", "logctl", *words.split(), worker.url], stderr=output) as watch,
    ):
        try:
            wait_until(lambda: "not restarted for at least 400 ms" in log.read_text(), "two restarts", PATIENCE_S)
            (tmp_path / "broken").unlink()
            wait_until(lambda: "watched: running, 1 of 1 task running" in log.read_text(), "the repair", PATIENCE_S)
        finally:
            watch.send_signal(signal.SIGTERM)
    assert f"warning: task 0 of connector watched failed: {CAUSE}" in log.read_text()
    assert_no_secret(log.read_text())
    assert "nothing to do" in logctl("connector", "restart", "watched", "--failed").err


def test_guards_and_plans_hold_for_connectors(logctl, worker, tmp_path):
    logctl("connector", "apply", vault(tmp_path, "guarded", "stopped"))
    plan = logctl("connector", "pause", "guarded", "--dry-run", "-o", "json").data
    logctl("connector", "pause", "guarded", code=5)
    add = "context", "add", "prod", "-b", worker.bootstrap, "-X", f"connect.url={worker.url}", "--guard", "read-only"
    assert run_command(*add).code == 0
    for words in (["resume", "guarded"], ["restart", "--failed", "--watch"]):
        assert "is read-only" in run_command("connector", *words, "-C", "prod").err
    assert run_command("context", "remove", "prod").code == 0
    elsewhere = plan.replace(worker.url.encode(), b"http://other:8083")
    assert "was made for the service" in logctl("connector", "pause", "--plan", "-", "-y", stdin=elsewhere, code=2).err
    logctl("connector", "pause", "--plan", "-", "-y", stdin=plan)
    assert listed(logctl, "guarded")["state"] == "paused"
    assert "every step" in logctl("audit", "resume", "last").err


def test_workers_plugins_loggers_and_completion(logctl, worker, tmp_path, monkeypatch):
    def level():
        return worker.get("/admin/loggers/org.example.quiet")["level"]

    [cluster] = logctl("connector", "info", "-o", "json").json["clusters"]
    assert (cluster["name"], cluster["health"]) == (worker.url, "healthy")
    assert "StringConverter" not in logctl("connector", "plugins").out
    assert "StringConverter" in logctl("connector", "plugins", "--all").out
    assert logctl("connector", "settings", "VaultSource", "--search", "OPENS", "-o", "name").out == "combination\n"
    logctl("connector", "log-level", "org.example.quiet", "debug")
    assert "nothing to do" in logctl("connector", "log-level", "org.example.quiet", "DEBUG").err
    assert level() == "DEBUG"
    logctl("audit", "undo", "last")
    assert level() == "WARN"
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr("logctl.cli.completion.complete._ASK_S", PATIENCE_S)
    logctl("connector", "apply", vault(tmp_path, "completed", "stopped"))
    assert answer(["connector", "pause", "--connect", worker.url, "compl"]) == "completed\t\n"


def test_a_playbook_applies_a_connector_and_rolls_it_back(logctl, tmp_path):
    (tmp_path / "deploy.yaml").write_text(f"""
name: deploy
description: Create a connector, then start it.
steps:
  - change: connector apply
    with: {{files: ["{vault(tmp_path, "played", "stopped")}"]}}
  - change: connector resume
    with: {{connectors: [played]}}
  - check: connectors.exists(c, c.name == 'played' && c.running_tasks == 1 && !c.failed)
""")
    assert "create connector played" in logctl("playbook", "plan", tmp_path / "deploy.yaml").out
    logctl("playbook", "run", tmp_path / "deploy.yaml", "-y")
    assert listed(logctl, "played")["state"] == "running"
    assert run_command("playbook", "rollback", "last", "-y").code == 0  # the journal names the worker
    assert logctl("connector", "list", "played*", "-o", "name").out == ""


def test_the_dashboard_shows_a_failure_and_restarts_the_task(logctl, worker, tmp_path):
    (tmp_path / "broken").touch()
    logctl("connector", "apply", vault(tmp_path, "a-shown"), code=1)  # the first row
    with dashboard(worker.bootstrap, "connectors", properties=[f"connect.url={worker.url}"]) as dash:
        assert_no_secret(dash.wait_for(CAUSE))
        dash.press("enter")
        assert_no_secret(dash.wait_for("vault.url"))
        dash.press("I")
        assert_no_secret(dash.wait_for("at VaultSource$VaultTask.check"))
        dash.press("escape")
        dash.wait_until_gone("at VaultSource$VaultTask.check")
        dash.press("escape")
        dash.wait_for("press ctrl+r to restart failed tasks")
        dash.wait_for(CAUSE)
        (tmp_path / "broken").unlink()
        dash.press("ctrl+r")
        dash.wait_for("$ logctl connector restart a-shown --failed")
        dash.wait_for("--connect")
        dash.press("enter")
        dash.wait_for("restart the failed instances of connector a-shown")
        dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_for("restarted connector a-shown")
    logctl("connector", "delete", "a-shown", "-y")


def test_a_sink_that_fails_on_a_record_skips_it_or_gets_a_dead_letter_topic(logctl, worker, tmp_path):
    def cause():
        [health] = json.loads(logctl("cluster", "health", "connect", "-o", "json", code=1).out)["clusters"]
        return next(cause for cause in health["causes"] if cause["subject"] == "connector picky")

    def on_brokers(*words, stdin=b""):
        result = run_command(*words, "-b", worker.bootstrap, stdin=stdin)
        assert result.code == 0, result.err
        return result.out

    def apply(remedy):
        result = run_command(*shlex.split(remedy["command"])[1:], "-y")
        assert result.code == 0, result.err

    on_brokers("topic", "create", "mixed")
    on_brokers("record", "produce", "mixed", stdin=b'no json\n{"n": 1}\n{broken\n{"n": 2}\n')
    config = {"connector.class": "FileStreamSink", "topics": "mixed", "file": str(tmp_path / "out")}
    config |= {"value.converter": "org.apache.kafka.connect.json.JsonConverter"}
    config |= {"value.converter.schemas.enable": "false"}
    (tmp_path / "picky.json").write_text(json.dumps({"name": "picky", "config": config, "initial_state": "STOPPED"}))
    logctl("connector", "apply", tmp_path / "picky.json")
    worker.logctl("connector", "resume", "picky")  # the task fails before or after the command ends
    wait_until(lambda: listed(logctl, "picky")["failed"], "the failure", PATIENCE_S)
    logctl("connector", "restart", "picky", "--failed", code=1)
    show, set_aside, skip, _ = cause()["remedies"]
    assert show["record"] == {"topic": "mixed", "partition": 0, "offset": 0}
    apply(set_aside)
    assert on_brokers("record", "consume", "mixed-dlt") == "no json\n"
    apply(skip)
    show, dead_letters = cause()["remedies"]  # a skip would lose the record at offset 1
    assert show["record"]["offset"] == 2
    apply(dead_letters)
    wait_until(lambda: (tmp_path / "out").read_text().count("n=") == 2, "the good records", PATIENCE_S)
    assert on_brokers("record", "consume", "dlq-picky", "--from", "beginning", "-n", "1") == "{broken\n"
    logctl("connector", "delete", "picky", "-y")


def test_the_dashboard_names_the_flag_when_no_connect_cluster_is_known(worker):
    with dashboard(worker.bootstrap, "connectors") as dash:
        dash.wait_for("no Connect cluster is known: give --connect URL")
