"""A user's function keeps its meaning, although a built-in data type has gained one of that name."""

import pytest

from dscheck import Specification, read, verify
from dscheck.histories.writing import write
from dscheck.specifications.key_value import KeyValue
from dscheck.specifications.specification import REFUSED


class Bucket(Specification):
    name = "bucket"
    functions = ("fill", "put", "take", "find")

    def initial(self):
        return 0

    def step(self, state, call):
        if call.function == "take":
            return state - call.argument if state >= call.argument else REFUSED
        if call.function == "find":
            return state if call.returned(state >= call.argument) else REFUSED
        return state + call.argument


class Tagged(KeyValue):
    functions = ("get", "put", "cas")

    def step(self, state, call):
        if call.function == "cas":
            expected, _tag, new = call.argument
            return new if state == expected else REFUSED
        return super().step(state, call)


@pytest.mark.slow
@pytest.mark.parametrize(("amount", "exit_code"), [(2, 0), (3, 1)])
@pytest.mark.parametrize("fill", ["fill", "put"])
def test_the_value_column_is_the_argument_of_take(tmp_path, fill, amount, exit_code):
    table = tmp_path / "run.csv"
    table.write_text(f"client,op,value,start,end\na,{fill},5,1,2\na,take,3,3,4\nb,take,{amount},5,6\n")
    write(read(table), converted := tmp_path / "run.jsonl")
    for source in (table, read(table), converted):
        assert verify(source, model=Bucket()).exit_code == exit_code


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("second", "exit_code"), [(2, 0), (1, 1)])
def test_the_value_column_is_the_result_of_take_in_a_queue(tmp_path, second, exit_code):
    table = tmp_path / "run.csv"
    rows = ["a,put,1,1,2", "a,put,2,3,4", "a,take,1,5,6", f"b,take,{second},7,8", "b,take,null,9,10"]
    table.write_text("\n".join(["client,op,value,start,end", *rows, ""]))
    write(read(table), converted := tmp_path / "run.jsonl")
    for source in (table, read(table), converted):
        assert verify(source, model="queue").exit_code == exit_code
    assert verify(converted, model="queue", disk=tmp_path).exit_code == exit_code


def test_a_table_that_is_read_first_keeps_the_argument_of_find(tmp_path):
    table = tmp_path / "run.csv"
    table.write_text("client,op,value,result,start,end\na,fill,5,,1,2\na,find,3,true,3,4\n")
    assert verify(read(table), model=Bucket())


def test_a_subclass_of_the_store_has_its_own_cas():
    assert verify([("a", "put", 1), ("a", "cas", (1, "tag", 2), True), ("a", "get", None, 2)], model=Tagged())
