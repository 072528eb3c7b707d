"""Reasons why a checker's result may mean less than it says: doubts, and what could explain a violation.

vacuity              nothing was tested, as when every read failed; it builds the account
clock_resolution     the clock is too coarse to order the operations
time_unit            a time bound holds only because the times are not in nanoseconds
ignored_operations   the checker cannot interpret some calls
  explained_reads    removes the reads of transactions that such calls could explain
guesses              lists the alternative readings
  swap_readings      those in which a write or a delete returns the previous value
  number_readings    those in which an update returns a sum, a length or a position
  echo_readings      the one in which the echoes of a user's data type are real results
  excerpt_readings   the one in which the history begins in mid-run
"""
