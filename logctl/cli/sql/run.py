"""logctl sql run."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final

import typer

from logctl.cli.service.run_command import ServiceCall, service_command
from logctl.common.amounts import size_bytes
from logctl.common.durations import parse_timeout_s
from logctl.common.errors import Declined, UsageError

if TYPE_CHECKING:
    from logctl.services.runtime.process import Service, ServiceMain
    from logctl.services.sql.model.schemas import SqlSchemas

_MAX_SESSION_TIMEOUT_S: Final = 1800
_MIN_MEMORY_BYTES: Final = 64 << 20
_MAX_MEMORY_BYTES: Final = 1 << 50
_REGISTRY_TIMEOUT_S: Final = 15.0

_StateDir = Annotated[
    str | None,
    typer.Option(
        "--state-dir",
        metavar="DIR",
        help="Folder for the local state of continuous SQL queries. Default: ~/.local/state/logctl/sql.",
    ),
]
_Memory = Annotated[str, typer.Option("--memory", metavar="SIZE", help="Memory limit of each SQL query, such as 2GiB.")]
_SessionTimeout = Annotated[
    str,
    typer.Option(
        "--session-timeout",
        metavar="DURATION",
        help="Time without heartbeats after which other instances of the SQL service take over an instance's queries.",
    ),
]
_IdleAfter = Annotated[
    str | None,
    typer.Option(
        "--idle-after",
        metavar="DURATION",
        help="Time without new records, such as 30s, after which an idle partition no longer keeps time windows open. "
        "Default: 3s, or 1h for a query whose results do not wait for windows to close.",
    ),
]


@service_command("sql", without=("flink_url",))
def run_command(
    call: ServiceCall,
    state_dir: _StateDir = None,
    memory: _Memory = "256MiB",
    idle_after: _IdleAfter = None,
    session_timeout: _SessionTimeout = "10s",
) -> ServiceMain:
    """Run the cluster's continuous queries, and write their results exactly once.

    The queries are defined with `logctl sql`, and the service picks up changes to them. If several instances of the
    service run, one instance is elected to run the queries, and the others stand by.

    \b
    Examples:
      logctl sql run --detach
      logctl sql run -C prod --state-dir /var/lib/logctl-sql --memory 2GiB
    """
    from logctl.admin.contexts.record_settings import masks_origin, own_masks_origin
    from logctl.admin.contexts.services import service_settings
    from logctl.common.system import folders
    from logctl.services.registry.plugin import REGISTRY
    from logctl.services.sql.model.packages import require_sql_packages

    require_sql_packages()
    memory_bytes = size_bytes(memory)
    if memory_bytes is None or not _MIN_MEMORY_BYTES <= memory_bytes <= _MAX_MEMORY_BYTES:
        raise UsageError(f"--memory must be a size of at least 64MiB, such as 2GiB, not {memory!r}")
    if not 1 <= (session_timeout_s := parse_timeout_s(session_timeout)) <= _MAX_SESSION_TIMEOUT_S:
        raise UsageError("--session-timeout must be between 1s and 30m")
    if state_dir == "":
        raise UsageError("--state-dir must name a folder")
    _refuse_masks(own_masks_origin(call.target, call.connection_settings))
    idle_s = None if idle_after is None else parse_timeout_s(idle_after)
    folder = folders.state_home() / "sql" if state_dir is None else Path(state_dir).absolute()
    service_settings(REGISTRY, call.target, call.connection_settings)  # refuses an invalid URL

    def main(service: Service) -> None:
        from logctl.services.sql.server.inputs import StepLimits
        from logctl.services.sql.server.supervisor import SqlServiceSettings, serve
        from logctl.services.sql.server.worker import QuerySettings

        service.check_cluster_with(lambda: _refuse_masks(masks_origin(call.target, call.connection_settings)))
        queries = QuerySettings(lambda: _schemas(call), int(memory_bytes), StepLimits(idle_s=idle_s))
        serve(service, SqlServiceSettings(folder, session_timeout_s, queries))

    return main


def _refuse_masks(origin: str) -> None:
    if origin:
        raise Declined(
            f"the SQL service cannot run: masking rules (property logctl.mask) apply to this cluster ({origin}), but "
            "the service copies records unmasked into the output topics of its queries",
            "run the SQL service with a context (saved cluster connection) that does not set logctl.mask",
        )


@contextmanager
def _schemas(call: ServiceCall) -> Iterator[SqlSchemas]:
    from logctl.admin.contexts.session import session_with
    from logctl.services.sql.admin.registry_schemas import registry_schemas

    with session_with(call.connection_settings, call.target, _REGISTRY_TIMEOUT_S) as session:
        yield registry_schemas(session)
