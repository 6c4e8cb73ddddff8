"""A tunnel renews a login that has ended, unless the tunnel was closed."""

import threading
from types import SimpleNamespace

import pytest

from logctl.admin.contexts.ssh_tunnel import SshTunnel, TunnelDown


class Login:
    is_open = True

    def close(self):
        self.is_open = False


@pytest.fixture
def tunnel():
    (ended := Login()).close()
    return SimpleNamespace(_lock=threading.Lock(), _login=ended, _failure=None, _is_closed=False)


@pytest.mark.parametrize("is_closed_meanwhile", [False, True])
def test_a_renewed_login_stays_open_unless_the_tunnel_was_closed_meanwhile(tunnel, is_closed_meanwhile):
    def log_in(_):
        tunnel._is_closed = is_closed_meanwhile
        return Login()

    tunnel._log_in = log_in
    assert SshTunnel._open_login(tunnel).is_open != is_closed_meanwhile


def test_a_closed_tunnel_does_not_log_in_again(tunnel):
    tunnel._is_closed, tunnel._log_in = True, lambda _: Login()
    with pytest.raises(TunnelDown):
        SshTunnel._open_login(tunnel)
