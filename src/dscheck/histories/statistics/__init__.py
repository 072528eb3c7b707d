"""Performance statistics of a history, for `dscheck stats`: throughput, latency, concurrency and load.

    measures    the types of the results
    measuring   `measure`, the entry point
    over_time   concurrency, quantiles and the time series
    report      the text report, and the frame of the HTML page
    page        the content of that page
    charts      its SVG

For the time series, the history is divided into *slices* of equal length. Field names call a pending
operation `open`.
"""
