"""The clients of a cluster: who writes and reads how much, and who is throttled."""
