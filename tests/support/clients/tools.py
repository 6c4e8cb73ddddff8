"""Apache's command line tools, all in one JVM: a start of Java costs more than what most of them do.

shell = Shell(shared_tools(), node)
shell.ask("TopicCommand", "--list")     the output; the tool must succeed
shell.run("TopicCommand", ...)          exit code and output
"""

from __future__ import annotations

import atexit
from collections.abc import Callable
from functools import cache
from pathlib import Path
from types import TracebackType
from typing import Final

from support.clusters.engines import Node
from support.java import JavaProgram, compile_java

from logctl.local.apache import ToolResult

SOURCE: Final = Path(__file__).parents[2] / "interop" / "apache" / "java" / "ApacheTools.java"
PACKAGE: Final = "org.apache.kafka.tools."
CONSUMER_GROUPS: Final = "consumer.group.ConsumerGroupCommand"


class Tools:
    """The JVM starts on first use, and again after `close`."""

    _program: JavaProgram | None = None

    def run(self, name: str, *args: str, stdin: str = "") -> ToolResult:
        main = name if name.startswith(("kafka.", PACKAGE)) else PACKAGE + name
        self._program = self._program or JavaProgram("ApacheTools", compile_java([SOURCE]))
        done = self._program.ask({"main": main, "args": args, "stdin": stdin})
        return ToolResult(done["code"], done["out"], done["err"])

    def close(self) -> None:
        if self._program:
            self._program.close()
            self._program = None

    def __enter__(self) -> Tools:
        return self

    def __exit__(self, kind: type[BaseException] | None, value: BaseException | None, tb: TracebackType | None) -> None:
        self.close()


@cache
def shared_tools() -> Tools:
    """The JVM that all tests of a worker use."""
    tools = Tools()
    atexit.register(tools.close)
    return tools


class Shell:
    """The tools, each with the address of one node. `settle` is called before each tool."""

    def __init__(self, tools: Tools, node: Node, settle: Callable[[], None] = lambda: None) -> None:
        self.node = node
        self._settle = settle
        self._tools = tools

    @property
    def address(self) -> str:
        return self.node.address

    def run(self, name: str, *args: str, stdin: str = "") -> ToolResult:
        self._settle()
        where = "--bootstrap-server", self.address
        words = (*args, *where) if name == "ClusterTool" else (*where, *args)  # argparse4j minds, where subcommands are
        return self._tools.run(name, *words, stdin=stdin)

    def ask(self, name: str, *args: str, stdin: str = "") -> str:
        done = self.run(name, *args, stdin=stdin)
        assert done.code == 0, done.stdout + done.stderr
        return done.stdout
