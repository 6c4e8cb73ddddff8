"""A start in a data folder that was moved, has lost its log directories, or is too new for the engine."""

import shutil
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.contexts import contexts
from logctl.admin.contexts.contexts import Context
from logctl.admin.nodes import local_start
from logctl.common.errors import Declined, UsageError
from logctl.common.node_description import LocalNode
from logctl.local import engine_choice, lifecycle, missing_cluster, moved_folder, start_options, volumes
from logctl.local.apache import tiering
from logctl.local.apache.releases import is_older_release, refuse_older_release
from logctl.local.folder_copies import cluster_id_of, note_location
from logctl.local.jvm.jdk import heap_size
from logctl.local.jvm.kafka_jars import VERSION
from logctl.local.local_cluster import ClusterLayout, LayoutMember, save_layout
from logctl.local.lost_nodes import OFFLINE
from logctl.local.missing_cluster import missing_cluster_warnings
from logctl.local.node_engines import NodeEngines
from logctl.local.reporter import Reporter
from logctl.local.secured_folder import admin_properties
from logctl.local.start_flags import StartFlags
from logctl.local.start_options import StartOptions

TRUST, KEY = "ssl.truststore.location", "ssl.keystore.location"


@pytest.fixture
def folder(tmp_path, monkeypatch):
    for module in lifecycle, missing_cluster:
        fix_results(monkeypatch, module, lost_nodes=())
    (tmp_path / "data/node-1").mkdir(parents=True)
    (tmp_path / "data/node-1/meta.properties").write_text("cluster.id=first\nnode.id=1\n")
    note_location(tmp_path / "data")
    return tmp_path / "data"


def test_a_folder_that_has_lost_all_log_directories_has_a_warning(folder, tmp_path):
    assert missing_cluster_warnings(folder) == missing_cluster_warnings(tmp_path / "new") == []
    shutil.rmtree(folder / "node-1")
    assert "cluster first" in missing_cluster_warnings(folder)[0]
    start_options.save(folder, StartOptions(settings={"log.dirs": "/elsewhere"}))
    assert missing_cluster_warnings(folder) == []


def test_a_folder_of_an_earlier_release_is_known_by_the_last_start_in_its_log(folder):
    shutil.rmtree(folder / "node-1")
    (folder / "location.json").unlink()
    (folder / "node-1.log").write_text("Node 1 of cluster A is starting\nNode 1 of cluster B is starting\nready\n")
    assert "cluster B" in missing_cluster_warnings(folder)[0]


def test_only_a_member_that_has_had_a_directory_counts_as_emptied(folder):
    members = (*(LayoutMember(node, node, node) for node in (1, 2)), LayoutMember(3, 3, 3, directory_id="new"))
    save_layout(folder, ClusterLayout("first", members))
    assert local_start._emptied(folder) == {2}


@pytest.fixture
def start(monkeypatch):
    """Return a start whose engine finds nothing to do."""
    fix_results(monkeypatch, lifecycle, _engine=SimpleNamespace(plan=lambda *_: None))
    return lambda folder, **flags: lifecycle.start(folder, StartFlags(**flags), Reporter(), lambda ready: None)


@pytest.mark.parametrize(("node_id", "is_refused"), [(None, True), (2, True), (1, False)])
def test_a_node_that_runs_without_its_directory_is_not_started_again(folder, start, monkeypatch, node_id, is_refused):
    fix_results(monkeypatch, lifecycle, lost_nodes=[LocalNode(2, "", "gone", OFFLINE, 7)])
    with pytest.raises(Declined) if is_refused else nullcontext():
        start(folder, node_id=node_id)


def test_a_start_without_its_volume_needs_yes(folder, start, monkeypatch):
    fix_results(monkeypatch, volumes, _known={str(folder): {str(folder / "node-2"): str(folder)}})
    with pytest.raises(Declined):
        start(folder)
    start(folder, yes=True)


def test_a_copy_starts_only_on_request_and_with_another_cluster_id(folder, start):
    copy = shutil.copytree(folder, folder.with_name("copy"))
    start(folder)
    with pytest.raises(Declined):
        start(copy)
    assert cluster_id_of(copy) == "first"
    start(copy, as_copy=True)
    assert cluster_id_of(folder) == "first" != cluster_id_of(copy)


def test_a_node_without_its_directory_replaces_the_stopped_node_of_its_id(folder, monkeypatch):
    lost = [LocalNode(node, "first", "gone", OFFLINE, 7) for node in (2, 1)]
    fix_results(monkeypatch, lifecycle, lost_nodes=lost)
    assert lifecycle._with_lost_nodes(folder) == lost[::-1]


