"""The build for a rollback, and what an executable says of its build."""

from __future__ import annotations

import random
from pathlib import Path

import pytest

from logctl.admin.remote.build_history import BuildHistory, previous_build
from logctl.admin.remote.executable import build_from
from logctl.common.errors import Declined
from logctl.engine.controller import versions


def site_of(*lives: str) -> dict[str, BuildHistory]:
    """Each letter is a build that the machine got, the first by its installation."""
    site = {}
    for number, life in enumerate(lives):
        history = BuildHistory.of((), life[0])
        for digest in life[1:]:
            history = history.changed_to(digest)
        site[f"k{number}"] = history
    return site


@pytest.mark.parametrize(
    "lives",
    [
        pytest.param(("zab", "zab", "zab"), id="finished"),
        pytest.param(("zab", "za", "za"), id="half-finished"),
        pytest.param(("zab", "zaba", "zaba"), id="undone but for the canary"),
        pytest.param(("zaba", "za", "za"), id="canary put back"),
        pytest.param(("zabc", "zac", "zac"), id="two canaries"),
        pytest.param(("ab", "ab", "b"), id="machine added after the upgrade"),
        pytest.param(("zab", "a"), id="machine added before the upgrade"),
    ],
)
def test_the_previous_build_is_the_last_that_all_machines_had(lives: tuple[str, ...]) -> None:
    assert previous_build(site_of(*lives)) == "a"


@pytest.mark.parametrize("lives", [("a", "a"), ("za", "za", "b"), ("ac", "bc")])
def test_no_previous_build_is_guessed(lives: tuple[str, ...]) -> None:
    with pytest.raises(Declined):
        previous_build(site_of(*lives))


def test_a_rollback_keeps_its_target_when_it_is_interrupted_or_repeated() -> None:
    chance = random.Random(1)
    for _ in range(2000):
        lives = ["a"] * 3
        for digest in "bcd"[: chance.randint(1, 3)]:
            for number in chance.sample(range(3), chance.randint(1, 3)):
                lives[number] += digest
        site = site_of(*lives, *chance.choice([(), (lives[0][-1],)]))
        target = previous_build(site)
        for name in chance.sample(sorted(site), len(site)):
            assert target <= site[name].installed, lives
            site[name] = site[name].changed_to(target, is_rollback=True)
            assert previous_build(site) == target, lives


def test_the_feature_levels_of_this_build_can_be_read_from_its_source() -> None:
    files = {"site-packages/logctl/engine/controller/versions.py": Path(versions.__file__).read_text()}
    limits = {name: highest for name, (_, highest) in versions.SUPPORTED_FEATURES.items()}
    assert dict(build_from("12ab", files).feature_limits) == limits


def test_a_build_is_named_as_far_as_its_file_says() -> None:
    files = {"site-packages/logctl/__init__.py": '__version__ = "0.1.0"'}
    assert str(build_from("12ab", {"site-packages/logctl/__init__.py": "(("})) == "logctl [12ab]"
    assert str(build_from("12ab", files)) == "logctl 0.1.0 [12ab]"
    assert "0.1.0 (cccccccc, modified)" in str(
        build_from("12ab", files | {"site-packages/logctl/COMMIT": "c" * 40 + " modified\n"})
    )
