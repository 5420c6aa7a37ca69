"""The components' embedded shell passes shellcheck, and a component with planted mistakes does not."""

import tempfile
import unittest
from pathlib import Path

from check import HERE, Finding, findings
from embedded import load

# A comment names the finding that its line must cause.
PLANTED = {
    "component.yaml": """\
name: planted
on: { role: planted }
units: [planted]
files:
  - { path: /usr/local/bin/planted, template: program.tera }
  - { path: /etc/planted/settings, content: "name = {{ node.name }}" } # SC2283
  - path: /etc/systemd/system/planted.service
    content: |
      [Service]
      ExecStart=/bin/sh -c 'rm $$FILE' # SC2086
checks:
  - { when: node.name == "absent", run: "echo {{ node.name }}" } # unrendered
apply:
  - run: |
      {% if node.name == "absent" -%}
      echo absent # unrendered
      {% endif -%}
      [[ -e /{{ node.name }} ]] # SC3010
    verify: '{% include "part.tera" %}'
gates:
  - { each: other in nodes, command: "ping {{ other.name }} $1" } # SC2086
members:
  state: echo $1 # SC2086
tasks:
  restart:
    args: { unit: text }
    run: |
      echo "$unit"
      echo "$undeclared" # SC2154
""",
    "part.tera": "true\nrm $1 # SC2086\n",
    "program.tera": "#!/bin/bash\n. /etc/planted/settings # SC1091\n[[ -e /{{ node.name }} ]]\nrm $1 # SC2086\n",
}
EXEMPTIONS = load(HERE / "exemptions.yaml")


def exempts(exemption: dict[str, str], finding: Finding) -> bool:
    is_in_file = finding.file.endswith("/" + exemption["file"])
    return is_in_file and finding.code == exemption["code"] and exemption["text"] in finding.text


class EmbeddedShell(unittest.TestCase):
    shipped: set[Finding]
    planted: set[Finding]

    @classmethod
    def setUpClass(cls) -> None:
        trees = [HERE.parents[1] / name for name in ("repo-template", "worker/catalog", "tests/demo")]
        folders = [file.parent for tree in trees for file in sorted(tree.rglob("component.yaml"))]
        with tempfile.TemporaryDirectory() as temporary:
            planted = Path(temporary, "planted")
            planted.mkdir()
            for name, text in PLANTED.items():
                (planted / name).write_text(text)
            found = findings([*folders, planted])
        cls.planted = {finding for finding in found if Path(finding.file).parent == planted}
        cls.shipped = found - cls.planted

    def test_the_components_are_clean(self) -> None:
        left = [finding for finding in self.shipped if not any(exempts(exemption, finding) for exemption in EXEMPTIONS)]
        if left:
            self.fail(
                "\n".join(["fix these, or list false alarms in tests/shellcheck/exemptions.yaml:", *map(str, sorted(left))])
            )

    def test_every_exemption_is_needed_and_has_a_reason(self) -> None:
        for exemption in EXEMPTIONS:
            self.assertTrue(any(exempts(exemption, finding) for finding in self.shipped), f"unused: {exemption}")
            self.assertTrue(exemption.get("why"), f"no reason: {exemption}")

    def test_planted_mistakes_are_found_at_their_lines(self) -> None:
        expected = {
            (name, number, line.partition(" # ")[2])
            for name, text in PLANTED.items()
            for number, line in enumerate(text.splitlines(), 1)
            if " # " in line
        }
        self.assertEqual({(Path(finding.file).name, finding.line, finding.code) for finding in self.planted}, expected)
