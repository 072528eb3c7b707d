"""Reports. A result builds one report tree, which the back ends render.

    tree.py     the report tree: a headline and its blocks
    text.py     lines for a terminal
    html.py     a self-contained page
    junit.py    JUnit XML

The `role` of a paragraph, fact or row is its text style, such as "note" or "warning", as listed on `Line`. It
selects the colour on a terminal, and is the CSS class on a page.
"""
