"""What the solution of a lab imports. docs/course/labs.md has the statements."""
