"""AWS_MSK_IAM, the client's side: one message with a presigned request (Signature Version 4) to connect to the broker.

botocore finds the credentials as the AWS command line does, and signs.
"""

from __future__ import annotations

import json
import os
import re
from typing import Any, Final
from urllib.parse import parse_qsl, urlsplit

from logctl.common.errors import AccessDenied, UsageError
from logctl.common.extras import install_command
from logctl.security.aws_chain import find_credentials
from logctl.security.sasl.client import SingleMessage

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


class MskIamLogin:
    """`profile` and `region` may be empty. `instance_metadata`: the metadata service of an EC2 instance may be
    asked."""

    mechanism = "AWS_MSK_IAM"
    refusal_hint = "the IAM policy must allow kafka-cluster:Connect on this cluster"

    def __init__(self, profile: str, region: str, *, instance_metadata: bool) -> None:
        self.user = profile or "default"
        self._region = region
        self._instance_metadata = instance_metadata
        self._session = Session(profile=profile or None)

    def dialogue(self, host: str) -> SingleMessage:
        try:
            signer = SigV4QueryAuth(self._credentials(), "kafka-cluster", self._region_of(host), _SIGNATURE_LIFETIME_S)
        except (BotoCoreError, ClientError) as error:
            hint = "check your AWS login with `aws sts get-caller-identity`"
            raise AccessDenied(f"no AWS credentials could be loaded: {error}", hint) from None
        request = AWSRequest("GET", f"https://{host}/", params={"Action": "kafka-cluster:Connect"})
        signer.add_auth(request)
        signed = {name.lower(): value for name, value in parse_qsl(urlsplit(request.url).query)}
        message = {"version": "2020_10_22", "host": host, "user-agent": "logctl", **signed}
        return SingleMessage(json.dumps(message).encode())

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
