"""Every read and change that front ends offer: one file for each noun, one function for each verb."""
