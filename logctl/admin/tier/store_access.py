"""Opens the object store for a command that reads it directly, with the credentials of the command's user."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from logctl.client.admin.storage import describe_tiered_storage
from logctl.common.errors import UsageError
from logctl.common.system import shell_words
from logctl.security.secret_sources import is_reference
from logctl.security.secrets import Secret
from logctl.tier import names
from logctl.tier.location import missing_folder, open_store, url_of
from logctl.tier.store_url import parse_url

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tier.store import ObjectStore

_SETTINGS: Final = (*names.SECRET_SETTINGS, names.S3_PROFILE, names.INSTANCE_METADATA)
_SCHEMES: Final = {"s3": "s3", "gcs": "gs", "azure": "az"}
_NAME_STORE: Final = "name the remote store with --tier URL"


def open_named_store(url: str, settings: Mapping[str, str | Secret], option: str = "--tier") -> ObjectStore:
    """Open the store. Texts in `settings` go into the journal, so they may name only the sources of secrets. `option`
    is the flag that messages name. Raises UsageError."""
    url = url_of(url)
    scheme = parse_url(url).scheme
    for name, value in settings.items():
        if name not in _SETTINGS:
            message = f"{option}-config takes only credentials, and {name} is not a credential setting"
            raise UsageError(message, f"use {', '.join(_SETTINGS)}")
        if scheme == "file" or _SCHEMES.get(name.split(".")[3], scheme) != scheme:
            raise UsageError(f"{option}-config: {name} has no effect on a {scheme}:// store", f"leave out {name}")
        if name == names.INSTANCE_METADATA and str(value).lower() not in ("true", "false"):
            raise UsageError(f"{option}-config: {name} must be true or false")
        if name in names.SECRET_SETTINGS and isinstance(value, str) and (not is_reference(value) or value == "prompt:"):
            raise UsageError(
                f"{option}-config: {name} must say where to read the secret: a variable, file or keyring entry",
                "write the secret's source as env:NAME, file:PATH or keyring:SERVICE/USER",
            )
    if folder := missing_folder(url):
        hint = f"mount the remote store's volume, or name its folder on this machine with {option}"
        raise UsageError(f"the remote store {folder} is not a folder on this machine", hint)
    texts = {name: value.reveal() if isinstance(value, Secret) else value for name, value in settings.items()}
    return open_store(url, texts)


def reported_url(session: Session) -> str:
    """The store of the brokers. A server that only a broker names gets no request, because requests carry the user's
    credentials. Raises UsageError."""
    cluster = session.cluster
    cluster.refresh(session.deadline)
    if not cluster.offers("DescribeTieredStorage"):
        raise UsageError("the brokers of this cluster do not report the URL of their remote store", _NAME_STORE)
    answers = describe_tiered_storage(cluster, (), session.deadline).answers.values()
    urls = sorted({parse_url(answer.url).text for answer in answers if answer.url})
    if not urls:
        message = "no broker reports a remote store: tiered storage is off, or this user may not see the store's URL"
        raise UsageError(message, _NAME_STORE)
    if len(urls) > 1:
        raise UsageError(f"the brokers report different remote stores: {', '.join(urls)}", _NAME_STORE)
    if parse_url(urls[0]).names_server:
        raise UsageError(
            f"the brokers report the remote store {urls[0]}, but logctl sends your credentials only to a server that "
            "you name with --tier",
            f"if you trust the remote store's server, add {shell_words.join(['--tier', urls[0]])}",
        )
    session.front_end.note(f"reading {urls[0]}, the remote store that the brokers report")
    return urls[0]
