"""Starts the programs under test, and keeps them from the user's variables and files.

In reading order:

    access       the variables and paths that a test grants, and the few variables that every program gets
    sandbox      dscheck's side: starts a program
    denials      recognises a denied write in its log
    scripts      starts one of dscheck's own modules in a bare interpreter
    supervisor   the parent of one program, which confines it, and kills it once dscheck is gone
    confinement  the namespaces, overlays and Landlock rules that protect files
    copies       the private project and home where there are no overlays
    listening    keeps a program's ports from other computers
    linux        calls of Linux that Python lacks

The last five run in that interpreter, and import nothing else of dscheck. A program in simulated time has
another parent, `simulation/machines/launcher.py`, which uses `confinement` and `copies` too.

Terms:

    project   the folder in which dscheck was started, or the one that a test gives as `cwd`
    view      a program's own version of a folder: it reads the real files, and its changes stay private
    sandbox   the views and the temporary folder that the programs of one node share
"""
