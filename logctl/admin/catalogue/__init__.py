"""Every read and change that front ends offer: one file for each noun, one function for each verb.

A long verb has a file `NOUN_VERB.py`, from which the noun's file imports it.
"""
