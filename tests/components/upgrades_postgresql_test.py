"""What a release upgrade decides on a PostgreSQL member."""

import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).parents[2] / "repo-template/components/upgrades/postgresql.sh"


def on_member(script: str) -> str:
    prelude = 'set -euo pipefail; . "$0"; postgresql_major() { echo 15; }'
    return subprocess.check_output(["bash", "-c", f"{prelude}\n{script}", SCRIPT], text=True, timeout=30)


class ReleaseUpgrade(unittest.TestCase):
    def test_only_packages_of_the_running_version_count(self) -> None:
        used = "patroni postgresql-15 postgresql-client-15 postgresql-15-postgis-3 postgresql-plperl-15"
        others = "postgresql postgresql-17 postgresql-common llvm-15"
        found = on_member(f"for name in {used} {others}; do if serves_postgresql $name; then echo $name; fi; done")
        self.assertEqual(found.split(), used.split())

    def test_a_sort_order_that_may_change_needs_consent(self) -> None:
        uses_icu = "[[ $1 != *i* ]] || echo shop"
        for databases, plan, consent, expected in [
            ("true", "Inst postgresql-15 [15.1]", "false", "goes on"),
            ("echo shop; echo blog", "", "false", "databases: shop, blog."),
            ("echo shop", "", "true", "goes on"),
            (uses_icu, "Inst postgresql-17 (17.1)", "false", "goes on"),
            (uses_icu, "Inst postgresql-15 [15.1]", "false", "databases: shop."),
            ("false", "", "false", "must run here"),
        ]:
            with self.subTest(databases=databases, plan=plan):
                given = f"will_reindex={consent}; databases_sorted_by() {{ {databases}; }}"
                printed = on_member(f"{given}; if sort_orders_stay '{plan}'; then echo goes on; fi")
                self.assertIn(expected, printed)
                self.assertEqual(printed.count("\n"), 1)

    def test_only_the_release_and_its_security_updates_stay_as_sources(self) -> None:
        kept = "deb [arch=amd64] http://a bookworm main contrib\ndeb http://a bookworm-security main"
        dropped = "# deb http://a bookworm main\ndeb http://a bookworm-backports main\ndeb http://b bookworm stable\n"
        stanza = "Types: deb\nURIs: mirror+file:///mirrors\nComponents: main\nSigned-By: /key\nSuites: "
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "a.list").write_text(dropped + kept)
            Path(folder, "a.sources").write_text(f"{stanza}bookworm bookworm-backports\n\n{stanza}bookworm-pgdg\n")
            saved = on_member(f'state={folder}; ls "$state"/a.* | save_old_sources bookworm; cat "$state"/old.*')
        self.assertEqual(saved, f"{kept}\n{stanza}bookworm\n\n")
