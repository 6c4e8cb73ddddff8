"""What Apache's class behind kafka-dump-log prints of the files in tests/interop/behaviour/scripts/files.

Two nodes have written them; those in `damaged` are copies with a changed byte and a lost end. This writes dumps.json:

    PYTHONPATH=tests python tests/support/generators/dump_cases.py
"""

from __future__ import annotations

import json
import re
from typing import Final

from support.clients.tools import Tools
from support.generators.script_cases import HERE

FILES: Final = HERE / "files"
RECORDED: Final = HERE / "dumps.json"
ORDERS, DAMAGED = "orders-0/00000000000000000000", "damaged/00000000000000000000"
LINES: Final = (
    f"--files {ORDERS}.log",
    f"--files {ORDERS}.log --deep-iteration",
    f"--files {ORDERS}.log,orders-0/00000000000000000045.log --print-data-log",
    f"--files {ORDERS}.log --print-data-log --skip-record-metadata",
    f"--files {ORDERS}.log --max-bytes 1000",
    f"--files {ORDERS}.index,{ORDERS}.timeindex,orders-0/00000000000000000045.timeindex",
    f"--files {ORDERS}.index,{ORDERS}.timeindex --index-sanity-check",
    f"--files {ORDERS}.index,{ORDERS}.timeindex --verify-index-only",
    "--files orders-0/00000000000000000045.snapshot,orders-0/00000000000000000045.txnindex",
    "--files offsets/00000000000000000000.log --offsets-decoder",
    "--files metadata/00000000000000000000.log --cluster-metadata-decoder",
    "--files metadata/00000000000000000017-0000000001.checkpoint --cluster-metadata-decoder",
    "--files metadata/00000000000000000000.log --cluster-metadata-decoder --skip-record-metadata",
    f"--files {DAMAGED}.log --deep-iteration",
    f"--files {DAMAGED}.index",
    f"--files {DAMAGED}.index --index-sanity-check",
    f"--files {DAMAGED}.timeindex",
    "--files damaged/00000000000000000045.snapshot",
    "--files orders-0/notes.txt",
    "--deep-iteration",
)


def plain(code: int, out: str, err: str) -> dict[str, object]:
    """Of a failure's text on stderr only the first line: a stack trace or the options follow."""
    shown = err.replace(f"{FILES}/", "").splitlines()
    return {
        "code": code, "out": out.replace(f"{FILES}/", "").splitlines(), "err": shown[:1] if code else shown
    }  # fmt: skip


def words_of(line: str) -> list[str]:
    """The options, with the files named in full."""
    return re.sub(r"(?<=[ ,])(?=\w[\w-]*/)", f"{FILES}/", line).split()


def main() -> None:
    with Tools() as tools:
        answers = {line: tools.run("DumpLogSegments", *words_of(line)) for line in LINES}
    found = {line: plain(one.code, one.stdout, one.stderr) for line, one in answers.items()}
    RECORDED.write_text(json.dumps(found, indent=1, ensure_ascii=False) + "\n", encoding="utf-8")


def recorded() -> dict[str, dict[str, object]]:
    found: dict[str, dict[str, object]] = json.loads(RECORDED.read_text(encoding="utf-8"))
    return found


if __name__ == "__main__":
    main()
