"""The section on `conforms`: each mutant of the catalogue is the implementation of its model."""
