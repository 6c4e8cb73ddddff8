"""Which nodes `node stop` means, and what keeps it from stopping local nodes."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.contexts import contexts
from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.inventory import listing_context
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.nodes import local_node
from logctl.cli.node import local_logs, stop
from logctl.cli.shell import change, confirm, session
from logctl.cli.shell.change_flags import ChangeFlags
from logctl.cli.shell.command import CommonOptions, StartingOptions
from logctl.common.errors import Declined, UsageError
from logctl.common.node_description import LocalNode

MACHINES = Context("site", "127.0.0.1:1", nodes={"k1": {"node_id": 1}, "k2": {"node_id": 2}})
LOCAL = Context("site", "127.0.0.1:1")
GUARDED = LOCAL._replace(guard="confirm")
DEFAULT = "logctl"


@pytest.fixture
def stopped(tmp_path, monkeypatch):
    """Return where a stop ends: in a change, or in a folder. The default folder has node 1."""
    (tmp_path / "logctl/node-1").mkdir(parents=True)
    (tmp_path / "logctl/node-1/meta.properties").write_text("cluster.id=c\nnode.id=1\n")
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    fix_results(monkeypatch, local_logs, folder_of_current_context=tmp_path / "context")
    fix_results(monkeypatch, local_node, local_nodes_of={1: LocalNode(1, "c", str(tmp_path / "named/node-1"), "")})
    fix_results(monkeypatch, stop, lost_nodes=(), stop_warnings=[], find=SimpleNamespace(operation=dict))
    fix_results(monkeypatch, change, change=3)
    folders = []
    monkeypatch.setattr(stop, "lifecycle", SimpleNamespace(stop=lambda folder, *_: folders.append(folder.name)))

    def run(node, context=LOCAL, typed=(), data=None, blocking=False):
        contexts.update_contexts(lambda _: contexts.Contexts("site", {"site": context}))
        connected = offline_session()._replace(connection_settings=ConnectionSettings((), context=context))
        fix_results(monkeypatch, session, connected=nullcontext(connected))
        common = CommonOptions(ClusterTarget(), "60s", ChangeFlags(yes="yes" in typed))
        options = StartingOptions(common, None, frozenset(typed))
        code = stop.stop_nodes(options, [node], data and tmp_path / data, blocking=blocking)
        return "change" if code == 3 else folders.pop()

    return run


@pytest.mark.parametrize(
    ("node", "options", "place"),
    [
        ("1", {"context": MACHINES}, DEFAULT),
        ("2", {"context": MACHINES}, "change"),
        ("k1", {"context": MACHINES}, "change"),
        ("1", {"context": MACHINES, "typed": ["context"]}, "change"),
        ("2", {"context": MACHINES, "data": "given"}, "given"),
        ("1", {"context": MACHINES, "typed": ["context"], "data": "given"}, "named"),
        ("2", {}, "context"),
        ("1", {"typed": ["bootstrap"]}, "named"),
        ("1", {"context": GUARDED}, DEFAULT),
    ],
)
def test_an_id_means_a_local_node_or_a_machine(stopped, node, options, place):
    assert stopped(node, **options) == place


@pytest.mark.parametrize(("node", "typed"), [("2", []), ("1", ["context"])])
def test_the_local_nodes_of_a_guarded_context_stop_only_with_a_confirmation(stopped, node, typed):
    with pytest.raises(Declined):
        stopped(node, GUARDED, typed)
    assert stopped(node, GUARDED, [*typed, "yes"])


@pytest.mark.parametrize("data", [None, DEFAULT])
def test_the_guard_of_a_folders_cluster_applies_without_its_context(stopped, data):
    with pytest.raises(Declined):
        stopped("1", LOCAL._replace(cluster_id="c", guard="read-only"), ["yes"], data)


@pytest.mark.parametrize(("node", "options"), [("1", {"typed": ["dry_run"]}), ("k1", {"data": "given"})])
def test_a_dry_run_and_the_name_of_a_machine_do_not_stop_local_nodes(stopped, node, options):
    with pytest.raises(UsageError):
        stopped(node, **options)


def test_an_outage_needs_an_answer_or_blocking(stopped, monkeypatch):
    fix_results(monkeypatch, stop, stop_warnings=["an outage"])
    fix_results(monkeypatch, confirm, can_ask=True, agreed=False)
    with pytest.raises(Declined):
        stopped("1")
    with pytest.raises(Declined):
        stopped("1", typed=["yes"])
    assert stopped("1", blocking=True) == DEFAULT


def test_a_node_of_the_default_folder_that_has_lost_its_directory_is_stopped_there(stopped, monkeypatch):
    fix_results(monkeypatch, stop, lost_nodes=[LocalNode(2, "c", "gone", "offline", 7)])
    assert stopped("2") == DEFAULT


@pytest.mark.parametrize(
    ("target", "current", "listing"),
    [
        (ClusterTarget(), "site", MACHINES),
        (ClusterTarget(), "dev", None),
        (ClusterTarget(), None, None),
        (ClusterTarget(bootstrap="other:1"), "site", None),
        (ClusterTarget(context="site"), "dev", MACHINES),
        (ClusterTarget(bootstrap="other:1", context="site"), "dev", MACHINES),
    ],
)
def test_the_machines_are_those_of_the_context_in_use(target, current, listing):
    contexts.update_contexts(
        lambda _: contexts.Contexts(current, {"site": MACHINES, "dev": LOCAL._replace(name="dev")})
    )
    found = listing_context(target)
    assert (found and found.name) == (listing and listing.name)


def test_each_node_of_a_cluster_is_stopped_in_its_own_folder(monkeypatch):
    nodes = {node: LocalNode(node, "c", f"/{folder}/node-{node}", "") for node, folder in enumerate("aba", 1)}
    connected, stops = offline_session()._replace(connection_settings=ConnectionSettings(())), {}
    fix_results(monkeypatch, session, connected=nullcontext(connected))
    fix_results(monkeypatch, local_node, local_nodes_of=nodes)
    monkeypatch.setattr(stop, "_stop_local", lambda _, folder, node_ids, *__: stops.update({folder.name: node_ids}))
    options = StartingOptions(CommonOptions(ClusterTarget(), "60s", ChangeFlags()), None, frozenset({"bootstrap"}))
    stop.stop_nodes(options, ["1", "2", "3"], None, blocking=False)
    assert stops == {"a": [1, 3], "b": [2]}
