"""What all HTML pages and SVG diagrams share.

svg.py         builds elements as strings
document.py    the template of a page, with base.css, colours.css and base.js
sequence.py    the shapes of sequence diagrams, with sequence.css
"""
