"""An S3 server on loopback: SeaweedFS from conda-forge. Run this file to install it with micromamba.

with running_seaweed(folder) as server:
    store = open_store(server.url("prefix"), CREDENTIALS)
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from http import HTTPStatus
from http.client import HTTPConnection
from pathlib import Path
from typing import Final

import pytest
from support.ports import free_port
from support.waiting import wait_until

from logctl.tier import names
from logctl.tier.location import open_store
from logctl.tier.probe import probe
from logctl.tier.store import StoreFault

INSTALLED: Final = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "logctl-tests" / "seaweedfs"
BUCKET: Final = "tier"
KEY_ID, SECRET_KEY = "broker", "s3cret-of-the-broker"
CREDENTIALS: Final = {names.S3_KEY_ID: KEY_ID, names.S3_SECRET_KEY: SECRET_KEY}
READ_ONLY: Final = {names.S3_KEY_ID: "reader", names.S3_SECRET_KEY: "s3cret-of-the-reader"}
_ACTIONS: Final = (CREDENTIALS, ["Read", "Write", "List"]), (READ_ONLY, ["Read", "List"])
"""No identity has "Admin", with which an upload would create a missing bucket."""


def program() -> str | None:
    return shutil.which("weed") or shutil.which("weed", path=INSTALLED / "bin")


class Seaweed:
    def __init__(self, folder: Path) -> None:
        self._folder = folder
        servers = [f"{server}.port{kind}" for server in ("master", "volume", "filer") for kind in ("", ".grpc")]
        self._ports = {name: free_port() for name in servers}
        self._filer = f"127.0.0.1:{self._ports['filer.port']}"
        self.port, self._grpc_port = free_port(), free_port()
        self.endpoint = f"http://127.0.0.1:{self.port}"
        self._processes: dict[str, subprocess.Popen[bytes]] = {}

    def url(self, prefix: str = "", bucket: str = BUCKET) -> str:
        return f"s3://{bucket}/{prefix}?endpoint={self.endpoint}"

    def start(self) -> None:
        """Returns when the bucket accepts objects. After `stop`, the objects are still there."""
        identities = [
            {
                "name": keys[names.S3_KEY_ID],
                "credentials": [{"accessKey": keys[names.S3_KEY_ID], "secretKey": keys[names.S3_SECRET_KEY]}],
                "actions": actions,
            }
            for keys, actions in _ACTIONS
        ]
        self._folder.mkdir(parents=True, exist_ok=True)
        (self._folder / "s3.json").write_text(json.dumps({"identities": identities}))
        (self._folder / "master.toml").write_text("[master.volume_growth]\ncopy_1 = 1\n")
        if "server" not in self._processes:
            options = "-ip=127.0.0.1 -master.telemetry=false -master.peers=none -dir=. -filer"
            options += " -filer.localSocket=filer.sock -master.volumeSizeLimitMB=1024 -volume.max=16"
            options += " -volume.minFreeSpace=0"
            self._run("server", *options.split(), *(f"-{name}={port}" for name, port in self._ports.items()))
            wait_until(self._creates_bucket, "SeaweedFS to create the bucket")
        options = f"-port={self.port} -port.grpc={self._grpc_port} -port.iceberg=0 -config=s3.json -localSocket=s3.sock"
        self._run("s3", f"-filer={self._filer}.{self._ports['filer.port.grpc']}", *options.split())
        wait_until(self._accepts_objects, "SeaweedFS to accept an object")

    def _run(self, name: str, *options: str) -> None:
        with (self._folder / "weed.log").open("ab") as log:
            command = [program(), name, "-ip.bind=127.0.0.1", *options]
            self._processes[name] = subprocess.Popen(command, cwd=self._folder, stdout=log, stderr=log)

    def _check_running(self) -> None:
        assert all(one.poll() is None for one in self._processes.values()), (self._folder / "weed.log").read_text()

    def _creates_bucket(self) -> bool:
        self._check_running()
        with suppress(OSError), closing(HTTPConnection(self._filer, timeout=30)) as filer:
            filer.request("POST", f"/buckets/{BUCKET}/")
            return filer.getresponse().status in (HTTPStatus.CREATED, HTTPStatus.CONFLICT)
        return False

    def _accepts_objects(self) -> bool:
        self._check_running()
        with suppress(StoreFault):
            for _ in range(2):  # after the first upload, the master holds back others until it has run for 15 s
                probe(open_store(self.url("start"), CREDENTIALS))
            return True
        return False

    def stop(self, name: str = "s3") -> None:
        """Kill the S3 server; the processes behind it go on."""
        if process := self._processes.pop(name, None):
            process.kill()
            process.wait()

    def close(self) -> None:
        self.stop()
        self.stop("server")
        for port in (*self._ports.values(), self._grpc_port):
            for socket in Path("/tmp").glob(f"seaweedfs-*-grpc-{port}.sock"):
                socket.unlink()


@contextmanager
def running_seaweed(folder: Path) -> Iterator[Seaweed]:
    if program() is None:
        pytest.skip("SeaweedFS is not installed; run: PYTHONPATH=tests python tests/support/clusters/seaweed.py")
    server = Seaweed(folder)
    try:
        server.start()
        yield server
    finally:
        server.close()


if __name__ == "__main__" and program() is None:
    if shutil.which("micromamba") is None:
        sys.exit("SeaweedFS cannot be installed: micromamba is missing. Install micromamba, or put `weed` on the PATH.")
    options = ["--quiet", "--yes", "--prefix", str(INSTALLED), "--override-channels", "--channel", "conda-forge"]
    sys.exit(subprocess.run(["micromamba", "create", *options, "seaweedfs=4.18"], check=False).returncode)
