"""Stubs."""

FAILED_ADVISORY = ""


def may_fail(model, name, *, has_raised):
    return False


def format_exceptions(names):
    return ""


def list_advisory(model, request):
    return []
