"""A program that follows the manual keeps working: each name in `surface.txt` works, or is listed in BREAKS."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

import pytest
from released import recorded_surface
from released.surface import Surface, surface
from released.surface_losses import losses
from support.manual import ROOT

from logctl.cli.known_words import KNOWN_WORDS, Advice


class Break(NamedTuple):
    """An intended break.

    `names`: the names as the failure of the first test prints them, where `*` stands for any text. `gain`: what users
    get in return. `step`: a sentence that also stands under the newest "Upgrade steps" in the changelog."""

    names: tuple[str, ...]
    gain: str
    step: str


BREAKS: Final[list[Break]] = [
    Break(
        names=("python kafka.backup.create(): fail_on_gaps",),
        gain="A backup with a gap no longer passes for complete.",
        step="`backup create` exits with 4 after a gap",
    ),
    Break(
        names=("python kafka.node.install(): secure",),
        gain="No new cluster is open to the network unasked.",
        step="Add `--insecure` to a `node install` of a new cluster",
    ),
    Break(
        names=("python kafka.schema.check(): strict", "python kafka.schema.register(): strict"),
        gain="No new schema changes what stored values mean unasked.",
        step="Add `--no-strict` for the former behaviour",
    ),
    Break(
        names=("command partition moves", "csv partition moves", "json partition moves *"),
        gain="One command shows the moves, together with their reassignments and throttles.",
        step="Replace `partition moves` with `reassign status`",
    ),
    Break(
        names=("command record consume: --isolation*",),
        gain="No read shows aborted records, which the load of an export would commit.",
        step="`record consume` reads committed records",
    ),
    Break(
        names=("python kafka.record.copy(): skip_copied", "python kafka.record.copy(): skip_superseded"),
        gain="A repeated copy or redrive sends no record twice.",
        step="`record copy` leaves out what earlier copies have sent",
    ),
]


@pytest.fixture(scope="module")
def today() -> Surface:
    return surface()


@pytest.fixture(scope="module")
def lost(today: Surface) -> dict[str, str]:
    return losses(recorded_surface.read(), today)


def matches(pattern: str, name: str) -> bool:
    return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), name) is not None


def test_every_name_of_the_manual_works_or_is_a_listed_break(lost: dict[str, str]) -> None:
    patterns = [pattern for one in BREAKS for pattern in one.names]
    unlisted = [f'"{name}",  # {how}' for name, how in lost.items() if not any(matches(one, name) for one in patterns)]
    if unlisted:
        pytest.fail("\n".join(["Restore these names, or list them in BREAKS:", *unlisted]), pytrace=False)


def test_every_listed_break_is_broken(lost: dict[str, str]) -> None:
    patterns = [pattern for one in BREAKS for pattern in one.names]
    assert [pattern for pattern in patterns if not any(matches(pattern, name) for name in lost)] == []


def test_every_listed_break_has_its_gain_and_its_step_in_the_changelog() -> None:
    changelog = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
    steps = " ".join(re.findall(r"(?ms)^### Upgrade steps$(.*?)^###? ", changelog)[0].split())
    assert [one for one in BREAKS if not all(one) or " ".join(one.step.split()) not in steps] == []


@pytest.mark.parametrize(
    ("subject", "name", "before", "now", "is_lost"),
    [
        ("command topic list", "--gone", [], None, True),
        ("command topic list", "--for", ["=10s"], ["=20s"], True),
        ("command topic list", "--for", [], ["required"], True),
        ("command topic list", "--for", None, ["required"], True),
        ("command topic list", "--for", [], ['"day"'], True),
        ("command topic list", "--for", [], ["flag"], True),
        ("command topic list", "--for", ["required", '"day"'], ["several"], False),
        ("json topic list .", "size", ["int"], None, True),
        ("json topic list .", "size", ["int"], ["int", "null"], True),
        ("json topic list .", "size", ["int", "null"], ["int"], False),
        ("json topic list .", "state", ['"up"', '"down"'], ['"up"'], True),
        ("json topic list .", "state", ['"up"'], ['"up"', '"down"'], False),
        ("change topic create .", "partitions", ["int", "str"], ["int"], True),
        ("csv topic list", "name", ["1"], ["2"], True),
        ("python connect()", "context", ["=None"], ["2", "=None"], False),
    ],
)
def test_only_a_change_for_the_worse_is_a_loss(subject, name, before, now, is_lost) -> None:
    recorded, changed = ({subject: {} if traits is None else {name: traits}} for traits in (before, now))
    assert list(losses(recorded, changed)) == [f"{subject}: {name}"] * is_lost


def test_a_known_word_works_and_a_hint_does_not(today: Surface, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(KNOWN_WORDS, ("topic", "enumerate"), "topic list")
    monkeypatch.setitem(KNOWN_WORDS, ("topic", "enumerate", "--unused"), "--idle")
    monkeypatch.setitem(KNOWN_WORDS, ("topic", "count"), Advice("use `logctl topic list`"))
    recorded = {
        "command topic enumerate": {"#1": [], "--unused": [], "--usage": ["flag"], "--gone": []},
        "json topic enumerate .": {"topics": ["array"], "gone": ["int"]},
        "command topic count": {},
        "spelling topic": {"topic enumerate": [], "topic count": []},
    }
    assert set(losses(recorded, today)) == {
        "command topic enumerate: --gone",
        "json topic enumerate .: gone",
        "command topic count",
        "spelling topic: topic count",
    }


def test_a_change_that_playbooks_can_still_name_works_without_its_schema() -> None:
    recorded = {"change topic create .": {"partitions": ["int"], "gone": ["int"]}, "change topic count .": {}}
    assert set(losses(recorded, {})) == {"change topic create .: gone", "change topic count ."}
