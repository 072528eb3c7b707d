"""The ring election with one process for each station, which lets SPIN use partial-order reduction.

That needs local variables, and channels with one declared reader and writer. So the invariant is a local
assertion, which implies `one_leader`: the only leader that a station ever accepts is the highest station.
"""

from __future__ import annotations

from typing import Final

_TEXT: Final = """\
/* A bid for station i is i; the notice that it is elected is i + {nodes}. */

chan link[{nodes}] = [{capacity}] of {{ byte }};

proctype station(byte s; chan in, out) {{
    bool takes_part;
    byte leader, m;
    xr in;
    xs out;
end:
    do
    :: atomic {{ !takes_part -> takes_part = true; out ! s }}
    :: atomic {{
        in ? m ->
        if
        :: m == s -> leader = s; assert(leader == {nodes}); out ! m + {nodes}
        :: m > s && m <= {nodes} -> takes_part = true; out ! m
        :: m < s && !takes_part -> takes_part = true; out ! s
        :: m > {nodes} && m != s + {nodes} -> leader = m - {nodes}; assert(leader == {nodes}); out ! m
        :: else
        fi;
        m = 0
    }}
    od
}}

init {{
    atomic {{
{stations}
    }}
}}
"""


def text(nodes: int) -> str:
    """Return the source. A link holds at most one bid per station and the election notice."""
    stations = (f"        run station({s + 1}, link[{s}], link[{(s - 1) % nodes}])" for s in range(nodes))
    return _TEXT.format(nodes=nodes, capacity=nodes + 1, stations=";\n".join(stations))
