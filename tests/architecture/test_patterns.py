"""Only `common/patterns.py` matches shell patterns, so that every command reads and checks them alike."""

import ast

import pytest
from support.syntax_trees import IN_ONE_WORKER, nodes_of

pytestmark = [pytest.mark.slow, IN_ONE_WORKER]

OWNERS = {"logctl/common/patterns.py", "logctl/common/regex_spelling.py"}
OF_FILE_NAMES = {
    "logctl/admin/remote/scripts/builds.py",
    "logctl/admin/remote/scripts/survey.py",
}


def test_no_other_module_imports_a_matcher():
    imported = {(path, alias.name) for path, node in nodes_of(ast.Import) for alias in node.names}
    imported |= {(path, node.module) for path, node in nodes_of(ast.ImportFrom)}
    assert {path for path, module in imported if module == "fnmatch"} <= OWNERS
    assert {path for path, module in imported if module == "glob"} <= OF_FILE_NAMES


def test_no_other_module_looks_for_wildcards_or_translates_them():
    paths = {path for path, node in nodes_of(ast.Constant) if node.value in ("*?[", "[*?[]")}
    paths |= {
        path
        for path, call in nodes_of(ast.Call)
        if isinstance(call.func, ast.Attribute) and call.func.attr == "replace"
        if [getattr(argument, "value", None) for argument in call.args] in (["*", ".*"], [r"\*", ".*"])
    }
    assert paths <= OWNERS
