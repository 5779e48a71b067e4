"""Labs: exercises in which the student writes a whole protocol, in any language.

A lab is an adapter of `quorate test` around the student's program, and has the same search, faults and traces. `lab` has
the classes that lecturers derive from, `checks` reads an exercise's table, `programs` runs the solution, and `grading`
turns the searches into a grade. `in_place` and `fast_runs` simulate a Python solution, and `changed_fields` annotates a
trace. The other modules are labs of the course.
"""
