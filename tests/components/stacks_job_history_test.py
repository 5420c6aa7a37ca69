"""Which jobs are skipped after a return to an earlier release."""

from dataclasses import replace

from stacks_fixture import Tables, service
from windlass_stacks.swarm import job_history_plan as plan

DONE, FAILED = True, False
URL = "postgresql://shop:${password}@db/shop"


def job(command="migrate", sql="", **environment):
    files = [{"target": "/sql/1.sql", "mode": 0o444, "uid": "0", "gid": "0", "secret": False, "text": sql}]
    return service("migrate", "job", command=[command], files=files, environment={"DATABASE_URL": URL} | environment)


def history_of(runs):
    history = {}
    for version, has_finished in runs:
        history = plan.after_run(plan.after_run(history, version, False), version, has_finished)
    return history


class History(Tables):
    def test_only_an_earlier_version_is_skipped(self):
        rows = [
            ("the first release", [], "1", False),
            ("a new release", [("1", DONE)], "2", False),
            ("a new variable for the newest", [("1", DONE), ("2", DONE)], "2", False),
            ("a rollback", [("1", DONE), ("2", DONE)], "1", True),
            ("a rollback by two", [("1", DONE), ("2", DONE), ("3", DONE)], "1", True),
            ("forward again, but not all the way", [("1", DONE), ("2", DONE), ("3", DONE), ("1", DONE)], "2", True),
            ("after half a migration", [("1", DONE), ("2", FAILED)], "1", True),
            ("a failed rerun does not undo the first run", [("1", DONE), ("1", FAILED), ("2", FAILED)], "1", True),
            ("it failed, and a hotfix came between", [("1", DONE), ("2", FAILED), ("1.1", DONE)], "2", False),
            ("none has finished", [("1", FAILED), ("2", FAILED)], "1", False),
            ("the failed one is tried again", [("1", DONE), ("2", FAILED)], "2", False),
        ]
        self.check(lambda runs, version: plan.is_superseded(history_of(runs), version), rows)

    def test_a_run_from_before_the_history_is_the_oldest(self):
        history = plan.with_earlier_run(history_of([("2", DONE)]), "1")
        self.assertEqual([plan.is_superseded(history, version) for version in "12"], [True, False])
        self.assertEqual(list(plan.with_earlier_run(history, "2")), ["1", "2"])

    def test_a_restore_forgets_the_newer_versions_that_its_data_lacks(self):
        history = {"1": 100, "2": 200, "3": FAILED, "4": 400}
        rows = [
            ("the present", history, "2", 500, history),
            ("before the last release", history, "2", 300, {"1": 100, "2": 200}),
            ("in the second of a migration", history, "1", 200, {"1": 100}),
            ("rolled back by several", history, "1", 300, {"1": 100, "2": 200}),
            ("older versions stay skipped", history, "4", 150, {"1": 100, "2": DONE, "3": FAILED, "4": DONE}),
            ("another stack's data", history, "2", 0, {"1": DONE, "2": DONE}),
            ("a history without times", {"1": True, "2": True}, "1", 300, {"1": DONE}),
        ]
        self.check(plan.as_of, rows)

    def test_the_first_finish_counts(self):
        self.assertEqual(history_of([("1", 100), ("1", 300), ("2", DONE), ("2", 200), ("1", FAILED)]), {"1": 100, "2": 200})

    def test_it_is_bounded(self):
        history = history_of((str(number), DONE) for number in range(1000))
        self.assertEqual(list(plan.with_earlier_run(history, "0")), [str(number) for number in range(950, 1000)])

    def test_other_data_or_another_command_has_its_own(self):
        rows = [
            ("a variable", job(CURRENCY="EUR"), True),
            ("a password in the URL", job(DATABASE_URL=URL.replace("${password}", "other")), True),
            ("a password of its own", job(DB_PASSWORD="other"), True),
            ("an option", job(DATABASE_URL=URL + "?sslmode=require"), True),
            ("no database of its tables", job(REDIS_DB="2", GEOIP_DB_PATH="/a"), True),
            ("another server", job(POSTGRES_SERVER="other"), False),
            ("another URL", job(DATABASE_URL=URL + "2"), False),
            ("another host", job(PGHOST="other"), False),
            ("another name", job(DB_DATABASE="other"), False),
            ("another command", job("seed"), False),
        ]
        self.check(lambda changed: plan.subject(changed) == plan.subject(job()), rows)

    def test_a_password_counts_in_no_form_of_an_address(self):
        for form in ("shop:{}@tcp(db)/shop", "host=db password={} dbname=shop", "Host=db;Pwd={};Database=shop"):
            old, new = (plan.subject(job(DB_DSN=form.format(password))) for password in "ab")
            self.assertEqual(old, new)
            self.assertNotEqual(old, plan.subject(job(DB_DSN=form.format("a").replace("db", "other"))))

    def test_what_makes_a_version(self):
        built, tool = replace(job(), commit="abc"), replace(job(), is_main=False)
        rows = [
            ("an image", job(), job(), "shop:2", False),
            ("a build argument", built, built, "shop:2", True),
            ("a commit", built, replace(built, commit="def"), "shop:1", False),
            ("a file of the application", job(), job(sql="2"), "shop:1", True),
            ("a file of a tool", tool, replace(job(sql="2"), is_main=False), "shop:1", False),
        ]
        self.check(lambda old, new, image: plan.version(old, "shop:1") == plan.version(new, image), rows)
