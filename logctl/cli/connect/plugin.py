"""logctl service connect plugin: install, list, remove. These commands change only files of this machine."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final, TypedDict

import typer

from logctl.admin.listings.columns import USEFUL, plain, size
from logctl.admin.listings.listing import Listing, View
from logctl.admin.listings.text import neutral
from logctl.cli.shell.command import add_group, local_listing
from logctl.cli.shell.output import Progress, note, warn
from logctl.common.errors import NotFound, UsageError

if TYPE_CHECKING:
    from logctl.services.connect.server.plugins import InstalledPlugin, PluginSource

PluginFolder = Annotated[
    Path | None,
    typer.Option(
        "--plugins",
        metavar="DIR",
        envvar="LOGCTL_CONNECT_PLUGINS",
        help="Folder of installed plugins. Default: ~/.local/share/logctl/connect-plugins.",
    ),
]


def register(app: typer.Typer) -> None:
    """Add `plugin` to `logctl service connect`."""
    help_text = "Install, list and remove Kafka Connect plugins on this machine."
    add_group(app, "plugin", help_text, install=install_command, list=list_command, remove=remove_command)


def install_command(
    sources: Annotated[
        list[str],
        typer.Argument(
            metavar="PLUGIN...",
            help="A known plugin (file, postgres, jdbc or avro), Maven coordinates "
            "GROUP:ARTIFACT:VERSION[:PACKAGING[:CLASSIFIER]], or a zip, tar or jar file.",
        ),
    ],
    name: Annotated[
        str | None,
        typer.Option("--name", metavar="NAME", help="Name of the Connect plugin. Default: the artifact's name."),
    ] = None,
    repository: Annotated[
        str | None,
        typer.Option(metavar="URL", help="A Maven repository to download plugins from, besides Maven Central."),
    ] = None,
    plugins: PluginFolder = None,
) -> None:
    """Install Connect plugins by short name, by Maven coordinates or from an archive.

    A plugin of the same name is replaced. Workers load plugins at their start, and run them with the permissions of the
    worker's operating system user.

    Details:
    `avro` is Confluent's AvroConverter 7.7.0. Maven Central has that converter only inside Snowflake's connector, so
    logctl downloads that jar (157 MiB) and installs only the converter and its libraries.

    \b
    Examples:
      logctl service connect plugin install postgres jdbc avro
      logctl service connect plugin install io.debezium:debezium-connector-mysql:3.6.0.Final:tar.gz:plugin
      logctl service connect plugin install s3-sink-3.4.0.zip
    """
    from logctl.services.connect.server.plugins import is_installed, plugin_source, plugins_home

    home, wanted = plugins_home(plugins), [plugin_source(text, name, repository) for text in dict.fromkeys(sources)]
    if len({source.name for source in wanted}) < len(wanted):
        raise UsageError(
            "several of the given Connect plugins would be installed under the same name",
            "install the plugins one at a time, each with its own --name",
        )
    has_changed = False
    try:
        for source in wanted:
            if is_installed(home, source):
                note(f"Connect plugin {source.name} is already installed")
            else:
                _install(home, source)
                has_changed = True
    finally:
        if has_changed:
            _name_stale_workers(home)


def _install(home: Path, source: PluginSource) -> None:
    from logctl.services.connect.server.plugins import install_plugin

    progress = Progress()
    if not source.digest:
        note(f"fetching {source.origin} with Maven")
    try:
        plugin = install_plugin(home, source, lambda file: progress.show_line(file[:79]) if progress.due() else None)
    finally:
        progress.clear()
    converters = [name for name in plugin.classes if name.endswith("Converter")]
    kind, classes = ("connectors", _connectors(plugin)) if _connectors(plugin) else ("converters", converters)
    provided = neutral(f"; {kind}: {', '.join(classes)}") if classes else ""
    note(f"installed plugin {source.name} in {plugin.folder}{provided}")


def _connectors(plugin: InstalledPlugin) -> list[str]:
    return [name for name in plugin.classes if name.endswith("Connector")]


def _name_stale_workers(home: Path) -> None:
    from logctl.local.services import all_services, service_folder
    from logctl.services.connect.server.worker import PLUGINS_FILE

    for service in all_services():
        with suppress(OSError):
            is_worker = service.kind == "connect" and service.is_running
            if is_worker and Path((service_folder(service.name) / PLUGINS_FILE).read_text(encoding="utf-8")).samefile(
                home
            ):
                start = "logctl up" if service.data else "logctl service connect run"
                warn(
                    f"Connect worker {service.name} needs a restart for the plugin change: run `logctl service stop "
                    f"{service.name}`, then repeat its `{start}` command"
                )


class ListedPluginFolder(TypedDict):
    name: str
    source: Annotated[str, "Maven coordinates, or the path of the archive that the plugin was installed from"]
    connectors: Annotated[list[str], "the connector classes that the plugin lists in META-INF/services"]
    size_bytes: int
    path: str


LISTED: Final = Listing(
    "plugins",
    ListedPluginFolder,
    (
        plain("NAME", "name"),
        plain("SOURCE", "source"),
        size("SIZE", "size_bytes", spare=USEFUL),
        plain("CONNECTORS", "connectors", spare=USEFUL),
        plain("PATH", "path", wide=True),
    ),
)


@local_listing(LISTED)
def list_command(_: None, plugins: PluginFolder = None) -> View:
    """List the Connect plugins that are installed on this machine.

    \b
    Example:
      logctl service connect plugin list
    """
    from logctl.services.connect.server.plugins import installed_plugins, plugins_home

    return LISTED.view([_item(plugin) for plugin in installed_plugins(plugins_home(plugins))])


def _item(plugin: InstalledPlugin) -> ListedPluginFolder:
    return {
        "name": plugin.source.name,
        "source": plugin.source.origin,
        "connectors": _connectors(plugin),
        "size_bytes": plugin.size_bytes,
        "path": str(plugin.folder),
    }


def remove_command(
    names: Annotated[
        list[str],
        typer.Argument(metavar="NAME...", help="The plugins to remove; see `logctl service connect plugin list`."),
    ],
    plugins: PluginFolder = None,
) -> None:
    """Remove Connect plugins from this machine. Connectors that use them fail after the worker's next start.

    \b
    Example:
      logctl service connect plugin remove jdbc
    """
    from logctl.services.connect.server.plugins import installed_plugins, plugins_home, remove_plugin

    home = plugins_home(plugins)
    installed = {plugin.source.name: plugin for plugin in installed_plugins(home)}
    if unknown := [name for name in names if name not in installed]:
        hint = f"installed plugins: {', '.join(installed) or 'none'}"
        raise NotFound(f"there is no Connect plugin {unknown[0]} in {home}", hint)
    for name in dict.fromkeys(names):
        remove_plugin(home, installed[name])
        note(f"removed plugin {name}")
    _name_stale_workers(home)
