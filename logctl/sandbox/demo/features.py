"""The parts of `logctl dash --demo` that start when a view needs them, set up with the commands that a user would run.

groups        the share group `packing` works off the orders
transactions  a transactional producer writes the ledger
acls, users   the logins and permissions of three applications
contexts      `demo`, and `warehouse`: a second cluster of one node
tiers         access-log keeps its older segments in a folder
subjects      a schema registry; reviews are in Avro and customers in Protobuf
queries       the SQL service sums the ledger by account
mirrors       a mirror copies shipments and the group `tracking` from the warehouse
"""

from __future__ import annotations

import json
import os
import secrets
import shlex
import subprocess
import sys
import threading
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import IO, TYPE_CHECKING, Final

from logctl.common.errors import Cancelled, LogctlError, OperationFailed
from logctl.local import services
from logctl.sandbox.demo import records as demo_records
from logctl.sandbox.demo.consumer import DemoGroup
from logctl.sandbox.demo.parts import EVERY_VIEW, PARTS, DemoPart
from logctl.services.registry.model.packages import require_registry_packages
from logctl.services.sql.model.packages import require_sql_packages

if TYPE_CHECKING:
    from logctl.sandbox.demo.workload import DemoWorkload

_POLL_S: Final = 0.2
_PASSWORD_VARIABLE: Final = "DEMO_PASSWORD"
_ACCESS: Final = (
    "acl preset producer --principal User:checkout --topic orders --topic payments -y",
    "acl preset consumer --principal User:shipping --topic orders --topic inventory --group shipping -y",
    "acl preset consumer --principal User:billing --topic payments --group billing -y",
    *(f"user create {user} --password env:{_PASSWORD_VARIABLE}" for user in ("checkout", "shipping", "billing")),
    "quota set consumer_byte_rate=5MiB --user billing --allow quota-without-logins -y",
)
_STATEMENTS: Final = """
CREATE STREAM postings (account VARCHAR, amount DOUBLE) WITH (KAFKA_TOPIC = 'ledger', VALUE_FORMAT = 'JSON');
CREATE TABLE balances WITH (KAFKA_TOPIC = 'balances', PARTITIONS = 1) AS
  SELECT account, COUNT(*) AS postings, ROUND(SUM(amount), 2) AS balance FROM postings GROUP BY account;
"""


class DemoCommands:
    """Runs logctl commands as child processes. `parent_pipe`: the reading end of a pipe that ends with this process."""

    def __init__(self, folder: Path, bootstrap: str, parent_pipe: int) -> None:
        self._folder, self._parent_pipe = folder, parent_pipe
        self._environment = {
            **os.environ, "LOGCTL_BOOTSTRAP_SERVER": bootstrap, "TMPDIR": str(folder),
            _PASSWORD_VARIABLE: secrets.token_urlsafe(),
            "OPENBLAS_NUM_THREADS": "1",  # importing numpy would start a spinning thread on each core
        }  # fmt: skip
        self._processes: list[subprocess.Popen[str]] = []
        self._lock = threading.Lock()
        self.closed = threading.Event()

    def run(self, command: str, stdin: str = "") -> None:
        """Raises LogctlError."""
        process = self._spawn(command, subprocess.PIPE)
        output, _ = process.communicate(stdin)
        if process.returncode:
            raise _failure(command, output)

    def serve(self, command: str) -> None:
        """Start a service, and return when it is ready. Raises LogctlError."""
        name = command.split()[0]
        log = self._folder / f"{name}.out"
        with open(log, "w", encoding="utf-8") as output:
            process = self._spawn(command, output)
        while (service := services.find_service(name)) is None or service.state != "running":
            if self.closed.wait(_POLL_S) or process.poll() is not None:
                raise _failure(
                    command, "" if self.closed.is_set() else log.read_text(errors="replace", encoding="utf-8")
                )

    def close(self) -> None:
        """Kill the processes: their data is about to be removed."""
        with self._lock:
            self.closed.set()
        for process in self._processes:
            process.kill()
        for process in self._processes:
            process.wait()

    def _spawn(self, command: str, output: int | IO[str]) -> subprocess.Popen[str]:
        words = [sys.executable, "-P", "-m", "logctl.sandbox.demo.command", str(self._parent_pipe)]
        with self._lock:
            if self.closed.is_set():
                raise Cancelled("the command was not run, because the demo cluster has been stopped")
            process = subprocess.Popen(
                [*words, *shlex.split(command)], stdin=subprocess.PIPE, stdout=output, stderr=subprocess.STDOUT,
                text=True, errors="replace", env=self._environment, pass_fds=(self._parent_pipe,),
            )  # fmt: skip
            self._processes.append(process)
            return process


