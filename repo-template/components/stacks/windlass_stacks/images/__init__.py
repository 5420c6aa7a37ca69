"""Pins, pulls and examines images."""
