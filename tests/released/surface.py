"""Reads the names that programs can use from the logctl that this interpreter imports.

A surface maps a subject, such as `command topic list`, to its names, and each name to its traits:

| Subject | Traits |
| --- | --- |
| `command` | `flag`, `several`, `required`, `=DEFAULT`, `$VARIABLE`, and each choice in quotes |
| `json`, `file`, `change` | the types, or each value in quotes; `-` if hyphens may replace the name's underscores |
| `csv` | the position of the column |
| `python` | the position of a parameter that may be given without its name, and `required` or `=DEFAULT` |

`recorded_surface.py` keeps the names that the manual shows, and `surface_losses.py` compares two surfaces.
"""

from __future__ import annotations

import inspect
import json
import re
from collections.abc import Iterable, Iterator
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any, Final
from unittest.mock import Mock

import typer

import logctl
from logctl import api, embedded, errors, pytest_plugin
from logctl.admin.command_nesting import PARENTS
from logctl.admin.contexts.property_names import USED
from logctl.admin.health.checks import CHECKS
from logctl.admin.listings.schema import schema_of
from logctl.admin.playbooks.facts import FACTS
from logctl.admin.playbooks.reader import STEP_KINDS
from logctl.cli.known_words import KNOWN_LINES, KNOWN_WORDS
from logctl.cli.main import whole
from logctl.cli.shell.exits import Exit, exit_code_for
from logctl.cli.shell.output import Format, Layout, laid_out
from logctl.engine.config.catalogue import broker_settings
from logctl.engine.config.settings import SHORTHANDS
from logctl.services.registry.server.api import ROUTES
from tools.playbook_schema import playbook_schema
from tools.state_schema import state_schema

type Names = dict[str, list[str]]
type Surface = dict[str, Names]
type Subjects = Iterator[tuple[str, Names]]

_SHORT_TYPES: Final = {"string": "str", "integer": "int", "number": "num", "boolean": "bool"}
_MODULES: Final = {
    "logctl.api": api.__all__,
    "logctl.api.rows": import_module("logctl.api.rows").__all__,
    "logctl.embedded": ("Node", "SchemaRegistry"),
    "logctl.admin.contexts.inventory": ("inventory",),
    "logctl.admin.remote.nodes": ("RemoteNodes",),
}
"""Each module that the manual imports, with the names that it offers to programs."""


def surface() -> Surface:
    """Return the whole surface, also the names that the manual does not show."""
    return dict([*_shell(), *_spellings(), *_surroundings(), *_files(), *_python(), *_pytest_plugin()])


def _plain(names: Iterable[str]) -> Names:
    return {name: [] for name in names}


# -- commands ----------------------------------------------------------------------------------------------------------


@cache
def shell() -> Any:
    """Return the command `logctl`, with all commands below it."""
    return typer.main.get_command(whole())


def commands(command: Any, path: tuple[str, ...] = ()) -> Iterator[tuple[str, Any]]:
    """Yield the command and each command below it, hidden or not, with its words."""
    yield " ".join(path), command
    for word, below in getattr(command, "commands", {}).items():
        yield from commands(below, (*path, word))


def _shell() -> Subjects:
    for path, command in commands(shell()):
        yield f"command {path or 'logctl'}", _parameters(command)
        if listing := getattr(command.callback, "listing", None):
            titles = str(laid_out(listing.view([]), Layout(Format.CSV))).strip().split(",")
            yield f"csv {path}", {title: [str(place)] for place, title in enumerate(titles, 1)}
            yield from _objects(schema_of(listing), f"json {path} ")


def _parameters(command: Any) -> Names:
    """Return the arguments, which are named `#1`, `#2` and so on, and each spelling of each option."""
    arguments = [one for one in command.params if one.param_type_name == "argument"]
    options = [one for one in command.params if one.param_type_name == "option"]
    named = {f"#{place}": argument for place, argument in enumerate(arguments, 1)}
    named |= {name: option for option in options for name in (*option.opts, *option.secondary_opts)}
    return {name: _parameter_traits(parameter) for name, parameter in named.items()}