def _failure(command: str, output: str) -> OperationFailed:
    """Return the error of a command, with the end of its output."""
    cause = "; ".join(output.splitlines()[-2:]) or "the process ended without a message"
    return OperationFailed(f"`logctl {' '.join(command.split()[:2])}` failed: {cause}")


class DemoFeatures:
    """`start_warehouse` starts the second cluster. `explain` gets a view's name and the reason why the view is empty;
    an empty reason withdraws the last one."""

    def __init__(
        self,
        folder: Path,
        commands: DemoCommands,
        workload: DemoWorkload,
        start_warehouse: Callable[[], DemoWorkload],
        explain: Callable[[str, str], None],
    ) -> None:
        self._folder, self._commands, self._workload = folder, commands, workload
        self._start_warehouse, self._explain = start_warehouse, explain
        self._tried: set[DemoPart] = set()

    def add(self, view: str) -> None:
        """Add the parts that the view shows, unless they were tried before. A failed part does not stop the others."""
        for part in PARTS:
            if view not in (EVERY_VIEW, *part.views) or part in self._tried or self._commands.closed.is_set():
                continue
            self._tried.add(part)
            try:
                getattr(self, f"_{part.name}")()
                self._explain_all(part.views, "")
            except LogctlError as error:
                cause = "; ".join(filter(None, (error.message, error.hint)))
                self._explain_all(part.views, f"the demo runs without {part.label}: {cause}")
            except OSError as error:
                self._explain_all(part.views, f"the demo runs without {part.label}: {error}")

    def _explain_all(self, views: Iterable[str], sentence: str) -> None:
        for view in views:
            self._explain(view, sentence)

    def _packing(self) -> None:
        self._workload.start_packing()

    def _transactions(self) -> None:
        self._workload.create([demo_records.LEDGER])
        self._workload.produce_in_transactions(demo_records.LEDGER)

    def _tier(self) -> None:
        topic = demo_records.ACCESS_LOG
        self._commands.run(f"tier enable {topic.name} --local-size 1MiB --retention 365d --retention-size 64MiB -y")

    def _access(self) -> None:
        for command in _ACCESS:
            self._commands.run(command)

    def _registry(self) -> None:
        require_registry_packages()
        self._commands.serve("registry run --port 0")
        for topic, file_name, versions in demo_records.SCHEMAS:
            self._workload.create([topic._replace(history=0)])
            for text in versions:
                (path := self._folder / file_name).write_text(text, encoding="utf-8")
                self._commands.run(shlex.join(["schema", "register", f"{topic.name}-value", str(path)]))
            events = map(topic.event, range(topic.history))
            lines = "".join(f"{key}|{json.dumps(value)}\n" for key, value in events)
            self._commands.run(f"record produce {topic.name} --encode --key-separator |", lines)

    def _sql(self) -> None:
        require_sql_packages()
        self.add("transactions")  # the query reads the ledger
        self._commands.serve("sql run")
        self._commands.run("sql", _STATEMENTS)
        self._commands.run("config set --topic balances min.compaction.lag.ms=0 -y")  # lets a trigger remove records

    def _mirror(self) -> None:
        warehouse = self._start_warehouse()
        warehouse.create([demo_records.SHIPMENTS])
        warehouse.produce([demo_records.SHIPMENTS])
        # The preview of a failover sees only groups with offsets.
        self._commands.run(f"group reset tracking --topic shipments --to-earliest -y -b {warehouse.bootstrap}")
        warehouse.consume([DemoGroup("tracking", (demo_records.SHIPMENTS.name,))])
        self._commands.run(f"context add demo -b {self._workload.bootstrap}")
        self._commands.run(f"context add warehouse -b {warehouse.bootstrap}")
        self._commands.serve("mirror run --from warehouse --to demo --replication-factor 3")
