"""A design on the services, at several sizes, with and without merged steps."""
