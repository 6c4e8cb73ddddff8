"""The subject of a certificate as text, as Apache Kafka names the principal of a client certificate (RFC 2253).

The last part comes first: `CN=ann,OU=data,O=Example,C=SE`. Types without a name in RFC 2253, such as e-mail addresses,
are written as their number with the value in hexadecimal, as Java does, so that rules and ACLs mean the same principals
on both. Only the DER structure down to the subject is read here; whether the certificate is valid was decided by TLS.

Why not `cryptography.x509`: it refuses subjects that OpenSSL and Java accept and older authorities issue, such as a
PrintableString with an underscore or a T61String in Latin-1. The clients of these authorities would be locked out.
"""

from __future__ import annotations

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


def subject(certificate: bytes) -> str:
    """The subject of a certificate in DER. Raises ValueError when it has none that can be read."""
    [(_, whole, _)] = elements(certificate)
    _, signed, _ = next(elements(whole))
    fields = [content for tag, content, _ in elements(signed) if tag != _VERSION_TAG]
    return ",".join(_relative_name(part) for _, part, _ in reversed(list(elements(fields[4]))))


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
