"""The builds to which `node install` upgrades an installed node."""

from __future__ import annotations

import pytest

from logctl.admin.remote.build_history import BuildHistory
from logctl.admin.remote.executable import ExecutableBuild
from logctl.admin.remote.executable_choice import reason_to_keep
from logctl.admin.remote.machine_builds import MachineBuilds
from logctl.common.build import Build


@pytest.mark.parametrize(
    ("digest", "version", "is_upgrade"),
    [
        ("new", "0.10.0", True),
        ("new", "0.4.0", True),
        ("new", None, True),
        ("new", "0.1.0", False),
        ("replaced", "0.4.0", False),
        ("rolled-back", "0.5.0", False),
    ],
)
def test_a_build_is_an_upgrade_unless_it_is_older_or_was_left(
    digest: str, version: str | None, is_upgrade: bool
) -> None:
    installed = ExecutableBuild("installed", Build("0.4.0"))
    history = BuildHistory(("replaced", "installed", "rolled-back"), "installed")
    machine = MachineBuilds({"installed": installed}, history, installed, [])
    given = ExecutableBuild(digest, Build(version) if version else None)
    assert (reason_to_keep(machine, given) is None) == is_upgrade
