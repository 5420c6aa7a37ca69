"""The tasks of the component galera, and what it does around each start of MariaDB."""
