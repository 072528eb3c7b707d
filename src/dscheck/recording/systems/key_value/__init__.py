"""Key-value stores and coordination services.

In reading order:

    etcd, memcached, redis, zookeeper  the systems
    etcd_gateway, resp                 the wire protocols of etcd and Redis
    etcd_store                         etcd's calls for the workload `revisions`
    endpoint                           the nodes, login and TLS settings in the URL of a user's server
    key_space                          the key prefix that keeps a run apart from the user's data there
    etcd_keys, redis_keys              its subclasses
    room                               keeps a run from filling that server
"""
