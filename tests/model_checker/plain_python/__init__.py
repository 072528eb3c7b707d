"""Compares dscheck with Python itself, on models whose data is ordinary lists, sets, dicts and records.

notation.py and reference.py run a model on real objects, and import nothing from dscheck. generator.py
writes a model for each seed, from the shapes.py of its values and the statements.py of its steps.
object_generator.py writes a second family, with the classes and constants of object_shapes.py, which
graphs.py helps to copy, and nested_generator.py a third, whose values and invariants are split into parts.
In those of order_generator.py, the order of keys matters only in a rare state.
comparison.py runs dscheck in each mode, and lists the disagreements. In `tests/`:

    python -m model_checker.plain_python 0 300 default symbolic     disagreements for 300 seeds in these modes
    python -m model_checker.plain_python --show 17                  a seed's model, and its result in Python
    python -m model_checker.plain_python 0 300 --objects            the disagreements for the second family
"""
