#!/usr/bin/python3
"""Prints node, step and seconds for each step of the last roll in a database of Windlass."""

import json
import sqlite3
import sys
from datetime import datetime

LAST_ROLL = """SELECT entry FROM roll_entry
    WHERE roll = (SELECT max(roll) FROM roll_entry WHERE entry ->> '$.event.kind' = 'done') ORDER BY id"""

begun: dict[tuple[str, str], datetime] = {}
for (text,) in sqlite3.connect(sys.argv[1]).execute(LAST_ROLL):
    match json.loads(text):
        case {"at": at, "event": {"kind": "begun", "node": node, "act": step}}:
            begun[node, step] = datetime.fromisoformat(at)
        case {"at": at, "event": {"kind": "done", "node": node, "act": step}} if (node, step) in begun:
            print(node, step, f"{(datetime.fromisoformat(at) - begun[node, step]).total_seconds():.2f}")
