"""Apache's MirrorMaker 2 in its dedicated mode, copying in one direction.

with running_mirror_maker(folder, ("a", one.address), ("b", two.address), {"topics": "orders"}) as maker:
    wait_until(...)                  # the copy is `a.orders` on the second cluster
    maker.process.pid
"""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Final, NamedTuple

from support.clients.shop import DIES_WITH_PARENT
from support.clusters.apache import QUICK_FLAGS
from support.clusters.stream_libraries import mirror_maker_jars

from logctl.local import apache

SCRIPT_FLAGS: Final = (
    "-Xms256M", "-Xmx2G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
    "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15",
)  # fmt: skip
"""The flags of connect-mirror-maker.sh, for benchmarks."""
_LOGGING: Final = (
    "rootLogger=WARN,err\nappender.err.type=Console\nappender.err.name=err\nappender.err.target=SYSTEM_ERR\n"
    "appender.err.layout.type=PatternLayout\nappender.err.layout.pattern=%d %p %c{1} %m%n\n"
)
_SINGLE_NODES: Final = {
    "replication.factor": "1",
    **{f"{kind}.topic.replication.factor": "1" for kind in ("checkpoints", "heartbeats", "offset-syncs")},
    **{f"{kind}.storage.replication.factor": "1" for kind in ("config", "offset", "status")},
    **{f"{kind}.storage.partitions": "1" for kind in ("offset", "status")},
    "plugin.discovery": "service_load",
    "refresh.topics.interval.seconds": "1",
    "sync.topic.acls.enabled": "false",
}


class MirrorMaker(NamedTuple):
    process: subprocess.Popen[bytes]
    log: Path

    @property
    def log_tail(self) -> str:
        return self.log.read_text(errors="replace")[-6000:]


@contextmanager
def running_mirror_maker(
    folder: Path,
    source: tuple[str, str],
    target: tuple[str, str],
    settings: Mapping[str, str] | None = None,
    jvm_flags: tuple[str, ...] = ("-Xmx384m", *QUICK_FLAGS),
) -> Iterator[MirrorMaker]:
    """Each cluster is (alias, addresses). The block begins before MirrorMaker is ready, and its end kills the JVM."""
    folder.mkdir(parents=True, exist_ok=True)
    properties = {
        "clusters": f"{source[0]},{target[0]}",
        **{f"{alias}.bootstrap.servers": addresses for alias, addresses in (source, target)},
        f"{source[0]}->{target[0]}.enabled": "true",
        **_SINGLE_NODES,
        **(settings or {}),
    }
    path, logging, log = folder / "mm2.properties", folder / "log4j2.properties", folder / "mirror-maker.log"
    path.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))
    logging.write_text(_LOGGING)
    command = [*DIES_WITH_PARENT, str(apache.java()), *jvm_flags, f"-Djava.io.tmpdir={folder}"]
    command += [f"-Dlog4j2.configurationFile={logging}", "-cp", os.pathsep.join(map(str, mirror_maker_jars()))]
    command += ["org.apache.kafka.connect.mirror.MirrorMaker", str(path), "--clusters", target[0]]
    with log.open("ab") as output:
        maker = MirrorMaker(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output), log)
    try:
        yield maker
    except BaseException:
        print(maker.log_tail)
        raise
    finally:
        maker.process.kill()
        maker.process.wait()
