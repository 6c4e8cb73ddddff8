"""Moving replicas: plans in waves, gates, throttles and progress. `balance/` chooses what moves."""
