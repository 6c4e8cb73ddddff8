"""The stand-in for a site of machines leaves no process behind."""

import subprocess
from pathlib import Path

from support.clusters.ssh_server import SshServer
from support.clusters.ssh_site import SshSite
from support.waiting import wait_until


def test_a_kill_ends_a_child_with_a_session_of_its_own(server: SshServer, tmp_path: Path) -> None:
    site = SshSite([server], tmp_path)
    command = ["sh", "-c", "setsid sh -c 'echo $$; exec cat' <&3 & wait"]
    command[2] = f"exec 3<&0; {command[2]}"  # the child also ends when the test closes its input
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True) as service:
        assert service.stdout is not None
        state = ["ps", "-o", "stat=", service.stdout.readline().decode().strip()]
        (site.systemd / "k1.service.pid").write_text(str(service.pid))
        site.kill()
        wait_until(lambda: subprocess.run(state, capture_output=True).stdout[:1] in (b"", b"Z"), "the child's end", 5)
