"""Every command that talks to a cluster is used by a test of tests/interop/behaviour, or is excused with its reason."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.manual import blocks

from logctl.admin.command_nesting import nested
from tools.cli_page import commands

BEHAVIOUR_TESTS = Path(__file__).parents[1] / "interop" / "behaviour"
OF_THIS_MACHINE = "it is about nodes and files of this machine: "
EXCUSED = {
    "up": OF_THIS_MACHINE + "tests/integration/cli/test_up.py, test_up_apache.py",
    "down": OF_THIS_MACHINE + "tests/integration/cli/test_up.py",
    "node start": OF_THIS_MACHINE + "tests/integration/cli/test_node.py",
    "node restart": OF_THIS_MACHINE + "tests/integration/admin/playbooks/test_three_nodes.py",
    "node switch-engine": OF_THIS_MACHINE + "tests/interop/engine/cluster/test_engine_switch.py",
    **dict.fromkeys(
        ("node upgrade", "node diff", "node renew-certificates"), "it is about machines: tests/integration/admin/remote"
    ),
    "node secure": OF_THIS_MACHINE + "tests/integration/admin/playbooks/test_securing.py",
    "node stop": OF_THIS_MACHINE + "tests/interop/cli/test_up_apache.py, test_up_several.py",
    "node join": OF_THIS_MACHINE + "tests/integration/cli/test_node_joining.py",
    "node format": OF_THIS_MACHINE + "tests/integration/cli/test_node.py",
    "cluster quorum-recover": OF_THIS_MACHINE + "tests/unit/local/test_quorum_recovery.py",
    "node status": OF_THIS_MACHINE + "tests/integration/cli/test_node.py",
    **dict.fromkeys(
        ("node ssh-check", "node exec", "node logs", "node install"),
        "it is about machines: tests/integration/admin/remote",
    ),
    **dict.fromkeys(
        ("service list", "service logs", "service start", "service restart", "service stop"),
        OF_THIS_MACHINE + "tests/integration/services",
    ),
    **dict.fromkeys(
        [f"service connect {verb}" for verb in ("run", "plugin install", "plugin list", "plugin remove")],
        OF_THIS_MACHINE + "tests/integration/services",
    ),
    **dict.fromkeys(("sql run", "service flink run"), OF_THIS_MACHINE + "tests/integration/services/sql"),
    "metrics setup": OF_THIS_MACHINE + "tests/interop/admin/monitoring",
    "metrics run": OF_THIS_MACHINE + "tests/integration/services/exporter/test_exporter.py",
    "service registry run": OF_THIS_MACHINE + "tests/integration/services/registry",
    "engine install": OF_THIS_MACHINE + "tests/integration/cli/test_engine.py",
    "engine list": OF_THIS_MACHINE + "tests/integration/cli/test_engine.py",
    **dict.fromkeys(
        [
            f"playbook {verb}"
            for verb in ("list", "show", "lint", "plan", "run", "resume", "rollback", "rehearse", "history")
        ],
        "its steps are the changes that the behaviour tests cover: tests/integration/admin/playbooks",
    ),
    **dict.fromkeys(
        ("token create", "token renew", "token expire", "token list"),
        "it needs a login: tests/interop/logins/test_tokens.py",
    ),
    **dict.fromkeys(
        (
            *(
                f"reassign {verb}"
                for verb in ("plan", "show", "execute", "status", "verify", "cancel", "rollback", "list")
            ),
            *(f"reassign throttle {verb}" for verb in ("show", "set", "clear")),
            *("partition transfer-leader", "node undrain"),
        ),
        "it needs clusters of its own: tests/interop/engine/cluster/test_moving_data.py",
    ),
    **dict.fromkeys(
        [one.path.removeprefix("logctl ") for one in commands() if one.path.startswith("logctl schema ")],
        "it talks to a schema registry: tests/unit/services/registry/admin",
    ),
    **dict.fromkeys(
        [one.path.removeprefix("logctl ") for one in commands() if one.path.startswith("logctl connector ")],
        "it talks to a Connect worker: tests/interop/services/connect",
    ),
    "logdir move": "it needs a node with two directories: tests/interop/clients/test_log_dirs.py",
    "tls init": OF_THIS_MACHINE + "tests/unit/cli/test_tls.py",
    "tls list": OF_THIS_MACHINE + "tests/unit/cli/test_tls.py",
    "apache link": OF_THIS_MACHINE + "tests/integration/cli/test_apache_scripts.py",
    **dict.fromkeys(("context set", "context unset"), OF_THIS_MACHINE + "tests/unit/cli/test_context_edits.py"),
    "dash": "it needs a terminal: tests/integration/tui",
    "dash observe": "it writes a file: tests/integration/cli/test_observe.py",
    **dict.fromkeys(
        ("context list", "context show", "context use", "context remove"),
        OF_THIS_MACHINE + "tests/unit/cli/test_context.py",
    ),
}
TALKING = [path for one in commands() if (path := one.path.removeprefix("logctl ")) not in EXCUSED]


def words_in(node: ast.AST) -> Iterator[list[str]]:
    """The literal words of every call, tuple and list of a file, up to the first that is none."""
    for one in ast.walk(node):
        given = one.args if isinstance(one, ast.Call) else getattr(one, "elts", [])
        words = []
        for argument in given:
            if not (isinstance(argument, ast.Constant) and isinstance(argument.value, str)):
                break
            words.append(argument.value)
        yield words


@pytest.fixture(scope="module")
def used() -> set[str]:
    """The first words of everything that the behaviour tests say to logctl."""
    found = set()
    for path in BEHAVIOUR_TESTS.glob("test_*.py"):
        for words in words_in(ast.parse(path.read_text(encoding="utf-8"))):
            found |= {" ".join(nested(words[:count])) for count in (1, 2, 3)}
    pages = ("getting-started/install.md", "getting-started/tutorial.md")  # test_tutorial.py follows them
    scripts = [block.text for page in pages for block in blocks(page) if block.language == "sh"]
    for line in "".join(scripts).splitlines():
        words = line.partition("logctl ")[2].split()
        found |= {" ".join(words[:count]) for count in (1, 2, 3)}
    return found


def test_every_command_has_a_behaviour_test(used: set[str]) -> None:
    assert [command for command in TALKING if command not in used] == []


def test_nothing_is_excused_that_is_no_command() -> None:
    assert {f"logctl {command}" for command in EXCUSED} <= {one.path for one in commands()}
