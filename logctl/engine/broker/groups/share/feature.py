"""Whether the cluster has share groups."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.controller.image import Image


def require_share_groups(image: Image) -> None:
    """Raises WireError UNSUPPORTED_VERSION while `share.version` is 0."""
    if image.features.get("share.version", 0) < 1:
        message = "Share groups are not enabled in this cluster: raise the feature share.version to at least 1."
        raise WireError(errors.UNSUPPORTED_VERSION, message)
