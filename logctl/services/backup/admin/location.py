"""Finds the store that a command, the environment or the context names."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple, TypedDict

from logctl.admin.contexts.protection import backup_stores, identify_for_stores
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import BACKUP_STORE_VARIABLE
from logctl.admin.tier.store_access import open_named_store
from logctl.common.errors import UsageError
from logctl.services.backup.admin.retries import RetryingStore, parallel_requests
from logctl.services.backup.model.store import BackupStore
from logctl.tier.location import missing_folder, url_of


class StoreLocation(TypedDict):
    """A store in the arguments of a step. `settings` name only the sources of secrets."""

    url: str
    settings: dict[str, str]


class StoreOptions(NamedTuple):
    url: str | None = None
    settings: Mapping[str, str] | None = None

    def locate(self, session: Session) -> StoreLocation:
        """Return the given store, or else that of LOGCTL_BACKUP_STORE or of the contexts. Raises UsageError."""
        url = _configured_store(session) if self.url is None else self.url
        if url is None:
            raise UsageError("no backup store was named", "add --store with a folder or s3://BUCKET/PREFIX")
        if self.url is None and not url.strip():
            hint = f"set {BACKUP_STORE_VARIABLE} to a folder or s3://BUCKET/PREFIX, or unset the variable"
            raise UsageError(f"{BACKUP_STORE_VARIABLE} is set but empty", hint)
        return StoreLocation(url=url_of(url), settings=dict(self.settings or {}))


def _configured_store(session: Session) -> str | None:
    """Return the store that applies to the cluster. Raises UsageError if its contexts name different stores."""
    identify_for_stores(session.target, session.connection_settings)
    stores = backup_stores(session.target, session.connection_settings)
    if len(stores) > 1:
        named = ", ".join(f"{url} in context {name}" for url, name in stores.items())
        hint = f"choose a context with -C, or a store with {BACKUP_STORE_VARIABLE}"
        raise UsageError(f"the contexts of this cluster name different backup stores: {named}", hint)
    return next(iter(stores), None)


def open_backups(location: StoreLocation, session: Session | None, *, checks_copies: bool = False) -> BackupStore:
    """Open a store. Transient errors are retried until the session's timeout, and not at all without a session."""
    if folder := missing_folder(url_of(location["url"])):
        hint = "create the folder for a new store, mount the volume of an existing store, or correct the path"
        raise UsageError(f"the backup store {folder} is not a folder on this machine", hint)
    objects = open_named_store(location["url"], location["settings"], "--store")
    if session is not None:
        objects = RetryingStore(objects, session.timeout_s, session.deadline, session.front_end.note)
    return BackupStore(objects, parallel_requests, checks_copies=checks_copies)
