"""An advised command reaches the cluster that it was advised for, although another context is the current one.

`Operator.run` checks the advice in the output of every other command.
"""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.dashboard import dashboard

from logctl import api

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


def test_a_pasted_remedy_changes_the_same_cluster(logctl):
    del logctl.environment["LOGCTL_BOOTSTRAP_SERVER"]
    logctl(f"context add prod -b {logctl.bootstrap}")
    logctl("context add staging -b staging.invalid:9092")
    logctl("context use staging")
    logctl.write("abcd")
    logctl("group reset 'a b@' --topic @:0 --to-offset 1 -C prod -y")
    logctl("topic trim @:0 --before-offset 3 -C prod -y")
    lag = logctl(f"group lag 'a b{logctl.topic}' -C prod -o json").out
    logctl(re.search(r"`logctl (group reset [^`]+)`", lag)[1] + " -y")
    assert logctl.offsets("a b@")[0] == 3


def test_each_connection_of_a_program_gets_its_own_flags(logctl):
    def hint(address):
        with api.connect(address) as kafka, pytest.raises(api.NotFound) as failure:
            kafka.group.history("no-such-group")
        return failure.value.hint

    addresses = [logctl.bootstrap, f"{logctl.bootstrap},{logctl.bootstrap}"] * 2
    with ThreadPoolExecutor(len(addresses)) as pool:
        named = [set(re.findall(r" -b (\S+)`", text)) for text in pool.map(hint, addresses)]
    assert named == [{address} for address in addresses]


def test_the_dashboard_names_the_shown_cluster(logctl, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    with dashboard(logctl.bootstrap, "audit") as dash:
        dash.wait_for(f"--all-clusters -b {logctl.bootstrap}")
