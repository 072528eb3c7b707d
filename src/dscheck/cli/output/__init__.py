"""The output of commands: the terminal, the progress line, and files."""
