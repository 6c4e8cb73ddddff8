"""Ad-hoc and pull queries over the topics of a cluster."""
