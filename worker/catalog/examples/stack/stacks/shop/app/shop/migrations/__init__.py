"""A rollback keeps the data, so each migration must also work with the previous release."""
