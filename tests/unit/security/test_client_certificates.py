"""From a client's certificate to its principal: the subject as Java writes it, and the mapping rules."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import NameOID

from logctl.common.errors import UsageError
from logctl.security.distinguished_name import subject
from logctl.security.principal_rules import PrincipalRules


def certificate(*parts: list[tuple[x509.ObjectIdentifier, str]]) -> bytes:
    """A certificate in DER whose subject has these relative names."""
    names = x509.Name([x509.RelativeDistinguishedName([x509.NameAttribute(*one) for one in part]) for part in parts])
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    issuer = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "authority")])
    made = x509.CertificateBuilder(issuer, names, key.public_key(), 1, now, now + timedelta(days=1))
    return made.sign(key, SHA256()).public_bytes(Encoding.DER)


def test_the_subject_is_written_with_its_last_part_first() -> None:
    names = (NameOID.COUNTRY_NAME, "SE"), (NameOID.ORGANIZATION_NAME, "Åkes"), (NameOID.COMMON_NAME, "ann")
    assert subject(certificate(*([name] for name in names))) == "CN=ann,O=Åkes,C=SE"


def test_special_characters_and_outer_spaces_are_escaped() -> None:
    assert subject(certificate([(NameOID.COMMON_NAME, ' a, "b"+c ')])) == r"CN=\ a\, \"b\"\+c\ "


@pytest.mark.parametrize(("encoded", "name"), [(b"\x14\x05Ren\xe9e", "Renée"), (b"\x13\x05app_1", "app_1")])
def test_strings_of_older_authorities_are_read(encoded: bytes, name: str) -> None:
    made = certificate([(NameOID.COMMON_NAME, "abcde")])
    assert subject(made.replace(b"\x0c\x05abcde", encoded)) == f"CN={name}"


def test_a_part_with_two_attributes_keeps_their_order() -> None:
    made = certificate([(NameOID.USER_ID, "7"), (NameOID.COMMON_NAME, "ann")])
    assert sorted(subject(made).split("+")) == ["CN=ann", "UID=7"]


def test_an_attribute_without_a_short_name_is_hexadecimal_as_in_java() -> None:
    made = certificate([(NameOID.EMAIL_ADDRESS, "a@b")], [(NameOID.COMMON_NAME, "ann")])
    assert subject(made) == "CN=ann,1.2.840.113549.1.9.1=#1603614062"


@pytest.mark.parametrize(
    ("rules", "name"),
    [
        ("DEFAULT", "CN=Ann,OU=Data,O=Example"),
        ("", "CN=Ann,OU=Data,O=Example"),
        ("RULE:^CN=(.*?),OU=Data.*$/$1/", "Ann"),
        ("RULE:^CN=(.*?),OU=(.*?),.*$/$2.$1/L", "data.ann"),
        ("RULE:^CN=(.*?),OU=Other.*$/$1/, RULE:CN=([^,]*).*/$1/U , DEFAULT", "ANN"),
        ("RULE:^CN=(.*?)$/$1@$3/", "Ann,OU=Data,O=Example@$3"),
        ("RULE:CN=Bob/bob/", None),
        (r"RULE:CN=(?<user>\p{Alnum}+),.*/${user}/L", "ann"),
        ("RULE:^(?i)cn=([^,]*).*/$10/", "Ann0"),
        ("RULE:Ann/$0/", None),
    ],
)
def test_the_first_rule_that_matches_the_whole_subject_names_the_user(rules: str, name: str | None) -> None:
    assert PrincipalRules(rules).name_of("CN=Ann,OU=Data,O=Example") == name


@pytest.mark.parametrize("rules", ["RULE:CN=(.*)", "DEFAULTS", "RULE:a/b/X", "RULE:(/a/", "RULE:a/${b}/"])
def test_a_rule_that_cannot_be_read_is_refused(rules: str) -> None:
    with pytest.raises(UsageError, match=r"ssl\.principal\.mapping\.rules"):
        PrincipalRules(rules)
