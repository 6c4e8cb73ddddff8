"""Settings as front ends list and compare them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, plain
from logctl.admin.listings.listing import Listing, OfCluster, View
from logctl.admin.listings.setting_values import readable_value
from logctl.common.advice import Command

if TYPE_CHECKING:
    from logctl.client.admin.configs import Config, Entity


class LayerItem(TypedDict):
    name: str
    value: Annotated[str | None, "the setting's value at this level of precedence; null for a secret"]
    source: str


class SettingItem(TypedDict):
    name: str
    entity_kind: Annotated[
        str, "entity type: topic, broker, group, client-metrics, broker-logger or all (the defaults for all brokers)"
    ]
    entity_name: str
    value: Annotated[str | None, "the setting's effective value; null for a secret"]
    source: Annotated[str, "where the setting's effective value comes from"]
    default: Annotated[
        str | None, "the value that applies if the setting is unset; null for a secret, or if not reported"
    ]
    set_here: Annotated[bool, "whether the setting is set on the entity itself, not inherited"]
    read_only: bool
    sensitive: Annotated[bool, "whether the setting is a secret, whose value is never shown"]
    type: str
    documentation: str | None
    layers: Annotated[list[LayerItem], "the sources that define the setting, highest precedence first"]


def _layer(one: LayerItem) -> str:
    return f"{one['source']}: {one['name']}={'(not shown)' if one['value'] is None else one['value']}"


SETTINGS = Listing(
    "settings",
    SettingItem,
    (
        Column("OF", lambda item: f"{item['entity_kind']} {item['entity_name']}", spare=USEFUL),
        plain("NAME", "name"),
        Column("VALUE", lambda item: "(not shown)" if item["sensitive"] else item["value"] or "", prose=True),
        plain("FROM", "source", spare=USEFUL),
        plain("TYPE", "type", wide=True),
        plain("READ-ONLY", "read_only", wide=True),
        Column("MEANING", lambda item: item["documentation"] or "", wide=True, prose=True),
        Column("LAYERS", lambda item: "; ".join(map(_layer, item["layers"])) or None, wide=True, prose=True),
        plain("DEFAULT", "default", wide=True),
    ),
    also=OfCluster,
)


def setting_item(entity: Entity, config: Config) -> SettingItem:
    return {
        "name": config.name,
        "entity_kind": entity.kind,
        "entity_name": entity.name,
        "value": None if config.sensitive else config.value,
        "source": config.source,
        "default": None if config.sensitive else config.default,
        "set_here": config.is_set,
        "read_only": config.read_only,
        "sensitive": config.sensitive,
        "type": config.type,
        "documentation": config.documentation,
        "layers": [
            {"name": one.name, "value": None if config.sensitive else one.value, "source": one.source}
            for one in config.layers
        ],
    }


class Side(TypedDict):
    value: Annotated[str | None, "the setting's value; null for a secret, or if the entity has no such setting"]
    source: Annotated[str | None, "where the setting's value comes from; null if the entity has no such setting"]
    known: bool


class DifferenceItem(TypedDict):
    entity: Annotated[str, "the entity on the left, such as 'topic orders'"]
    name: Annotated[str, "the setting; '(topic)' for a topic that only one cluster has"]
    left: Side
    right: Side
    sensitive: bool


class OfComparison(TypedDict):
    cluster_id: str | None
    left: Annotated[str, "the first entity compared, such as 'topic orders'"]
    right: Annotated[str, "the second entity compared, such as 'topic payments' or 'topic orders of HOST:PORT'"]


DIFFERENCES = Listing(
    "differences",
    DifferenceItem,
    (
        plain("NAME", "name"),
        Column("LEFT", lambda item: _side(item, "left"), prose=True),
        Column("RIGHT", lambda item: _side(item, "right"), prose=True),
        Column("LEFT-FROM", lambda item: item["left"]["source"] or None, spare=DETAIL),
        Column("RIGHT-FROM", lambda item: item["right"]["source"] or None, spare=DETAIL),
        plain("ENTITY", "entity")._replace(wide=True),
    ),
    also=OfComparison,
)


def side_item(config: Config | None) -> Side:
    if config is None:
        return {"value": None, "source": None, "known": False}
    return {"value": None if config.sensitive else config.value, "source": config.source, "known": True}


def _side(item: Mapping[str, Any], side: str) -> str:
    if not item[side]["known"]:
        return "(unknown)"
    return "(not shown)" if item["sensitive"] else item[side]["value"] or ""


def with_readable_values(view: View) -> View:
    """Return a view of settings whose times and sizes also have a unit: '86400000 (1 d)'."""
    [raw] = [column for column in view.columns if column.title == "VALUE"]

    def cell(item: Mapping[str, Any]) -> object:
        readable = None if item["sensitive"] else readable_value(item["name"], item["value"])
        return f"{item['value']} ({readable})" if readable else raw.cell(item)

    with_unit = raw._replace(cell=cell, value=raw.value or raw.cell)
    return view._replace(columns=[with_unit if column is raw else column for column in view.columns])


def list_hint() -> str:
    return f"to list the settings, run {Command('config list --all')} with --topic NAME, --broker ID or the like"
