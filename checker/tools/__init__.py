"""The logic behind commands such as `diff`, `mutate` and `matrix`. Most modules are named after their command."""
