"""Ports of TLA+ specifications, written without regard to speed, each against TLC on the original."""
