---- MODULE MCZen ----
EXTENDS ZenWithTerms
CONSTANTS MaxTerm, MaxVersion, MaxInitialVersion, MaxMessages
MCTerms == 0..MaxTerm
MCVersions == 0..MaxVersion
MCInitialVersions == 0..MaxInitialVersion
MCConstraint == StateConstraint /\ Cardinality(messages) <= MaxMessages
====
