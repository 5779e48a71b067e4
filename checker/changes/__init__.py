"""Analyse changes to a model: compare two versions, check rolling upgrades, and run mutation testing."""
