"""Clusters of real processes: settings, certificates, ports, membership and process management."""
