"""Connections between nodes: framing, TLS and reconnection."""
