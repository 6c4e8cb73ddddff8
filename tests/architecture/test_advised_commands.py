"""Every advised command is a `Command`, parses, and reaches the cluster that it was advised for."""

import ast
import re
import shlex
from contextvars import copy_context
from functools import cache
from pathlib import Path

import pytest
from support.command_parser import UNKNOWN, command_of, suggestion_fault, takes_cluster

from logctl.admin.command_nesting import nested
from logctl.admin.contexts.service_kinds import KINDS
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.playbooks.messages import with_commands
from logctl.client.connection.turns import run_in_turns
from logctl.common.advice import Command, advising, selected_cluster

PACKAGE = Path(__file__).parents[2] / "logctl"
WITHOUT_SELECTED_CLUSTER = re.compile(
    r"(engine|local|sandbox|security|streams|tier|embedded|services/\w+/server|admin/nodes/local_start|cli/known_words)\b"
)
"""Servers write into logs, local nodes give their addresses themselves, and a mistyped line has no parsed flags."""
PROD = ClusterTarget("prod:9092", "prod", "admin.properties", ["client.id=a"], dict.fromkeys(KINDS, "http://prod"))


def text_of(node):
    """Return a string of the source, with UNKNOWN for each computed part."""
    if isinstance(node, ast.JoinedStr | ast.TemplateStr):
        return "".join(map(text_of, node.values))
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else UNKNOWN


def is_help(node):
    """Return whether the node is a docstring, the description of a field, or the help of an option."""
    match node:
        case ast.Expr(ast.Constant()) | ast.Subscript(ast.Name("Annotated")) | ast.keyword("help" | "epilog"):
            return True
    return False


def walk(node, is_in_function=False):
    """Yield the strings and the calls of `Command`, each with whether it is evaluated in a function."""
    match node:
        case ast.JoinedStr() | ast.Constant(str()) | ast.Call(ast.Name("Command")):
            yield node, is_in_function
    is_in_function |= isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda)
    for child in ast.iter_child_nodes(node):
        is_part = isinstance(node, ast.JoinedStr | ast.TemplateStr) and isinstance(child, ast.Constant)
        if not (is_part or is_help(child)):
            yield from walk(child, is_in_function)


@cache
def sources():
    return {path.relative_to(PACKAGE).as_posix(): path.read_text(encoding="utf-8") for path in PACKAGE.rglob("*.py")}


@cache
def findings():
    return [
        (f"{name}:{node.lineno}", node, is_in_function)
        for name, source in sorted(sources().items())
        if re.search(r"logctl [a-z]|\bCommand\(", source)
        for node, is_in_function in walk(ast.parse(source))
    ]


def fault_of(template):
    """Return why the command of a template, with all flags of a cluster, would not parse or would miss the cluster."""
    if isinstance(template, ast.JoinedStr):
        return "a value in an f-string is split and read as shell syntax: use a t-string"
    words = shlex.split(text_of(template).replace("...", UNKNOWN))
    if hasattr(command_of(words)[0], "commands") and UNKNOWN in "".join(words[:3]):
        return None
    words = [word for word in words if not word.startswith(f"--{UNKNOWN}")]  # its value stays, as an argument
    with advising(PROD):
        reaching = shlex.split(Command(shlex.join(words)).line)[1:]
    command, rest = command_of(reaching)
    if fault := suggestion_fault(reaching):
        return fault
    if not takes_cluster(words):
        return None if reaching == words else "has flags that mean something else"
    given, _, _ = command.make_parser(command.context_class(command, **command.context_settings)).parse_args(rest)
    values = {flag: given.get(option.name) for option in command.params for flag in option.opts}
    is_reached = values["-C"] == "prod" and values.get("-b", "prod:9092") == "prod:9092"
    return None if is_reached else "misses the cluster"


def test_every_command_parses_with_the_flags_of_its_cluster():
    calls = [(place, node.args[0]) for place, node, _ in findings() if isinstance(node, ast.Call)]
    assert len(calls) > 500
    assert [f"{place}: {fault}" for place, template in calls if (fault := fault_of(template))] == []


