"""Checks one model: selects the properties, runs an engine and decides the verdicts."""
