"""What an apply of state files reads before it plans, and what its options demand of the files."""

import json
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session
from support.fakes.state_site import StateSite, write
from unit.admin.changes.test_plans import topic
from unit.admin.state.test_state_plans import seen

from logctl.admin.state import drift_guard, imports
from logctl.admin.state.files import load_state
from logctl.admin.state.kind_plan import removed_names
from logctl.common.errors import AccessDenied, OperationFailed, UsageError

A = Path("kafka/a.json")
APPLY = imports.ApplyFiles((str(A),), False, {}, None)


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return StateSite()


@pytest.fixture
def resolve(site, monkeypatch):
    """Resolves an apply on a cluster that has the site's record, and that describes no dropped topic."""

    def observe_topics(cluster, request, deadline):
        return SimpleNamespace(failures=dict.fromkeys(request.topics or ["any"], AccessDenied("denied")))

    def run(apply, outage=None):
        monkeypatch.setattr(drift_guard, "APPLIED", SimpleNamespace(outage=lambda _: outage, stored=lambda _: ()))
        fix_results(monkeypatch, drift_guard, newest_entries=site.entries, is_shared=False, Authors=None)
        return apply.resolve(offline_session())

    monkeypatch.setattr(imports, "observe_topics", observe_topics)
    fix_results(monkeypatch, imports, may_have_unfinished_work=False, factor_changes=None, identified_cluster=None)
    fix_results(monkeypatch, imports, topics_with_interim_settings=(), need=None, is_shared=False)
    return run


@pytest.mark.parametrize("options", [{"on_drift": None}, {"prune": True}, {"delete": True}])
def test_only_an_apply_that_reverts_all_and_removes_nothing_runs_without_the_record(resolve, options):
    write(A, "shop", ["t"])
    reverting = APPLY._replace(on_drift="revert")
    assert resolve(reverting, OperationFailed("down")).last_applied is None
    with pytest.raises(OperationFailed):
        resolve(reverting._replace(**options), OperationFailed("down"))


def test_only_a_drift_check_needs_an_earlier_apply(site, resolve):
    write(A, "shop", ["t"])
    assert resolve(APPLY._replace(on_drift="keep")).ownership
    with pytest.raises(OperationFailed):
        resolve(APPLY.as_drift_check())


@pytest.mark.parametrize(("unmanaged", "hidden"), [(["free"], ["old"]), (["free", "old"], [])])
def test_a_dropped_topic_that_cannot_be_described_is_named_unless_it_is_let_go(site, resolve, unmanaged, hidden):
    site.apply(write(A, "shop", ["t", "old", "free"]))
    write(A, "shop", ["t"], unmanaged={"topics": unmanaged})
    assert list(resolve(APPLY).hidden_topics) == hidden


def test_files_without_resources_still_read_what_they_have_dropped(site, resolve):
    site.apply(write(A, "shop", ["old"]))
    A.write_text('{"owner": "shop"}')
    assert resolve(APPLY).declared.removals.left_behind == {"topic/old": "shop"}


@pytest.mark.parametrize(
    ("options", "words"), [({}, ""), ({"prune": True, "on_drift": "keep"}, " --prune --on-drift keep")]
)
def test_the_advised_command_has_exactly_the_given_options(resolve, options, words):
    write(A, "shop", ["t"])
    assert resolve(APPLY._replace(**options)).command == f"logctl state apply {A}{words}"


@pytest.mark.parametrize(("on_drift", "removed"), [(None, ["fix"]), ("keep", [])])
def test_a_stray_connector_is_deleted_unless_drift_is_kept(site, resolve, monkeypatch, on_drift, removed):
    def add_operations(operations, _, declared, **options):
        removed_names(operations.report, declared, "connectors", ["fix"])

    site.apply(write(A, "shop", ["t"]))
    write(A, "shop", ["t"], connectors=[], scope={"connectors": ["*"]})
    fix_results(monkeypatch, imports, declaration=SimpleNamespace(add_operations=add_operations))
    state = resolve(APPLY._replace(delete=True, on_drift=on_drift))._replace(reopening=lambda _: "")
    assert [name for _, name, _ in state.services.report.removed] == removed
    assert [one.resource.name for one in state.plan(seen(topic("t"))).state_files.drift] == ["fix"]


