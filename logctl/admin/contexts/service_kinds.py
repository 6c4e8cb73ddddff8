"""The kinds of HTTP service that a cluster can have, and the errors of looking for one."""

from __future__ import annotations

from typing import Final

from logctl.admin.plugins import plugins
from logctl.common.errors import Unreachable, UsageError

KINDS: Final = {plugin.address.name: plugin.address for plugin in plugins() if plugin.address}


class NoService(UsageError):
    """No address of the service is known."""


class AmbiguousService(NoService):
    """No address is given, and this machine has several different services that could be meant."""


class LocalServiceDown(Unreachable):
    """No address is given, and the cluster's service on this machine has died or is not ready."""
