"""A container's entry point: a node that is configured like the image apache/kafka, by variables and mounted files."""
