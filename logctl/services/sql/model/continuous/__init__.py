"""Continuous queries: their plans, and the steps that turn new records into changes of the result."""