def _parameter_traits(parameter: Any) -> list[str]:
    default = getattr(parameter.default, "value", parameter.default)
    traits = {
        "flag": getattr(parameter, "is_flag", False),
        "several": getattr(parameter, "multiple", False) or parameter.nargs == -1,
        "required": parameter.required,
        f"={default}": default and isinstance(default, str | int | float),
        f"${parameter.envvar}": parameter.envvar,
    }
    choices = [f'"{getattr(one, "value", one)}"' for one in getattr(parameter.type, "choices", None) or ()]
    return [trait for trait, applies in traits.items() if applies] + choices


def _spellings() -> Subjects:
    """Yield the other spellings of commands and options, grouped by their first word."""
    lines = [f"{parent} {word}" for word, parent in PARENTS.items()]
    lines += [" ".join(words) for words, meaning in KNOWN_WORDS.items() if isinstance(meaning, str)]
    for pattern in KNOWN_LINES:
        parts = [part.split("|")[-1 if part[0] == "-" else 0] for part in pattern.split() if part[0] != "!"]
        lines.append(" ".join(parts))
    grouped: Surface = {}
    for line in sorted(lines):
        grouped.setdefault("spelling option" if line[0] == "-" else f"spelling {line.split()[0]}", {})[line] = []
    yield from grouped.items()


# -- JSON schemas ------------------------------------------------------------------------------------------------------


def _objects(schema: dict[str, Any], prefix: str) -> Subjects:
    """Yield the fields of each object in a schema. A subject ends with the object's path, such as `.topics[]`."""
    found: Surface = {}
    for owner, name, types in _fields(schema, ""):
        traits = found.setdefault(prefix + (owner or "."), {}).setdefault(name, [])
        traits += [one for one in types if one not in traits]
    for names in found.values():
        for name in [name for name in names if "-" in name and name.replace("-", "_") in names]:
            del names[name]
            names[name.replace("-", "_")].append("-")
    yield from found.items()


def _fields(schema: dict[str, Any], owner: str, name: str = "") -> Iterator[tuple[str, str, list[str]]]:
    """Yield the path of the owner, the name and the types of each field. The items of a list are named `NAME[]`, and
    the values of a mapping `*`."""
    path = f"{owner}.{name}" if name else owner
    for kind in schema.get("anyOf", [schema]):
        if name:
            yield owner, name, _types(kind)
        for field, below in kind.get("properties", {}).items():
            yield from _fields(below, path, field)
        if "items" in kind:
            yield from _fields(kind["items"], owner, f"{name}[]")
        if isinstance(kind.get("additionalProperties"), dict):
            yield from _fields(kind["additionalProperties"], path, "*")


def _types(schema: dict[str, Any]) -> list[str]:
    if "enum" in schema:
        return [json.dumps(value) for value in schema["enum"]]
    types = schema.get("type", "any")
    return [_SHORT_TYPES.get(one, one) for one in (types if isinstance(types, list) else [types])]


def _files() -> Subjects:
    """Yield the fields of playbooks and state files, and the changes, steps and facts of playbooks."""
    playbook = playbook_schema()
    for title, schema in (("playbook", playbook), ("state", state_schema())):
        yield from _objects(schema, f"file {title} ")
        for name, definition in schema.get("$defs", {}).items():
            yield from _objects(definition, f"file {title} {name} ")
    for rule in playbook["$defs"]["step"]["allOf"]:
        change = rule["if"]["properties"]["change"]["const"]
        yield f"change {change} .", {}  # a change may have no arguments
        yield from _objects(rule["then"]["properties"]["with"], f"change {change} ")
    for name, kind in STEP_KINDS.items():
        yield f"step {name}", {field: ["required"] * (field in kind.needs) for field in sorted(kind.fields)}
    for name, fact in FACTS.items():
        yield f"fact {name}", _plain(field for base in fact.__mro__ for field in inspect.get_annotations(base))


# -- surroundings ------------------------------------------------------------------------------------------------------


