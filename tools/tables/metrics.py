"""The tables of docs/reference/metrics.md.

Nodes and services build their metrics while they are scraped, so the definitions are read from the source. The tests of
each endpoint compare what it serves with these tables.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import logctl
from logctl.common.metrics.exposition import Family
from logctl.services.exporter.admin.alerts import alert_rules
from logctl.services.exporter.model.names import EXPORTED, family

_PACKAGE = Path(logctl.__file__).parent
_DEFAULT_INTERVAL_S = 15
_SERVICES = {
    "Every service": "runtime/monitoring.py",
    "Schema registry": "registry/server/metrics.py",
    "Mirror": "mirror/server/metrics.py",
    "SQL service": "sql/server/metrics.py",
    "JVM of Connect and Flink": "runtime/jvm_metrics.py",
    "Connect": "connect/server/metrics.py",
    "Flink": "sql/server/flink/metrics.py",
}

Scope = dict[str, ast.AST]


def nodes() -> str:
    return _metric_table(sorted(_defined_in("engine/monitoring/*.py"), key=lambda metric: metric.name))


def process() -> str:
    return _metric_table(_defined_in("common/metrics/process.py"))


def exporter() -> str:
    return _metric_table(map(family, EXPORTED))


def services() -> str:
    tables = (f"### {title}\n\n{_metric_table(_defined_in(f'services/{path}'))}" for title, path in _SERVICES.items())
    return "\n".join(tables)


def alerts() -> str:
    lines = ["| Alert | Severity | Summary | Condition | For |", "| --- | --- | --- | --- | --- |"]
    for rule in alert_rules():
        summary = re.sub(r"\{\{ \$value[^}]*\}\}B?", "VALUE", rule.summary)
        summary = re.sub(r"\{\{[^}]*\}\}", "NAME", summary)
        operator, threshold, *further = rule.condition.split()
        seconds = rule.waits * _DEFAULT_INTERVAL_S
        duration = f"{seconds} s" if seconds % 60 else f"{seconds // 60} min"
        condition = f"`{operator} {threshold}{' ...' if further else ''}`"
        lines.append(f"| `Logctl{rule.name}` | {rule.severity} | {summary} | {condition} | {duration} |")
    return "\n".join(lines) + "\n"


def _metric_table(metrics: Iterable[Family]) -> str:
    rows = [f"| `{metric.name}` | {metric.kind} | {', '.join(metric.labels)} | {metric.help} |\n" for metric in metrics]
    return "| Name | Kind | Labels | Meaning |\n| --- | --- | --- | --- |\n" + "".join(rows)


def _defined_in(pattern: str) -> Iterator[Family]:
    """Yield the metrics that the matching modules define. The modules may call each other's factories."""
    modules = [ast.parse(path.read_text(encoding="utf-8")) for path in sorted(_PACKAGE.glob(pattern))]
    factories: Scope = {node.name: node for module in modules for node in module.body if _is_factory(node)}
    for module in modules:
        yield from _metrics(module, factories)


def _is_factory(node: ast.AST | None) -> bool:
    """Return whether this is a function that returns a `Family` whose name has a prefix."""
    return isinstance(node, ast.FunctionDef) and bool(re.match(r"return Family\(f'", ast.unparse(node.body[-1])))


def _metrics(node: ast.AST, scope: Scope) -> Iterator[Family]:
    """Yield a metric for each `Family(...)`, following factories and loops over constant tables."""
    match node:
        case ast.FunctionDef() if _is_factory(node):
            return
        case ast.Module(body=body) | ast.ClassDef(body=body) | ast.FunctionDef(body=body):
            for statement in body:
                scope = scope | _defined_by(statement)
        case ast.Call(func=ast.Name(id="Family"), args=arguments):
            yield Family(*(_constant(argument, scope) for argument in arguments[:4]))
        case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)) if _is_factory(factory := scope.get(name)):
            parameters = [parameter.arg for parameter in factory.args.args if parameter.arg != "self"]
            yield from _metrics(factory.body[-1], scope | dict(zip(parameters, node.args, strict=True)))
        case (ast.For() as loop) | ast.ListComp(generators=[loop]) | ast.DictComp(generators=[loop]):
            if isinstance(table := scope.get(ast.unparse(loop.iter), loop.iter), ast.Tuple):
                for row in table.elts:
                    for child in ast.iter_child_nodes(node):
                        yield from _metrics(child, scope | _bound(loop.target, row))
                return
    for child in ast.iter_child_nodes(node):
        yield from _metrics(child, scope)


def _defined_by(statement: ast.stmt) -> Scope:
    match statement:
        case ast.FunctionDef(name=name):
            return {name: statement}
        case ast.Assign(targets=[target], value=value) | ast.AnnAssign(target=target, value=ast.expr() as value):
            return _bound(target, value)
    return {}


def _bound(target: ast.expr, value: ast.expr) -> Scope:
    if isinstance(target, ast.Tuple) and isinstance(value, ast.Tuple):
        return dict(zip(map(ast.unparse, target.elts), value.elts, strict=False))
    return {ast.unparse(target): value}


def _constant(node: ast.AST, scope: Scope) -> Any:
    match node:
        case ast.Name(id=name) | ast.FormattedValue(value=ast.Name(id=name)):
            return _constant(scope[name], scope)
        case ast.JoinedStr(values=parts):
            return "".join(_constant(part, scope) for part in parts)
    return ast.literal_eval(node)
