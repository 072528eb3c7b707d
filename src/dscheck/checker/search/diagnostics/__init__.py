"""Facts about a search beside its verdict: its coverage, unbounded variables and costs.

properties.py   which properties were checked, and which of them could not fail
coverage.py     how often each action was taken, and which goals were reached
growth.py       which variables seem unbounded, if a limit ended the search
profile.py      which methods took the time
fast_paths/     which lines of the model made the search slow
"""
