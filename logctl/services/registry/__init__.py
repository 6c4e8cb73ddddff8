"""A schema registry with Confluent's REST API, and the administration of any registry that has this API."""
