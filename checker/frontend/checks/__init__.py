"""The rules that run whenever a model is declared. `review` applies them."""
