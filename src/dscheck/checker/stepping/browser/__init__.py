"""The page of `dscheck step`. It keeps no run of its own: it sends commands, and shows the view that it gets.

server.py     the HTTP server, and its checks of each request
session.py    carries out the commands on a `Stepper`
view.py       describes a position as JSON
sources.py    imports the model's files again after an edit
page.html, page.css, page.js
"""
