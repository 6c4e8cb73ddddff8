"""`logctl sql`: statements, their output, the prompt, and the service."""
