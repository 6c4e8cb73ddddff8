"""The errors of obstore, which span many lines and quote requests and responses, as one sentence without secrets."""

from __future__ import annotations

import re
from collections.abc import Sequence
from html import unescape
from typing import Final, NamedTuple

from obstore.exceptions import PermissionDeniedError, UnauthenticatedError

from logctl.tier.store import StoreFault

_STATUS: Final = re.compile(r"status(?: code)?: (\d{3})\b")
_CODE: Final = re.compile(r"<Code>([\w.]{1,64})</Code>|\(code: (\w{1,64})\)")
_MESSAGE: Final = re.compile(r"<Message>([^<\n]+)|([^:\n]+) \(code: \w{1,64}\)")
_MESSAGE_CHARACTERS: Final = 300
_NETWORK: Final = (
    (r"TimedOut|timed out|kind: Timeout", "the request timed out"),
    (r"ConnectionRefused|Connection refused", "the connection was refused"),
    (r"dns error|failed to lookup", "its host name cannot be resolved"),
    (r"InvalidCertificate", "its certificate is not trusted (name the CA file with ca_file=PATH in the URL)"),
    (r"InvalidContentType|InvalidMessage", "it does not answer with TLS"),
    (r"Unreachable|No route", "there is no route to its host"),
    (r"error sending request|body error|ConnectionReset|IncompleteMessage", "the connection was lost"),
)
_REGION_CODES: Final = ("PermanentRedirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException")
_TOKEN_CODES: Final = ("ExpiredToken", "InvalidToken", "TokenRefreshRequired")
_TRANSIENT_STATUSES: Final = (408, 429, 500, 502, 503, 504)
_TRANSIENT_CODES: Final = ("SlowDown", "InternalError", "ServiceUnavailable", "RequestTimeout", "OperationAborted")
_MISCONFIGURED: Final = re.compile(r"InvalidCertificate|InvalidContentType|InvalidMessage|service not known|No address")
"""Errors of TLS, and the resolver's answer that a name does not exist. macOS has one text for that and a timeout."""


class CloudFailure(NamedTuple):
    """`status`: of the HTTP response, 0 without one. `code`: the service's name for the error, if any."""

    text: str
    status: int
    code: str

    @classmethod
    def of(cls, error: Exception) -> CloudFailure:
        text = str(error)
        status, code = _STATUS.search(text), _CODE.search(text)
        implied = {FileNotFoundError: 404, PermissionDeniedError: 403, UnauthenticatedError: 401}.get(type(error), 0)
        return cls(text, int(status[1]) if status else implied, code[1] or code[2] if code else "")

    @property
    def is_refusal(self) -> bool:
        return self.status in (401, 403) or self.code in ("AccessDenied", *_TOKEN_CODES)

    @property
    def is_timeout(self) -> bool:
        return re.search(_NETWORK[0][0], self.text) is not None

    @property
    def is_transient(self) -> bool:
        if self.status or self.code:
            return self.status in _TRANSIENT_STATUSES or self.code in _TRANSIENT_CODES
        return not _MISCONFIGURED.search(self.text) and any(re.search(pattern, self.text) for pattern, _ in _NETWORK)

    def fault(self, store: str, action: str, secrets: Sequence[str]) -> StoreFault:
        """`store`: its URL and endpoint. `action`: a noun, such as "an upload"."""
        answer = " ".join(filter(None, (f"HTTP {self.status}" if self.status else "", self.code)))
        if self.code in ("NoSuchBucket", "ContainerNotFound"):
            hint = "Create the bucket, or correct the remote store's URL"
            return StoreFault(f"The bucket of the remote store {store} does not exist", hint)
        if self.code in _REGION_CODES or "redirect without LOCATION" in self.text:
            hint = "Name the bucket's region in the remote store's URL: ?region=NAME"
            return StoreFault(f"The bucket of the remote store {store} is in another region", hint)
        if self.code == "RequestTimeTooSkewed":
            hint = "Set this machine's clock to the correct time"
            return StoreFault(f"The clocks of this machine and of the remote store {store} differ too much", hint)
        said = self._service_message(secrets)
        if self.is_refusal:
            hint = "Check that the remote store's credentials are valid and may read, write, list and delete objects"
            return StoreFault(f"The remote store {store} refused {action} ({answer}){said}", hint)
        if answer:
            hint = "Check the remote store's " + ("service status" if self.status >= 500 else "URL and endpoint")
            if "checksum" in f"{self.code}{said}".lower():
                hint = "Choose a checksum that the service accepts, in the URL: checksum=sha256, crc64nvme or none"
            return StoreFault(f"The remote store {store} answered {action} with {answer}{said}", hint)
        for pattern, reason in _NETWORK:
            if re.search(pattern, self.text):
                hint = "Check the remote store's endpoint, the network, and that the storage service is running"
                return StoreFault(f"The remote store {store} cannot be reached for {action}: {reason}", hint)
        hint = "Check the remote store's URL and credentials"
        return StoreFault(f"The remote store {store} cannot be used for {action}: {self._first_line(secrets)}", hint)

    def _service_message(self, secrets: Sequence[str]) -> str:
        """The first line of the service's own explanation, behind a colon; empty without one."""
        found = _MESSAGE.search(self.text)
        line = _without(unescape(found[1] or found[2].strip()), secrets) if found else ""
        line = re.sub(r"\?\S+|[\w+/=]{40,}", "...", line)  # signatures and tokens that are not in the settings
        line = "".join(filter(str.isprintable, line))[:_MESSAGE_CHARACTERS].strip(" .")
        return f": {line}" if line else ""

    def _first_line(self, secrets: Sequence[str]) -> str:
        text = _without(self.text, secrets)
        line = re.sub(r"\?\S+|\"[^\"]*\"|<.*", "...", text.partition("\n")[0])  # signatures, values and response bodies
        return "".join(filter(str.isprintable, re.sub(r"^Generic \w+ error: ", "", line)))[:200]


def _without(text: str, secrets: Sequence[str]) -> str:
    for secret in secrets:
        text = text.replace(secret, "...")
    return text
