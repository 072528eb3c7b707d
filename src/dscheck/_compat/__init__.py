"""Keeps the programs and stored files of earlier releases working. In reading order:

    moved             import hooks for the former paths of modules
    bytecode          finds the attributes that such a subclass reads and assigns
    catalogue         the former names in the catalogue (`dscheck.models`), from `catalogue_names.json`
    restored_names    those names in users' subclasses
    translation       those names in options, logs and stored files
    reported_names    those names in results and their JSON

A *former* name is one that a release had, and that has since been renamed. If a user's subclass of a
catalogue model depends on a method's former name, that name is *restored* in the subclass: the catalogue's
calls go to it, and results show it.
"""
