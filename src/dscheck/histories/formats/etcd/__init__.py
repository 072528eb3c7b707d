"""The histories of etcd's robustness tests. `reading` describes the format."""
