"""The Python packages that the schema registry needs."""

from __future__ import annotations

from typing import Final

from logctl.common.extras import require_packages

PACKAGES: Final = {
    "aiohttp": "aiohttp",
    "jsonschema": "jsonschema",
    "google.protobuf": "protobuf",
}


def require_registry_packages() -> None:
    """Raise UsageError, with the command that installs them, if packages are missing."""
    require_packages("the schema registry", PACKAGES)
