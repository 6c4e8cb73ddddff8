"""What has changed in a cluster, by any tool: from the metadata log, or from states that were stored earlier."""
