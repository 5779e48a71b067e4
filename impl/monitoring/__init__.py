"""Structured logs and metrics of a node."""
