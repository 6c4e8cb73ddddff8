"""How records are shown, by a context and by flags: a schema file and masking rules, among the properties of clients.

    logctl.schema.location                  a schema file; FILE:MESSAGE for Protobuf
    logctl.key.schema.location              the same for keys, if these have another schema
    logctl.proto.path                       the folders of Protobuf imports, separated as in PATH
    logctl.mask                             masking rules, separated by blanks
    logctl.format                           the formats of the keys and values of topics (`records/topic_formats.py`)
    partitioner                             the hash that places the keys of written records

A flag takes the place of the context's setting, but masking rules add up: none of the context's is lost. Under rules
for fields, `record_view` refuses another schema file.
"""

from __future__ import annotations

import os
from typing import Final, NamedTuple

from logctl.admin.contexts.properties import Given
from logctl.admin.contexts.property_names import ALIASES
from logctl.admin.contexts.protection import MASK_PROPERTY, masking_contexts, masks_in
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings, property_sources
from logctl.security.secret_sources import expanded

_SCHEMA_FILES: Final = ("logctl.schema.location", "logctl.key.schema.location", "logctl.proto.path")


class RecordSettings(NamedTuple):
    """Empty where nothing was said. `overridden`: the settings without the flags, and those of the context alone, if
    these have masking rules."""

    masks: tuple[str, ...] = ()
    schema_file: str = ""
    key_schema_file: str = ""
    proto_path: tuple[str, ...] = ()
    overridden: tuple[RecordSettings, ...] = ()


def record_settings(target: ClusterTarget, connection_settings: ConnectionSettings) -> RecordSettings:
    """Of the context in force, the file of --command-config and the flags, later ones over earlier ones, with
    the masks of the cluster's other contexts. Raises as `masking_contexts`."""
    of_saved, of_file, of_flags = property_sources(target, connection_settings.context)
    for context in masking_contexts(target, connection_settings):
        of_saved += masks_in(context)
        if (cluster := connection_settings.session_cluster) is not None:
            cluster.warn_operator(f"the masking rules of context {context.name} apply to this cluster")
    earlier = dict.fromkeys(
        _settings(given) for given in (of_saved, of_saved + of_file) if _words(given, MASK_PROPERTY)
    )
    return _settings(of_saved + of_file + of_flags)._replace(overridden=tuple(earlier))


def masks_origin(target: ClusterTarget, connection_settings: ConnectionSettings) -> str:
    """Return where the masking rules that apply are set, for a message; '' without rules. Raises as
    `masking_contexts`."""
    others = [f"context {context.name}" for context in masking_contexts(target, connection_settings)]
    return ", ".join(filter(None, (own_masks_origin(target, connection_settings), *others)))


def own_masks_origin(target: ClusterTarget, connection_settings: ConnectionSettings) -> str:
    """Return the same for only the context in force and the options, without a request. Raises UsageError."""
    origins = (one.origin for one in _given(target, connection_settings) if _words([one], MASK_PROPERTY))
    return ", ".join(dict.fromkeys(origins))


def _settings(given: list[Given]) -> RecordSettings:
    values = {ALIASES.get(one.name, one.name): one.value for one in given}
    file, key_file, folders = (expanded(values.get(name, ""), name) for name in _SCHEMA_FILES)
    return RecordSettings(_words(given, MASK_PROPERTY), file, key_file, tuple(filter(None, folders.split(os.pathsep))))


def configured_partitioner(target: ClusterTarget, connection_settings: ConnectionSettings) -> str | None:
    """Return the partitioner that was given last, if any. Raises UsageError."""
    from logctl.client.producing.partitioner import partitioner_named

    names = [given.value for given in _given(target, connection_settings) if given.name == "partitioner"]
    return partitioner_named(expanded(names[-1], "partitioner")) if names else None


def partitioner_of(target: ClusterTarget, connection_settings: ConnectionSettings) -> str:
    """Return the configured partitioner, or Java's. Raises UsageError."""
    from logctl.client.producing.partitioner import DEFAULT_PARTITIONER

    return configured_partitioner(target, connection_settings) or DEFAULT_PARTITIONER


def listed_words(target: ClusterTarget, connection_settings: ConnectionSettings, name: str) -> tuple[str, ...]:
    """The words of a property whose values in context, file and flags add up. Raises UsageError."""
    return _words(_given(target, connection_settings), name)


def _words(given: list[Given], name: str) -> tuple[str, ...]:
    values = (expanded(one.value, name) for one in given if one.name == name)
    return tuple(dict.fromkeys(word for value in values for word in value.split()))


def _given(target: ClusterTarget, connection_settings: ConnectionSettings) -> list[Given]:
    return [given for source in property_sources(target, connection_settings.context) for given in source]
