"""The values of `kafka-storage format --add-scram`."""

from __future__ import annotations

import hashlib
import random
from base64 import b64encode

import pytest

from logctl.common.errors import UsageError
from logctl.local.bundled.scram_arguments import parse_credential


def test_a_password_and_its_salted_form_give_the_same_keys() -> None:
    chance = random.Random(1)
    for bits in (256, 512) * 5:
        salt, password = chance.randbytes(chance.randint(1, 30)), "".join(chance.choices("aé=[] $", k=8))
        salted = b64encode(hashlib.pbkdf2_hmac(f"sha{bits}", password.encode(), salt, 4096)).decode()
        start = f'SCRAM-SHA-{bits}=[name=alice,salt="{b64encode(salt).decode()}"'
        plain = parse_credential(f"{start},password={password}]")
        assert plain.stored_key == parse_credential(f"{start},saltedpassword={salted}]").stored_key
        assert (plain.name, plain.salt, plain.mechanism) == ("alice", salt, bits // 256)


@pytest.mark.parametrize(
    "fields", ["", "password=a,s3cret", "saltedpassword=s3cret", "password=s3cret,salt=!", "password=a,iterations=1"]
)
def test_a_refusal_does_not_show_the_password(fields: str) -> None:
    with pytest.raises(UsageError) as raised:
        parse_credential(f"SCRAM-SHA-256=[name=alice,{fields}]")
    assert "s3cret" not in raised.value.message
