"""Share groups (KIP-932) outside the group coordinator: share partitions, their stored state, and dead letters."""
