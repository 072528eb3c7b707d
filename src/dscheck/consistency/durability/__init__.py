"""The check that the final reads account for every acknowledged write, whichever level a run asks for."""
