"""Patterns of backend services, written as processes: outbox, cache-aside and saga."""
