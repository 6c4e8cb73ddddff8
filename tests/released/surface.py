"""What a program can rely on, read from the logctl that this interpreter imports.

    python tests/released/surface.py > surface.json

It runs on the released version and on today's, so it imports nothing but logctl, and names each internal module at
both places where it has been.
"""

from __future__ import annotations

import ast
import inspect
import json
import re
import runpy
import sys
from collections.abc import Iterator
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType
from typing import Any, get_type_hints

import typer


def surface() -> dict[str, Any]:
    """The whole surface as plain values."""
    commands = dict(_commands())
    listings = {path: one for path, command in commands.items() if (one := _listing(command)) is not None}
    return {
        "commands": {path: _parameters(command) for path, command in commands.items()},
        "json": {path: dict(sorted(_fields(_schema(listing)))) for path, listing in listings.items()},
        "csv": {path: _csv_titles(listing) for path, listing in listings.items()},
        "exit_codes": _exit_codes(),
        "environment": _environment(),
        "settings": _settings(),
        "plan_actions": _plan_actions(),
        "health_checks": list(_module("admin.health.checks", "admin.nodes.checks", "admin.checks").CHECKS),
        "python": _python_names(),
        "pytest": _pytest_plugin(),
        **(_playbook_language() if find_spec("logctl.admin.playbooks") else {}),
        **({"api": _api_names()} if find_spec("logctl.api") else {}),
        **(_service_interfaces() if "logctl registry run" in commands else {}),
    }


def _module(*names: str) -> ModuleType:
    """The first of these modules of logctl that there is."""
    for name in names:
        try:
            return import_module(f"logctl.{name}")
        except ModuleNotFoundError as missing:
            if not f"logctl.{name}".startswith(missing.name or "?"):
                raise
    raise LookupError(f"none of these is a module of logctl: {', '.join(names)}")


# -- commands ----------------------------------------------------------------------------------------------------------


def _commands() -> Iterator[tuple[str, Any]]:
    """Every command and group by its words, hidden ones too."""
    yield from _below(typer.main.get_command(_module("cli.main").whole()), "logctl")


def _below(command: Any, path: str) -> Iterator[tuple[str, Any]]:
    yield path, command
    for name, one in getattr(command, "commands", {}).items():
        yield from _below(one, f"{path} {name}")


def _parameters(command: Any) -> dict[str, Any]:
    """Each spelling of each option, and the arguments by their position."""
    found: dict[str, Any] = {}
    position = 0
    for one in command.params:
        if one.param_type_name == "argument":
            position += 1
            found[f"argument {position}"] = _facts(one)
        else:
            found.update(dict.fromkeys([*one.opts, *one.secondary_opts], _facts(one)))
    return found


def _facts(parameter: Any) -> dict[str, Any]:
    """What matters to a line that uses the parameter; what is usual is left out."""
    choices = getattr(parameter.type, "choices", None) or ()
    default = getattr(parameter.default, "value", parameter.default)
    facts = {
        "flag": getattr(parameter, "is_flag", False),
        "several": getattr(parameter, "multiple", False) or parameter.nargs == -1,
        "required": parameter.required,
        "choices": [str(getattr(one, "value", one)) for one in choices],
        "environment": parameter.envvar,
        "default": default if isinstance(default, str | int | float) else None,
    }
    return {name: value for name, value in facts.items() if value}


# -- what commands print -----------------------------------------------------------------------------------------------


def _listing(command: Any) -> Any:
    return getattr(command.callback, "listing", None)


def _schema(listing: Any) -> dict[str, Any]:
    found: dict[str, Any] = _module("admin.listings.schema", "cli.schema").schema_of(listing)
    return found


def _fields(schema: dict[str, Any], path: str = "") -> Iterator[tuple[str, list[str]]]:
    """'topics[].name' -> ['string'] for every field of a document."""
    kinds = schema.get("anyOf", [schema])
    types = {one for kind in kinds for one in _types(kind)}
    if path:
        yield path, sorted(types)
    for kind in kinds:
        for name, below in kind.get("properties", {}).items():
            yield from _fields(below, f"{path}.{name}" if path else name)
        if "items" in kind:
            yield from _fields(kind["items"], f"{path}[]")
        if isinstance(kind.get("additionalProperties"), dict):
            yield from _fields(kind["additionalProperties"], f"{path}.*")


def _types(schema: dict[str, Any]) -> list[str]:
    if "enum" in schema:
        return [json.dumps(value) for value in schema["enum"]]
    types = schema.get("type", "anything")
    return types if isinstance(types, list) else [types]


def _csv_titles(listing: Any) -> list[str]:
    output = _module("cli.shell.output", "cli.output")
    text = output.laid_out(listing.view([]), output.Layout(output.Format.CSV))
    return str(text).strip().split(",")


