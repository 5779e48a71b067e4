"""Runs any node protocol: its encoding, storage, timers and HTTP routes follow from its types."""
