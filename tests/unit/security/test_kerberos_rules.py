"""From Kerberos principals to names of users."""

import pytest

from logctl.common.errors import UsageError
from logctl.security.sasl.kerberos_rules import KerberosRules


@pytest.mark.parametrize(
    ("rules", "principal", "name"),
    [
        ("DEFAULT", "ann@HERE", "ann"),
        ("DEFAULT", "kafka/host@HERE", "kafka"),
        ("DEFAULT", "admin@THERE", None),
        ("DEFAULT", r"admin\@HERE@THERE", None),
        ("RULE:[1:$1@$0](.*@THERE)s/@.*//L, DEFAULT", "Ann@THERE", "ann"),
        ("RULE:[1:$1@$0](.*@THERE)s/@.*//", "ann@THERE.NOT", None),
        ("RULE:[1:$1]/U,RULE:[2:$1-$2]", "app/host@HERE", "app-host"),
        (r"RULE:[1:$1]s/\.(.)/_$1/g", "a.b.c@HERE", "a_b_c"),
        ("RULE:[1:$1@$0],DEFAULT", "ann@HERE", None),
    ],
)
def test_the_first_rule_that_applies_gives_the_name(rules, principal, name):
    assert KerberosRules(rules, "HERE").name_of(principal) == name


@pytest.mark.parametrize("rules", ["RULE:ann", "RULE:[1:$2]", "RULE:[1:$1]([)"])
def test_a_rule_that_cannot_be_read_is_refused(rules):
    with pytest.raises(UsageError, match=r"to\.local\.rules"):
        KerberosRules(rules, "HERE")
