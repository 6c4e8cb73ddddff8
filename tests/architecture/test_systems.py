"""What differs between operating systems stands in `logctl/common/system/`, as far as administration reaches it.

`mypy --platform win32` finds the names that Windows lacks. These tests find the calls that exist there and behave
differently, and the imports that fail there.
"""

import ast
import re

import pytest
from support.syntax_trees import IN_ONE_WORKER, nodes_of, syntax_trees

pytestmark = [pytest.mark.slow, IN_ONE_WORKER]

SYSTEM = "logctl/common/system/"
POSIX_ONLY = re.compile(
    r"logctl/(engine/|local/|sandbox/|services/(runtime|\w+/server)/"
    r"|admin/remote/scripts/|admin/nodes/local_join|tui/terminal/asking_driver)"
)
POSIX_MODULES = {"fcntl", "grp", "pty", "pwd", "resource", "termios", "tty"}
REPLACEMENTS = {
    "sys.platform": "a function of the package",
    "os.name": "a function of the package",
    "os.open": "files.open_descriptor",
    "os.fsync": "fsync.fsync",
    "os.kill": "locks.is_locked, to see whether a process lives",
    "select.select": "sockets.is_readable or processes.readable_pipes",
    "tempfile.NamedTemporaryFile": "a file in a TemporaryDirectory",
}
EXCEPTIONS = {("logctl/cli/shell/streams.py", "os.open"): "opens only the null device"}


def is_portable(path):
    return not path.startswith(SYSTEM) and not POSIX_ONLY.match(path)


def module_of(path):
    return path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")


def unconditional_imports(tree):
    for node in tree.body:
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield from (node.module, *(f"{node.module}.{alias.name}" for alias in node.names))


def test_calls_that_differ_on_windows_stay_in_the_system_package():
    found = [
        f"{path}:{node.lineno}: in place of {name}, use {REPLACEMENTS[name]}"
        for path, node in nodes_of(ast.Attribute)
        if isinstance(node.value, ast.Name) and (name := f"{node.value.id}.{node.attr}") in REPLACEMENTS
        if is_portable(path) and (path, name) not in EXCEPTIONS
    ]
    assert found == []


def test_the_administration_suite_imports_no_posix_module_even_indirectly():
    imports = {module_of(path): set(unconditional_imports(tree)) for path, tree in syntax_trees().items()}
    failing = set(POSIX_MODULES)
    while more := {module for module, names in imports.items() if names & failing} - failing:
        failing |= more
    portable = {module_of(path) for path in syntax_trees() if is_portable(path)}
    assert {module: imports[module] & failing for module in portable & failing} == {}
