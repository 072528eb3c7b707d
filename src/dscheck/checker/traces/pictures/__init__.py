"""Sequence diagrams of counterexamples, with one lane for each node. Steps are numbered from 1, and 0 is the
set-up.

    arrows.py      matches each message's send with its delivery or loss
    lanes.py       gives several processes of one node a lane each
    sequence.py    SVG
    mermaid.py     Mermaid text
    dot.py         Graphviz text
    page.py        a self-contained HTML page, with the script page.js
"""
