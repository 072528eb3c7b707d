"""The standard workloads of Jepsen and Maelstrom."""
