"""Runs ksqlDB's query validation cases through logctl's planner and steps, without a broker.

    python tests/support/ksql_cases/run.py CASES [--backlog] [--only REGEX] [--out results.jsonl] [--show VERDICT]

CASES is the folder `query-validation-tests` of confluentinc/ksql (354e3d1). The cases have another licence: keep them,
and the results file, which quotes them, out of the repository. Work with the cases at even positions of each file;
the others check that rules, and not cases, were implemented.

A case runs once for each of its formats. Records go to partition 0, and all partitions count as idle, so the watermark
is the highest time so far, as stream time is in ksqlDB. Each step has one record; with --backlog, one step has all
records, as after a stop of the service.
"""

import argparse
import collections
import decimal
import json
import os
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[2]))

from support.ksql_cases.cases import POSITIONS, dumps, load_cases
from support.ksql_cases.differences import BACKLOG_REASONS, BY_TIME, REASONS
from support.ksql_cases.queries import run_case


def report(results):
    for is_negative, title in ((False, "cases with input and output"), (True, "cases that expect an error")):
        counts = collections.Counter(r["verdict"] for r in results if r["negative"] == is_negative)
        print(f"{counts.total()} {title}: " + ", ".join(f"{n} {verdict}" for verdict, n in counts.most_common()))
    refusals = collections.Counter(
        r["message"][:90] for r in results if r["verdict"] == "refused" and not r["negative"]
    )
    print("First refusals:", *(f"{n:5} {message}" for message, n in refusals.most_common(40)), sep="\n")
    print("Different results:")
    for result in results:
        if result["verdict"] not in ("right", "refused") and not result["negative"]:
            reason = result.get("reason") or REASONS.get(result["id"].partition("/")[0], "NO LISTED REASON")
            print(f"  {result['id']}: {result['verdict']}: {reason}")


def run_backlog(case):
    """Run the case as a backlog. A different result gets the reason BY_TIME only if that order reproduces it."""
    result, name = run_case(case | {"arrival": "backlog"}), case["id"].partition("/")[0]
    if "actual" in result and name not in REASONS:
        is_reproduced = run_case(case | {"arrival": "by time"}).get("actual") == result["actual"]
        result["reason"] = BY_TIME if is_reproduced else BACKLOG_REASONS.get(name)
    return result


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cases")
    parser.add_argument("--only", default="", help="a regular expression for the id, such as '^sum#3/AVRO'")
    parser.add_argument("--backlog", action="store_true", help="give each query all its records in one step")
    parser.add_argument("--out", help="write each result here, one a line")
    parser.add_argument("--show", default="", help="print the results with this verdict")
    parser.add_argument("--report", help="count the results of this file, and run nothing")
    parser.add_argument("--positions", choices=POSITIONS, default="even", help="which cases of each file to run")
    options = parser.parse_args()
    if options.report:
        return report([json.loads(line) for line in pathlib.Path(options.report).read_text().splitlines()])
    decimal.getcontext().prec = 200
    results = []
    with open(options.out or os.devnull, "w", buffering=1) as file:
        for case in load_cases(options.cases, options.positions):
            if re.search(options.only, case["id"]):
                results.append(run_backlog(case) if options.backlog else run_case(case | {"arrival": "single"}))
                print(dumps(results[-1]), file=file)
                if results[-1]["verdict"] == options.show:
                    print(dumps(results[-1]))
    return report(results)


if __name__ == "__main__":
    sys.exit(main())
