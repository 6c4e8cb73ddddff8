"""obstore's clients for a bucket, built from its URL and the credentials.

The URL's `checksum` applies to uploads to S3. Deletions always carry a SHA-256 checksum.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Final

from obstore.store import AzureStore, GCSStore, S3Store

from logctl.common.errors import UsageError
from logctl.security.secret_sources import from_file
from logctl.tier.credentials import StoreCredentials
from logctl.tier.store_url import StoreUrl

Bucket = S3Store | GCSStore | AzureStore

_RETRIES: Final = {
    "max_retries": 2,
    "retry_timeout": timedelta(seconds=5),
    "backoff": {"init_backoff": timedelta(milliseconds=50), "max_backoff": timedelta(milliseconds=500), "base": 2},
}
"""Enough for a closed connection or a single 503. Brokers and backups add retries with their own backoff."""
_NO_TIMEOUT: Final = timedelta(days=7)
_CHECKSUM_VARIABLE: Final = "AWS_CHECKSUM_ALGORITHM"


class BucketClients:
    """One client for each timeout. Credentials outside the settings are looked for when the first one is built."""

    def __init__(self, url: StoreUrl, settings: Mapping[str, str]) -> None:
        """Raises UsageError."""
        self._url = url
        self._credentials = StoreCredentials(url.scheme, settings)
        self.secrets = list(self._credentials.secrets.values())
        self.endpoint = url.parameters.get("endpoint", "").rstrip("/")
        if url.scheme == "s3" and not self.endpoint:
            self.endpoint = os.environ.get("AWS_ENDPOINT_URL_S3") or os.environ.get("AWS_ENDPOINT_URL", "")
        self._options: dict[str, Any] = {"allow_http": self.endpoint.startswith("http://"), "user_agent": "logctl"}
        if path := url.parameters.get("ca_file"):
            self._options["root_certificate"] = from_file(path, "ca_file", private=False)
            if "-----BEGIN CERTIFICATE-----" not in self._options["root_certificate"]:
                message = f"the ca_file {path} in the remote store's URL holds no certificate"
                raise UsageError(message, "set ca_file to a CA certificate file in PEM format")
        if url.parameters.get("checksum") == "none" and os.environ.get(_CHECKSUM_VARIABLE):
            message = f"the remote store's URL has checksum=none, but {_CHECKSUM_VARIABLE} asks for a checksum"
            raise UsageError(message, f"unset {_CHECKSUM_VARIABLE}, or remove the parameter")
        self._account = url.parameters.get("account") or os.environ.get("AZURE_STORAGE_ACCOUNT_NAME")
        if url.scheme == "az" and not self._account:
            message = f"the remote store's URL {url.place} lacks the Azure storage account name"
            raise UsageError(message, "add ?account=NAME to the remote store's URL")
        self._built: dict[float, Bucket] = {}

    def client(self, timeout_s: float) -> Bucket:
        """`timeout_s`: for sending a request until its response begins, and for each pause within the response. Raises
        StoreFault and obstore's errors."""
        if timeout_s not in self._built:
            options = self._options | {"timeout": _NO_TIMEOUT, "read_timeout": timedelta(seconds=timeout_s)}
            shared = {"prefix": self._url.path or None, "client_options": options, "retry_config": _RETRIES}
            build = {"s3": self._s3, "gs": self._gcs, "az": self._azure}[self._url.scheme]
            self._built[timeout_s] = build(shared)
        return self._built[timeout_s]

    def _s3(self, shared: dict[str, Any]) -> Bucket:
        parameters, arguments = self._url.parameters, self._credentials.for_s3()
        is_virtual, endpoint = parameters.get("path_style") == "false", self.endpoint
        if is_virtual:
            endpoint = endpoint.replace("://", f"://{self._url.bucket}.", 1)
        checksum = parameters.get("checksum") or os.environ.get(_CHECKSUM_VARIABLE) or "sha256"
        arguments |= {
            "checksum_algorithm": None if checksum == "none" else checksum,
            "region": parameters.get("region") or arguments["region"] or "us-east-1",
            "endpoint": endpoint,
            "aws_endpoint_url_s3": endpoint,  # or else the environment variable of this name would win
            "virtual_hosted_style_request": is_virtual,
            "server_side_encryption": parameters.get("sse"),
            "sse_kms_key_id": parameters.get("sse_kms_key_id"),
        }
        given = {name: value for name, value in arguments.items() if value not in (None, "")}
        return S3Store(self._url.bucket, **given, **shared)

    def _gcs(self, shared: dict[str, Any]) -> Bucket:
        arguments = self._credentials.for_gcs()
        if self.endpoint:
            arguments["base_url"] = self.endpoint
        return GCSStore(self._url.bucket, **arguments, **shared)

    def _azure(self, shared: dict[str, Any]) -> Bucket:
        arguments = self._credentials.for_azure()
        arguments["account_name"] = self._account
        if self.endpoint:
            arguments["endpoint"] = self.endpoint
        return AzureStore(self._url.bucket, **arguments, **shared)
