"""Prints what a node would say of a first release of the rendered service `web` of `shop`.

app_diagnosis.py ROOT (LOG | --no-tables | --database-in FOLDER)
"""

import json
import sys
from pathlib import Path

COMPONENTS = Path(__file__).resolve().parents[3] / "repo-template/components"
sys.path += [str(COMPONENTS / "stacks"), str(COMPONENTS / "python-library")]

from windlass_stacks.definitions import Service  # noqa: E402
from windlass_stacks.diagnosis import data_plan, log_plan  # noqa: E402
from windlass_stacks.keep.evidence_plan import Evidence, Finding  # noqa: E402
from windlass_stacks.rendered import Compose, StackFile, parse  # noqa: E402

folder = Path(sys.argv[1], "etc/windlass/stacks/shop")
stack = parse(StackFile, json.loads((folder / "stack.json").read_text()))
web = Service("shop", parse(Compose, json.loads((folder / "services/web.json").read_text())), {}, stack.writer)

match sys.argv[2:]:
    case ["--no-tables"]:
        print(data_plan.of_empty_database("shop", has_migration=False))
    case ["--database-in", path]:
        print(data_plan.of_finding(web, Finding(path, Evidence.DATABASE)))
    case [log]:
        around = log_plan.Surroundings(web.compose.environment, [web], log_plan.host_names(web, [web]))
        found = log_plan.diagnose(web, [log], 0, around)
        print(f"{found.seen}; fix with `{found.command}`" if found else "no diagnosis")
