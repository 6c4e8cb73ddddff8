"""A container's entry point: a node that is configured like the images of Apache, Confluent and Bitnami."""
