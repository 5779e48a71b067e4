"""Runs any node protocol as a service: a user's spec, and the library's stores, counter and failure detector."""
