"""The import rules of docs/architecture.md, checked on the syntax trees."""

from __future__ import annotations

import ast
import re
import sys
import tomllib
from collections.abc import Iterable, Iterator
from functools import cache
from graphlib import CycleError, TopologicalSorter
from pathlib import Path
from typing import NamedTuple

import pytest

from logctl.services.registry.model.packages import PACKAGES

ROOT = Path(__file__).parents[2] / "logctl"

SHARED = {
    "logctl",
    "logctl.common.errors",
    "logctl.common.extras",
    "logctl.files",
    "logctl.common.folders",
    "logctl.common.fsync",
    "logctl.local",
}
SHARED |= {"logctl.jvm", "logctl.metrics"}
SECRETS = {"logctl.security.secret_sources", "logctl.security.secrets"}
UNITS = {"logctl.common.amounts", "logctl.common.durations"}
CLIENT_LIBRARIES = {"logctl.client", "logctl.mirror", "logctl.schemas", "logctl.sql", "logctl.wire", "logctl.security"}
CLIENT_LIBRARIES |= {"logctl.tier"}

# A module belongs to the longest matching package. It may import that package and the listed ones, with subpackages.
ARROWS = {
    "logctl": set(),
    "logctl.common.errors": set(),
    "logctl.common.fsync": set(),
    "logctl.common.extras": {"logctl.common.errors"},
    "logctl.common.durations": {"logctl.common.errors"},
    "logctl.common.amounts": {"logctl.common.durations", "logctl.common.errors"},
    "logctl.common.folders": {"logctl.common.errors"},
    "logctl.local": {"logctl.common.errors", "logctl.common.folders", "logctl.security"},
    "logctl.jvm": {"logctl.common.errors", "logctl.common.folders"},
    "logctl.__main__": {"logctl", "logctl.cli"},
    "logctl.wire": {"logctl.common.errors"},
    "logctl.wire.records": {
        "logctl.wire.checksum",
        "logctl.wire.compression",
        "logctl.wire.errors",
        "logctl.wire.primitives",
    },
    "logctl.wire.checksum": {"logctl.wire.primitives"},
    "logctl.wire.compression": {"logctl.wire.errors"},
    "logctl.wire.errors": set(),
    "logctl.wire.primitives": set(),
    "logctl.metrics": {"logctl.common.errors"},
    "logctl.files": {"logctl.common.errors"},
    "logctl.security": {"logctl.common.extras", "logctl.wire", "logctl.files", "logctl.common.errors"},
    "logctl.tier": {
        "logctl.common.errors",
        "logctl.common.extras",
        "logctl.common.fsync",
        "logctl.security",
        "logctl.wire",
    },
    "logctl.engine.log": {
        "logctl.common.fsync",
        "logctl.wire.record_columns",
        "logctl.wire.records",
        "logctl.wire.checksum",
        "logctl.wire.compression",
        "logctl.wire.errors",
        "logctl.wire.primitives",
        "logctl.common.errors",
    },
    "logctl.engine.quorum": {"logctl.common.errors", "logctl.wire.primitives"},
    "logctl.engine.controller": {
        "logctl.tier.metadata_configs",
        "logctl.tier.names",
        "logctl.wire",
        "logctl.common.errors",
    },
    "logctl.engine.broker": {
        "logctl.wire",
        "logctl.wire.records",
        "logctl.wire.compression",
        "logctl.wire.errors",
        "logctl.wire.primitives",
        "logctl.engine.log",
        "logctl.engine.controller",
        "logctl.engine.quorum",
        "logctl.security",
        "logctl.tier",
        "logctl.common.errors",
    },
    "logctl.engine.simulation": {"logctl.engine", "logctl.tier", "logctl.wire", "logctl.common.errors"},
    "logctl.engine": {"logctl.wire", "logctl.security", "logctl.tier", *SHARED},
    "logctl.client": {"logctl", "logctl.tier.names", "logctl.wire", "logctl.security", "logctl.common.errors", *UNITS},
    "logctl.schemas": {"logctl.common.errors", "logctl.common.extras"},
    "logctl.sql": {"logctl.client.partitioner", "logctl.wire", "logctl.common.errors", "logctl.common.extras", *UNITS},
    "logctl.mirror": {
        *("logctl.client", "logctl.tier.names", "logctl.wire", "logctl.common.errors"),
        "logctl.security.acl_index",  # which ACLs cover a copy, as an authorizer decides it
        *UNITS,
    },
    "logctl.services": {*CLIENT_LIBRARIES, *SHARED, *UNITS},
    "logctl.admin": {*CLIENT_LIBRARIES, *SHARED, *UNITS},
    "logctl.cli": {
        *("logctl.admin", "logctl.client", "logctl.mirror", "logctl.services", "logctl.sql", "logctl.tui"),
        *("logctl.tier", "logctl.security.secret_sources"),  # `up --tier` checks the store before a node starts
        *SHARED,
        *UNITS,
    },
    "logctl.tui": {"logctl.admin", "logctl.client", "logctl.common.errors", *SECRETS, *UNITS},
    # An embedded node starts the engine, and resets it between tests over the protocol.
    "logctl.embedded": {
        *("logctl.engine", "logctl.admin", "logctl.client", "logctl.services", "logctl.tier.names", "logctl.wire"),
        *SHARED,
    },
    "logctl.pytest_plugin": {"logctl.embedded", "logctl.common.errors"},
}

