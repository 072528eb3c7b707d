"""The level `durable`: the final reads show every acknowledged write.

That is, each final read returns what all acknowledged writes and some of the indeterminate ones leave, if
each takes effect once, in an order that respects real time. Only a weaker level that the run names relaxes
this.

    promise           what the named levels permit: lost updates, or writes out of order
    cells             splits the state into cells
    timeline          the order of the calls, and `Loss`
    losses            finds the writes that the final reads of each cell lack
    register_losses   its rule for registers
    last_values       which values a register may end with
    sum_losses        its rule for sums
    string_losses     its rule for strings that are appended to
    lost_updates      the totals that updates can leave if they overwrite each other
    check             decides whether such a write is lost or only late; the entry points

Terms:

- A *cell* is an independent part of the state. It is either a register, such as a key or whether a set has
  some element, or a *sum*, such as a counter or the balance of an account. It may have a final read at each
  replica.
- A write is *due* if a fault has ended since it began, or if the system has had ample time to show it.
- A write is *required* if it is due, and was acknowledged before the first final read of its cell began.
"""
