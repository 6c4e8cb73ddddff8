"""The first users of a cluster: passwords that are in its metadata before anybody can log in to set one."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Mapping
from typing import Final

from logctl.engine.controller.scram_credentials import HASHES, stored
from logctl.security.secrets import Secret
from logctl.wire.stored.user_scram_credential_record import UserScramCredentialRecord

_ITERATIONS: Final = 8192
_SALT_BYTES: Final = 24


def first_users(users: Mapping[str, Secret]) -> list[UserScramCredentialRecord]:
    """The records of these users, by name, for every mechanism of SCRAM."""
    records = []
    for name, password in users.items():
        for mechanism, digest in HASHES.items():
            salt = os.urandom(_SALT_BYTES)
            salted = hashlib.pbkdf2_hmac(digest, password.reveal().encode(), salt, _ITERATIONS)
            records.append(stored(name, mechanism, salt, salted, _ITERATIONS))
    return records
