"""The masks, formats and folders that the contexts and flags set for records. Without any, little is imported."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING

from logctl.admin.contexts.protection import masking_contexts, masks_need_metadata
from logctl.admin.contexts.session import Session
from logctl.admin.records.text import Forms
from logctl.common.errors import UsageError
from logctl.common.system.paths import split_after_path

if TYPE_CHECKING:
    from logctl.admin.records.masks import Masked
    from logctl.client.routing import Metadata


def _has_properties(session: Session) -> bool:
    return session.context is not None or bool(session.target.command_config or session.target.properties)


def metadata_for_masks(session: Session, topics: Sequence[str]) -> Metadata | None:
    """Return the topics' metadata if the masks depend on the cluster's id, so that one request serves masks and
    consumer."""
    if not masks_need_metadata(session.target, session.connection_settings):
        return None
    return session.cluster.refresh(session.deadline, dict.fromkeys(topics))


def _has_cluster_masks(session: Session) -> bool:
    return bool(masking_contexts(session.target, session.connection_settings))


def has_settings(session: Session) -> bool:
    """Whether the contexts or the flags set masks or formats. Raises as `masking_contexts`."""
    return has_masks(session) or _has_property(session, "logctl.format")


def _has_property(session: Session, name: str) -> bool:
    if not _has_properties(session):
        return False
    from logctl.admin.contexts.record_settings import listed_words

    return bool(listed_words(session.target, session.connection_settings, name))


def has_masks(session: Session) -> bool:
    """Whether the contexts or the flags set masks. Raises as `masking_contexts`."""
    return _has_cluster_masks(session) or _has_property(session, "logctl.mask")


def masked(session: Session) -> Masked | None:
    """The masking rules of the contexts, the file of --command-config and the flags. Raises as `masking_contexts`."""
    if not (_has_properties(session) or _has_cluster_masks(session)):
        return None
    from logctl.admin.contexts.record_settings import record_settings
    from logctl.admin.records.record_view import record_view

    settings = record_settings(session.target, session.connection_settings)
    return record_view(*settings).connect(session).masked if settings.masks else None


def topic_forms(session: Session) -> Callable[[str], Forms]:
    """Return a function that gives a topic's formats by the property logctl.format, or raises UsageError."""
    if not _has_properties(session):
        return lambda topic: Forms()
    from logctl.admin.contexts.record_settings import listed_words
    from logctl.admin.records.topic_formats import FORMAT_PROPERTY, formats_of

    rules = listed_words(session.target, session.connection_settings, FORMAT_PROPERTY)
    return lambda topic: formats_of(topic, rules)


def proto_folders(session: Session, folders: Iterable[str], files: Sequence[str | None]) -> tuple[str, ...]:
    """Return the folders of --proto-path, then those of the context. Raises UsageError if no file needs them."""
    if "" in files:
        raise UsageError("the name of a schema file must not be empty")
    if any(file and split_after_path(file)[0].endswith(".proto") for file in files):
        from logctl.admin.contexts.record_settings import record_settings

        return (*folders, *record_settings(session.target, session.connection_settings).proto_path)
    if folders:
        raise UsageError("--proto-path needs a .proto file in --schema-file or --key-schema-file")
    return ()
