"""Tests of dscheck on Windows and macOS, by emulation."""
