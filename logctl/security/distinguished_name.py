"""The subject of a certificate as text, as Apache Kafka names the principal of a client certificate (RFC 2253).

The last part comes first: `CN=ann,OU=data,O=Example,C=SE`. Types without a name in RFC 2253, such as e-mail addresses,
are written as their number with the value in hexadecimal, as Java does, so that rules and ACLs mean the same principals
on both. Only the DER structure down to the subject is read here; whether the certificate is valid was decided by TLS.

Why not `cryptography.x509`: it refuses subjects that OpenSSL and Java accept and older authorities issue, such as a
PrintableString with an underscore or a T61String in Latin-1. The clients of these authorities would be locked out.
"""

from __future__ import annotations

import re
from typing import Final

from logctl.security.der import elements

_NAMES: Final = {
    "2.5.4.3": "CN",
    "2.5.4.6": "C",
    "2.5.4.7": "L",
    "2.5.4.8": "ST",
    "2.5.4.9": "STREET",
    "2.5.4.10": "O",
    "2.5.4.11": "OU",
    "0.9.2342.19200300.100.1.1": "UID",
    "0.9.2342.19200300.100.1.25": "DC",
}
_ENCODINGS: Final = {12: "utf-8", 19: "ascii", 20: "latin-1", 22: "ascii", 28: "utf-32-be", 30: "utf-16-be"}
"""Of strings, by their tag in DER."""
_ESCAPED: Final = frozenset(',=+<>#;"\\')
_VERSION_TAG: Final = 0xA0
_EMAIL: Final = "EMAILADDRESS"
_PRINTED_PART: Final = r'\s*([A-Za-z]+)\s*=\s*("[^"]*"|(?:\\.|[^,\\])*?)\s*(?:,|$)'


def subject(certificate: bytes) -> str:
    """The subject of a certificate in DER. Raises ValueError when it has none that can be read."""
    [(_, whole, _)] = elements(certificate)
    _, signed, _ = next(elements(whole))
    fields = [content for tag, content, _ in elements(signed) if tag != _VERSION_TAG]
    return ",".join(_relative_name(part) for _, part, _ in reversed(list(elements(fields[4]))))


def brokers_spelling(text: str) -> str:
    """Return a subject that keytool or openssl has printed as `subject` writes it, and any other text as it is.

    keytool prints the last part first, and openssl the first part. Where the punctuation fits both programs, the common
    name is taken for the last part of the certificate.
    """
    if "=" not in text:
        return text
    printed = re.sub(r"(?i)^(subject[=:]|owner:) *", "", text)
    has_slashes = printed.startswith("/")
    if has_slashes:
        printed = re.sub(r"/(?=[A-Za-z]+=)", ",", printed[1:].replace(",", "\\,"))
    parts: list[tuple[str, str]] = re.findall(_PRINTED_PART, printed)
    kinds = [kind.upper() for kind, _ in parts]
    if re.sub(_PRINTED_PART, "", printed) or set(kinds).isdisjoint(_NAMES.values()):
        return text
    has_spaces = ",".join(map("=".join, parts)) != printed
    if printed == text and not has_spaces and _EMAIL not in kinds and '="' not in text:
        return text
    ends_with_name = [kind for kind in kinds if kind != _EMAIL][-1] == "CN" and kinds[0] not in ("CN", _EMAIL)
    if has_slashes or " = " in printed or (has_spaces and (ends_with_name or text.lower().startswith("subject"))):
        parts.reverse()
    return ",".join(_printed_attribute(kind.upper(), value) for kind, value in parts)


def _printed_attribute(kind: str, printed: str) -> str:
    value = re.sub(r"\\(.)", r"\1", printed[1:-1] if printed.startswith('"') else printed)
    if kind == _EMAIL:
        return f"1.2.840.113549.1.9.1=#16{len(value):02x}{value.encode('ascii', 'replace').hex()}"
    return f"{kind}={_escaped(value)}"


def _relative_name(part: bytes) -> str:
    return "+".join(_attribute(attribute) for _, attribute, _ in elements(part))


def _attribute(attribute: bytes) -> str:
    (_, number, _), (tag, value, encoded) = elements(attribute)
    kind = _number(number)
    if kind not in _NAMES or tag not in _ENCODINGS:
        return f"{_NAMES.get(kind, kind)}=#{encoded.hex()}"
    return f"{_NAMES[kind]}={_escaped(value.decode(_ENCODINGS[tag]))}"


def _escaped(text: str) -> str:
    written = "".join("\\00" if char == "\0" else f"\\{char}" if char in _ESCAPED else char for char in text)
    inner = written.strip(" ")
    before = len(written) - len(written.lstrip(" "))
    return "\\ " * before + inner + "\\ " * (len(written) - before - len(inner))


def _number(data: bytes) -> str:
    """An object identifier with dots."""
    parts, value = [], 0
    for byte in data:
        value = value << 7 | byte & 0x7F
        if not byte & 0x80:
            parts.append(value)
            value = 0
    first = min(parts[0] // 40, 2)
    return ".".join(map(str, (first, parts[0] - 40 * first, *parts[1:])))
