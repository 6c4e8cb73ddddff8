"""How to add an optional package to this installation of logctl.

logctl itself is in no package index, so the command names only the missing package.
"""

from __future__ import annotations

import sys


def install_command(package: str) -> str:
    """The shell's line that installs the package for the Python that runs this process."""
    import shlex
    import shutil
    from importlib.util import find_spec
    from pathlib import Path

    environment = Path(sys.prefix)
    if (environment / "pipx_metadata.json").exists():
        return shlex.join(["pipx", "inject", environment.name, package])
    if find_spec("pip") is not None:
        return shlex.join([sys.executable, "-m", "pip", "install", package])
    if shutil.which("uv") is not None:
        return shlex.join(["uv", "pip", "install", "--python", sys.executable, package])
    return shlex.join(["pip", "--python", sys.executable, "install", package])
