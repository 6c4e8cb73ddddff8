"""What all changes share: plans, actions and their effects, the guard, previews and the executor."""
