"""The certificate authorities that the system trusts."""

from __future__ import annotations

import os
import ssl
import sys
from typing import Final

_MACOS_BUNDLE: Final = "/etc/ssl/cert.pem"


def trust_system_authorities(context: ssl.SSLContext) -> None:
    """Load the default authorities. The Python of python.org has none on macOS, and gets Apple's file instead."""
    context.load_default_certs()
    if sys.platform == "darwin" and not _has_defaults() and os.path.exists(_MACOS_BUNDLE):
        context.load_verify_locations(_MACOS_BUNDLE)


def default_client_context() -> ssl.SSLContext:
    """Return Python's default context, with the system's authorities."""
    context = ssl.create_default_context()
    if sys.platform == "darwin":
        trust_system_authorities(context)
    return context


def _has_defaults() -> bool:
    paths = ssl.get_default_verify_paths()
    is_chosen = paths.openssl_cafile_env in os.environ or paths.openssl_capath_env in os.environ
    return is_chosen or bool(paths.cafile or paths.capath)
