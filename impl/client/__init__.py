"""The store's client for applications: `quorate.connect` and `quorate.connect_async`."""