# Inside a package: each folder, and the sibling folders that it imports.
FOLDERS = {
    "logctl.admin": {
        "access": "changes contexts listings nodes",
        "balance": "",
        "catalogue": (
            "access causes changes configs connectors contexts groups listings moves nodes records remote schemas "
            "mirrors sql state streams tier topics transactions"
        ),
        "causes": "changes configs connectors contexts groups listings nodes records schemas sql topics transactions",
        "changes": "contexts listings",
        "configs": "changes contexts listings",
        "connectors": "changes contexts groups listings",
        "contexts": "listings",
        "groups": "changes contexts listings records transactions",
        "listings": "",
        "metrics": "causes changes contexts groups nodes topics",
        "mirrors": "access changes configs contexts groups listings schemas topics",
        "monitoring": "access contexts",
        "moves": "balance changes configs contexts listings topics",
        "nodes": "balance changes configs contexts groups listings moves topics transactions",
        "playbooks": "catalogue changes configs contexts listings nodes remote sql topics",
        "records": "contexts listings schemas",
        "remote": "access changes contexts listings moves nodes topics",
        "schemas": "changes contexts listings",
        "sql": "access changes contexts groups listings records schemas topics transactions",
        "state": "access changes configs connectors contexts schemas topics",
        "streams": "changes contexts groups listings topics",
        "tier": "changes configs contexts listings topics",
        "topics": "changes configs contexts listings",
        "transactions": "changes listings",
    },
    "logctl.cli": {
        "access": "shell",
        "apache": "local record shell",
        "cluster": "shell",
        "completion": "shell",
        "config": "shell",
        "connect": "local service shell",
        "group": "shell",
        "metrics": "service shell",
        "mirror": "service shell",
        "local": "service shell",
        "node": "local shell",
        "record": "shell",
        "service": "shell",
        "shell": "completion",
        "sql": "service shell",
        "topic": "shell",
    },
    "logctl.engine": {
        "apache": "broker config controller listeners log network process",
        "broker": "controller log quorum",
        "config": "broker controller listeners network storage",
        "controller": "",
        "listeners": "broker config controller network",
        "log": "",
        "monitoring": "broker config controller log network quorum",
        "network": "broker config listeners log process storage",
        "process": "config",
        "quorum": "",
        "simulation": "broker config controller log network quorum storage",
        "storage": "broker config controller log quorum",
    },
    "logctl.engine.broker": {
        "configs": "",
        "coordinators": "partitions",
        "groups": "coordinators partitions",
        "handlers": "configs coordinators groups metadata partitions quotas tiering transactions",
        "metadata": "",
        "partitions": "replication",
        "quotas": "",
        "replication": "metadata partitions",
        "tiering": "metadata partitions transactions",
        "transactions": "coordinators groups partitions",
    },
    "logctl.tui": {
        "control": "data dialogs widgets",
        "data": "",
        "dialogs": "control widgets",
        "forms": "control data dialogs widgets",
        "recordings": "control data",
        "records": "data dialogs screens widgets",
        "screens": "control data dialogs forms records sql widgets",
        "sql": "data dialogs screens widgets",
        "terminal": "data widgets",
        "widgets": "data",
    },
}

# These modules may import the engine, inside the function that starts or prepares a node.
NODE_STARTERS = {
    "logctl.cli.local.switched_nodes", "logctl.local.engine_choice", "logctl.local.tier_store",
    "logctl.cli.local.up", "logctl.cli.node.node", "logctl.cli.local.engine", "logctl.local.apache.engine",
    "logctl.local.bundled.engine", "logctl.cli.local.foreground", "logctl.cli.node.join",
    "logctl.local.start_flags", "logctl.embedded", "logctl.local.demo.cluster", "logctl.local.demo.process",
    "logctl.local.rehearsal.cluster", "logctl.local.metrics_ports",
}  # fmt: skip

# These packages receive time, randomness and the disk as arguments.
DETERMINISTIC = (
    "logctl.wire", "logctl.engine.log", "logctl.engine.quorum", "logctl.engine.controller", "logctl.engine.broker",
)  # fmt: skip
NONDETERMINISTIC = {
    "time", "random", "asyncio", "socket", "threading", "os", "subprocess", "secrets", "uuid", "datetime",
}  # fmt: skip
DISK_ACCESS = ("logctl.engine.log.disk", "os")


def module_name(path: Path) -> str:
    parts = path.relative_to(ROOT.parent).with_suffix("").parts
    return ".".join(parts[:-1] if parts[-1] == "__init__" else parts)


MODULES = {module_name(path): path for path in sorted(ROOT.rglob("*.py"))}


class Import(NamedTuple):
    """`at_load`: neither inside a function nor for type checking only."""

    source: str
    target: str
    at_load: bool


