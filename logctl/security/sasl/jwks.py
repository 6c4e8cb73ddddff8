"""The public keys of an identity provider (JWKS, RFC 7517), from a file or an address.

They are read at the start, and later in a thread, so that no login waits for the provider. While they cannot be read,
the last ones stay in use.
"""

from __future__ import annotations

import json
import time
from contextlib import suppress
from threading import Thread
from typing import Any, Final

from joserfc import jwk
from joserfc.errors import JoseError

from logctl.common.errors import UsageError
from logctl.common.files.sizes import KEYS_MAX_BYTES
from logctl.common.files.text import read_document_text
from logctl.security.sasl.identity_provider import provider_location

_SETTING: Final = "sasl.oauthbearer.jwks.endpoint.url"
_PUBLIC_KEY_TYPES: Final = ("RSA", "EC")


class ProviderKeys:
    """Read every `refresh_ms`; after a failure, or when a token names an unknown key, every `retry_ms`."""

    def __init__(self, url: str, refresh_ms: int, retry_ms: int) -> None:
        """Raises UsageError for an address that is not allowed."""
        self.failure = ""
        """Why the last reading has failed."""
        self._url = url
        self._location = provider_location(url, _SETTING)
        self._refresh_ms = refresh_ms
        self._retry_ms = retry_ms
        self._keys: list[jwk.Key] = []
        self._lacks_key = False
        self._read_s = 0.0
        self._read()

    @property
    def were_never_read(self) -> bool:
        return bool(self.failure) and not self._keys

    def find(self, key_id: object) -> jwk.Key | None:
        """A token without a key id means the only key."""
        found = [key for key in self._keys if key_id in (None, key.kid)]
        if len(found) == 1:
            return found[0]
        self._lacks_key = True
        return None

    def refresh_if_due(self) -> None:
        period_ms = self._retry_ms if self.failure or self._lacks_key else self._refresh_ms
        if time.monotonic() - self._read_s >= period_ms / 1000:
            self._read_s, self._lacks_key = float("inf"), False
            Thread(target=self._read, name="jwks", daemon=True).start()

    def _read(self) -> None:
        location = self._location
        try:
            if isinstance(location, str):
                document = json.loads(read_document_text(location, max_bytes=KEYS_MAX_BYTES))
            else:
                document = location.request({})
            self._keys, self.failure = _signing_keys(document), ""
        except (UsageError, ValueError) as error:
            self.failure = f"the identity provider's signing keys at {self._url} cannot be read: {error}"
        finally:
            self._read_s = time.monotonic()


def _signing_keys(document: Any) -> list[jwk.Key]:
    """Keys of other types and uses are left out (RFC 7517, section 5)."""
    if not isinstance(document, dict) or not isinstance(document.get("keys"), list):
        raise ValueError("the document is not a JSON Web Key Set")
    keys = []
    for entry in document["keys"]:
        with suppress(JoseError, LookupError, TypeError, ValueError):
            if entry["kty"] in _PUBLIC_KEY_TYPES and entry.get("use", "sig") == "sig":
                keys.append(jwk.import_key(entry))
    return keys
