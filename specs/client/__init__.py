"""Coroutines that `quorate.connect` runs against a real store, and the models that check them."""
