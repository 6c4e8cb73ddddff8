"""AWS_MSK_IAM, the client's side: one message with a presigned request (Signature Version 4) to connect to the broker.

botocore finds the credentials as the AWS command line does, and signs.
"""

from __future__ import annotations

import base64
import json
import os
import re
from typing import Any, Final
from urllib.parse import parse_qsl, urlsplit

from logctl.common.errors import AccessDenied, UsageError
from logctl.common.extras import install_command
from logctl.security.aws_chain import find_credentials
from logctl.security.sasl.client import SingleMessage
from logctl.security.sasl.oauth import bearer_dialogue

try:
    from botocore.auth import SigV4QueryAuth
    from botocore.awsrequest import AWSRequest
    from botocore.exceptions import BotoCoreError, ClientError
    from botocore.session import Session
except ImportError:
    raise UsageError(
        "AWS_MSK_IAM needs the Python package botocore, which is not installed",
        f"run: {install_command('botocore')}",
    ) from None

_REGION_IN_HOST: Final = re.compile(r"\.kafka(?:-serverless)?\.([a-z0-9-]+)\.amazonaws\.com(?:\.cn)?$")
_SIGNATURE_LIFETIME_S: Final = 300
_TOKEN_LIFETIME_S: Final = 900


class MskIamLogin:
    """`profile` and `region` may be empty. `instance_metadata`: the metadata service of an EC2 instance may be
    asked."""

    mechanism = "AWS_MSK_IAM"
    is_iam = True
    refusal_hint = "the IAM policy must allow kafka-cluster:Connect on this cluster"

    def __init__(self, profile: str, region: str, *, instance_metadata: bool) -> None:
        self.user = profile or "default"
        self._region = region
        self._instance_metadata = instance_metadata
        self._session = Session(profile=profile or None)

    def dialogue(self, host: str) -> SingleMessage:
        signed = {name.lower(): value for name, value in parse_qsl(urlsplit(self._signed_url(host)).query)}
        message = {"version": "2020_10_22", "host": host, "user-agent": "logctl", **signed}
        return SingleMessage(json.dumps(message).encode())

    def _signed_url(self, host: str, *, is_regional: bool = False) -> str:
        """Presign the request to connect, for the broker's own name or for the endpoint of its region."""
        try:
            credentials, region = self._credentials(), self._region_of(host)
        except (BotoCoreError, ClientError) as error:
            hint = "check your AWS login with `aws sts get-caller-identity`"
            raise AccessDenied(f"no AWS credentials could be loaded: {error}", hint) from None
        server = f"kafka.{region}.amazonaws.com" if is_regional else host
        request = AWSRequest("GET", f"https://{server}/", params={"Action": "kafka-cluster:Connect"})
        lifetime_s = _TOKEN_LIFETIME_S if is_regional else _SIGNATURE_LIFETIME_S
        SigV4QueryAuth(credentials, "kafka-cluster", region, lifetime_s).add_auth(request)
        return str(request.url)

    def _credentials(self) -> Any:
        found = find_credentials(self._session, instance_metadata=self._instance_metadata)
        if found is None:
            raise AccessDenied(
                "no AWS credentials were found in the environment or in ~/.aws",
                "name an AWS profile with aws.profile; for the role of an EC2 instance set aws.instance.metadata=true",
            )
        return found.get_frozen_credentials()

    def _region_of(self, host: str) -> str:
        in_host = _REGION_IN_HOST.search(host)
        region = self._region or (in_host[1] if in_host else os.environ.get("AWS_REGION"))
        region = region or self._session.get_config_variable("region")  # AWS_DEFAULT_REGION, or the profile
        if not region:
            raise UsageError(
                f"the AWS region of {host} is not known", "set the client property aws.region, or export AWS_REGION"
            )
        return str(region)


class MskOAuthLogin(MskIamLogin):
    """The IAM login over OAUTHBEARER, whose token is the presigned URL."""

    mechanism = "OAUTHBEARER"

    def dialogue(self, host: str) -> SingleMessage:
        url = f"{self._signed_url(host, is_regional=True)}&User-Agent=logctl"
        return bearer_dialogue(base64.urlsafe_b64encode(url.encode()).decode().rstrip("="), {})
