"""The page of `dscheck step`, and its server.

    server.py     the HTTP server, and its checks of each request
    session.py    carries out the commands on a `Stepper`
    view.py       describes a position as JSON
    listing.py    adds the source code of its processes
    sources.py    imports the model's files again after an edit

page.html, page.css and page.js keep no run of their own: they send commands, and show the view in the reply.
"""
