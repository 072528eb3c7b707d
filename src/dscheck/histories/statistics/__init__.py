"""Performance statistics of a history: throughput, latency, concurrency and load per key."""

# Each module imports only those above it in this list.
#
#   measures    the result types
#   over_time   concurrency, throughput and latency per time slice
#   measuring   computes all statistics of a history
#   charts      SVG charts
#   page        the content of the HTML page
#   report      the report, as text or as that page
