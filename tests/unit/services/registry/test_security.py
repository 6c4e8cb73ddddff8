"""The registry's options for TLS and logins."""

from __future__ import annotations

import pytest
from support.command_runner import run_command
from support.ports import free_port


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--host 0.0.0.0", "without both TLS and a login"),
        ("--host 0.0.0.0 --login app=env:SET", "without both TLS and a login"),
        ("--login app=hunter2", "other users can see a password"),
        ("--login app=env:EMPTY", "the password is empty"),
        ("--login a:b=env:SET", "USER=SOURCE"),
        ("--login a=env:SET --login a=env:SET", "twice"),
        ("--https-client-auth", "need --https-cert"),
        ("--https-cert missing.pem --https-client-auth", "needs --https-ca"),
        ("--https-cert missing.pem", "missing.pem"),
        ("--https-cert missing.pem --advertised-url http://a:1", "https://HOST:PORT"),
        ("--advertised-url http://user:hunter2@a", "http://HOST:PORT"),
        ("--compatibility SOME", "must be one of"),
        ("--session-timeout 1ms", "between 1s and 30m"),
    ],
)
def test_wrong_options_are_usage_errors(options: str, message: str) -> None:
    env = {"SET": "secret", "EMPTY": ""}
    done = run_command("registry", "run", "-b", f"127.0.0.1:{free_port()}", "--systemd-unit", *options.split(), env=env)
    assert (done.code, message in done.err, "hunter2" in done.err) == (2, True, False), done.err
