"""Jepsen's formats: EDN, JSON and text logs. Elle, Knossos and Maelstrom use them too.

edn, json, log   each read one syntax, which the engine parses
cycles           reads the cycles that Elle prints
reading          applies Jepsen's conventions, for all of them
final_marks      finds the marks of final reads
extra_fields     the further fields that some workloads have
draining         expands the drain of a queue into dequeues
excerpts         places the calls that began before an excerpt
excerpt_signs    finds signs of an excerpt that has no such calls
index_gaps       allows for the events that are missing, as `:index` shows
maelstrom        recognises the workload of a Maelstrom run
writing          converts a history into events, for edn and json
"""
