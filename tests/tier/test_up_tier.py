"""`logctl up --tier`."""

from __future__ import annotations

import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from support.command_runner import CommandResult, run_command
from support.node import running_node
from support.scripted_bucket import error, scripted_bucket
from support.tier import create_tiered, fill_tiered, read_values, stored_files, tier_settings

from logctl.admin.contexts.session import ClusterTarget, Session, open_session
from logctl.admin.nodes.nodes import list_nodes
from logctl.admin.nodes.shared_settings import inherited_settings, read_shared_settings
from logctl.cli.local.rehearsal import rehearsed
from logctl.local import local_nodes, start_options
from logctl.tier import names

Up = Callable[..., CommandResult]
KEYS = "-c", f"{names.S3_KEY_ID}=id", "-c", f"{names.S3_SECRET_KEY}=hunter2"


@pytest.fixture
def up(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Up]:
    monkeypatch.chdir(tmp_path)
    yield lambda *options: run_command("up", "--data", "data", "--detach", "--port", "0", *options)
    run_command("down", "--data", str(tmp_path / "data"))


@pytest.mark.parametrize(
    ("options", "code", "words"),
    [
        (["--tier", "memory://"], 2, "--tier: a memory:// remote store"),
        (["--tier", ""], 2, "is empty"),
        (["--tier", "s3://id:hunter2@bucket"], 2, "must not contain credentials"),
        (["--tier", "cold", "-c", f"{names.URL_SETTING}=file:///x"], 2, "cannot be combined with -c"),
        (["--tier", "cold", "-c", f"{names.SWITCH_SETTING}=false"], 2, "has no effect"),
        (["--tier", "data/node-1/cold"], 2, "part of a log directory"),
        (["--tier", "/dev/null/cold"], 1, "cannot create the folder"),
    ],
)
def test_an_unusable_store_is_refused_before_anything_is_written(
    up: Up, tmp_path: Path, options: list[str], code: int, words: str
) -> None:
    done = up(*options)
    assert (done.code, words in done.err, "hunter2" in done.err) == (code, True, False), done.err
    assert list(tmp_path.iterdir()) == []


def test_a_bucket_that_refuses_stops_the_first_start(up: Up, tmp_path: Path) -> None:
    with scripted_bucket(lambda request: error(403, "AccessDenied")) as bucket:
        done = up("--tier", bucket.url, *KEYS)
    assert (done.code, "refused an upload" in done.err, list(tmp_path.iterdir())) == (1, True, [])


@pytest.mark.integration
def test_the_store_is_remembered_and_guarded_and_no_later_start_depends_on_it(up: Up, tmp_path: Path) -> None:
    notes: list[str] = []

    def restart(*options: str) -> str:
        run_command("down", "--data", "data")
        command = [sys.executable, "-m", "logctl", "up", "--data", "data", "--detach", "--port", "0", *options]
        notes.append(subprocess.run(command, check=True, stderr=subprocess.PIPE, text=True).stderr)
        return local_nodes.nodes_in(tmp_path / "data")[0].addresses[0]

    quick = [f"-c{name}={text}" for name, text in tier_settings("").items() if name != names.URL_SETTING]
    restart("--tier", "unused", *quick)
    values = fill_tiered(restart("--tier", "cold"), "orders")
    assert stored_files(tmp_path / "cold", "orders")

    run_command("down", "--data", "data")
    for options in (["--tier", "moved"], ["--unset", names.URL_SETTING], ["-c", f"{names.SWITCH_SETTING}=false"]):
        done = up(*options)
        assert (done.code, "--change-tier" in done.err) == (5, True), done.err
    shutil.move("cold", "moved")
    restart("--tier", "cold")
    assert not (tmp_path / "cold").exists()
    assert ["of tiered storage does not exist" in text for text in notes] == [False, False, True]

    assert read_values(restart("--tier", "moved", "--change-tier"), "orders") == values
    assert start_options.load(tmp_path / "data").settings[names.URL_SETTING] == (tmp_path / "moved").as_uri()


@pytest.mark.integration
@pytest.mark.filterwarnings("ignore:subprocess .* is still running:ResourceWarning")
def test_a_joining_node_gets_the_store_and_a_rehearsal_gets_its_own(tmp_path: Path) -> None:
    def store_at(session: Session) -> str:
        list_nodes(session.cluster, session.deadline, brief=True)
        return inherited_settings(read_shared_settings(session.cluster, session.deadline), ())[names.URL_SETTING]

    with running_node(tmp_path, tier_settings(tmp_path / "cold")) as node:
        create_tiered(node.address, "orders")
        with open_session(ClusterTarget(node.address), 60) as real:
            assert store_at(real) == (tmp_path / "cold").as_uri()
            with rehearsed(real) as rehearsal:
                assert "/logctl-rehearsal-" in store_at(rehearsal.session)
