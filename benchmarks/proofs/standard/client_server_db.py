"""A server answers its clients from a database, and each response that a client gets fits a request it made.
With --bug, the server's query ids wrap around, so a late result goes to the wrong client.
After protocols/client_server_db_ae/client_server_db_ae.ivy in VeriGu/DuoAI."""

from typing import NewType

from dscheck import Message, Model, Node, action, always, choose, each, param, receive, require, var

Question = NewType("Question", str)


class Request(Message):
    question: Question


class Query(Message):
    query_id: int
    question: Question


class Result(Message):
    query_id: int
    answer: str


class Response(Message):
    answer: str


class Client(Node):
    asked: set[Question] = var(set())
    received: set[str] = var(set())


class Server(Node):
    next_id: int = var(0)
    client_of: dict[int, Client] = var({})


class Database(Node):
    rows: dict[Question, str] = var(each(""))


class ClientServerDb(Model):
    network = "persistent"

    nodes: int = param(2, "clients", least=1)
    questions: int = param(2, "different requests", least=1)
    answers: int = param(2, "different responses", least=1)
    queries: int = param(2, "query ids", least=1)
    bug: bool = param(False, "reuse query ids")

    def setup(self) -> None:
        self.make(Client, self.nodes, "c")
        [self.server] = self.make(Server, 1, "server")
        [self.db] = self.make(Database, 1, "db")
        questions = [Question(f"q{i + 1}") for i in range(self.questions)]
        self.domain(Question, questions)
        for question in questions:
            self.db.rows[question] = choose([f"a{i + 1}" for i in range(self.answers)])

    @action
    def ask(self, c: Client, question: Question) -> None:
        c.asked.add(question)
        c.send(self.server, Request(question=question))

    @receive
    def on_request(self, s: Server, m: Request) -> None:
        require(s.next_id < self.queries)
        s.client_of[s.next_id] = m.src
        s.send(self.db, Query(query_id=s.next_id, question=m.question))
        s.next_id += 1
        if self.bug:
            s.next_id %= self.queries

    @receive
    def on_query(self, db: Database, m: Query) -> None:
        db.reply(m, Result(query_id=m.query_id, answer=db.rows[m.question]))

    @receive
    def on_result(self, s: Server, m: Result) -> None:
        if m.query_id in s.client_of:
            s.send(s.client_of[m.query_id], Response(answer=m.answer))

    @receive
    def on_response(self, c: Client, m: Response) -> None:
        c.received.add(m.answer)

    @always
    def responses_were_requested(self, c: Client) -> bool:
        return c.received <= {self.db.rows[question] for question in c.asked}
