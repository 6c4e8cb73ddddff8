"""Loads of records: the formats of the input, the checks before the first record, and the choice of partitions."""
