"""Changes what runs: in a roll, or on request."""
