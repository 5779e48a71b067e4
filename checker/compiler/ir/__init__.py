"""The typed intermediate representation (IR): the mathematical meaning of a spec, shared by all backends."""
