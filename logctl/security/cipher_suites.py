"""`ssl.cipher.suites`, which has the names of the IANA registry, for OpenSSL.

Python selects suites for TLS 1.2 only. In TLS 1.3 OpenSSL offers all three and prefers `_PREFERRED`; a listener ends a
handshake that has chosen an excluded one (`engine/listeners/tls_stream.py`).
"""

from __future__ import annotations

import re
import ssl
from collections.abc import Sequence
from typing import Final

from logctl.common.errors import UsageError

_PREFERRED: Final = "TLS_AES_256_GCM_SHA384"
_OF_TLS_1_3: Final = frozenset((_PREFERRED, "TLS_AES_128_GCM_SHA256", "TLS_CHACHA20_POLY1305_SHA256"))


def restrict(context: ssl.SSLContext, suites: Sequence[str]) -> None:
    """Offer only these suites, and no TLS version without one. Raises UsageError."""
    available = {cipher["name"] for cipher in context.get_ciphers() if cipher["protocol"] != "TLSv1.3"}
    of_1_2 = [name for name in map(_openssl_name, suites) if name in available]
    has_1_2 = bool(of_1_2) and context.minimum_version != ssl.TLSVersion.TLSv1_3
    has_1_3 = not _OF_TLS_1_3.isdisjoint(suites) and context.maximum_version != ssl.TLSVersion.TLSv1_2
    if not has_1_2 and not has_1_3:
        hint = f"set ssl.cipher.suites to available suites, such as {_PREFERRED},TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"
        problem = "ssl.cipher.suites names no suite that is available with the TLS versions in ssl.enabled.protocols"
        raise UsageError(problem, hint)
    if has_1_3 and _PREFERRED not in suites:
        hint = f"add {_PREFERRED} to ssl.cipher.suites, or set ssl.enabled.protocols=TLSv1.2"
        raise UsageError(f"ssl.cipher.suites: TLS 1.3 cannot be served without {_PREFERRED}", hint)
    if has_1_2:
        context.set_ciphers(":".join(of_1_2))
    else:
        context.minimum_version = ssl.TLSVersion.TLSv1_3
    if not has_1_3:
        context.maximum_version = ssl.TLSVersion.TLSv1_2


def excluded_in_tls_1_3(suites: Sequence[str]) -> frozenset[str]:
    return _OF_TLS_1_3.difference(suites) if suites else frozenset()


def _openssl_name(suite: str) -> str:
    """TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256 is ECDHE-RSA-AES128-SHA256."""
    return re.sub(r"^TLS_|WITH_|CBC_|(?<=AES)_|(?<=POLY1305)_SHA256", "", suite).replace("_", "-")
