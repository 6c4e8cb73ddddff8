"""The URL of an object store: `file:///PATH`, or `SCHEME://BUCKET/PREFIX?NAME=VALUE&...` for a bucket.

The URL is shown to everyone who may describe a broker's configs, so it never holds credentials. Messages do not repeat
a refused URL, which may hold some.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final, NamedTuple
from urllib.parse import SplitResult, parse_qsl, quote, unquote, urlencode, urlsplit

from logctl.common.errors import UsageError
from logctl.tier import names

_OF_BUCKETS: Final = ("endpoint", "ca_file", "key_prefix")
PARAMETERS: Final = {
    "file": ("key_prefix",),
    "s3": ("region", "path_style", "sse", "sse_kms_key_id", "checksum", *_OF_BUCKETS),
    "gs": _OF_BUCKETS,
    "az": ("account", *_OF_BUCKETS),
}
_CREDENTIAL_HINTS: Final = {
    "s3": f"set {names.S3_KEY_ID} and {names.S3_SECRET_KEY}, or export AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
    "gs": f"set {names.GCS_CREDENTIALS}, or export GOOGLE_APPLICATION_CREDENTIALS",
    "az": f"set {names.AZURE_KEY} or {names.AZURE_SAS_TOKEN}",
}
_FORMS: Final = "write s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX?account=NAME or file:///PATH"
_VALUES: Final = {
    "endpoint": (r"https?://[^\s/?#]+(/[^\s?#]*)?", "http://HOST:PORT or https://HOST"),
    "region": (r"[\w-]+", "a name such as eu-west-1"),
    "path_style": ("true|false", "true or false"),
    "sse": ("AES256|aws:kms|aws:kms:dsse", "AES256, aws:kms or aws:kms:dsse"),
    "sse_kms_key_id": (r"[\w:/-]+", "the id, alias or ARN of a KMS key"),
    "checksum": ("sha256|crc64nvme|none", "sha256, crc64nvme or none"),
    "ca_file": (r"(/|[A-Za-z]:[\\/]).+", "the absolute path of a PEM file"),
    "account": ("[a-z0-9]+", "the name of a storage account, in lower-case letters and digits"),
    "key_prefix": (r"(?!(.*/)?(\.\.?)?/)[\w.=:+@/-]+", "a relative path of letters, digits and . _ - = : + @"),
}
_CREDENTIAL_NAME: Final = re.compile(r"(?i)secret|passw|token|credential|signature|^sig$|(access|account|sas).?key")
_BUCKET: Final = re.compile(r"[A-Za-z0-9][\w.-]*", re.ASCII)
_MAX_CHARACTERS: Final = 4096


class StoreUrl(NamedTuple):
    """`bucket` is empty for a folder. `path`: the absolute path of a folder, or a prefix without outer slashes."""

    scheme: str
    bucket: str
    path: str
    parameters: Mapping[str, str] = {}

    @property
    def place(self) -> str:
        """The URL without its parameters."""
        path = re.sub(r"^(/[A-Za-z])%3A", r"\1:", quote(self.path))  # the colon of a drive
        return f"{self.scheme}://{self.bucket}{'/' if self.bucket and path else ''}{path}"

    @property
    def names_server(self) -> bool:
        """Whether the URL chooses the server that gets the credentials."""
        return "endpoint" in self.parameters or self.scheme == "az"

    @property
    def text(self) -> str:
        query = urlencode(sorted(self.parameters.items()), safe=":/", quote_via=quote)
        return f"{self.place}?{query}" if query else self.place


def parse_url(text: str) -> StoreUrl:
    """Raises UsageError."""
    parts = _split(text)
    if parts.scheme in ("http", "https"):
        hint = "for a server with the S3 protocol write s3://BUCKET/PREFIX?endpoint=https://HOST:PORT"
        raise UsageError("the remote store's URL is an HTTP address, which does not name a bucket", hint)
    if parts.scheme == "memory":
        raise UsageError("a memory:// remote store would lose all uploaded records when the node stops", _FORMS)
    if parts.scheme not in PARAMETERS:
        found = f"the unknown scheme {parts.scheme}:" if "://" in text and parts.scheme else "no scheme"
        raise UsageError(f"the remote store's URL has {found}", _FORMS)
    if parts.scheme != "file" and ("@" in parts.netloc or (":" in parts.netloc and "@" in parts.path)):
        raise _has_credentials(parts.scheme)
    parameters = _parameters(parts)
    try:
        path = unquote(parts.path, errors="strict")
    except UnicodeError:
        hint = "write a percent sign in the remote store's URL as %25"
        raise UsageError("the path in the remote store's URL is not valid UTF-8", hint) from None
    if not path.isprintable():
        raise UsageError("the path in the remote store's URL has a control character", _FORMS)
    if parts.scheme == "file":
        if parts.netloc not in ("", "localhost") or not path.startswith("/"):
            raise UsageError(
                "a file:// URL needs an absolute path",
                "write the remote store's URL as file:///PATH, with three slashes",
            )
        return StoreUrl("file", "", path.rstrip("/") or "/", parameters)
    if not _BUCKET.fullmatch(parts.netloc):
        hint = f"write {parts.scheme}://BUCKET/PREFIX, and a server's address as ?endpoint=https://HOST:PORT"
        raise UsageError("the remote store's URL does not begin with the name of a bucket", hint)
    prefix = path.removeprefix("/").removesuffix("/")
    if prefix and {"", ".", ".."} & set(prefix.split("/")):
        raise UsageError("the prefix in the remote store's URL has a part that is empty, '.' or '..'", _FORMS)
    return StoreUrl(parts.scheme, parts.netloc, prefix, parameters)


def _split(text: str) -> SplitResult:
    if len(text) > _MAX_CHARACTERS:
        raise UsageError(f"the remote store's URL has more than {_MAX_CHARACTERS} characters", _FORMS)
    if "#" in text or not text.isprintable():
        raise UsageError("the remote store's URL has a # or a control character", "write # as %23")
    try:
        return urlsplit(text)
    except ValueError:
        raise UsageError("the remote store's URL is malformed", _FORMS) from None


def _parameters(parts: SplitResult) -> dict[str, str]:
    known, found = PARAMETERS[parts.scheme], {}
    pairs = parse_qsl(parts.query.replace("+", "%2B"), keep_blank_values=True)
    if any(_CREDENTIAL_NAME.search(name) or (name == "endpoint" and "@" in value) for name, value in pairs):
        raise _has_credentials(parts.scheme)
    for name, value in pairs:
        if name not in known:
            hint = f"the parameters of {parts.scheme}:// are {', '.join(sorted(known))}"
            raise UsageError(f"the remote store's URL has the unknown parameter {name[:40]!r}", hint)
        if name in found:
            raise UsageError(
                f"the remote store's URL has the parameter {name} twice",
                f"give the parameter {name} only once in the remote store's URL",
            )
        pattern, form = _VALUES[name]
        is_valid = value.isprintable() and re.fullmatch(pattern, value, re.ASCII)
        if not is_valid or (name == "endpoint" and not _is_address(value)):
            hint = "separate the parameters in the URL with &" if "=" in value else ""
            raise UsageError(f"the parameter {name} in the remote store's URL must be {form}", hint)
        found[name] = value
    if "sse_kms_key_id" in found and not found.get("sse", "").startswith("aws:kms"):
        hint = "add &sse=aws:kms to the remote store's URL"
        raise UsageError("sse_kms_key_id in the remote store's URL has no effect without sse=aws:kms", hint)
    return found


def _is_address(endpoint: str) -> bool:
    try:
        parts = urlsplit(endpoint)
        return parts.port != 0 and re.fullmatch(r"[\w.:-]+", parts.hostname or "", re.ASCII) is not None
    except ValueError:
        return False


def _has_credentials(scheme: str) -> UsageError:
    message = "the remote store's URL must not contain credentials, because it appears in configs, logs and messages"
    return UsageError(message, _CREDENTIAL_HINTS.get(scheme, _FORMS))
