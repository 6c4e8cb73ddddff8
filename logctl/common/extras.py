"""How to add an optional package to this installation of logctl.

logctl itself is in no package index, so the command names only the missing package.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping

from logctl.common.errors import UsageError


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
    """The shell's line that installs the packages for the Python that runs this process."""
    import shlex
    import shutil
    from importlib.util import find_spec
    from pathlib import Path

    environment = Path(sys.prefix)
    if (environment / "pipx_metadata.json").exists():
        return shlex.join(["pipx", "inject", environment.name, *packages])
    if find_spec("pip") is not None:
        return shlex.join([sys.executable, "-m", "pip", "install", *packages])
    if shutil.which("uv") is not None:
        return shlex.join(["uv", "pip", "install", "--python", sys.executable, *packages])
    return shlex.join(["pip", "--python", sys.executable, "install", *packages])
