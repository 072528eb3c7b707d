"""Keeps the programs and stored files of earlier releases working. In reading order:

    aliases           decorators for the former names of attributes, methods and keyword arguments
    moved             import hooks for the former paths of modules
    module_names      the table of former names in modules, which those hooks add
    overrides         users' subclasses whose base class has gained or renamed a member
    bytecode          finds the attributes that such a subclass reads and assigns
    history_fields    two former fields of `History`
    catalogue         the former names in the catalogue (`dscheck.models`), from `catalogue_names.json`
    restored_names    those names in users' subclasses
    translation       those names in options, logs and stored files
    reported_names    those names in results and their JSON

A *former* name is one that a release had, and that has since been renamed. If a user's subclass of a
catalogue model depends on a method's former name, that name is *restored* in the subclass: the catalogue's
calls go to it, and results show it.
"""
