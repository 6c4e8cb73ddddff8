"""The verdicts of `mirror verify`: of a topic from its partitions, and of the whole source. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final, get_args

from logctl.admin.listings.listing import ReadOutcome
from logctl.admin.listings.wording import counted
from logctl.services.mirror.admin.verify.listing import CopyVerdict, VerifiedCopy
from logctl.services.mirror.model.account import AccountKind, SourceAccount

_WORST_FIRST: Final = get_args(CopyVerdict)


def worst(verdicts: Iterable[CopyVerdict]) -> CopyVerdict:
    return min(verdicts, key=_WORST_FIRST.index)


def whole_verdict(account: SourceAccount, verdicts: Iterable[CopyVerdict]) -> CopyVerdict:
    """Return the verdict on everything that was selected. `verdicts`: those of the compared topics. The whole is equal
    only if something was compared, nothing is missing from the account, and the source has hidden nothing."""
    of_topics = set(verdicts)
    is_incomplete = not of_topics or account.missing() or account.omitted_missing
    may_hide = AccountKind.TOPIC in account.unlisted or AccountKind.GROUP in account.unlisted
    return worst([*of_topics, "incomplete" if is_incomplete else "partly-compared" if may_hide else "equal"])


def outcome_of(verdict: CopyVerdict, rows: Sequence[VerifiedCopy], *, strict: bool) -> ReadOutcome:
    """An unknown verdict has its exit code from the errors."""
    if verdict == "differs" or (strict and (verdict != "equal" or any(row["lag"] for row in rows))):
        return "failed"
    return "pending" if verdict == "incomplete" else "ok"


def uncompared_reasons(row: VerifiedCopy) -> str:
    """Return why records of the row were not compared; empty if all were."""
    on_source = row["expired"] - row["expired_on_target"]
    reasons = [
        (on_source, "record", "not compared: removed by retention or a trim from the source"),
        (row["expired_on_target"], "record", "only on the source: removed by retention or a trim from the target"),
        (row["compacted"], "record", "not compared: removed by compaction from the source or the target"),
        (row["unmapped"], "record", "not compared: too old for the mirror to match source and target offsets"),
        (row["skipped"], "source offset", "never copied: skipped by `mirror resume`"),
    ]
    return "; ".join(f"{counted(number, noun)} {reason}" for number, noun, reason in reasons if number)


def summed(rows: Sequence[VerifiedCopy]) -> VerifiedCopy:
    """Return the row of a topic, with the problem of its worst partition."""
    total = min(rows, key=lambda row: (_WORST_FIRST.index(row["verdict"]), row["problem"] is None)).copy()
    for field in ("equal", "different", "expired", "expired_on_target", "compacted", "unmapped", "skipped"):
        total[field] = sum(row[field] for row in rows)
    lags = [row["lag"] for row in rows]
    total["lag"] = None if None in lags else sum(lag or 0 for lag in lags)
    total["unmoved_groups"] = sorted({group for row in rows for group in row["unmoved_groups"]})
    if total["verdict"] == "partly-compared" and (reasons := uncompared_reasons(total)):
        total["problem"] = reasons
    elif total["problem"] is not None and total["partition"] is not None:
        total["problem"] = f"partition {total['partition']}: {total['problem']}"
    total["name"], total["partition"] = total["topic"], None
    return total
