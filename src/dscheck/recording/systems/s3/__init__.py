"""A bucket of a user's S3-compatible object store."""