def _exit_codes() -> dict[str, int]:
    """Of each kind of failure, and those that no failure has."""
    exits, errors = _module("cli.shell.exits", "cli.exits"), _module("errors")
    kinds = {name: one for name, one in vars(errors).items() if inspect.isclass(one)}
    failures = {name: int(exits.exit_code_for(one.__new__(one))) for name, one in kinds.items()}
    return {**{one.name: int(one) for one in exits.Exit}, **failures}


# -- surroundings ------------------------------------------------------------------------------------------------------


def _environment() -> list[str]:
    """Names of variables that the source mentions as a text of its own: LOGCTL_..., XDG_... and a few general ones."""
    general = {"NO_COLOR", "JAVA_HOME", "SUDO_USER", "KAFKA_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS"}
    return sorted(
        text for text in _source_texts() if text in general or (text.startswith(("LOGCTL_", "XDG_")) and text.isupper())
    )


@cache
def _source_texts() -> set[str]:
    """Returns every string literal of the package."""
    source = Path(str(_module("__main__").__file__)).parent
    return {
        node.value
        for path in source.rglob("*.py")
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8")))
        if isinstance(node, ast.Constant) and isinstance(node.value, str)
    }


def _settings() -> dict[str, dict[str, str | None]]:
    """Names and defaults of what can be set, by what it is set for; and the client properties that are acted on."""
    node = _module("engine.config.catalogue", "engine.catalogue").broker_settings()
    found = {"node": {name: setting.default for name, setting in node.items()}}
    found["shorthands"] = dict(_module("engine.config.settings", "engine.settings").SHORTHANDS)
    for kind in ("topic", "group", "metrics"):
        found[kind] = dict.fromkeys(_module(f"engine.controller.{kind}_configs").CATALOGUE)
    properties = _module("admin.contexts.property_names", "admin.property_names")
    found["client"] = dict.fromkeys(sorted(properties.USED))
    return found


def _resource_kinds() -> list[Any]:
    """Returns no kinds for a release that has separate tables of observers and actions."""
    try:
        module = _module("admin.changes.resource_kinds")
    except LookupError:
        return []
    names = module.kind_modules() if hasattr(module, "kind_modules") else module.resource_kinds()
    return [module.resource_kind(name) for name in names]


def _plan_actions() -> list[str]:
    """Names of the steps that plans and the journal may hold: 'topic.create'."""
    kinds = _resource_kinds()
    if kinds and not isinstance(kinds[0].actions, str):  # up to 0.5.0, a kind named a module with ACTIONS
        return sorted(action.name for kind in kinds for action in kind.actions)
    modules = {kind.name: kind.actions for kind in kinds if kind.actions}
    modules = modules or _module("admin.changes.executor", "admin.executor").MODULES
    actions = {noun: import_module(module, "logctl.services").ACTIONS for noun, module in modules.items()}
    return sorted(f"{noun}.{name}" for noun, names in actions.items() for name in names)


# -- services ----------------------------------------------------------------------------------------------------------


def _service_interfaces() -> dict[str, Any]:
    """Returns the registry's routes with their query parameters, metric names, and the resource kinds of plans."""
    routes = _module("services.registry.server.api", "services.registry.api").ROUTES
    observed = [kind.name for kind in _resource_kinds() if kind.observe]
    return {
        "registry_routes": {
            f"{route.method} {route.path.replace(':[^/]+', '')}": sorted(route.parameters.split()) for route in routes
        },
        "metric_names": _metric_names(),
        "plan_resources": sorted(observed or _module("admin.changes.snapshot").OBSERVERS),
    }


def _metric_names() -> list[str]:
    """Returns the metric names that the source spells out. The data tests scrape those that it joins from parts."""
    return sorted(text for text in _source_texts() if re.fullmatch(r"(logctl|kafka)(_[a-z0-9]+){2,}", text))


# -- playbooks ---------------------------------------------------------------------------------------------------------


def _type_name(hint: Any) -> str:
    """Returns the type as releases have recorded it. A playbook does not see which module has the class."""
    name = inspect.formatannotation(hint).replace("admin.health.causes.", "admin.causes.")
    return name.replace("admin.quotas.client_listing.", "admin.clients.listing.")


def _playbook_language() -> dict[str, Any]:
    """Fields of files and steps, step kinds, the arguments of each change, and the facts that expressions read."""
    try:
        schema = _module("admin.playbooks.schema").playbook_schema()
    except LookupError:
        generator = Path(__file__).parents[2] / "tools/playbook_schema.py"
        schema = runpy.run_path(str(generator))["playbook_schema"]()
    step = schema["$defs"]["step"]
    kinds = _module("admin.playbooks.reader").STEP_KINDS
    facts = _module("admin.playbooks.facts").FACTS
    return {
        "playbook_fields": dict([*_fields(schema), *_fields(step, "step")]),
        "playbook_steps": {
            name: {"fields": sorted(kind.fields), "required": " ".join(sorted(kind.needs))}
            for name, kind in kinds.items()
        },
        "playbook_changes": {
            rule["if"]["properties"]["change"]["const"]: dict(_fields(rule["then"]["properties"]["with"]))
            for rule in step["allOf"]
        },
        "playbook_facts": {
            name: {field: _type_name(hint) for field, hint in get_type_hints(fact).items()}
            for name, fact in facts.items()
        },
    }


