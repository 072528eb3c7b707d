"""The symbolic search, compared with the explicit one, the oracle and Python sets.

agreement.py  assertions that compare the results of both engines
rulebook.py   random small rule sets, with a reference interpreter
"""
