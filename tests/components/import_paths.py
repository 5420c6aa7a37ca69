"""Importing this module makes the components' packages importable, as they are on a node."""

import sys
from pathlib import Path

COMPONENTS = Path(__file__).resolve().parents[2] / "repo-template/components"
LIBRARY = COMPONENTS / "python-library"

sys.path += sorted(str(package.parents[1]) for package in COMPONENTS.glob("*/windlass_*/__init__.py"))
