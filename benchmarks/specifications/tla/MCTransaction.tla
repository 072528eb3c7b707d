---- MODULE MCTransaction ----
\* A client is a sequence of keys, with the primary first. An optimistic client reads the keys that it writes.
EXTENDS DistributedTransaction, Sequences
CONSTANTS Pessimistic, Optimistic
All == Pessimistic \o Optimistic
KeysOf(c) == {All[c][i] : i \in DOMAIN All[c]}
MCKeys == UNION {KeysOf(c) : c \in DOMAIN All}
MCPessimistic == 1..Len(Pessimistic)
MCOptimistic == (Len(Pessimistic) + 1)..Len(All)
MCRead == [c \in DOMAIN All |-> IF c \in MCOptimistic THEN KeysOf(c) ELSE {}]
MCWrite == [c \in DOMAIN All |-> KeysOf(c)]
MCPrimary == [c \in DOMAIN All |-> All[c][1]]

\* A configuration cannot contain a sequence. These are named after the parameters of the port.
Clients_12 == << <<1, 2>> >>
Clients_13_2 == << <<1, 3>>, <<2>> >>
====
