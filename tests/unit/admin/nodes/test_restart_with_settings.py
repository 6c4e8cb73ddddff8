"""The plan of `node restart -c`, and the step that stores its settings."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session, setting

from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.configs.file_defaults import FILE_DEFAULTS
from logctl.admin.nodes import stored_settings
from logctl.admin.nodes.stored_settings import RestartWithSettings, observe_settings, store_settings
from logctl.client.admin.configs import Entity
from logctl.common.errors import UsageError
from logctl.local import start_options
from logctl.local.node_engines import NodeEngines
from logctl.local.start_options import StartOptions
from logctl.security.secrets import HIDDEN, Secret

MS = "log.retention.ms"
BEFORE = StartOptions(settings={MS: "9"}, of_nodes={2: {MS: "7"}})


@pytest.fixture
def folder(tmp_path):
    start_options.save(tmp_path, BEFORE)
    return tmp_path


def planned(folder, node_ids, edits):
    steps = tuple(Step("node.restart", "", {"node_id": node_id}) for node_id in node_ids or [1])
    restart = SimpleNamespace(folder=str(folder), wants=SnapshotRequest, plan=lambda _: Plan("", steps=steps))
    operation = RestartWithSettings(restart, node_ids, edits, overridden=("no effect",))
    resources = operation.wants().resources
    seen = observe_settings(None, tuple(resource.name for resource in resources)).states
    return operation.plan(Snapshot(states={resource: seen[resource.name] for resource in resources}))


@pytest.mark.parametrize(("node_ids", "old"), [([], "9"), ([2], "7")])
def test_the_settings_are_stored_before_the_restart_that_changes_the_topics(folder, node_ids, old):
    plan = planned(folder, node_ids, {MS: "5"})
    store, restart = plan.steps
    assert (store.action, store.arguments["node_ids"], plan.warnings) == (
        "settings.store",
        node_ids,
        ("no effect",),
    )
    assert [change[1:] for change in plan.changes] == [({"configs": {MS: old}}, {"configs": {MS: "5"}})]
    defaults = restart.arguments[FILE_DEFAULTS]
    assert (defaults["before"], defaults["after"]) == ({"retention.ms": old}, {"retention.ms": "5"})


def test_the_change_hides_a_password(folder):
    [change] = planned(folder, [], {"ssl.key.password": Secret("word")}).changes
    assert change.after == {"configs": {"ssl.key.password": HIDDEN}}


def test_a_dry_run_and_a_plan_without_its_secret_store_nothing(folder):
    arguments = {"folder": str(folder), "node_ids": [2], "changes": {MS: "5"}}
    store_settings(None, arguments, True)
    with pytest.raises(UsageError):
        store_settings(None, arguments | {"changes": {"ssl.key.password": HIDDEN}}, False)
    assert start_options.load(folder) == BEFORE
    store_settings(None, arguments, False)
    assert start_options.load(folder) == BEFORE._replace(of_nodes={2: {MS: "5"}})


@pytest.mark.parametrize(("for_all", "node_ids"), [(True, []), (False, [2])])
def test_a_request_is_for_its_nodes_and_shows_their_running_values_without_secrets(
    folder, monkeypatch, for_all, node_ids
):
    def describe_each(cluster, asked, deadline, names):
        values = {MS: None, "num.io.threads": "8", "ssl.key.password": "old", "other": "1"}
        configs = [setting(name, default=value) for name, value in values.items()]
        return SimpleNamespace(answers={entity: configs for entity in asked if entity == Entity("broker", "2")})

    monkeypatch.setattr(stored_settings, "describe_each", describe_each)
    restart = SimpleNamespace(folder=str(folder), nodes=[SimpleNamespace(node_id=2)])
    edits = {MS: "5", "num.io.threads": "4", "ssl.key.password": Secret("new")}
    operation = RestartWithSettings.of(offline_session(brokers=[1, 2]), restart, edits, for_all=for_all)
    assert (operation.node_ids, operation.running) == (node_ids, {"num.io.threads": "8"})


def test_only_the_edited_settings_are_checked_for_a_nodes_engine(folder, monkeypatch):
    (folder / "node-1").mkdir()
    (folder / "node-1/meta.properties").write_text("cluster.id=c\nnode.id=1\n")
    start_options.save(folder, StartOptions(settings={"log.flush.policy": "acks"}))
    fix_results(monkeypatch, stored_settings, load_engines=NodeEngines("apache"))
    assert stored_settings.checked_options(folder, [], {MS: "5"}).settings[MS] == "5"
    with pytest.raises(UsageError):
        stored_settings.checked_options(folder, [], {"log.flush.policy": "acks"})


@pytest.mark.parametrize(("edit", "beginning"), [("5", f"store {MS}=5"), (None, f"remove {MS}")])
def test_the_preview_distinguishes_a_new_value_from_a_removal(folder, edit, beginning):
    assert planned(folder, [], {MS: edit}).steps[0].sentence.startswith(beginning)
