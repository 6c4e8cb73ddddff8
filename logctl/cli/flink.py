"""logctl service flink run: a local Apache Flink with its SQL gateway."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from logctl.cli.service.run_command import Port, ServiceCall, check_heap, service_command
from logctl.cli.shell.command import add_group

if TYPE_CHECKING:
    from logctl.services.runtime.process import ServiceMain

_Heap = Annotated[
    str, typer.Option(metavar="SIZE", help="Maximum heap of Flink's JVM; the heap holds the state of all jobs.")
]
_Slots = Annotated[
    int, typer.Option(metavar="N", min=1, max=256, help="Number of Flink task slots; each running job needs a slot.")
]
_Settings = Annotated[
    list[str] | None,
    typer.Option("-c", metavar="NAME=VALUE", help="A Flink setting, such as parallelism.default=2. Repeatable."),
]


def register(app: typer.Typer) -> None:
    """Add `logctl service flink`."""
    add_group(app, "flink", "Run Apache Flink on this machine, for `logctl sql --engine flink`.", run=run_command)


@service_command("flink", writes=False)
def run_command(
    call: ServiceCall, port: Port = 8085, heap: _Heap = "1g", slots: _Slots = 16, settings: _Settings = None
) -> ServiceMain:
    """Run Apache Flink and its SQL gateway in one JVM, on loopback.

    `logctl sql --engine flink` finds this gateway for the same cluster. Jobs end when the service stops. Flink needs
    a JDK 17, and Maven for the first start.

    \b
    Examples:
      logctl service flink run --detach
      logctl service flink run --detach --heap 4g -c parallelism.default=2
    """
    from logctl.cli.local.terminal import TERMINAL
    from logctl.cli.service.port_logins import refuse_flink
    from logctl.local.jvm.install import install_flink
    from logctl.services.sql.server.flink.supervisor import FlinkSetup, parse_flink_settings, run_flink

    check_heap(heap)
    refuse_flink(call)
    given = parse_flink_settings(settings or ())
    setup = FlinkSetup(install_flink(TERMINAL).jars, port, heap, slots, given)
    return lambda service: run_flink(service, setup)
