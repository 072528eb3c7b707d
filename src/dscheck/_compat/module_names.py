"""The former names of functions, classes and constants, by the module that had them.

`moved.FormerNamesLoader` adds them to a module after it has run, so that its source has only current names:

>>> from dscheck.recording.systems.lines import JsonLinesSystem, Lines
>>> Lines is JsonLinesSystem
True
"""

from __future__ import annotations

from typing import Final

FORMER_NAMES: Final[dict[str, dict[str, str]]] = {
    "dscheck.consistency.definitions.databases": {"names": "list_names"},
    "dscheck.consistency.interpretation.acknowledgements": {
        "ANSWERS": "RESULT_KINDS",
        "Answer": "ResultKind",
        "UNCLEAR": "AMBIGUOUS",
        "meaning": "interpret_result",
        "untaken_warnings": "report_untaken_elements",
        "with_clear_results": "normalise_results",
        "with_true_as_done": "treat_true_as_acknowledgement",
    },
    "dscheck.consistency.level_result": {"Judgement": "LevelResult"},
    "dscheck.histories.formats.columns.cells": {
        "OTHER_NOTHINGS": "AMBIGUOUS_NULLS",
        "UNSAID": "MISSING",
        "decimals": "count_decimals",
        "moment": "parse_time",
        "name_of": "parse_identifier",
        "outcome": "parse_outcome",
        "truths": "detect_booleans",
        "value": "parse_value",
        "whole_digits": "count_integer_digits",
        "zone": "extract_zone",
    },
    "dscheck.histories.formats.columns.mapping": {"assign": "assign_roles", "parse": "parse_mapping"},
    "dscheck.histories.formats.columns.reading": {"history_of": "read_table"},
    "dscheck.histories.formats.columns.table": {
        "ASKED": "OPERATION_ROLES",
        "FIX": "COLUMNS_FIX",
        "TOLD": "VALUE_ROLES",
        "kind": "parse_micro_kind",
        "silent": "describe_missing_results",
    },
    "dscheck.recording.processes": {
        "free_port": "find_free_port",
        "give": "create_owned_folder",
        "java": "build_java_command",
        "prepare": "run_setup_command",
        "program": "find_program",
    },
    "dscheck.recording.systems.databases.sql": {"CONNECTIONS": "MAX_CONNECTIONS"},
    "dscheck.recording.systems.lines": {"Lines": "JsonLinesSystem", "LineSession": "JsonLinesSession"},
    "dscheck.recording.systems.system": {
        "connected": "open_connection",
        "PATIENCE": "REQUEST_TIMEOUT_SECONDS",
    },
    "dscheck.specifications.specification": {"Asked": "Call"},
}
"""From former to current name. A module is listed under its current path."""