@pytest.fixture(scope="module")
def imports() -> list[Import]:
    return [found for name, path in MODULES.items() for found in imports_in(name, ast.parse(path.read_bytes()))]


def imports_in(source: str, node: ast.AST, at_load: bool = True) -> Iterator[Import]:
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.Import):
            yield from (Import(source, alias.name, at_load) for alias in child.names)
        elif isinstance(child, ast.ImportFrom):
            assert child.level == 0, f"{source} has a relative import"
            names = (f"{child.module}.{alias.name}" for alias in child.names)
            for target in {name if name in MODULES else str(child.module) for name in names}:
                yield Import(source, target, at_load)
        elif not isinstance(child, ast.expr):
            is_function = isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef)
            is_for_types = isinstance(child, ast.If) and getattr(child.test, "id", "") == "TYPE_CHECKING"
            yield from imports_in(source, child, at_load and not is_function and not is_for_types)


def is_within(module: str, package: str) -> bool:
    return f"{module}.".startswith(f"{package}.")


@cache
def package_of(module: str) -> str:
    return max((package for package in ARROWS if is_within(module, package)), key=len)


def may_import(source: str, target: str) -> bool:
    if source in NODE_STARTERS and is_within(target, "logctl.engine"):
        return True
    allowed = {package_of(source), *ARROWS[package_of(source)]}
    return package_of(target) in allowed or any(is_within(target, package) for package in allowed - {"logctl"})


def arrows_inside(package: str, imports: list[Import]) -> set[tuple[str, str]]:
    """The imports between the folders and modules that lie directly in the package."""
    depth = package.count(".") + 1
    child = {module: module.split(".")[depth] for module in MODULES if module.startswith(f"{package}.")}
    arrows = {(child[source], child[target]) for source, target, _ in imports if source in child and target in child}
    return {(source, target) for source, target in arrows if source != target}


def find_cycle(arrows: Iterable[tuple[str, str]]) -> list[str]:
    graph = TopologicalSorter()
    for source, target in sorted(arrows):
        graph.add(target, source)
    try:
        graph.prepare()
    except CycleError as error:
        return error.args[1]
    return []


def test_packages_import_only_along_their_arrows(imports: list[Import]) -> None:
    assert [
        (source, target) for source, target, _ in imports if target in MODULES and not may_import(source, target)
    ] == []


def test_every_imported_module_of_logctl_exists(imports: list[Import]) -> None:
    assert [found for found in imports if is_within(found.target, "logctl") and found.target not in MODULES] == []


def test_every_folder_has_its_arrows() -> None:
    for package, folders in FOLDERS.items():
        assert {path.parent.name for path in MODULES[package].parent.glob("*/*.py")} == set(folders), package


def test_the_arrows_between_folders_are_exactly_the_listed_ones(imports: list[Import]) -> None:
    offenders = []
    for package, folders in FOLDERS.items():
        listed = {(source, target) for source, targets in folders.items() for target in targets.split()}
        used = {arrow for arrow in arrows_inside(package, imports) if folders.keys() >= set(arrow)}
        offenders += [f"{package}: {source} may not import {target}" for source, target in used - listed]
        offenders += [f"{package}: remove the unused arrow {source} -> {target}" for source, target in listed - used]
    assert offenders == []


def test_the_folders_of_admin_form_no_cycle(imports: list[Import]) -> None:
    """Imports inside functions and for types count too."""
    assert find_cycle(arrows_inside("logctl.admin", imports)) == []


def test_modules_form_no_cycle_while_they_are_loaded(imports: list[Import]) -> None:
    assert find_cycle((source, target) for source, target, at_load in imports if at_load and source != target) == []


def test_deterministic_packages_import_no_clock_randomness_or_io(imports: list[Import]) -> None:
    offenders = {
        (source, target)
        for source, target, _ in imports
        if target.partition(".")[0] in NONDETERMINISTIC and any(is_within(source, package) for package in DETERMINISTIC)
    }
    assert offenders - {DISK_ACCESS} == set()


def test_node_starters_import_the_engine_only_inside_functions(imports: list[Import]) -> None:
    loaded = [found for found in imports if found.at_load and found.source in NODE_STARTERS]
    assert [found for found in loaded if is_within(found.target, "logctl.engine")] == []


PACKAGE_OF_MODULE = {"google": "protobuf", "grpc_tools": "grpcio-tools", "yaml": "pyyaml"}


def test_every_package_that_is_imported_or_required_is_declared_for_users(imports: list[Import]) -> None:
    project = tomllib.loads((ROOT.parent / "pyproject.toml").read_text())["project"]
    extras = [lines for name, lines in project["optional-dependencies"].items() if name != "test"]
    declared = {re.split(r"[^\w-]", line)[0] for lines in (project["dependencies"], *extras) for line in lines}
    modules = {found.target.split(".")[0] for found in imports} - sys.stdlib_module_names
    modules -= {"logctl", "pytest"}  # only pytest loads the plugin that imports it
    imported = {PACKAGE_OF_MODULE.get(module, module.replace("_", "-")) for module in modules}
    assert {*imported, *PACKAGES.values()} - declared == set()
