"""Apache Kafka as an engine: processes on a JDK that logctl prepares, starts, watches and stops.

    scripts    Apache's command line tools
    node       one process: its settings, its directory, its start and its end
    tiering    the settings of a store as those of a plugin
    layout     the nodes of a data folder, and the file that describes them
    temporary_controllers    a quorum for the last brokers that stop
    cluster    the nodes of a data folder: started together, watched, and stopped in order
    foreground nodes that log to this process's terminal, and the node of a config file
    engine     all of that as a `NodeEngine`

Each can be used without those below it. `logctl.local.jvm` finds the JDK and the jars.
"""

from __future__ import annotations

from logctl.local.apache.node import ApacheNode, NodeFiles
from logctl.local.apache.scripts import ToolResult, run_tool
from logctl.local.jvm.jdk import JAVA_AT_LEAST, java, jdk
from logctl.local.jvm.kafka_jars import (
    VERSION,
    all_installed,
    artifacts,
    available,
    classpath,
    data_home,
    fetch,
    installed,
    register,
)
from logctl.local.jvm.reasons import decisive_line
from logctl.local.probe import answers

__all__ = [
    "JAVA_AT_LEAST", "VERSION", "ApacheNode", "NodeFiles", "ToolResult", "all_installed", "answers", "artifacts",
    "available", "classpath", "data_home", "decisive_line", "fetch", "installed", "java", "jdk", "register", "run_tool",
]  # fmt: skip
