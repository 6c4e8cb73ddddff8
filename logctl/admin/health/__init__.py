"""A cluster's health: the checks, their findings, and the causes that explain the findings."""
