"""Rendering and export of small state graphs. Each module takes the graph of `Result.to_networkx`.

svg.py       a self-contained drawing
dot.py       Graphviz
graphml.py   GraphML
"""
