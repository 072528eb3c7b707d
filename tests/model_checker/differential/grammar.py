"""Generates lines of Python from a grammar."""

from __future__ import annotations

from hypothesis import strategies as st


@st.composite
def texts(draw, forms, names, kind, depth=2):
    """Generate code for a nonterminal of `forms`. One in capitals is an assignment target from `names`."""
    if kind.isupper():
        return draw(st.sampled_from(names[kind]))
    if depth == 0 and kind.upper() in names:
        return draw(texts(forms, names, kind.upper()))
    form = draw(st.sampled_from(forms[kind]))
    if form == f"{{{kind}}}":
        return draw(texts(forms, names, kind.upper()))
    parts = [part.split("}")[0] for part in form.replace("{{", "").split("{")[1:]]
    for part in parts:
        form = form.replace(f"{{{part}}}", draw(texts(forms, names, part, max(depth - 1, 0))), 1)
    return form.replace("{{", "{").replace("}}", "}")
