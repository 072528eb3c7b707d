"""The machines on which node programs run: supervised in virtual time, or directly in real time."""
