"""Which object store the settings of a broker name."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import quote

from logctl.common.errors import UsageError
from logctl.common.extras import require_packages
from logctl.common.system.paths import from_url_path, to_url_path
from logctl.tier.aiven_settings import plugin_store
from logctl.tier.names import URL_SETTING
from logctl.tier.store_url import StoreUrl, parse_url

if TYPE_CHECKING:
    from logctl.tier.store import ObjectStore


def url_in(settings: Mapping[str, str]) -> str | None:
    """The URL of the store that these broker settings name, ours before those of Aiven's plugin. Raises UsageError for
    a URL that cannot be used; for a plugin's store that cannot be used, see `why_no_store`."""
    if url := settings.get(URL_SETTING, "").strip():
        parse_url(url)
        return url
    with suppress(UsageError):
        return _plugin_url(settings)
    return None


def why_no_store(settings: Mapping[str, str]) -> str:
    """Where `url_in` finds no store: the end of the sentence "tiered storage stays off ..."."""
    try:
        _plugin_url(settings)
    except UsageError as error:
        return f"because {error.message}" + (f" ({error.hint})" if error.hint else "")
    return f"until {URL_SETTING} is set"


def open_store(url: str, settings: Mapping[str, str]) -> ObjectStore:
    """The store at this URL, with the credentials that these broker settings name. Sends no request. Raises
    UsageError."""
    parsed = parse_url(url)
    _require_packages(parsed)
    store: ObjectStore
    if parsed.scheme == "file":
        from logctl.tier.folder_store import FolderStore

        store = FolderStore(Path(from_url_path(parsed.path)).absolute())
    else:
        from logctl.tier.cloud_store import CloudStore

        store = CloudStore(parsed, settings)
    if key_prefix := parsed.parameters.get("key_prefix"):
        from logctl.tier.prefixed_store import PrefixedStore

        return PrefixedStore(store, key_prefix)
    return store


def url_of(text: str) -> str:
    """The URL for a command's argument, which may also be the path of a folder. Raises UsageError."""
    if not text.strip():
        hint = "give the remote store as s3://BUCKET/PREFIX, or as the path of a folder"
        raise UsageError("the remote store's URL is empty", hint)
    if ":" in os.path.splitdrive(text)[1].partition("/")[0]:
        return parse_url(text.strip()).text
    path = to_url_path(os.path.abspath(os.path.expanduser(text)))
    return parse_url(f"file://{quote(os.fsencode(path))}").text


def missing_folder(url: str) -> str | None:
    """Return the path of a file:// store if that path is not a folder on this machine."""
    scheme, _, path, _ = parse_url(url)
    return folder if scheme == "file" and not os.path.isdir(folder := from_url_path(path)) else None


def _plugin_url(settings: Mapping[str, str]) -> str | None:
    url = plugin_store(settings)
    if url is None:
        return None
    _require_packages(url)
    return url.text


def _require_packages(url: StoreUrl) -> None:
    if url.scheme != "file":
        require_packages(f"tiered storage in {url.scheme}://", {"obstore": "obstore"})
