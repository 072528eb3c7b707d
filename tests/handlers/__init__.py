"""Tests of `@interleavings`."""
