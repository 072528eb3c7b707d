"""Systems that run in the test's process and in simulated time. Their subclasses each break one promise."""
