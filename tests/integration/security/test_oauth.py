"""OAUTHBEARER: a client gets its token from a command."""

import pytest

from logctl.admin.contexts.properties import assemble, from_flags
from logctl.admin.contexts.target import refuse_to_ask
from logctl.common.errors import LogctlError
from logctl.security.sasl.oauth import OAuthLogin, from_command

OAUTH = ["security.protocol=SASL_SSL", "sasl.mechanism=OAUTHBEARER"]


def test_a_command_prints_the_token():
    given = [*OAUTH, "logctl.oauth.token.command=echo 'abc'", "sasl.oauthbearer.extensions=logicalCluster=lkc-1"]
    assert (
        assemble(from_flags(given), refuse_to_ask).login.dialogue("host").first()
        == b"n,,\1auth=Bearer abc\1logicalCluster=lkc-1\1\1"
    )


@pytest.mark.parametrize(
    ("line", "complaint"),
    [("false", "exit code 1"), ("./absent", "cannot be run"), ("echo a b", "returned no token"), ("'", "unclosed")],
)
def test_a_command_that_fails_is_named(line, complaint):
    with pytest.raises(LogctlError, match=complaint):
        OAuthLogin(from_command(line), {}).dialogue("host")
