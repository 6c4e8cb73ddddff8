"""The kinds of service that a cluster can have, and the errors of looking for one."""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.common.errors import Unreachable, UsageError


class ServiceKind(NamedTuple):
    """`name` is also the flag, and the field of `ClusterTarget`. `prefix`: of the service's properties."""

    name: str
    title: str
    prefix: str
    example_url: str

    @property
    def variable(self) -> str:
        return f"LOGCTL_{self.name.upper()}_URL"


REGISTRY: Final = ServiceKind("registry", "schema registry", "schema.registry.", "http://registry:8081")
CONNECT: Final = ServiceKind("connect", "Connect cluster", "connect.", "http://connect:8083")
FLINK: Final = ServiceKind("flink", "Flink SQL gateway", "flink.", "http://flink:8083")
KINDS: Final = {kind.name: kind for kind in (REGISTRY, CONNECT, FLINK)}


class NoService(UsageError):
    """No address of the service is known."""


class AmbiguousService(NoService):
    """No address is given, and this machine has several different services that could be meant."""


class LocalServiceDown(Unreachable):
    """No address is given, and the cluster's service on this machine has died or is not ready."""
