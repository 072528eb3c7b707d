#!/usr/bin/env bash
# machines.sh PYTHON COUNT: a Ray cluster of a head and COUNT more nodes, one core each, until standard input ends.
#
# Run it only as the first process of the namespaces of isolation.py. There each node has its own address on loopback, and
# the kernel removes everything that is made here, however it ends.
set -euo pipefail
if [ $$ != 1 ] || [ "$(ip -oneline link | wc -l)" != 1 ]; then
    echo "machines.sh needs new namespaces with loopback alone: see isolation.py" >&2
    exit 2
fi
mount -t tmpfs none /run
export HOME=/run RAY_TMPDIR=/run RAY_USAGE_STATS_ENABLED=0 RAY_health_check_period_ms=1000 RAY_worker_niceness=0
echo '{}' >~/ray_bootstrap_config.yaml # without this file the head queries cloud metadata services

# `ray start` refuses to join a cluster with this variable, but its children need it: see common/cluster/local.py.
start="import os, ray.scripts.scripts as ray; os.environ['RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER'] = '0'; ray.main()"
ray=("$1" -c "$start" start --num-cpus 1 --object-store-memory 300000000 --min-worker-port 0 --max-worker-port 0)

"${ray[@]}" --head --node-ip-address 192.0.2.100 --include-dashboard false >&2
for n in $(seq "$2"); do
    # The processes of a node form a session, whose number is in /run/nodeN.
    setsid --wait sh -c 'echo $$ >"$0"; exec "$@"' "/run/node$n" \
        "${ray[@]}" --address 192.0.2.100:6379 --node-ip-address "192.0.2.$n" >&2
done
echo ready
cat
