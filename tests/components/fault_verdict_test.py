"""The rules of the suite `faults`, which must not pass a broken cluster."""

import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/onboarding/faults"))

import sequence
import verdict


def orders(edge, failing=(), listed=True):
    """One order a second, from the fault's start at 0."""
    return [verdict.Order(edge, at, at + 0.5, listed, "500" if at in failing else "") for at in range(200)]


class Sequences(unittest.TestCase):
    def test_a_drawn_sequence_can_be_replayed_from_its_text(self):
        drawn = sequence.parse("7:20")
        self.assertEqual(sequence.parse(", ".join(map(str, drawn))), drawn)
        self.assertEqual({it.kind for it in drawn[:5]}, set(sequence.DRAWN))

    def test_an_unknown_fault_is_refused(self):
        self.assertRaises(ValueError, sequence.parse, "flood vps1")


class Verdicts(unittest.TestCase):
    def test_only_the_first_outage_is_excused(self):
        placed = orders("vps2", [*range(20), 90]) + orders("vps3")
        self.assertEqual([it.began for it in verdict.failed_again(placed, "vps1", 0, 60)], [90])
        self.assertEqual(verdict.outage(placed, "vps1", 0, 60), 20.5)

    def test_the_returning_node_may_fail_only_while_it_is_not_listed(self):
        for listed, expected in ((False, []), (True, [61, 62])):
            late = verdict.failed_again(orders("vps1", range(63), listed), "vps1", 0, 60)
            self.assertEqual([it.began for it in late], expected)

    def test_an_alert_must_name_the_faulty_node_alone_and_end(self):
        titles = ["vps1 is unreachable.", "vps3 is unreachable.", "Cannot read the repository.", "Resolved: vps1 is reachable."]
        self.assertEqual(verdict.false_alerts(titles, "vps1", 4, is_replaced=False, is_releasing=False), titles[1:3])
        self.assertFalse(verdict.are_resolved(titles))
        self.assertTrue(verdict.are_resolved(titles[::3]))
        self.assertFalse(verdict.are_resolved([titles[0], "Resolved: the backups are recent."]))

    def test_an_alert_is_false_if_it_is_late_or_has_another_subject(self):
        titles = ["The disk of vps1 is full.", "vps1 is unreachable.", "vps1 stopped responding in its turn."]
        self.assertEqual(verdict.false_alerts(titles, "vps1", 1, is_replaced=False, is_releasing=False), titles[:2])

    def test_waiting_needs_a_roll_and_the_node_and_healing_needs_a_replacement(self):
        titles = ["Waiting on vps1: vps3 is down", "Waiting on vps1: no image", f"gluster: {verdict.IS_HEALING} on vps1."]
        for is_replaced, is_releasing, false in [(False, False, titles), (False, True, titles[1:]), (True, False, titles[1:2])]:
            self.assertEqual(verdict.false_alerts(titles, "vps3", 0, is_replaced=is_replaced, is_releasing=is_releasing), false)
