"""The released names of the table reader still work."""

from importlib import import_module

from dscheck.histories.formats.columns import cells, mapping, table


def test_former_cell_functions_are_aliases():
    assert (cells.value("7"), cells.moment("2", "us"), cells.text_of(held=(1, 2))) == (7, 2000, "[1, 2]")
    assert cells.UNSAID is cells.MISSING


def test_roles_accept_former_keywords_and_attributes():
    roles = mapping.assign(["who", "op"], wanted=mapping.parse("process=who"))
    assert (roles.told, roles.rivals, roles.listed()) == ({"process": "who"}, {}, "who, op")
    assert mapping.Roles(roles.headers, roles.columns, roles.units, rivals={}, told=roles.told) == roles


def test_table_keeps_its_former_methods(tmp_path):
    rows = table.Table.of(tmp_path, "csv", ["client", "op"], [["1"], ["read"]], [2], wanted={})
    assert rows.each("function", str.upper) == ["READ"]
    tables = import_module(".tables", table.__package__)
    assert tables.history_of(rows).functions == ("read",)
