"""Finds the calls in SQL that are not known to be harmless.

A function is harmless if it uses only its arguments, its session, the clock or random values. The server does
not declare that, nor which words are functions. So each word before a parenthesis must be listed here.

>>> sorted(list_unknown("SELECT concat(`binlog_gtid_pos` ('a(', 4), 'b') FROM t WHERE a IN (1) -- c(d)"))
['binlog_gtid_pos']
"""

import re
from typing import Final

from dscheck.recording.systems.databases.statements import MARIADB_QUOTED

CONFLICTING: Final = frozenset(
    {"get_lock", "release_lock", "release_all_locks", "is_free_lock", "is_used_lock", "uuid_short"}
    | {"outfile", "dumpfile", "load_file"}
)
"""They share something that footprints do not name, but only with each other."""
_STATE_OF_SERVER: Final = frozenset({"information_schema", "performance_schema", "execute"})
"""With `EXECUTE`, the text of the statement is not at hand."""
_SYNTAX: Final = """
    against all and any as between by case check columns conflict default distinct div do else elseif except
    exists for from group having if in index intersect interval into is join key lateral like limit match not
    of on or over partition recursive regexp return returning rlike row select set some then union unique
    until using value values when where while window xor
    bigint binary bit char character datetime dec decimal double enum float int integer mediumint nchar
    numeric smallint text tinyint varbinary varchar
"""
_FUNCTIONS: Final = """
    avg bit_and bit_or bit_xor count group_concat max min std stddev stddev_pop stddev_samp sum var_pop
    var_samp variance any_value cume_dist dense_rank first_value lag last_value lead nth_value ntile
    percent_rank rank row_number cast coalesce convert greatest ifnull isnull least nullif nvl
    abs acos asin atan atan2 bit_count ceil ceiling conv cos cot crc32 degrees exp floor ln log log10 log2 mod
    pi pow power radians rand round sign sin sqrt tan truncate
    ascii bin bit_length char_length character_length concat concat_ws elt field find_in_set format
    from_base64 hex insert instr lcase left length locate lower lpad ltrim mid oct octet_length ord position
    quote regexp_instr regexp_like regexp_replace regexp_substr repeat replace reverse right rpad rtrim
    soundex space strcmp substr substring substring_index to_base64 trim ucase unhex upper
    aes_decrypt aes_encrypt compress md5 random_bytes sha sha1 sha2 uncompress
    bin_to_uuid inet6_aton inet6_ntoa inet_aton inet_ntoa sys_guid uuid uuid_to_bin uuid_v4 uuid_v7
    adddate addtime convert_tz curdate current_date current_time current_timestamp curtime date date_add
    date_format date_sub datediff day dayname dayofmonth dayofweek dayofyear extract from_days from_unixtime
    hour last_day localtime localtimestamp makedate maketime microsecond minute month monthname now quarter
    sec_to_time second sleep str_to_date subdate subtime sysdate time time_format time_to_sec timediff
    timestamp timestampadd timestampdiff to_days to_seconds unix_timestamp utc_date utc_time utc_timestamp
    week weekday weekofyear year yearweek
    json_array json_array_append json_array_insert json_arrayagg json_contains json_contains_path json_depth
    json_exists json_extract json_insert json_keys json_length json_merge json_merge_patch json_merge_preserve
    json_object json_objectagg json_overlaps json_query json_quote json_remove json_replace json_search
    json_set json_table json_type json_unquote json_valid json_value
    connection_id current_user database found_rows last_insert_id row_count schema user version
    lastval nextval setval
"""
"""The functions of the last line name their sequence."""
_KNOWN: Final = CONFLICTING.union(_SYNTAX.split(), _FUNCTIONS.split())
_CALL: Final = re.compile(r"(?<![\w$])([a-z_][\w$]*+)\s*+\(")


def list_unknown(sql: str) -> set[str]:
    """The result includes the user's routines, and tables that have a list of columns."""
    code = _remove_quotes(sql.lower())
    return (set(_CALL.findall(code)) - _KNOWN) | _STATE_OF_SERVER.intersection(re.findall(r"\w+", code))


def _remove_quotes(sql: str) -> str:
    """Remove strings and comments, and the quotes around names."""

    def replace(match: re.Match[str]) -> str:
        text = match[0]
        if opening := re.match(r"/\*m?!\d*", text):  # the server runs such a comment
            return f" {_remove_quotes(text[opening.end() : -2])} "
        if text.startswith("`"):
            return f" {text.strip('`')} "
        return " ? " if text[0] in "'\"" else " "

    return MARIADB_QUOTED.sub(replace, sql)
