"""The credentials for a bucket: those of the broker settings, else those that the cloud's own tools would find.

obstore asks the instance's metadata service whenever it has no credentials. So no client is built without credentials,
unless `remote.log.storage.instance.metadata` allows that service.
"""

from __future__ import annotations

import json
import os
import threading
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from logctl.common.errors import UsageError
from logctl.common.extras import require_packages
from logctl.common.files.sizes import SETTINGS_MAX_BYTES
from logctl.common.files.text import read_text
from logctl.security import secret_sources
from logctl.security.aws_chain import find_credentials
from logctl.tier import names
from logctl.tier.aiven_settings import plugin_credentials
from logctl.tier.store import StoreFault

_CACHED: Final = timedelta(minutes=6)
"""obstore calls again five minutes before the expiry, so once a minute; botocore renews ten minutes before it."""
_GOOGLE_VARIABLES: Final = {
    "GOOGLE_SERVICE_ACCOUNT_KEY": "service_account_key",
    "GOOGLE_SERVICE_ACCOUNT": "service_account",
    "GOOGLE_APPLICATION_CREDENTIALS": "application_credentials",
}
_GOOGLE_FEDERATION: Final = ("external_account", "external_account_authorized_user", "impersonated_service_account")
_GOOGLE_LOGIN: Final = "~/.config/gcloud/application_default_credentials.json"
_AZURE_VARIABLES: Final = {
    "access_key": ("AZURE_STORAGE_ACCOUNT_KEY",),
    "sas_token": ("AZURE_STORAGE_SAS_TOKEN",),
    "workload_identity": ("AZURE_CLIENT_ID", "AZURE_TENANT_ID", "AZURE_FEDERATED_TOKEN_FILE"),
    "client_secret": ("AZURE_CLIENT_ID", "AZURE_TENANT_ID", "AZURE_CLIENT_SECRET"),
}


class StoreCredentials:
    """The secrets of the settings, read from their sources. The methods return arguments for obstore's stores, and
    raise StoreFault where no credentials are found: a node starts without them."""

    def __init__(self, scheme: str, settings: Mapping[str, str]) -> None:
        """Raises UsageError."""
        given = {name: text.strip() for name, text in settings.items() if text.strip()}
        of_plugin = plugin_credentials(settings)
        cloud = {"s3": ".s3.", "gs": ".gcs.", "az": ".azure."}[scheme]
        own = {name: _secret(name, given[name]) for name in names.SECRET_SETTINGS if name in given and cloud in name}
        self._profile = given.get(names.S3_PROFILE) if scheme == "s3" else None
        self._instance_metadata = (of_plugin | given).get(names.INSTANCE_METADATA, "").lower() == "true"
        of_plugin.pop(names.INSTANCE_METADATA, None)
        self.secrets = own if own or self._profile or scheme != "s3" else of_plugin
        for one, other in (names.S3_PROFILE, names.S3_KEY_ID), (names.AZURE_KEY, names.AZURE_SAS_TOKEN):
            if one in given and other in own:
                raise UsageError(f"{one} and {other} are both set", f"remove either {one} or {other}")
        if scheme == "s3" and not self.secrets:
            require_packages(f"tiered storage in s3:// without {names.S3_KEY_ID}", {"botocore": "botocore"})
        elif scheme == "s3" and not {names.S3_KEY_ID, names.S3_SECRET_KEY} <= self.secrets.keys():
            raise UsageError(f"{names.S3_KEY_ID} and {names.S3_SECRET_KEY} must be set together", "set both")

    def for_s3(self) -> dict[str, Any]:
        """With the region of the environment or the profile, if there is one."""
        region = os.environ.get("AWS_REGION") or os.environ.get("AWS_DEFAULT_REGION")
        if self.secrets:  # also through a provider, so that obstore adds no session token from the environment
            keys = {
                "access_key_id": self.secrets[names.S3_KEY_ID],
                "secret_access_key": self.secrets[names.S3_SECRET_KEY],
                "token": self.secrets.get(names.S3_SESSION_TOKEN),
                "expires_at": None,
            }
            return {"credential_provider": lambda: keys, "region": region}
        chain = _AwsChain(self._profile, instance_metadata=self._instance_metadata)
        chain()
        return {"credential_provider": chain, "region": region or chain.region}

    def for_gcs(self) -> dict[str, Any]:
        arguments = self._google_arguments()
        for name, value in arguments.items():
            with suppress(UsageError, ValueError, AttributeError):  # obstore reports these faults
                text = value if name == "service_account_key" else read_text(value, name, max_bytes=SETTINGS_MAX_BYTES)
                if (kind := json.loads(text).get("type")) in _GOOGLE_FEDERATION:
                    raise StoreFault(
                        f"Google Cloud credentials of type {kind} are not supported",
                        f"Use the key of a service account, or on Google Cloud set {names.INSTANCE_METADATA}=true",
                    )
        return arguments

    def _google_arguments(self) -> dict[str, Any]:
        if self.secrets:
            return {"service_account_key": self.secrets[names.GCS_CREDENTIALS]}
        for variable, argument in _GOOGLE_VARIABLES.items():
            if os.environ.get(variable):
                return {argument: os.environ[variable]}
        if os.path.isfile(login := os.path.expanduser(_GOOGLE_LOGIN)):
            return {"application_credentials": login}
        if not self._instance_metadata:
            raise _not_found("Google Cloud", f"{names.GCS_CREDENTIALS}, or export GOOGLE_APPLICATION_CREDENTIALS")
        return {}

    def for_azure(self) -> dict[str, Any]:
        if names.AZURE_KEY in self.secrets:
            return {"credential_type": "access_key", "account_key": self.secrets[names.AZURE_KEY]}
        if self.secrets:
            return {"credential_type": "sas_token", "sas_key": self.secrets[names.AZURE_SAS_TOKEN]}
        for kind, variables in _AZURE_VARIABLES.items():
            if all(map(os.environ.get, variables)):
                return {"credential_type": kind}
        if not self._instance_metadata:
            raise _not_found("Azure", f"{names.AZURE_KEY} or {names.AZURE_SAS_TOKEN}")
        return {"credential_type": "managed_identity"}