def test_no_command_is_rendered_before_a_cluster_is_selected():
    constants = [(place, node) for place, node, is_in_function in findings() if not is_in_function]
    rendered = [
        place for place, node in constants if isinstance(node, ast.JoinedStr) and "Command(" in ast.unparse(node)
    ]
    assert rendered == []


def test_no_command_for_a_cluster_is_plain_text():
    """A message that only names a command leaves out `logctl`. The journal gets a command's name without arguments, and
    the rules of Prometheus get each cluster's flags in place of CLUSTER."""
    plain = [
        f"{place}: {found[0]}"
        for place, node, _ in findings()
        if not (isinstance(node, ast.Call) or WITHOUT_SELECTED_CLUSTER.match(place))
        for found in re.finditer(r"logctl ([a-z][^`]*)", text_of(node))
        if takes_cluster(words := found[1].split()) and not {"CLUSTER", "--help"}.intersection(words)
        if words[:3] != ["node", "start", "--config"]  # that form starts a node, and takes no cluster
        if found[0] != text_of(node) or command_of(words)[1]
    ]
    assert plain == []


def test_every_command_takes_the_flags_that_it_would_be_advised_with():
    def commands(words):
        children = getattr(command_of(words)[0], "commands", None)
        shown = [name for name, child in (children or {}).items() if not child.hidden]
        return [words] if children is None else [found for name in shown for found in commands([*words, name])]

    advisable = [nested(words) for words in commands([])]
    assert len(advisable) > 200
    assert [words for words in advisable if fault_of(ast.Constant(" ".join(words)))] == []


def test_every_resource_is_shown_by_a_command_for_its_cluster():
    shown_by = re.findall(r'shown_by="([^"]+)"', "".join(sources().values()))
    assert len(shown_by) > 30
    assert [line for line in shown_by if not line.startswith("sql '") and fault_of(ast.Constant(line))] == []


def test_every_command_in_a_playbook_reaches_the_cluster():
    texts = (" ".join(path.read_text(encoding="utf-8").split()) for path in PACKAGE.parent.glob("playbooks/*.yaml"))
    marked = [found for text in texts for found in re.findall(r"`logctl [^`\"]+`", re.sub(r"\${\w+}", "NAME", text))]
    assert len(marked) > 100
    with advising(PROD):
        advised = [shlex.split(with_commands(text).strip("`"))[1:] for text in marked]
    assert [words for words in advised if takes_cluster(words) and "prod" not in words] == []


@pytest.mark.parametrize(
    ("written", "advised"),
    [
        ("topic list ~/a 'b c' *", "topic list ~/a 'b c' * -C prod"),
        ("group lag -- -g", "group lag -C prod -- -g"),
        ("topic list -C other", None),
        ("topic list | wc", None),
        ("topic list 'open", None),
        ("context list", None),
    ],
)
def test_a_playbooks_message_gets_only_the_flags(written, advised):
    with advising(ClusterTarget(context="prod")):
        assert with_commands(f"see `logctl {written}`") == f"see `logctl {advised or written}`"


def test_a_value_is_one_word_whatever_it_holds():
    name, options = "a 'b' $c", ["--topic", "t u"]
    assert shlex.split(Command(t"group reset {name} {options} {[]} x={name}").line)[3:] == [name, *options, f"x={name}"]


def test_reads_in_turns_advise_for_the_callers_cluster():
    with advising(ClusterTarget(context="prod")):
        assert run_in_turns([lambda: Command("topic list").flags] * 2) == [["-C", "prod"]] * 2


def test_a_block_that_another_command_has_abandoned_changes_no_advice():
    def records():
        with advising(ClusterTarget(context="first")), advising(ClusterTarget(context="second")):
            yield

    def command():
        selected_cluster.set(ClusterTarget(context="other"))
        next(abandoned)

    abandoned = records()
    copy_context().run(command)
    with advising(ClusterTarget(context="prod")):
        abandoned.close()
        assert Command("topic list").flags == ["-C", "prod"]
