"""Jepsen-style fault injection on clusters of real processes under client load."""
