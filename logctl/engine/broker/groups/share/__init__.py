"""Share groups (KIP-932) in the group coordinator: members, assignments, and which partitions have state."""