# -- Python ------------------------------------------------------------------------------------------------------------


def _python_names() -> dict[str, list[str]]:
    """Public names of `logctl.embedded` and of its classes, with their parameters; what is not called has none."""
    module = _module("embedded")
    found: dict[str, list[str]] = {}
    for name, one in vars(module).items():
        if name.startswith("_") or getattr(one, "__module__", module.__name__) != module.__name__:
            continue
        if inspect.isclass(one):
            found[name] = _signature(one)
            members = {below: member for below, member in vars(one).items() if not below.startswith("_")}
            found.update({f"{name}.{below}": _signature(member) for below, member in members.items()})
        elif callable(one) or (name.isupper() and name != "TYPE_CHECKING"):
            found[name] = _signature(one)
    found.update({f"Node.{name}": [] for name in vars(module.Node()) if not name.startswith("_")})
    return found


def _api_names() -> dict[str, Any]:
    """Returns the public names of `logctl.api`, with the parameters of its methods and the kinds of its errors."""
    api = _module("api")
    names = {"api": api.__all__, "rows": _module("api.rows").__all__, "connect": _signature(api.connect)}
    classes = {name: getattr(api, name) for name in api.__all__ if name not in ("connect", "Risk")}
    classes |= {noun: type(commands) for noun, commands in vars(api.Connection(None)).items() if noun[0] != "_"}
    for name, owner in classes.items():
        members = inspect.getmembers(owner, lambda member: inspect.isfunction(member) or isinstance(member, property))
        names |= {f"{name}.{below}": _signature(member)[1:] for below, member in members if below[0] != "_"}
        names |= {f"{name}.{field}": [] for field in inspect.get_annotations(owner)}
        if issubclass(owner, api.LogctlError):
            names[f"{name}.kind"] = owner.kind
    return names


def _signature(one: Any) -> list[str]:
    """Parameters as 'name', 'name=default' and, where they have to be named, 'name=default, named'."""
    if not callable(one):
        return []
    named = inspect.Parameter.KEYWORD_ONLY
    parameters = inspect.signature(one).parameters.values()
    return [
        one.name + ("" if one.default is one.empty else f"={one.default!r}") + (", named" if one.kind is named else "")
        for one in parameters
    ]


def _pytest_plugin() -> dict[str, Any]:
    """Fixtures, and what the plugin adds to pytest's options, ini file and markers."""
    module = _module("pytest_plugin")
    added = _Added()
    module.pytest_addoption(added)
    module.pytest_configure(added)
    return {"fixtures": _fixtures(module), "added": sorted(added.found)}


def _fixtures(module: ModuleType) -> dict[str, str]:
    tree = ast.parse(Path(str(module.__file__)).read_text(encoding="utf-8"))
    functions = [node for node in tree.body if isinstance(node, ast.FunctionDef)]
    marks = {one.name: [ast.unparse(mark) for mark in one.decorator_list] for one in functions}
    return {name: mark for name, found in marks.items() for mark in found if mark.startswith("pytest.fixture")}


class _Added:
    """Stands in for pytest's parser and configuration, and notes what is added."""

    def __init__(self) -> None:
        self.found: list[str] = []

    def getgroup(self, *_: str) -> _Added:
        return self

    def addoption(self, name: str, **_: object) -> None:
        self.found.append(f"option {name}")

    def addini(self, name: str, *_: object, **more: object) -> None:
        self.found.append(f"ini {name}: {more.get('type', 'string')}")

    def addinivalue_line(self, name: str, line: str) -> None:
        self.found.append(f"{name} {line.partition(':')[0]}")


def as_text(found: dict[str, Any]) -> str:
    """JSON with a line for each command, listing and name, so that a difference can be read."""
    sections = []
    for title, section in found.items():
        if isinstance(section, dict):
            lines = [f"{json.dumps(name)}: {_on_one_line(value)}" for name, value in section.items()]
            sections.append(f'"{title}": {{\n' + ",\n".join(lines) + "\n}")
        else:
            sections.append(f'"{title}": {_on_one_line(section)}')
    return "{\n" + ",\n".join(sections) + "\n}\n"


def _on_one_line(value: object) -> str:
    return json.dumps(value, ensure_ascii=False)


if __name__ == "__main__":
    sys.stdout.write(as_text(surface()))
