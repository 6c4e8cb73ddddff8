"""What all services share: the process, its log, its listeners and its metrics."""
