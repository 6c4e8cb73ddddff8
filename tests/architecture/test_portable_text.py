"""Text does not depend on the system: files name their encoding, and suggested commands suit the operator's shell."""

import ast

import pytest
from support.syntax_trees import IN_ONE_WORKER, nodes_of

pytestmark = [pytest.mark.slow, IN_ONE_WORKER]

POSIX_ONLY = ("logctl/local/", "logctl/sandbox/", "logctl/cli/apache/link.py")
WRITES_FOR_SH = ("logctl/common/system/", "logctl/admin/remote/")
WRITES_FOR_SH += tuple(f"logctl/admin/contexts/{name}.py" for name in ("askpass", "openssh_login"))


def uses_locale(path, call):
    keywords = {keyword.arg: keyword.value for keyword in call.keywords}
    if "encoding" in keywords:
        return False
    match call.func, [*call.args, *filter(None, [keywords.get("mode")])]:
        case (ast.Attribute(attr="read_text"), []) | (ast.Attribute(attr="write_text"), [_]):
            return ast.unparse(call.func.value) != "formatter"  # Click's help
        case ((ast.Name("open") | ast.Attribute(attr="fdopen")), [_, *mode]):
            return not mode or "b" not in ast.unparse(mode[0])
        case (ast.Attribute(attr="open"), [ast.Constant(str(mode))]):
            return set(mode) <= set("rwxat+") and ast.unparse(call.func.value) != "tarfile"
        case (ast.Attribute(value=ast.Name("subprocess")), _):
            return "text" in keywords and not path.startswith(POSIX_ONLY)
    return False


def test_text_files_name_their_encoding():
    assert [f"{path}:{call.lineno}" for path, call in nodes_of(ast.Call) if uses_locale(path, call)] == []


def test_suggested_commands_are_built_with_shell_words():
    users = {path for path, node in nodes_of(ast.ImportFrom) if node.module == "shlex"} | {
        path
        for path, node in nodes_of(ast.Attribute)
        if node.attr in ("quote", "join") and getattr(node.value, "id", "") == "shlex"
    }
    assert {
        path for path in users if not path.startswith(POSIX_ONLY + WRITES_FOR_SH) and "/server/" not in path
    } == set()
