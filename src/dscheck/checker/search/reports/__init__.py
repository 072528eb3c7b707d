"""The wording of a result, and its export in formats for continuous integration.

headline.py   the first line
summary.py    the rows of statistics
caveats.py    the warnings
junit.py      JUnit XML
sarif.py      SARIF
"""
