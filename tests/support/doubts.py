"""What tests read of the doubts of a result."""


def list_doubts(result):
    """Return the text of each doubt, with its remedy."""
    return tuple(map(str, result.account.doubts))


def name_doubts(result):
    return tuple(doubt.name for doubt in result.account.doubts)
