"""A PostgreSQL server with logical decoding, from Debian's package, on loopback."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from support.ports import free_port
from support.waiting import wait_until


class Postgres(NamedTuple):
    programs: Path
    port: int
    password: str

    def run(self, statements: str, database: str = "postgres") -> subprocess.CompletedProcess[str]:
        address = ["-h", "127.0.0.1", "-p", str(self.port), "-U", "postgres", "-d", database]
        command = [self.programs / "psql", "-XAtq", "-v", "ON_ERROR_STOP=1", *address]
        env = {"PGPASSWORD": self.password, "PGCLIENTENCODING": "UTF8"}
        return subprocess.run(command, input=statements, env=env, capture_output=True, encoding="utf-8", check=False)

    def sql(self, statements: str, database: str = "postgres") -> list[str]:
        done = self.run(statements, database)
        assert done.returncode == 0, done.stderr
        return done.stdout.splitlines()


@contextmanager
def running_postgres(password: str) -> Iterator[Postgres]:
    found = sorted(Path("/usr/lib/postgresql").glob("*/bin/postgres"))
    if not found:
        pytest.skip("PostgreSQL is not installed")
    server = Postgres(found[-1].parent, free_port(), password)
    with tempfile.TemporaryDirectory(prefix="logctl-postgres-") as folder:  # pytest's folders are private to its user
        how: dict[str, Any] = {"cwd": folder, "stdout": subprocess.DEVNULL}
        Path(folder, "password").write_text(password)
        if os.getuid() == 0:  # the server refuses to run as root
            for path in (folder, f"{folder}/password"):
                shutil.chown(path, "postgres")
            how |= {"user": "postgres", "group": "postgres", "extra_groups": []}
        options = ["-U", "postgres", "-E", "UTF8", "--no-locale", "--no-sync", "-A", "password", "--pwfile=password"]
        subprocess.run([server.programs / "initdb", "-D", "data", *options], check=True, **how)
        settings = ["wal_level=logical", "fsync=off", "listen_addresses=127.0.0.1", "unix_socket_directories="]
        command = [found[-1], "-D", "data", "-p", str(server.port), *(f"--{setting}" for setting in settings)]
        with subprocess.Popen(command, **how) as process:
            try:
                wait_until(lambda: server.run("select 1").returncode == 0, "PostgreSQL to accept a login")
                yield server
            finally:
                process.send_signal(signal.SIGQUIT)
