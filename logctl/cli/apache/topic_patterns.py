"""The regular expressions by which scripts select topics."""

from __future__ import annotations

import re

from logctl.cli.apache.failures import ScriptFailure


def topic_pattern(text: str) -> re.Pattern[str]:
    """Of Java's expressions joined by commas; blanks and outer quotes do not count. Raises ScriptFailure."""
    from logctl.common.files.java_patterns import compile_java

    try:
        return compile_java(text.strip().replace(",", "|").replace(" ", "").strip("\"'"))
    except re.error:
        raise ScriptFailure(f"{text} is an invalid regex.", "java.lang.RuntimeException") from None
