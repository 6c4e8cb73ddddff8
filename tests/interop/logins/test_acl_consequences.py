"""The preview of an ACL change lists exactly the decisions that a secured broker then changes."""

from contextlib import ExitStack
from functools import partial

import pytest
from interop.logins.conftest import logged_in
from support.command_runner import run_command
from support.generators.acl_cases import ADDRESSES
from support.shared.acl_consequences import hold_previews_to_decisions

pytestmark = pytest.mark.xdist_group("logins")


def test_previews_state_what_the_broker_decides_for_each_user_and_address(broker, tmp_path):
    with ExitStack() as connections:
        clients = {
            (f"User:{user}", address): connections.enter_context(
                logged_in(broker.ports["SASL_PLAINTEXT"], user, address)
            )
            for user, addresses in (("bob", ADDRESSES), ("cat", ADDRESSES[:1]), ("eve", ADDRESSES[1:2]))
            for address in addresses
        }
        logctl, kinds = partial(broker.logctl, {}), ("topic", "group", "cluster")
        journal = partial(run_command, "audit", "list", "-o", "name")
        hold_previews_to_decisions(
            logctl, journal, clients, tmp_path, range(3), is_open=False, named=("User:bob", "User:cat"), kinds=kinds
        )
