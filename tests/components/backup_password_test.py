"""Changes the off-site password with the real program and restic."""

from backup_transfer_test import PULL, WithMachine

ROLL = (
    "mkdir -p confirmed/$PWD/etc; cp etc/offsite.password confirmed/$PWD/etc; "
    "printf new >etc/offsite.password; ./program add-password"
)
OLD_OPENS = "RESTIC_PASSWORD=old restic --no-cache -r restic cat config"


class Password(WithMachine):
    def setUp(self) -> None:
        super().setUp()
        self.machine.configure("offsite", repository=f"{self.machine.root}/restic", prune=False)
        self.machine.ok(f"printf old >etc/offsite.password; echo letter >data/a; {PULL}")

    def test_old_copies_open_with_the_new_password_alone(self) -> None:
        machine = self.machine
        self.assertIn("did not take the new password", machine.fails(f"./program copy; mv restic away; {ROLL}"))
        machine.ok(f"mv away restic; ./program add-password; ./program add-password; {OLD_OPENS}")
        self.assertIn("newer keys", machine.fails("printf old >etc/offsite.password; ./program drop-passwords"))
        self.assertEqual(machine.ok("printf new >etc/offsite.password; ./program drop-passwords"), "removed 1 password\n")
        self.assertIn("wrong password", machine.sh(OLD_OPENS).stderr)
        self.assertIn(machine.NAME, machine.ok("rm -r store/*/*; ./program fetch latest"))

    def test_a_given_password_is_proven_before_anything_depends_on_it(self) -> None:
        machine, add = self.machine, "echo new | ./program add-given-password"
        self.assertIn("cannot be opened", machine.fails(f"./program copy; mv restic away; {add}"))
        self.assertIn("standard input", machine.fails("mv away restic; ./program add-given-password </dev/null"))
        machine.ok(f"{add}; {add}; {OLD_OPENS}")
        self.assertEqual(machine.ok("printf new >etc/offsite.password; ./program drop-passwords"), "removed 1 password\n")

    def test_a_store_without_a_record_does_not_take_a_closed_repository_for_a_missing_one(self) -> None:
        self.machine.ok("./program copy; rm -r state/offsite; printf other >etc/offsite.password")
        self.assertIn("wrong password", self.machine.fails("./program drop-passwords"))

    def test_before_the_first_copy_there_is_nothing_to_change(self) -> None:
        self.machine.ok(f"{ROLL}; ./program drop-passwords; test ! -e restic")
