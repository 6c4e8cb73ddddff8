"""Settings of topics, brokers, groups and client metrics, and the effects of changing them."""
