"""`record copy`: copies records to another topic, and sends dead letters back to their origin."""
