"""Tables and drafts of mappings know the commands that the checker accepts, such as `ack`."""

import pytest

from dscheck import read, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.mappings.draft.drafting import draft_mapping
from dscheck.histories.sources.records import ReadOptions

TWO_QUEUES = """client,op,queue,value,start_ms,end_ms
shop,enqueue,red,a,10,11
shop,enqueue,blue,b,12,13
cook,dequeue,blue,b,14,15
cook,{name},blue,{first},16,17
cook,dequeue,red,a,18,19
cook,{name},red,{second},20,21
"""


def save(folder, name, first="b", second="a"):
    path = folder / "queues.csv"
    path.write_text(TWO_QUEUES.format(name=name, first=first, second=second))
    return path


@pytest.mark.sampled(6)
@pytest.mark.parametrize("name", ["ack", "ACK", "basic_ack", "nack", "heartbeat", "subscribe", "settle_up"])
def test_only_an_unknown_function_gets_the_advice_to_rename_it(name, tmp_path):
    with pytest.raises(HistoryError, match="'queue' may be the key") as raised:
        verify(save(tmp_path, name))
    assert ("rename them" in str(raised.value)) == (name == "settle_up")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "elements"), [("ack", ["b", "a"]), ("basicNack", ["b", "a"]), ("ack", [None, None])]
)
def test_a_draft_keeps_acks_with_their_elements(name, elements, tmp_path):
    log, code = save(tmp_path, name, *(element or "" for element in elements)), tmp_path / "draft.py"
    draft = draft_mapping([log], ReadOptions())
    assert not [question for question in draft.questions if name.lower() in question.lower()]
    code.write_text(draft.source)
    history = read(log, mapping=code)
    operations = map(history.operation, range(len(history)))
    assert [call.argument for call in operations if call.function == name.lower()] == elements
