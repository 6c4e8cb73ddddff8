"""Writes docs/reference/settings.md: the settings that a node acts on, read from the catalogues that check them.

python -m tools.settings_page
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from pathlib import Path

from logctl.engine.config.catalogue import SettingDefinition, broker_settings
from logctl.engine.config.dynamic_settings import AT_THE_START_ONLY
from logctl.engine.config.protections import PROTECTIONS
from logctl.engine.config.settings import CLUSTER_DEFAULTS
from logctl.engine.controller import group_configs, topic_configs
from logctl.engine.controller.config_types import ConfigDefinition

PAGE = Path(__file__).parents[1] / "docs/reference/settings.md"

_HEAD = """\
# Settings

A node takes the settings of Apache Kafka 4.4 under the same names, and checks their values as Apache Kafka does. This
page lists the settings that a node acts on, and those that it accepts without effect. It is generated from the
catalogues of the engine by `tools/settings_page.py`; a test checks that it is current.

## How to set them

| Place | Example |
| --- | --- |
| nodes of `logctl up`, remembered for the next start | `logctl up --detach -c num.partitions=6`; `--unset num.partitions` drops it |
| a file, for nodes under a service manager | `logctl node start --config server.properties` |
| one node, on top of its file | `logctl node start --config server.properties -c num.partitions=6` |
| all brokers while they run | `logctl config set --broker-defaults log.retention.ms=7d` |
| one broker while it runs | `logctl config set --broker 1 log.retention.ms=7d` |
| a topic or a group | `logctl config set --topic orders retention.ms=7d` |

A value that was set while the cluster runs comes first, then `-c`, then the file, then the default. `logctl config list
--broker 1 --all` shows the values in effect and their sources. `log.retention.ms` comes before `log.retention.minutes`,
and that before `log.retention.hours`; `-1` keeps records without limit of time.

`config.providers` works with the three providers of Apache Kafka (environment, files, directories), for example
`log.dirs=${env:DATA}/logs`.

## Differences from Apache Kafka

| Setting | A logctl node |
| --- | --- |
| a name that Apache Kafka 4.4 does not have (`zookeeper.connect`, a typing mistake) | in a file: ignored, with a line in the node's log; with `-c`: refused, with the nearest name that exists |
| a name that a file sets twice | the last value applies, with a warning |
| a name with the prefix `listener.name.LISTENER.` | checked like the name without it; a listener that does not exist counts as a typing mistake |
| a setting without effect | checked, and named in the node's log |
| a reference to a provider that finds nothing | refused; Apache Kafka keeps the text `${...}` |
| Java classes (`*.class`, `*.class.name`) | not loaded; one that restricts clients [stops the start](#settings-that-stop-the-start) |
| `listeners` | 127.0.0.1 unless set |
| `max.connections`, `max.connections.per.ip`, `max.connection.creation.rate` | 2000, 200 and 100 unless set; unlimited in Apache Kafka |
| `log.flush.policy`, short `flush` | does not exist in Apache Kafka. `acks`, the default: a write with `acks=all` is answered once it is on disk. `os`: once it is written, as Apache Kafka does |
"""  # noqa: E501 - a row of a table is one line


def page() -> str:
    """The whole page."""
    settings = broker_settings().values()
    acted_on = [one for one in settings if one.acted_on]
    without_effect = [one for one in settings if not one.acted_on and not one.internal and one.name not in PROTECTIONS]
    return "\n".join(
        [
            _HEAD,
            "Nodes that form a cluster [probe each other](guarantees.md#slow-and-lost-nodes). Unless set, they use:\n",
            _table(("Setting", "Cluster of logctl nodes", "Apache Kafka"), _cluster_defaults()),
            "## Settings that stop the start\n",
            "A node cannot enforce these, with or without a listener's prefix. Defaults and Apache's standard classes "
            "are accepted.\n",
            _table(("Setting", "Instead"), ((f"`{name}`", one.replacement) for name, one in PROTECTIONS.items())),
            "## Broker settings that a node acts on\n",
            "*Changes*: at a restart, or while the node runs for one broker or for all.\n",
            _table(("Setting", "Default", "Changes", "Meaning"), map(_broker_row, acted_on)),
            "## Topic settings that a node acts on\n",
            "The broker setting applies where a topic has no value of its own.\n",
            _table(("Setting", "Default", "Broker setting", "Meaning"), _config_rows(topic_configs.CATALOGUE)),
            "## Group settings that a node acts on\n",
            _table(("Setting", "Default", "Broker setting", "Meaning"), _config_rows(group_configs.CATALOGUE)),
            "## Accepted without effect\n",
            "These are checked, kept, and handed back when Apache Kafka runs on the same directory.\n",
            f"**Brokers**: {_names(one.name for one in without_effect)}.\n",
            f"**Topics**: {_names(_without_effect(topic_configs.CATALOGUE))}.\n",
            f"**Groups**: {_names(_without_effect(group_configs.CATALOGUE))}.\n",
        ]
    )


def _table(titles: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> str:
    lines = [titles, tuple("---" for _ in titles), *rows]
    return "".join(f"| {' | '.join(cell.replace('|', chr(92) + '|') for cell in line)} |\n" for line in lines)


def _cluster_defaults() -> Iterable[tuple[str, ...]]:
    known = broker_settings()
    return ((f"`{name}`", value, _default(known[name].default)) for name, value in CLUSTER_DEFAULTS.items())


def _broker_row(setting: SettingDefinition) -> tuple[str, ...]:
    needs_restart = setting.read_only or setting.name in AT_THE_START_ONLY
    changes = "restart" if needs_restart else "one broker" if setting.for_one_broker_only else "all brokers"
    return f"`{setting.name}`", _default(setting.default), changes, setting.meaning


def _config_rows(catalogue: Mapping[str, ConfigDefinition]) -> Iterable[tuple[str, ...]]:
    for one in catalogue.values():
        if one.acted_on and not one.internal:
            behind = f"`{one.synonyms[0].name}`" if one.synonyms else ""
            yield f"`{one.name}`", _default(one.default), behind, one.about


def _without_effect(catalogue: Mapping[str, ConfigDefinition]) -> Iterable[str]:
    return (one.name for one in catalogue.values() if not one.acted_on)


def _default(text: str | None) -> str:
    return "none" if text is None else text or "empty"


def _names(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def write() -> None:
    PAGE.write_text(page(), encoding="utf-8")


if __name__ == "__main__":
    write()
