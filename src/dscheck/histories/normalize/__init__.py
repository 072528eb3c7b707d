"""The stage in front of the readers, which turns the ways of saving a history into the readers' clean input.

It unpacks containers, converts the text to UTF-8, and then extracts the records from the lines. `stage`
selects and chains the steps. Each step streams, keeps the line numbers of the user's file, and adds its
guesses and omissions to a `report`.
"""
