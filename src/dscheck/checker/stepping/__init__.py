"""Interactive stepping: the user chooses each step of a run, from Python or in a browser.

    stepper.py      `Stepper`, the public class: takes steps, goes back, loads and saves runs
    positions.py    the states that it has visited, as a tree
    moves.py        the enabled and the disabled steps of one state
    statuses.py     what a run so far shows about each property
    inspection.py   both of those for one position, and its violations
    lookahead.py    searches from one state for a violation or a goal
    browser/        the page of `dscheck step`, and its server

Terms, besides those of traces/:

    position   a state, together with the steps by which the user has reached it
    run        the positions from an initial state to the current one, and those that `forward` leads to
    case       a property with concrete arguments, such as `safe(s1)`
"""
