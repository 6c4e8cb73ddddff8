"""Everything that a release offered to programs still exists. `make.py` writes the `surface.json` of a release."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import pytest

HERE: Final = Path(__file__).parent
RELEASES: Final = {path.parent.name: json.loads(path.read_bytes()) for path in sorted(HERE.glob("*/surface.json"))}
pytestmark = [pytest.mark.integration, pytest.mark.xdist_group("released-surface")]

ON_PURPOSE: Final = {
    "record offsets: --time: default": "max-timestamp as before; latest on a cluster that refuses max-timestamp",
    "user create: --mechanism: default": "the enabled SCRAM mechanisms; SCRAM-SHA-256 as before where none is",
    "user alter: --mechanism: default": "every mechanism that the user has, so that the old password stops working",
    "node install: --run-as: default": "an installed node keeps its user; a new node runs as logctl, as before",
    "playbook_facts: cluster: moving": "null in place of a wrong 0 where the cluster does not report reassignments",
    "playbook_facts: topics: size_bytes": "null in place of a wrong 0 where no broker reports sizes",
    "group lag: --patience: default": "30 s as before while the consumer reads its other partitions; else longer",
    "sql run: --idle-after: default": "3 s as before; longer only where that delays no result and keeps more records",
    "playbook_facts: causes: kind": "more kinds of causes; the released kinds keep their meaning",
    "playbook_facts: known_causes: kind": "a further kind, which only --max-silence of cluster health produces",
    "--log-format: default": "a folder remembers the format that its nodes were started with; text where it has none",
    "--pattern: default": "literal as before, but a name such as ord* is refused unless --pattern says what it means",
    "plan_resources was there with 'hidden-topics'": "only planners read this kind, and no stored plan names it",
    "--resource-pattern-type: default": "another spelling of --pattern",
    "group history: --max-bytes: default": "a higher limit, which only fills gaps",
    "api: group.history was there with \"max_bytes='12MiB', named\"": "the default of group history --max-bytes",
    "api: txn.abort was there with 'partition, named'": "optional now, because the topic can name the partition",
    **{
        f"{flag}: several": "took several values only to refuse different ones; the parser now judges every repeat"
        for flag in (
            "--application-id", "--client-id", "--controller-directory-id", "--reassignment-json-file",
            "--release-version", "--resource-pattern-type", "add-partitions: --topic", "txn abort: --topic",
            "terminate: --transactional-id",
        )
    },
}  # fmt: skip
"""What differs, and why nobody is worse off. An entry that nothing needs any more fails the last test."""


@pytest.fixture(scope="module")
def today() -> Any:
    """Read in a process of its own: it imports every module of the shell."""
    env = {name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")}
    done = subprocess.run([sys.executable, HERE / "surface.py"], capture_output=True, text=True, env=env, check=False)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


@pytest.fixture(params=RELEASES)
def released(request: pytest.FixtureRequest) -> Any:
    return RELEASES[request.param]


def test_nothing_that_was_released_is_missing(released: Any, today: Any) -> None:
    sections = {name: section for name, section in released.items() if name not in ("json", "csv")}
    assert not [difference for difference in _lost(sections, today) if not _reason(difference)]


def test_no_command_asks_for_more_than_it_did(released: Any, today: Any) -> None:
    """Nothing is required, has to be one of a few words, or takes no value any more, where that was not so."""
    wrong = []
    for command, parameters in today["commands"].items():
        before = released["commands"].get(command, parameters)
        for name, facts in parameters.items():
            stricter = ("required",) if name not in before else ("required", "choices", "flag")
            wrong += [
                f"{command} {name}: {one}" for one in stricter if one in facts and one not in before.get(name, {})
            ]
    assert not wrong


def test_each_field_of_json_is_there_and_of_the_types_it_was(released: Any, today: Any) -> None:
    wrong = []
    for command, fields in released["json"].items():
        for field, types in fields.items():
            now = today["json"].get(command, {}).get(field, [])
            if not now or any(one not in types and not one.startswith('"') for one in now):
                wrong.append(f"{command}: {field}: was {types}, is {now or 'missing'}")
            elif lost := [one for one in types if one.startswith('"') and one not in now]:
                wrong.append(f"{command}: {field}: is never {' or '.join(lost)} any more")
    assert not wrong


def test_columns_of_csv_keep_their_places(released: Any, today: Any) -> None:
    """New ones come after them."""
    now = {command: today["csv"].get(command, [])[: len(titles)] for command, titles in released["csv"].items()}
    assert now == released["csv"]


def test_every_difference_that_is_excused_is_one(today: Any) -> None:
    found = {_reason(one) for released in RELEASES.values() for one in _lost(released, today)}
    assert set(ON_PURPOSE.values()) <= found


def _reason(difference: str) -> str | None:
    path = difference.partition(" was ")[0]
    return next((reason for end, reason in ON_PURPOSE.items() if path.endswith(end) or difference == end), None)


def _lost(released: Any, today: Any, path: str = "") -> Iterator[str]:
    """Names and entries that are missing, and values that are others."""
    if isinstance(released, dict):
        for name, value in released.items():
            below = f"{path}: {name}" if path else name
            if name in today:
                yield from _lost(value, today[name], below)
            else:
                yield f"{below} was {value!r} and is missing"
    elif isinstance(released, list):
        if path.startswith("api: "):  # a positional parameter may become optional
            today = [*today, *(parameter.partition("=")[0] for parameter in today if not parameter.endswith(", named"))]
        yield from (f"{path} was there with {one!r}" for one in released if one not in today)
    elif released != today:
        yield f"{path} was {released!r} and is {today!r}"
