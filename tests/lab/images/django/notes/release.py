"""All tags share one file system, and $RELEASE makes the difference.

1              the first schema
2, any other   adds the column `stars`, with a migration that release 1 can live with
crash          as 2, but gunicorn cannot import the site; migrations and the worker still run
bad-migration  as 2, with a further migration that MariaDB refuses
"""

import os

NAME = os.environ["RELEASE"]
HAS_STARS = NAME != "1"
CRASHES = NAME == "crash"
HAS_BAD_MIGRATION = NAME == "bad-migration"
