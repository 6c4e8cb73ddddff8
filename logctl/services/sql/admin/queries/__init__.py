"""Running continuous queries: their state, positions, dropped records and rights."""
