"""All cases of the comparison with SQLite."""

from support.generators import sql_oracle
from support.generators.sql_aggregate_oracle import AGGREGATE_CASES
from support.generators.sql_join_oracle import JOIN_CASES
from support.generators.sql_session_oracle import SESSION_CASES

CASES = sql_oracle.CASES | AGGREGATE_CASES | JOIN_CASES | SESSION_CASES
