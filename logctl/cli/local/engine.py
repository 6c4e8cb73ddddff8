"""logctl engine: the other engines on this machine, Apache Kafka and Apache Flink, and a JDK to run them."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, TypedDict

import typer

from logctl.admin.listings.columns import DETAIL, plain, size
from logctl.admin.listings.listing import Listing, View
from logctl.cli.local.terminal import TERMINAL
from logctl.cli.shell.command import local_listing
from logctl.cli.shell.output import note
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.local.jvm.kafka_jars import Installed


def register(app: typer.Typer) -> None:
    """Add `logctl engine`."""
    engine = typer.Typer(
        no_args_is_help=True,
        help="List the broker engines and SQL engines on this machine, and install Apache Kafka or Apache Flink.",
    )
    engine.command("install")(install_command)
    engine.command("list")(list_command)
    engine.command("ls", hidden=True)(list_command)
    app.add_typer(engine, name="engine")


class ListedEngine(TypedDict):
    name: str
    engine: Annotated[str, "logctl (the bundled broker), apache (Apache Kafka) or flink (for SQL queries)"]
    version: str
    state: Annotated[str, "state of the broker or Flink installation: ready, no-java (no usable Java found) or damaged"]
    trouble: Annotated[str | None, "why this installation of Apache Kafka or Apache Flink cannot be used"]
    source: Annotated[
        str,
        "where the broker or Flink installation comes from: bundled (part of logctl), maven (downloaded jars), "
        "or distribution (an unpacked Apache Kafka release, given with --kafka-home)",
    ]
    path: Annotated[str | None, "the folder with the jars, or the unpacked distribution, of Apache Kafka or Flink"]
    size_bytes: int | None
    java: Annotated[str | None, "the Java executable that runs Apache Kafka or Apache Flink"]
    java_version: int | None


LISTED = Listing(
    "engines",
    ListedEngine,
    (
        plain("ENGINE", "engine"),
        plain("VERSION", "version"),
        plain("STATE", "state"),
        plain("SOURCE", "source", spare=DETAIL),
        plain("JAVA", "java_version", number=True, spare=DETAIL),
        plain("PATH", "path"),
        size("SIZE", "size_bytes", wide=True),
        plain("TROUBLE", "trouble", wide=True, prose=True),
        plain("JAVA-PATH", "java", wide=True),
    ),
)


@local_listing(LISTED)
def list_command(session: None) -> View:
    """List this machine's engines (logctl's broker, Apache Kafka, Flink), with their paths and Java runtimes.

    \b
    Example:
      logctl engine list
    """
    from logctl import __version__
    from logctl.local import apache
    from logctl.local.jvm.flink_jars import installed_flink

    trouble = apache.available()
    jdk = None
    if trouble is None or "Java" not in trouble:
        jdk = apache.jdk()
    items: list[ListedEngine] = [_bundled(__version__)]
    installed = [("apache", found) for found in apache.all_installed()]
    for engine, found in installed + ([("flink", flink)] if (flink := installed_flink()) else []):
        why = found.trouble or (None if jdk else trouble)
        items.append(
            {
                "name": f"{engine}-{found.version}",
                "engine": engine,
                "version": found.version,
                "state": "damaged" if found.trouble else "ready" if jdk else "no-java",
                "trouble": why,
                "source": found.source,
                "path": str(found.place),
                "size_bytes": found.size_bytes,
                "java": str(jdk.binary) if jdk else None,
                "java_version": jdk.version if jdk else None,
            }
        )
    if not installed:
        note(f"Apache Kafka is not installed: `logctl engine install apache` fetches version {apache.VERSION}")
        if trouble:
            note(trouble)
    return LISTED.view(items)


def _bundled(version: str) -> ListedEngine:
    return {
        "name": "logctl",
        "engine": "logctl",
        "version": version,
        "state": "ready",
        "trouble": None,
        "source": "bundled",
        "path": None,
        "size_bytes": None,
        "java": None,
        "java_version": None,
    }


def install_command(
    engine: Annotated[str, typer.Argument(metavar="ENGINE", help="The engine to install: apache (Kafka) or flink.")],
    version: Annotated[
        str | None, typer.Option("--version", metavar="X.Y.Z", help="Apache Kafka version to install. Default: 4.4.0.")
    ] = None,
    kafka_home: Annotated[
        Path | None,
        typer.Option(
            "--kafka-home",
            metavar="DIR",
            help="Use the unpacked Apache Kafka distribution in this folder instead of downloading one with Maven.",
        ),
    ] = None,
) -> None:
    """Download Apache Kafka or Apache Flink into ~/.local/share/logctl with Maven.

    Apache Kafka is for `logctl up --engine apache`, Flink for `logctl service flink run`. A version that is already
    installed is kept; an incomplete download is fetched again.

    \b
    Examples:
      logctl engine install apache
      logctl engine install flink
    """
    if engine == "flink":
        _install_flink(version, kafka_home)
        return
    if engine != "apache":
        raise UsageError(
            f"cannot install {engine!r}: only Apache Kafka and Apache Flink can be installed as engines",
            "name the engine to install: apache or flink",
        )
    from logctl.local import apache
    from logctl.local.jvm.install import install_kafka

    jdk = apache.jdk()
    found = install_kafka(version, TERMINAL) if kafka_home is None else _registered(kafka_home, version)
    note(f"Apache Kafka {found.version} is installed in {found.place} ({len(found.jars)} jars), with Java "
         f"{jdk.version} from {jdk.binary}; next: logctl up --engine apache")  # fmt: skip


def _install_flink(version: str | None, kafka_home: Path | None) -> None:
    from logctl.local.jvm.flink_jars import FLINK_VERSION
    from logctl.local.jvm.install import install_flink

    if kafka_home is not None:
        raise UsageError("--kafka-home is for Apache Kafka, not for Flink", "leave out --kafka-home")
    if version not in (None, FLINK_VERSION):
        raise UsageError(
            f"only Apache Flink {FLINK_VERSION} can be installed, not {version}",
            "leave out --version, or use the SQL gateway of another Flink installation with `logctl sql --flink URL`",
        )
    found = install_flink(TERMINAL)
    note(
        f"Apache Flink {found.version} is installed in {found.place} ({len(found.jars)} jars); "
        "next: logctl up --with flink"
    )


def _registered(home: Path, version: str | None) -> Installed:
    from logctl.local.jvm import kafka_jars

    found = kafka_jars.distribution_version(home)
    if version is not None and version != found:
        raise UsageError(f"{home} holds Apache Kafka {found}, not version {version}", "leave out --version")
    return kafka_jars.register(home)
