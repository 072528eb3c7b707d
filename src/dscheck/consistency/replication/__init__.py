"""Guarantees of highly available replicated objects: convergence, no loss, and availability.

check          lists the levels, and makes a result of each `Finding` of the modules below
final_reads    selects the reads by which convergence is checked
counters       convergence of counters
sets           convergence, loss and causal reversal in grow-only sets
availability   the share of successful calls
"""
