"""Finds the data that containers have outside of volumes, and copies it into volumes."""
