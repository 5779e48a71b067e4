"""Availability: detecting failures and replacing failed nodes."""
