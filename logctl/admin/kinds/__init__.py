"""The kinds of resource whose consequences read across several folders, and so lie above those folders."""
