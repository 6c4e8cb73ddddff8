"""What a team keeps in its cluster: the topics, their documents, and the leases of running work."""
