"""The operator's choice about drift: values that logctl applied, and that another change has altered since."""

from enum import StrEnum


class OnDrift(StrEnum):
    KEEP = "keep"
    REFUSE = "refuse"
    REVERT = "revert"
