"""Jepsen's formats: EDN, JSON and text logs. Elle, Knossos and Maelstrom use them too."""
