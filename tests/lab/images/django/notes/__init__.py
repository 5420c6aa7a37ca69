"""A site that stores notes. A background worker counts their words and exports them as media files."""
