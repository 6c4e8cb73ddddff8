"""No start of local nodes skips the question about lost records, and an option names one data folder."""

from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.command_runner import run_command
from support.fakes.fixed_results import commands_in, fix_results

from logctl.admin.contexts import contexts
from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.protection import ReachedCluster
from logctl.cli.local import foreground, terminal, up
from logctl.cli.node import node
from logctl.cli.node.local_logs import named_folder, note_about_machines
from logctl.cli.shell import change, confirm
from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.common.node_description import LocalNode
from logctl.local import known_folders, lifecycle, local_nodes


@pytest.mark.parametrize(
    ("command", "setting", "is_quick"),
    [
        ("node start --config FILE", "num.partitions=3", True),
        ("node start --config FILE", "log.retention.ms=1", False),
        ("node start --config FILE", " log.cleanup.policy=compact", False),
        ("up --ephemeral", "num.partitions=3", True),
        ("up --ephemeral", "log.retention.bytes=1", False),
        ("up --ephemeral", "default.replication.factor=3", False),
    ],
)
def test_the_short_path_leaves_settings_with_a_warning_to_the_full_command(monkeypatch, command, setting, is_quick):
    fix_results(monkeypatch, foreground, guarded=0)
    assert foreground.quick_start([*command.split(), "-c", setting]) == (0 if is_quick else None)


@pytest.mark.parametrize("finding", ["folder_losses", "missing_cluster_warnings"])
@pytest.mark.parametrize("yes", [False, True])
def test_up_starts_nothing_after_a_declined_loss(tmp_path, monkeypatch, finding, yes):
    started = fix_results(monkeypatch, up, up_with_services=None, **{finding: ["a loss"]}).up_with_services
    fix_results(monkeypatch, confirm, can_ask=True, ask_line="n")
    with nullcontext() if yes else pytest.raises(Declined):
        up.up(data=tmp_path, yes=yes)
    assert started.called == yes


@pytest.mark.parametrize(
    ("yes", "can_ask", "is_made"), [(True, False, True), (False, True, True), (False, False, False)]
)
def test_an_offered_change_needs_yes_or_a_terminal(monkeypatch, yes, can_ask, is_made):
    fix_results(monkeypatch, confirm, can_ask=can_ask)
    fix_results(monkeypatch, change, change=0)
    assert terminal.offer_change(None, None, yes) == is_made


def test_an_offered_change_that_is_incomplete_fails(monkeypatch):
    fix_results(monkeypatch, change, change=3)
    with pytest.raises(OperationFailed):
        terminal.offer_change(None, None, True)


@pytest.mark.parametrize(("count", "data"), [(1, None), (0, None), (2, None), (1, Path("given"))])
def test_an_address_must_name_exactly_one_folder(monkeypatch, count, data):
    fix_results(monkeypatch, known_folders, folders_at=[Path("a"), Path("b")][:count])
    with nullcontext() if (count, data) == (1, None) else pytest.raises(UsageError):
        assert named_folder("127.0.0.1:1", None, data) == Path("a")


@pytest.mark.parametrize(
    ("command", "is_quick"),
    [
        ("up --ephemeral -c num.partitions=3 -c num.io.threads=2", True),
        ("up --ephemeral -c num.partitions=3 -c log.retention.ms=1", False),
        ("up --ephemeral -c num.partitions=3 -c default.replication.factor=3", False),
        ("node start --config FILE --from-env", False),
        ("node start -c num.partitions=3", False),
    ],
)
def test_one_doubtful_option_among_several_leaves_the_short_path(monkeypatch, command, is_quick):
    fix_results(monkeypatch, foreground, guarded=0)
    assert foreground.quick_start(command.split()) == (0 if is_quick else None)


@pytest.mark.parametrize(("warnings", "agreed"), [([], False), (["an outage"], True)])
def test_a_command_goes_on_without_a_warning_or_after_consent(monkeypatch, warnings, agreed):
    fix_results(monkeypatch, confirm, can_ask=True, agreed=agreed)
    terminal.confirm_outage(warnings, yes=False, blocking=False)


