"""Consistency models, and stores that provide them."""
