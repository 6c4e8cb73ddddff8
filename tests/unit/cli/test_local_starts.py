"""No start of local nodes skips the question about lost records, and an option names one data folder."""

from contextlib import nullcontext
from pathlib import Path

import pytest
from support.fakes.fixed_results import fix_results

from logctl.cli.local import foreground, terminal, up
from logctl.cli.node.local_logs import named_folder
from logctl.cli.shell import change, confirm
from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.local import known_folders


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
    fix_results(monkeypatch, confirm, can_ask=True, agreed=False)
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
