"""The map of the packages, from the first sentence of each package's docstring."""

from __future__ import annotations

import ast
import re
from pathlib import Path

PACKAGE = Path(__file__).parents[2] / "logctl"


def folders() -> str:
    found = sorted(path.parent.relative_to(PACKAGE) for path in PACKAGE.glob("*/**/__init__.py"))
    rows = [f"| `{folder.as_posix()}/` | {_summary(folder)} |\n" for folder in found]
    return "| Folder | Content |\n| --- | --- |\n" + "".join(rows)


def _summary(folder: Path) -> str:
    docstring = ast.get_docstring(ast.parse((PACKAGE / folder / "__init__.py").read_text(encoding="utf-8")))
    assert docstring, f"logctl/{folder}/__init__.py needs a docstring"
    return re.split(r"(?<=\.) ", " ".join(docstring.split()))[0]
