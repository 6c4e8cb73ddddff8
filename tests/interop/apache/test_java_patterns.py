"""Translated patterns match the same texts as in java.util.regex."""

from __future__ import annotations

from contextlib import closing
from itertools import product
from pathlib import Path
from random import Random

from support.java import JavaProgram, compile_java

from logctl.common.files import java_patterns

PARTS = (
    "a", ".*", "|", "(?i)", "(?-i)", r"\w+", r"\d", r"\p{Alnum}*", r"\P{Alpha}", r"\p{Punct}", r"\pL+", r"\p{IsNd}",
    r"\Q.]\E", "[^,]+", "[a-z&&[^b]]", "[^a[0-9]]", "[]a]", r"[a\w-.]+", r"[\h^]", r"\x{e9}", r"\0141", r"\z", "a*+",
    r"(?<n>.)\k<n>", "(?<=a)b", "(a|(?i)b)?", "[[:alpha:]]",
)  # fmt: skip
TEXTS = ["".join(letters) for size in range(3) for letters in product("aAbB7٧é.]-^ ,", repeat=size)]


def test_generated_patterns_match_as_in_java() -> None:
    random = Random(1)
    classes = compile_java([Path(__file__).parent / "java" / "MatchPatterns.java"])
    with closing(JavaProgram("MatchPatterns", classes)) as java:
        for pattern in (*PARTS, *("".join(random.sample(PARTS, random.randint(2, 4))) for _ in range(600))):
            ours = [bool(java_patterns.compile_java(pattern).fullmatch(text)) for text in TEXTS]
            assert ours == java.ask({"pattern": pattern, "texts": TEXTS})["matches"], pattern
