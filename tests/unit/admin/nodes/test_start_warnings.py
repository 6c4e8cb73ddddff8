"""The warnings of a start: settings that delete records, factors without brokers, and lost log directories."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in, fix_results
from support.fakes.move_snapshots import snapshot

from logctl.admin.nodes import single_replicas, start_warnings
from logctl.admin.nodes.start_warnings import config_losses, factor_warnings, folder_losses
from logctl.local import local_nodes, start_options
from logctl.local.apache import layout as apache_layout
from logctl.local.local_cluster import ClusterLayout, LayoutMember, save_layout
from logctl.local.start_flags import StartFlags
from logctl.local.start_options import StartOptions
from logctl.local.stored_metadata import StoredTopics, configured_node

HOURS = "log.retention.hours"
TOPICS = StoredTopics({"orders": {}, "pinned": {"retention.ms": "-1", "cleanup.policy": "delete"}})


@pytest.fixture
def folder(tmp_path, monkeypatch):
    (tmp_path / "node-1").mkdir()
    (tmp_path / "node-1/meta.properties").write_text("cluster.id=c\nnode.id=1\n")
    start_options.save(tmp_path, StartOptions(settings={HOURS: "720"}))
    fix_results(monkeypatch, start_warnings, stored_topics=TOPICS)
    return tmp_path


@pytest.mark.parametrize(
    ("flags", "way_back"),
    [
        (StartFlags(settings=[f"{HOURS}=719"]), f"-c {HOURS}=720"),
        (StartFlags(unset=[HOURS]), f"-c {HOURS}=720"),
        (StartFlags(settings=["log.retention.bytes=1000"]), "--unset log.retention.bytes"),
        (StartFlags(settings=["log.cleanup.policy=compact"]), "--unset log.cleanup.policy"),
    ],
)
def test_a_start_that_deletes_records_names_the_inheriting_topics_and_the_way_back(folder, flags, way_back):
    *losses, last = folder_losses(folder, flags)
    assert "orders" in losses[0]
    assert "pinned" not in losses[0] or "bytes" in way_back
    assert last.split("`")[3].endswith(way_back)


@pytest.mark.parametrize("setting", [f"{HOURS}=720", f"{HOURS}=721", "num.partitions=3"])
def test_a_start_that_deletes_no_more_records_has_no_warning(folder, setting):
    assert folder_losses(folder, StartFlags(settings=[setting])) == []


def test_a_dynamic_retention_or_a_running_node_keeps_the_records(folder, monkeypatch):
    flags = StartFlags(settings=[f"{HOURS}=1"])
    fix_results(monkeypatch, start_warnings, stored_topics=TOPICS._replace(dynamic={"log.retention.ms": "-1"}))
    assert folder_losses(folder, flags) == []
    fix_results(monkeypatch, start_warnings, stored_topics=TOPICS)
    fix_results(monkeypatch, local_nodes, running_in=["node 1"])
    assert folder_losses(folder, flags) == []


@pytest.mark.parametrize(("hours", "warns"), [(4, True), (6, False)])
def test_the_flags_are_compared_with_a_config_file(folder, hours, warns):
    (file := folder / "server.properties").write_text(f"node.id=1\nlog.dirs={folder}\n{HOURS}=5\n")
    assert bool(config_losses(str(file), StartFlags(settings=[f"{HOURS}={hours}"]))) == warns


@pytest.mark.parametrize(("lines", "directory"), [("log.dirs=/a,/b", "/a"), ("log.dirs=/a\nmetadata.log.dir=/m", "/m")])
def test_the_topics_of_a_config_file_are_read_from_its_metadata_directory(tmp_path, lines, directory):
    (file := tmp_path / "server.properties").write_text(f"node.id=4\n{lines}\n")
    found, node_id, _ = configured_node(str(file))
    assert (found.as_posix(), node_id) == (directory, 4)


@pytest.mark.parametrize(
    ("members", "nodes", "factor", "warns"),
    [(0, None, 1, False), (0, None, 2, True), (3, None, 3, False), (3, None, 4, True), (2, 3, 3, False)],
)
def test_a_factor_above_the_number_of_brokers_has_a_warning(tmp_path, members, nodes, factor, warns):
    if members:
        save_layout(tmp_path, ClusterLayout("c", tuple(LayoutMember(n, n, n) for n in range(1, members + 1))))
    flags = StartFlags(nodes=nodes, settings=[f"offsets.topic.replication.factor={factor}"])
    assert len(list(factor_warnings(tmp_path, flags))) == warns


@pytest.mark.parametrize(("emptied", "lost"), [({1}, {"a": [0]}), ({2}, {}), ({1, 2}, {"a": [0, 1], "b": [0]})])
def test_a_partition_is_lost_if_all_its_replicas_were_emptied(emptied, lost):
    assert single_replicas.held_only_by(snapshot((1,)).topics, emptied) == lost


@pytest.mark.parametrize(("is_complete", "error_code", "doubts"), [(True, 0, 0), (False, 0, 1), (True, 14, 1)])
def test_groups_with_offsets_in_lost_partitions_get_a_reset(monkeypatch, is_complete, error_code, doubts):
    listed = SimpleNamespace(answers={1: SimpleNamespace(groups=[], error_code=error_code)}, complete=is_complete)
    offsets = {"hit": {("a", 0): 5, ("a", 1): 5}, "spared": {("a", 1): 5}}
    fix_results(monkeypatch, single_replicas, look=snapshot((1,)), list_broker_groups=listed, fetch_offsets=offsets)
    _, reset, *rest = single_replicas.loss_warnings(None, {1})
    assert (reset.split("`")[1], len(rest)) == ("logctl group reset hit --topic a:0 --to-earliest", doubts)
    assert single_replicas.loss_warnings(None, {2}) == []


def test_the_way_back_names_only_the_settings_that_change(folder):
    flags = StartFlags(settings=["log.retention.bytes=1000"])
    assert HOURS not in commands_in(folder_losses(folder, flags)[-1])[-1]


@pytest.mark.parametrize(("factor", "warns"), [(1, False), (2, True), (32767, True)])
def test_a_temporary_folder_has_one_broker(factor, warns):
    assert len(list(factor_warnings(None, StartFlags(settings=[f"default.replication.factor={factor}"])))) == warns


@pytest.mark.parametrize(("laid", "warns"), [(SimpleNamespace(brokers=[1, 2]), False), (None, True)])
def test_the_brokers_of_apache_kafka_are_counted_in_its_layout(tmp_path, monkeypatch, laid, warns):
    fix_results(monkeypatch, start_warnings, engine_of="apache")
    fix_results(monkeypatch, apache_layout, load=laid)
    assert len(list(factor_warnings(tmp_path, StartFlags(settings=["default.replication.factor=2"])))) == warns


@pytest.mark.parametrize(("numbers", "text"), [([2, 0, 1], "0-2"), ([0, 1, 3], "0,1,3"), ([4], "4")])
def test_lost_partitions_are_a_range_only_without_a_gap(numbers, text):
    assert single_replicas._numbers_text(numbers) == text


@pytest.mark.parametrize(
    ("topic", "error_codes", "has_failure", "count"),
    [("a", [0, 0], False, 1), ("__consumer_offsets", [0, 0], False, 2), ("a", [0, 14], False, 2), ("a", [0], True, 2)],
)
def test_lost_offsets_and_unread_groups_have_a_warning(monkeypatch, topic, error_codes, has_failure, count):
    def fetch_offsets(cluster, groups, failures, deadline):
        failures.update({"g": None} if has_failure else {})
        return {}

    answers = dict(enumerate(SimpleNamespace(groups=[], error_code=code) for code in error_codes))
    view = SimpleNamespace(brokers=(), topics={topic: snapshot((1,)).topics["a"]})
    listed = SimpleNamespace(answers=answers, complete=True)
    fix_results(monkeypatch, single_replicas, look=view, list_broker_groups=listed)
    monkeypatch.setattr(single_replicas, "fetch_offsets", fetch_offsets)
    assert len(single_replicas.loss_warnings(None, {1})) == count


@pytest.mark.parametrize(("lines", "found"), [("log.dir=/a\nnode.id=${env:ID}", ("/a", -1)), ("node.id=1", None)])
def test_a_config_file_may_lack_a_directory_or_a_plain_node_id(tmp_path, lines, found):
    (file := tmp_path / "server.properties").write_text(lines)
    node = configured_node(str(file))
    assert (node and (node[0].as_posix(), node[1])) == found


@pytest.mark.parametrize(
    ("setting", "change"),
    [(f"{HOURS}=1", "from 30 d to 1 h"), ("log.retention.bytes=1024", "from unlimited to 1.0 KiB")],
)
def test_the_warning_has_the_old_and_the_new_value_in_their_unit(folder, setting, change):
    assert change in folder_losses(folder, StartFlags(settings=[setting]))[0]
