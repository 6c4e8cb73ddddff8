"""The tables of docs/reference/apache-scripts.md that come from the scripts' option tables."""

from __future__ import annotations

from collections.abc import Iterable
from importlib import import_module

from logctl.cli.apache.options import table_of
from logctl.cli.apache.start import SCRIPTS
from tools.apache_options import OPTIONS


def _options(names: Iterable[str]) -> str:
    return ", ".join(f"`--{name}`" for name in names)


def compatible_scripts() -> str:
    """Return the scripts that logctl runs, each with the options that it refuses."""
    rows = ["| Script | Options that are not supported |", "| --- | --- |"]
    for script, module in sorted(SCRIPTS.items()):
        table = table_of(import_module(f"logctl.cli.apache.{module}").OPTIONS)
        refused = [name for name, option in table.items() if option.help.startswith("Not supported")]
        rows.append(f"| {script} | {_options(refused) or 'none'} |")
    return "\n".join(rows) + "\n"


def _options_without_equivalent(*scripts: str) -> str:
    rows = [f"| {script} | {_options(OPTIONS[script].split())} |\n" for script in scripts]
    return "".join(["| Script | Options without an equivalent |\n| --- | --- |\n", *rows])


def share_consumers() -> str:
    return _options_without_equivalent("kafka-share-consumer-perf-test", "kafka-verifiable-share-consumer")


def jmx() -> str:
    return _options_without_equivalent("kafka-jmx")
