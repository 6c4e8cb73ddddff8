"""Moving replicas: plans in waves, gates, throttles and progress. `admin/balance` chooses what moves."""
