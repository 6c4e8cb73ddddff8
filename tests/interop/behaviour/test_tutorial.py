"""The tutorial prints on Apache Kafka what it shows; `integration/manual` follows it on a logctl node."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

from support.clusters.engine_matrix import APACHE, MatrixCluster, only
from support.command_runner import run_command
from support.manual import Shell


class ShellOnCluster(Shell):
    """Uses a running cluster without logins, in place of the node that the tutorial starts."""

    def __init__(self, home: Path, bootstrap: str) -> None:
        super().__init__(home)
        self._bootstrap = bootstrap
        (self.folder / "tutorial/tls").mkdir(parents=True)
        (self.folder / "tutorial/tls/admin.properties").touch()

    def run(self, script: str, stderr: int = subprocess.STDOUT) -> subprocess.CompletedProcess[str]:
        return super().run(re.sub(r"(?m)^logctl (up|down|context remove) .*$", "", script), stderr)

    def with_free_ports(self, text: str) -> str:
        return text.replace("127.0.0.1:9092", self._bootstrap)


@only(APACHE)
def test_commands_print_what_is_shown(cluster: MatrixCluster, home: Path) -> None:
    # Names of other tests would be suggested for a mistyped one.
    run_command("topic", "delete", "--matching", "[a-z][a-z][-.]*", "-y", "--if-exists", "-b", cluster.bootstrap)
    for group in ("billing", "gr-billing"):
        run_command("group", "delete", group, "-y", "-b", cluster.bootstrap)
    shell = ShellOnCluster(home, cluster.bootstrap)
    shell.follow("getting-started/install.md")
    shell.follow("getting-started/tutorial.md")
