"""The report of a verification, as text, HTML or JUnit XML. Its size is bounded for any history."""
