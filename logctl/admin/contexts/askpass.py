"""The questions of ssh during a login: a small SSH_ASKPASS program passes each to logctl through a Unix socket."""

from __future__ import annotations

import os
import re
import shlex
import sys
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Final

from logctl.admin.contexts.ssh_connection import AskSecret
from logctl.common.errors import AccessDenied, UsageError
from logctl.common.system.ssh_support import ssh_environment, unix_socket

_PROGRAM: Final = """
import os, socket, sys
logctl = socket.socket(socket.AF_UNIX)
logctl.connect(sys.argv[1])
logctl.sendall(os.fsencode(f"{os.getppid()} {os.getenv('SSH_ASKPASS_PROMPT', '')} {sys.argv[2]}"))
logctl.shutdown(socket.SHUT_WR)
sys.exit(not os.write(1, logctl.makefile("rb").read()))
"""
_PASSPHRASE: Final = re.compile(r"Enter passphrase for (?:key )?'(.*)':")
_CONFIRMATION: Final = re.compile(r"\(yes/no")
_REUSABLE: Final = re.compile(r"(?i)^passphrase of |^(?!.*one.time).*\bpassword\b")
_TURN_S: Final = 0.01
_MASTER_HINT: Final = "start logctl again in a terminal, add a key with ssh-add, or log in with an ssh ControlMaster"


class LoginSecrets:
    """The answers of a tunnel's first login, which later logins reuse."""

    def __init__(self, ask: AskSecret) -> None:
        self._ask: AskSecret | None = ask
        self._answers: dict[str, str] = {}

    def __call__(self, purpose: str) -> str:
        """Return the secret. Raises UsageError if it cannot be asked for."""
        if purpose not in self._answers:
            if self._ask is None:
                raise UsageError(f"the {purpose} is needed", "start logctl again, or add the key with ssh-add")
            self._answers[purpose] = self._ask(purpose)
        return self._answers[purpose]

    def forget(self, purpose: str) -> None:
        """Drop a refused answer, whose repetition could lock the account."""
        self._answers.pop(purpose, None)

    def stop_asking(self) -> None:
        """Keep only passphrases and passwords: a one-time code is used up."""
        self._ask = None
        self._answers = {purpose: text for purpose, text in self._answers.items() if _REUSABLE.search(purpose)}


class Askpass:
    """Serves one login. `environment` is for ssh. `key_error`: why a key stayed locked."""

    def __init__(self, folder: Path, label: str, secrets: LoginSecrets) -> None:
        self._label = label
        self._secrets = secrets
        self._asked: set[tuple[str, str]] = set()
        self.key_error: UsageError | None = None
        program, address = folder / "askpass", str(folder / "questions")
        line = shlex.join([sys.executable, "-I", "-S", "-c", _PROGRAM, address])
        program.write_bytes(os.fsencode(f'#!/bin/sh\nexec {line} "$@" 2>/dev/null\n'))
        program.chmod(0o700)
        self.environment = {"DISPLAY": "", **ssh_environment()}  # before 8.4, ssh asks only with a DISPLAY
        if not (os.environ.get("SSH_ASKPASS") and os.environ.get("SSH_ASKPASS_REQUIRE") in ("force", "prefer")):
            self.environment |= {"SSH_ASKPASS": str(program), "SSH_ASKPASS_REQUIRE": "force"}
        self._listener = unix_socket()
        self._listener.bind(address)
        self._listener.listen()
        self._listener.settimeout(_TURN_S)
        self._question = ExitStack()

    def serve(self) -> bool:
        """Wait briefly for a question, and return whether one was answered. Raises AccessDenied, and then leaves ssh
        waiting until `close`, because ssh would send an empty password."""
        self._question.close()
        try:
            connection = self._question.enter_context(self._listener.accept()[0])
        except TimeoutError:
            return False
        with connection.makefile("rb") as stream:
            question = os.fsdecode(stream.read()).split(" ", 2)
        if len(question) == 3 and (answer := self._answer(*question)) is not None:
            with suppress(OSError):  # ssh has ended, and its log says why
                connection.sendall(os.fsencode(f"{answer}\n"))
        return True

    def close(self) -> None:
        self._question.close()
        self._listener.close()

    def _answer(self, process_id: str, kind: str, prompt: str) -> str | None:
        """Return the answer, or None to decline. A process repeats a question only after a wrong answer."""
        prompt = "".join(filter(str.isprintable, " ".join(prompt.split())))
        if kind == "none":  # a notice, such as the request to touch a security key
            print(prompt, file=sys.stderr)
            return None
        if kind == "confirm" or _CONFIRMATION.search(prompt):
            return "no"
        key = _PASSPHRASE.match(prompt)
        purpose = f"passphrase of {key[1]}" if key else f'answer to "{prompt}"'
        if (process_id, purpose) in self._asked:
            self._secrets.forget(purpose)
            if key is None:
                raise AccessDenied(f"{self._label}: the SSH server refused the {purpose}")
            self.key_error = UsageError(f"{key[1]}: the SSH key's passphrase is wrong")
            return None
        self._asked.add((process_id, purpose))
        try:
            return self._secrets(purpose)
        except UsageError as error:
            if key is None:
                raise AccessDenied(f"{self._label}: the SSH login needs the {purpose}", _MASTER_HINT) from None
            self.key_error = error
            return None  # ssh goes on to the next key
