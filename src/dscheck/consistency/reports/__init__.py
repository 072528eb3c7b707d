"""The report of a verification, as text or HTML. Its size is bounded for any history.

    anomaly_groups       merges the anomalies that show one fault, and chooses those to show
    evidence             puts their witnesses into text
    witness_formatting   abridges long operations
    level_table          the verdicts of the levels, as text
    next_steps           the remedies for undecided levels
    page                 the sections of the HTML page, with these diagrams:
      timeline           operations over time
      cycle              a cycle of dependencies
      lattice            the levels and their implications
      staleness_chart    the distribution of staleness

The *evidence* is the groups of anomalies that a default report explains: one, unless several requested levels
are violated for different reasons. Groups are of the same *kind* if they have the same title. A level's
*status* is its verdict, except that "holds" is shown as "not tested" if nothing could have violated the
level, and as "measured" if the level has no bound. Lengths in diagrams are in pixels.
"""
