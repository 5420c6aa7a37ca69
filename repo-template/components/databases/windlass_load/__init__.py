"""Loads a dump beside the live database, with a login that can reach nothing else, and then swaps the two."""
