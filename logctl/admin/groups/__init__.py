"""Consumer, share and streams groups: members, offsets, resets, and one reading of their positions."""