@pytest.mark.parametrize("is_copy", [False, True])
def test_generated_paths_follow_the_folder_and_contexts_follow_only_a_move(folder, is_copy):
    def options(place):
        own = {1: {KEY: str(place / "tls/node.pem")}}
        return StartOptions(settings={TRUST: str(place / "tls/ca.pem"), KEY: str(folder / "own.pem")}, of_nodes=own)

    def context(place):
        return Context("own", "127.0.0.1:1", {"sasl.password": f"file:{place}/word"}, str(admin_properties(place)))

    (folder / "tls").mkdir()
    for user in "admin", "app":
        (folder / f"tls/{user}.properties").write_text(f"{TRUST}={folder}/tls/ca.pem\n")
    start_options.save(folder, options(folder))
    contexts.update_contexts(lambda known: known.with_context(context(folder)))
    new = shutil.copytree(folder, folder.with_name("new")) if is_copy else folder.rename(folder.with_name("new"))
    local_start._follow_move(new, Reporter())
    assert start_options.load(new) == options(new)
    assert (new / "tls/app.properties").read_text() == f"{TRUST}={new}/tls/ca.pem\n"
    assert moved_folder.former_path(new) is None
    assert contexts.load().named("own") == context(folder if is_copy else new)


@pytest.mark.parametrize(
    ("version", "level", "is_refused"),
    [("4.2.9", 30, True), ("4.3.0", 30, False), ("4.10.0", 30, False), ("3.9.0", 0, False), ("unknown", 30, False)],
)
def test_apache_kafka_must_know_the_metadata_level(version, level, is_refused):
    """Level 30 is 4.3-IV0."""
    with pytest.raises(Declined) if is_refused else nullcontext():
        refuse_older_release(version, level, "")


def test_only_releases_before_the_default_need_that_check():
    assert [is_older_release(version) for version in ("4.3.1", VERSION, "unknown")] == [True, False, False]


def test_a_heap_is_given_in_the_units_of_the_jvm():
    assert [heap_size(text) for text in ("512m", "2GiB", "1MiB")] == ["512m", "2048m", "1m"]
    for text in "0", "1023KiB", "large":
        with pytest.raises(UsageError):
            heap_size(text)


@pytest.mark.parametrize(
    ("engines", "stored_version", "flags", "is_refused"),
    [
        (NodeEngines("apache"), "4.2.0", {}, True),
        (NodeEngines("apache"), "4.2.0", {"kafka_version": "4.3.0"}, False),
        (NodeEngines("apache"), "4.2.0", {"engine": "logctl"}, False),
        (NodeEngines("logctl"), None, {"engine": "apache", "kafka_version": "4.2.0"}, True),
        (NodeEngines("logctl", {2: "apache"}), "4.2.0", {}, True),
    ],
)
def test_no_node_starts_with_an_apache_kafka_older_than_its_folder(
    folder, monkeypatch, engines, stored_version, flags, is_refused
):
    (folder / "node-2").mkdir()
    (folder / "node-2/meta.properties").write_text("cluster.id=first\nnode.id=2\n")
    fix_results(monkeypatch, engine_choice, load_engines=engines, kafka_version_of=stored_version)
    fix_results(monkeypatch, tiering, stored_tiering=SimpleNamespace(metadata_level=30))
    with pytest.raises(Declined) if is_refused else nullcontext():
        engine_choice._refuse_older_kafka(folder, StartFlags(**flags))


def test_a_stopped_node_is_listed_beside_a_node_without_its_directory(folder, monkeypatch):
    fix_results(monkeypatch, lifecycle, lost_nodes=[LocalNode(2, "first", "gone", OFFLINE, 7)])
    assert [node.node_id for node in lifecycle._with_lost_nodes(folder)] == [1, 2]


def test_no_empty_cluster_is_announced_while_a_node_runs_without_its_directory(folder, monkeypatch):
    shutil.rmtree(folder / "node-1")
    fix_results(monkeypatch, missing_cluster, lost_nodes=[LocalNode(1, "first", "gone", OFFLINE, 7)])
    assert missing_cluster_warnings(folder) == []


@pytest.mark.parametrize("has_layout", [False, True])
def test_the_warning_says_whether_the_empty_cluster_has_another_id(folder, has_layout):
    if has_layout:
        save_layout(folder, ClusterLayout("first", (LayoutMember(1, 1, 1),)))
    shutil.rmtree(folder / "node-1")
    assert ("another id" in missing_cluster_warnings(folder)[0]) != has_layout


@pytest.mark.parametrize(("started", "warned"), [({1: 1, 2: 2}, [{2}]), ({1: 1}, [])])
def test_lost_records_are_looked_for_when_an_emptied_node_has_started(folder, monkeypatch, started, warned):
    save_layout(folder, ClusterLayout("first", tuple(LayoutMember(node, node, node) for node in (1, 2))))
    ready, found = SimpleNamespace(ports=started, addresses=[]), []
    fix_results(monkeypatch, local_start, _wait_until_listed=None)
    monkeypatch.setattr(local_start, "_warn_of_losses", lambda folder, ports, lost, reporter: found.append(lost))
    monkeypatch.setattr(lifecycle, "start", lambda folder, flags, reporter, on_ready, *_, **__: on_ready(ready))
    local_start.start_folder(folder, StartFlags(), Reporter())
    assert found == warned
