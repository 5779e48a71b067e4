"""Optimisation passes from Program to Program, and the analyses they share. `pipeline` runs the standard ones."""
