"""Small models in ordinary Python, for test_cases.py."""
