"""The formats of research checkers. `reading` and `writing` have what they share.

Transactions in sessions, without a real-time order:

    dbcop        bincode; also used by PolySI, VeriStrong and AWDIT
    plume        text; also used by PolySI and IsoVista
    awdit        AWDIT's test text
    cobra        binary logs, one for each session
    timekiller   JSON, with the database's timestamps

Calls on one object:

    limo         call and return lines of Violin and LiMo
    polylin      one line for each call, with its times

These formats call a micro-operation an event. The engine parses all but `timekiller`, in
`history/reading/foreign/`. A `read` raises HistoryError with the line or the byte offset, and a `write`
raises it for a history that the format cannot represent.
"""
