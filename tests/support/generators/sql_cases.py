"""All cases of the comparison with SQLite."""

from support.generators import sql_oracle
from support.generators.sql_aggregate_oracle import AGGREGATE_CASES

CASES = sql_oracle.CASES | AGGREGATE_CASES
