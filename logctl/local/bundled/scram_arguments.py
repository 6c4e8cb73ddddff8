"""The values of `kafka-storage format --add-scram`. Messages never show a value, because it holds a password."""

from __future__ import annotations

import base64
import hashlib
import os
import re
from typing import Final

from logctl.common.errors import UsageError
from logctl.engine.controller.scram_credentials import HASHES, ITERATIONS, stored
from logctl.wire.stored.user_scram_credential_record import UserScramCredentialRecord

_FIELDS: Final = ("name", "password", "iterations", "salt", "saltedpassword")
_SALT_BYTES: Final = 24


def parse_credential(text: str) -> UserScramCredentialRecord:
    """Return the record for `SCRAM-SHA-256=[name=alice,password=secret]`. Raises UsageError."""
    match = re.fullmatch(r"SCRAM-SHA-(256|512)=\[(.*)\]", text, re.DOTALL)
    if match is None:
        raise _invalid("write SCRAM-SHA-256=[name=USER,password=PASSWORD], or the same with SCRAM-SHA-512")
    fields = {}
    for item in match[2].rstrip(",").split(","):
        name, separator, value = item.partition("=")
        if not separator or name not in _FIELDS:
            raise _invalid(f"each item must be FIELD=VALUE, and the fields are {', '.join(_FIELDS)}")
        fields[name] = re.sub(r'^"(.*)"$', r"\1", value)
    if not fields.get("name") or bool(fields.get("password")) == bool(fields.get("saltedpassword")):
        raise _invalid("give a name, and either a password or a saltedpassword")
    fewest, most = ITERATIONS
    iterations = fields.get("iterations", str(fewest))
    if not iterations.isdecimal() or not fewest <= int(iterations) <= most:
        raise _invalid(f"iterations must be a number between {fewest} and {most}")
    digest = f"sha{match[1]}"
    salt = _decoded(fields.get("salt", ""))
    if password := fields.get("password"):
        salt = salt or os.urandom(_SALT_BYTES)
        salted = hashlib.pbkdf2_hmac(digest, os.fsencode(password), salt, int(iterations))
    elif salt:
        salted = _decoded(fields["saltedpassword"])
    else:
        raise _invalid("a saltedpassword needs its salt")
    mechanism = next(number for number, name in HASHES.items() if name == digest)
    return stored(fields["name"], mechanism, salt, salted, int(iterations))


def _decoded(text: str) -> bytes:
    try:
        return base64.b64decode(text + "=" * (-len(text) % 4), validate=True)
    except ValueError:
        raise _invalid("salt and saltedpassword must be in Base64") from None


def _invalid(advice: str) -> UsageError:
    return UsageError(f"A value of --add-scram is invalid: {advice}.")
