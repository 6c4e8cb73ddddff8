"""An inventory for the untidy cluster: each node has its own sshd, whose `systemctl` restarts the node."""

import shlex
import sys
from contextlib import ExitStack, contextmanager

import yaml
from support.clusters.ssh_server import SshServer

from logctl.common.node_description import DESCRIPTION

_PASSED_ON = ("XDG_", "KAFKA_", "LOGCTL_TESTS_", "PYTHONPATH", "JAVA_HOME")
_SYSTEMCTL = """
pid=$(sed -n 's/.*"pid": \\([0-9]*\\).*/\\1/p' {data}/node-{node}/{description})
logctl="{python} -m logctl" here="{node} --data {data} --timeout 4m"
export {variables}
PYTHONPATH={folder}:$PYTHONPATH
case $1 in
    show) kill -0 "$pid" || pid=0; echo "MainPID=$pid" ;;
    restart) $logctl node stop $here --blocking && $logctl node start $here --detach ;;
esac
"""


@contextmanager
def machines_of(cluster):
    """Add the machines to the cluster's context, and yield the sshd of each node by id.

    A restarted node runs the package `logctl` in the folder of its sshd, if the folder has that package.
    """
    variables = shlex.join(f"{name}={value}" for name, value in cluster.env.items() if name.startswith(_PASSED_ON))
    common = {"data": cluster.data, "description": DESCRIPTION, "python": sys.executable, "variables": variables}
    servers, inventory = {}, {}
    with ExitStack() as cleanup:
        for node in cluster.pids():
            folder = cluster.home / f"machine-{node}"
            folder.mkdir()
            server = servers[node] = SshServer(folder)
            cleanup.callback(server.stop)
            server.trust()
            server.program("systemctl", _SYSTEMCTL.format(node=node, folder=folder, **common))
            inventory[folder.name] = {"node_id": node, "host": server.host, "port": server.port, "key": str(server.key)}
        file = cluster.home / "config" / "logctl" / "contexts.yaml"
        document = yaml.safe_load(file.read_text())
        document["contexts"][cluster.name]["nodes"] = inventory
        file.write_text(yaml.safe_dump(document))
        (cluster.home / ".ssh").mkdir()
        (cluster.home / ".ssh/known_hosts").write_text("".join(s.known_hosts.read_text() for s in servers.values()))
        cluster.env["HOME"] = str(cluster.home)
        yield servers
