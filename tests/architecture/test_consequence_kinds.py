"""The table of classes has exactly the kinds that the code states, and the guard follows it for each of them."""

import ast
import re
from functools import cache
from pathlib import Path

import pytest

from logctl.admin.changes.consequence import note, warning
from logctl.admin.changes.consequence_classes import kind_rows
from logctl.admin.changes.guard import CONFIRM, NONE, TYPE_NAME, GuardInputs, GuardVerdict, decide
from logctl.admin.changes.operation import Plan, Risk, Step

ROOT = Path(__file__).parents[2]
ROWS = kind_rows()
REFUSING = frozenset(kind for kind, row in ROWS.items() if row.category.refuses)
EVERYDAY_PAGES = [ROOT / "README.md", *ROOT.glob("docs/getting-started/*.md"), *ROOT.glob("docs/guides/*.md")]


@cache
def sources():
    return {path: path.read_text(encoding="utf-8") for path in ROOT.glob("logctl/**/*.py")}


def stated_kinds():
    """Yield the first argument of each call that makes a consequence, if it is a literal or a constant."""
    constants = dict(re.findall(r'(?m)^(_?[A-Z_]+): Final = "([a-z-]+)"$', "\n".join(sources().values())))
    for text in sources().values():
        if "changes.consequence import" in text:
            constants |= dict(re.findall(r'(?m)^(_?[A-Z_]+): Final = "([a-z-]+)"$', text))
            for node in ast.walk(ast.parse(text)):
                match node:
                    case ast.Call(ast.Name("warning" | "note" | "Consequence"), [kind, _, *_]):
                        for part in [kind.body, kind.orelse] if isinstance(kind, ast.IfExp) else [kind]:
                            yield part.value if isinstance(part, ast.Constant) else constants.get(ast.unparse(part))


def test_every_kind_has_a_class():
    stated = set(stated_kinds()) - {None, ""}
    assert len(stated) > 100
    assert stated - ROWS.keys() == set()


def test_every_row_has_a_kind_that_the_code_states():
    words = set(re.findall(r'"([a-z][a-z-]*)"', "\n".join(sources().values())))
    assert ROWS.keys() - words == set()


def test_every_refusal_is_explained():
    assert [kind for kind in REFUSING if not ROWS[kind].meaning.endswith(".")] == []


@pytest.mark.parametrize("risk", Risk)
@pytest.mark.parametrize("level", [NONE, CONFIRM, TYPE_NAME])
def test_only_its_own_name_lets_a_harm_pass(level, risk):
    def verdict(consequence, allowed):
        plan = Plan("act", steps=(Step("topic.create", "act", {}, risk=risk),), consequences=(consequence,))
        return decide(plan, GuardInputs(level, "prod", True, "prod", True, allowed=frozenset(allowed))).verdict

    for kind in [*ROWS, "kind-without-a-row"]:
        refuses = kind in REFUSING or kind not in ROWS
        assert verdict(warning(kind, "harm"), REFUSING - {kind}) is (
            GuardVerdict.REFUSE if refuses else GuardVerdict.GO
        )
        assert verdict(warning(kind, "harm"), {kind}) is verdict(note(kind, "no harm"), ()) is GuardVerdict.GO


def test_a_page_allows_only_the_kinds_whose_refusal_it_has_shown():
    """The tests of the manual run these pages, so a command without --allow is not refused."""
    for page in EVERYDAY_PAGES:
        text = page.read_text(encoding="utf-8")
        for command in re.finditer(r"(?m)^ *(?:\$ )?logctl .*--allow .*", text):
            kinds = re.findall(r"--allow ([a-z-]+)", command[0])
            assert {*kinds} <= REFUSING, command[0]
            assert all(f"--allow {kind}" in text[: command.start()] for kind in kinds), f"{page.name}: {command[0]}"