def _surroundings() -> Subjects:
    """Yield exit codes, environment variables, settings, health checks, metrics and the registry's routes."""
    yield "exit codes", _plain(str(int(code)) for code in Exit)
    failures = {name: one for name, one in vars(errors).items() if inspect.isclass(one)}
    yield "python logctl.errors", _plain(failures)
    yield "failures", {name: [one.kind, str(int(exit_code_for(one.__new__(one))))] for name, one in failures.items()}
    source = "".join(path.read_text(encoding="utf-8") for path in Path(logctl.__file__).parent.rglob("*.py"))
    words = sorted(set(re.findall(r'"(\w+)(?=")', source)))
    variables = r"(LOGCTL|XDG)(_[A-Z]+)+|KAFKA_\w*OPTS|NO_COLOR|JAVA_HOME|SUDO_USER"
    yield "environment", _plain(word for word in words if re.fullmatch(variables, word))
    for metric in (word for word in words if re.fullmatch(r"(logctl|kafka)(_[a-z0-9]+){2,}", word)):
        yield f"metric {metric}", {}  # the data tests scrape the names that the source joins from parts
    for name, setting in broker_settings().items():
        yield f"setting {name}", {} if setting.default is None else {"default": [f"={setting.default}"]}
    yield "settings shorthands", {name: [meant] for name, meant in SHORTHANDS.items()}
    for kind in ("topic", "group", "metrics"):
        yield f"settings {kind}", _plain(import_module(f"logctl.engine.controller.{kind}_configs").CATALOGUE)
    yield "settings client", _plain(sorted(USED))
    yield "health checks", _plain(CHECKS)
    for route in ROUTES:
        yield f"registry {route.method} {route.path.replace(':[^/]+', '')}", _plain(sorted(route.parameters.split()))


# -- Python ------------------------------------------------------------------------------------------------------------


def _python() -> Subjects:
    """Yield the names of the public modules, the members of their classes, and the parameters of what is called."""
    for module, names in _MODULES.items():
        found = {name: one for name in names if (one := getattr(import_module(module), name, None))}
        yield f"python {module}", _plain(found)
        for name, one in found.items() if module != "logctl.api.rows" else ():
            if inspect.isfunction(one) or module != "logctl.api":
                yield f"python {name}()", _signature(one)
            if inspect.isclass(one):
                yield from _members(name, one)
    for noun, methods in vars(api.Connection(None)).items():
        if not noun.startswith("_"):
            yield from _members(f"kafka.{noun}", type(methods))


def _members(title: str, owner: type) -> Subjects:
    """Yield a class's own and inherited members, without those of Python's classes, and its methods' parameters."""
    bases = [base for base in owner.__mro__ if base.__module__.startswith("logctl.")]
    names = {name for base in bases for name in (*vars(base), *inspect.get_annotations(base))}
    if owner in (embedded.Node, errors.LogctlError):  # their constructors set further attributes
        names.update(vars(owner("") if owner is errors.LogctlError else owner()))
    public = sorted(name for name in names if not name.startswith("_"))
    yield f"python {title}", _plain(public)
    for name in public:
        if inspect.isfunction(method := getattr(owner, name, None)):
            yield f"python {title}.{name}()", _signature(method)


def _signature(function: Any) -> Names:
    parameters = [one for one in inspect.signature(function).parameters.values() if one.name != "self"]
    found: Names = {}
    for place, one in enumerate(parameters, 1):
        found[one.name] = [] if one.kind is one.KEYWORD_ONLY else [str(place)]
        if one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD):
            default = "..." if one.default is ... else repr(one.default)
            found[one.name].append("required" if one.default is one.empty else f"={default}")
    return found


def _pytest_plugin() -> Subjects:
    """Yield the fixtures with their scopes, and the plugin's options, keys of the ini file and markers."""
    fixtures = re.findall(r"@pytest\.fixture(?:\((.*)\))?\ndef (\w+)", inspect.getsource(pytest_plugin))
    yield "pytest fixtures", {name: [arguments] if arguments else [] for arguments, name in fixtures}
    pytest = Mock()  # stands in for the parser and the configuration
    pytest.getgroup.return_value = pytest
    pytest_plugin.pytest_addoption(pytest)
    pytest_plugin.pytest_configure(pytest)
    yield "pytest options", _plain(call.args[0] for call in pytest.addoption.mock_calls)
    yield "pytest ini", {call.args[0]: [call.kwargs.get("type", "string")] for call in pytest.addini.mock_calls}
    for call in pytest.addinivalue_line.mock_calls:
        name, parameters = re.findall(r"(\w+)\((.*?)\):", call.args[1])[0]
        yield f"pytest marker {name}", _plain(re.findall(r"(\w+)=", parameters))