@pytest.mark.parametrize(("option", "flag"), [("deletes", "--delete"), ("prunes", "--prune")])
def test_a_section_without_a_value_removes_nothing(site, option, flag):
    Path("a.yaml").write_text("owner: shop\nscope: {topics: ['*']}\ntopics:\n")
    assert load_state(["a.yaml"]).owners
    with pytest.raises(UsageError) as refused:
        load_state(["a.yaml"], **{option: True})
    assert flag in refused.value.with_hint()


@pytest.mark.parametrize("option", ["deletes", "prunes"])
def test_an_invalid_topic_file_in_a_subfolder_stops_a_removal(site, option):
    write(A, "shop", ["t"]), Path("kafka/sub").mkdir()
    Path("kafka/sub/t.yaml").write_text("kind: KafkaTopic\n[")
    assert load_state(["kafka"]).warnings
    with pytest.raises(UsageError):
        load_state(["kafka"], **{option: True})


@pytest.mark.parametrize(
    ("options", "is_known"),
    [
        ({"prunes": True, "strimzi_users": True}, True),
        ({"deletes": True, "strimzi_users": True}, True),
        ({"prunes": True}, False),
        ({"strimzi_users": True}, False),
    ],
)
def test_a_removal_of_strimzi_users_considers_the_users_in_subfolders(site, options, is_known):
    user = {"apiVersion": "kafka.strimzi.io/v1beta2", "kind": "KafkaUser", "metadata": {"name": "web"}}
    write(A, "shop", ["t"]), Path("kafka/sub").mkdir()
    Path("kafka/sub/u.yaml").write_text(json.dumps(user | {"spec": {"authentication": {"type": "scram-sha-512"}}}))
    assert bool(load_state(["kafka"], **options).kafka_users) is is_known


def test_an_unmanaged_topic_may_be_declared_inside_the_scope_of_another_owner(site):
    files = [str(write(A, "shop", ["t"])), str(write(Path("b.json"), "mail", scope={"topics": ["*"]}))]
    with pytest.raises(UsageError):
        load_state(files)
    write(Path("b.json"), "mail", scope={"topics": ["*"]}, unmanaged={"topics": ["t"]})
    assert [one.name for one in load_state(files).topics] == ["t"]


def test_files_for_services_alone_are_applied_without_the_record(resolve, monkeypatch):
    Path("c.json").write_text(json.dumps({"owner": "shop", "scope": {"connectors": ["*"]}}))
    fix_results(monkeypatch, imports, declaration=SimpleNamespace(add_operations=lambda *_, **__: None))
    assert resolve(APPLY._replace(paths=("c.json",))).last_applied is None


def test_the_files_in_subfolders_are_read_with_the_parameters_of_the_command(site):
    text = "owner: shop\nparameters: {env: {type: text, description: x}}\ntopics: [{name: '${env}.%s'}]"
    Path("kafka/sub").mkdir(parents=True)
    Path("kafka/a.yaml").write_text(text % "a"), Path("kafka/sub/b.yaml").write_text(text % "b")
    declared = load_state(["kafka"], parameters={"env": "dev"})
    assert list(declared.in_subfolders) == [("topics", "dev.b")]


def test_keeping_the_drift_of_a_service_leaves_its_other_operations(resolve, monkeypatch):
    def add_operations(operations, _, declared, **options):
        operations.given.append("creation")
        removed_names(operations.report, declared, "connectors", ["fix"])

    write(A, "shop", connectors=[], scope={"connectors": ["*"]})
    fix_results(monkeypatch, imports, declaration=SimpleNamespace(add_operations=add_operations))
    assert resolve(APPLY._replace(delete=True, on_drift="keep")).services.given == ["creation"]
