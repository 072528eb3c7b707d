"""Many-sorted first-order logic with integers.

    terms.py      sorts and terms, with constructors that simplify
    smtlib.py     writes terms as SMT-LIB
    sums.py       the axioms of sums over a sort of unknown size
    work.py       the limit of a proof's work
    solver.py     passes SMT-LIB to Z3
    tables.py     evaluates terms in many states at once

Terms:

    symbol    an uninterpreted function or constant. A state is an interpretation of the symbols.
    entry     an element of a sort that stands for the records in a set, such as the messages of one class.
              Symbols give its fields, and say whether it is in the set.
"""
