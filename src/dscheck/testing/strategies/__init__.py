"""Hypothesis strategies for histories, either valid or with one injected anomaly.

* `histories`: the entry point.
* `requests`: generates the clients' requests.
* `results`: lists the results that a specification allows.
* `versioned_kv`: the requests and results of that data type.
* `simulation`: executes requests, and makes a history of them.
* `transaction_anomalies`: fixed examples of isolation anomalies.
* `object_anomalies`: injects an anomaly by mishandling a request.
* `configurations`: confirms that it is observable.

A `Request` is a call with the generated choices that decide its execution. Its `Handling` says what the
simulated system does with it: the outcome that the client sees, and how often it takes effect.
"""
