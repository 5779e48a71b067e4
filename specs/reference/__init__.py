"""Reference protocols, each in one file that is checked, proved and run."""
