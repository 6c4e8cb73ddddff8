"""What tests ask of a plan's consequences."""


def is_refusing(plan):
    """Return whether the plan has a harm that its arguments do not allow."""
    return any(entry.refuses and entry.kind not in plan.allowed for entry in plan.consequences)
