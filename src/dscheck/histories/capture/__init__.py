"""Record the calls of a Python program as a history (`recorder`), and interpret what was recorded."""
