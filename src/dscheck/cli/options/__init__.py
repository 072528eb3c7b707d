"""The options that several commands share: their parsing, help and shell completion."""
