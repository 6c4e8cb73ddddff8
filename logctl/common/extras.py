"""How to add an optional package to this installation of logctl.

logctl itself is in no package index, so the command never names logctl without its source.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping

from logctl.common.errors import UsageError

_IN_CHECKOUT = "  # in logctl's source checkout; then use the logctl that this makes"


def require_packages(purpose: str, packages: Mapping[str, str]) -> None:
    """Raises UsageError unless all modules can be found. `packages`: module -> the package that has it."""
    if missing := list(dict.fromkeys(package for module, package in packages.items() if not _is_installed(module))):
        raise UsageError(
            f"{purpose} needs Python packages that are not installed: {', '.join(missing)}",
            f"run: {install_command(*missing)}",
        )


def _is_installed(module: str) -> bool:
    from importlib.util import find_spec

    try:
        return find_spec(module) is not None
    except ModuleNotFoundError:
        return False


def install_command(*packages: str) -> str:
    """The shell's line that adds the packages to logctl, in the way in which logctl was installed."""
    import shutil
    import sysconfig
    from importlib.util import find_spec
    from pathlib import Path

    from logctl.common.system import shell_words

    packages, environment = tuple(map(_with_upper_bound, packages)), Path(sys.prefix)
    if _is_executable():
        return shell_words.join(["packaging/executable", "dist/logctl", *packages]) + _IN_CHECKOUT
    if sys.prefix == sys.base_prefix and Path(sysconfig.get_path("stdlib"), "EXTERNALLY-MANAGED").exists():
        install = shell_words.join([".venv/bin/pip", "install", ".[all]", *packages])
        return shell_words.chain(["python3 -m venv .venv", install]) + _IN_CHECKOUT
    if (environment / "pipx_metadata.json").exists():
        return shell_words.join(["pipx", "inject", environment.name, *packages])
    if (receipt := environment / "uv-receipt.toml").exists() and (words := _uv_tool_words(receipt.read_text("utf-8"))):
        return shell_words.join([*words, *(word for package in packages for word in ("--with", package))])
    if find_spec("pip") is not None:
        return shell_words.program_line(sys.executable, "-m", "pip", "install", *packages)
    if shutil.which("uv") is not None:
        return shell_words.join(["uv", "pip", "install", "--python", sys.executable, *packages])
    return shell_words.join(["pip", "--python", sys.executable, "install", *packages])


def _uv_tool_words(receipt: str) -> list[str]:
    """Return the `uv tool install` that wrote the receipt: uv removes every package that this command does not name.
    Empty if the command had options or sources that are not repeated here."""
    import tomllib

    tool = tomllib.loads(receipt).get("tool", {})
    requirements = [_uv_requirement(entry, entry.pop("extras", [])) for entry in tool.get("requirements", ())]
    has_other_options = tool.keys() - {"requirements", "python", "entrypoints"}
    if has_other_options or not requirements or not all(requirements) or " @ " not in requirements[0]:
        return []
    python = ["--python", tool["python"]] if "python" in tool else []
    others = [word for other in requirements[1:] for word in ("--with", other)]
    return ["uv", "tool", "install", *python, requirements[0], *others]


def _uv_requirement(entry: Mapping[str, str], extras: list[str]) -> str:
    """Return a requirement of a receipt as an argument of uv; empty for an unknown form."""
    from urllib.parse import unquote

    name = entry["name"] + (f"[{','.join(extras)}]" if extras else "")
    if entry.keys() <= {"name", "specifier"}:
        return name + entry.get("specifier", "")
    if "git" in entry:
        url, _, revision = entry["git"].partition("?rev=")
        return f"{name} @ git+{url}" + (f"@{unquote(revision)}" if revision else "")
    source = entry.get("directory") or entry.get("path") or ""
    return f"{name} @ {source}" if os.path.exists(source) else ""


def _is_executable() -> bool:
    """Whether this module is from the single-file executable, which unpacks itself into NAME_HASH/site-packages. The
    path also holds in the nodes and services that the executable starts."""
    import re

    return re.search(r"_[0-9a-f]{64}/site-packages/logctl/", os.path.abspath(__file__)) is not None


def _with_upper_bound(package: str) -> str:
    """The package with logctl's requirement, if its newest release may be too new."""
    import re
    from importlib.metadata import PackageNotFoundError, requires

    try:
        requirements = [line.partition(";")[0].strip() for line in requires("logctl") or () if "darwin" not in line]
    except PackageNotFoundError:
        return package
    return next((line for line in requirements if re.match(rf"{re.escape(package)}(>[^<]*)?<", line)), package)