class _AwsChain:
    """A credential provider for obstore. Raises StoreFault."""

    def __init__(self, profile: str | None, *, instance_metadata: bool) -> None:
        from botocore.session import Session

        self._session = Session(profile=profile)
        self._instance_metadata = instance_metadata
        self._lock = threading.Lock()
        self.region: str | None = None

    def __call__(self) -> dict[str, Any]:
        try:
            with self._lock:
                found = find_credentials(self._session, instance_metadata=self._instance_metadata)
                keys = None if found is None else found.get_frozen_credentials()
                self.region = self._session.get_config_variable("region")
        except Exception as error:  # botocore passes on the errors of files, programs and parsers as they are
            hint = "Check the AWS login with `aws sts get-caller-identity`"
            raise StoreFault(f"No AWS credentials for tiered storage: {' '.join(str(error).split())}", hint) from None
        if keys is None:
            ways = f"{names.S3_KEY_ID} and {names.S3_SECRET_KEY}, or export AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
            raise _not_found("AWS", ways)
        return {
            "access_key_id": keys.access_key,
            "secret_access_key": keys.secret_key,
            "token": keys.token,
            "expires_at": datetime.now(UTC) + _CACHED,
        }


def _secret(name: str, text: str) -> str:
    def refuse_prompt(purpose: str) -> str:
        hint = f"set {name} to env:NAME, file:PATH or keyring:SERVICE/USER"
        raise UsageError(f"{purpose}: a node cannot prompt for a secret", hint)

    secret = secret_sources.resolve(text, name, refuse_prompt).reveal().strip()
    if not secret or not (name == names.GCS_CREDENTIALS or (secret.isascii() and secret.isprintable())):
        hint = f"check the value of {name}, or the variable, file or keyring entry that it names"
        raise UsageError(f"{name} is empty, or is not one line of ASCII characters", hint)
    return secret


def _not_found(cloud: str, settings: str) -> StoreFault:
    hint = f"Set {settings}; or, to use this cloud instance's own credentials, set {names.INSTANCE_METADATA}=true"
    return StoreFault(f"No {cloud} credentials were found for tiered storage", hint)
