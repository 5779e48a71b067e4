"""Locks and concurrency control: keeping concurrent updates apart."""
