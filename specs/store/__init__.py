"""The state machine of the replicated store, and the models that check it."""