@pytest.mark.parametrize(
    ("guard", "yes", "name", "starts"),
    [
        ("none", False, None, False),
        ("none", True, None, True),
        ("type-name", True, None, False),
        ("type-name", False, "dev", True),
        ("read-only", True, None, False),
    ],
)
def test_a_harmful_start_without_a_terminal_needs_what_the_guard_asks_for(guard, yes, name, starts):
    contexts.update_contexts(lambda _: contexts.Contexts(None, {"dev": Context("dev", cluster_id="c", guard=guard)}))
    with nullcontext() if starts else pytest.raises(Declined):
        terminal.confirm_start("start", ["a loss"], ReachedCluster("c", ()), yes=yes, name=name)


@pytest.mark.parametrize("harm", ["_listener_warnings", "missing_cluster_warnings", "folder_losses"])
def test_up_without_a_terminal_writes_nothing_before_a_harm_is_confirmed(monkeypatch, tmp_path, harm):
    fix_results(monkeypatch, up, up_with_services=None, **{harm: ["a harm"]})
    assert run_command("up", "--data", str(tmp_path / "folder")).code == 5
    assert not (tmp_path / "folder").exists()


@pytest.fixture
def two_contexts():
    known = {"dev": Context("dev", cluster_id="c"), "site": Context("site", "k1:1", nodes={"k1": {"node_id": 1}})}
    contexts.update_contexts(lambda _: contexts.Contexts("site", known))


@pytest.mark.usefixtures("two_contexts")
def test_a_context_names_the_folder_of_its_local_nodes(monkeypatch):
    fix_results(monkeypatch, known_folders, nodes_of_cluster={1: LocalNode(1, "c", "/dev/node-1", "stopped")})
    assert (named_folder(None, "dev", None), named_folder(None, None, Path("given"))) == (Path("/dev"), Path("given"))


@pytest.mark.usefixtures("two_contexts")
@pytest.mark.parametrize(("name", "command"), [("dev", "node list"), ("site", "node list -C site")])
def test_only_a_context_with_machines_is_referred_to_their_commands(monkeypatch, name, command):
    fix_results(monkeypatch, known_folders, nodes_of_cluster={})
    with pytest.raises(UsageError) as refused:
        named_folder(None, name, None)
    assert commands_in(refused.value.hint)[0] == command
    assert note_about_machines()
    monkeypatch.setenv("LOGCTL_CONTEXT", name)
    assert bool(note_about_machines()) == (name == "site")


@pytest.mark.parametrize(
    ("data", "default_runs", "is_named"), [(None, False, True), (None, True, False), ("given", False, False)]
)
def test_down_names_other_running_folders_only_if_it_had_nothing_to_stop(
    tmp_path, monkeypatch, capsys, data, default_runs, is_named
):
    stopped, running = LocalNode(1, "c", "", "stopped"), LocalNode(2, "c", "", "running", 7)
    nodes = {Path("/busy"): [stopped, running], Path("/idle"): [stopped]}
    fix_results(monkeypatch, local_nodes, data_home=tmp_path / "default", running_in=[running] * default_runs)
    fix_results(monkeypatch, known_folders, candidates=list(nodes))
    monkeypatch.setattr(known_folders, "nodes_of", nodes.get)
    fix_results(monkeypatch, up, stop_services_of=None)
    folders = []
    monkeypatch.setattr(lifecycle, "stop", lambda folder, *_: folders.append(folder))
    up.down(data=data and tmp_path / "sub/.." / data)
    assert folders == [tmp_path / (data or "default")]
    assert commands_in(capsys.readouterr().err) == ["down --data /busy"] * is_named


@pytest.mark.parametrize(
    ("source", "typed", "is_refused"),
    [("--config", "yes", False), ("--config", "dry_run", True), ("--from-env", "yes", True)],
)
def test_a_node_in_the_foreground_refuses_the_options_of_a_change(source, typed, is_refused):
    with pytest.raises(UsageError) if is_refused else nullcontext():
        node._refuse_options_of_node_ids(SimpleNamespace(typed={typed}), source, False, None)


@pytest.mark.parametrize(("source", "is_started"), [("--config", False), ("--from-env", True)])
def test_a_node_with_a_config_file_does_not_start_after_a_declined_loss(tmp_path, monkeypatch, source, is_started):
    (file := tmp_path / "server.properties").touch()
    run = fix_results(monkeypatch, node, config_losses=["a loss"], _run_in_foreground=None)._run_in_foreground
    fix_results(monkeypatch, confirm, can_ask=True, agreed=False)
    done = run_command("node", "start", source, *[str(file)] * (source == "--config"), "-c", "log.retention.ms=1")
    assert (run.called, done.code == 0) == (is_started, is_started)
