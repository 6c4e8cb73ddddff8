"""'last' and the listings of the journal follow the selected cluster."""

from support.clusters.node import running_node
from support.command_runner import run_command


def test_last_is_the_newest_change_of_the_selected_cluster(bootstrap, tmp_path, monkeypatch):
    for kind in ("config", "state"):
        monkeypatch.setenv(f"XDG_{kind.upper()}_HOME", str(tmp_path / kind))

    def logctl(line, code=0):
        result = run_command(*line.split())
        assert result.code == code, result.err
        return result

    with running_node(tmp_path / "node") as other:
        logctl(f"context add east -b {bootstrap}")
        logctl(f"context add west -b {other.address}")
        east = logctl("topic create last-east -C east -o json").json["id"]
        assert "no such entry for west" in logctl("audit undo last -y -C west", 2).err
        west = logctl("topic create last-west -C west -o json").json["id"]
        assert logctl(f"audit list -o name -b {bootstrap.replace('127.0.0.1', 'localhost')}").out.split() == [east]
        assert logctl("audit list -o name -C east --all-clusters").out.split() == [east, west]
        assert "cluster west, but the connected cluster is east" in logctl(f"audit undo {west} -C east", 2).err
        with monkeypatch.context() as patch:
            patch.setenv("LOGCTL_CONTEXT", "east")
            assert logctl("audit list -o name").out.split() == [east, west]
            assert logctl("audit show last -o json").json["plans"][0]["name"] == east
        logctl("context use east")
        assert "deleted topic last-east" in logctl("audit undo last -y").err
    assert logctl("audit list -o name -C west").out.split() == [west]
