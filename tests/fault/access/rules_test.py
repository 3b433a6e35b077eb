"""Histories that keep the rules of approvals, and histories that break each."""
import unittest

import rules
from rules import ACCESS, DONE, FALSE_USE, GRANTED, NO_ORDER, NODES_DIFFER, NOTHING_DONE, PIN, REFUSED, REMOVAL, UNKNOWN, UNRECORDED, USED_TWICE, WAITS


class History(unittest.TestCase):
    """It begins with act 7, which alice has asked for. The trail agrees with each outcome, as that of a cluster with a wrong count of votes would."""
    kind = PIN

    def setUp(self):
        self.events, self.trail, self.is_in_effect = [{"op": "begin", "required": 2, "approvers": ["alice", "bob", "carol"]}], [], False
        self.events.append({"op": "create", "slot": "s", "kind": self.kind})
        self.ask("alice", 7)

    def command(self, op, admin, outcome, **facts):
        now = 10 * len(self.events)
        self.events.append({"op": op, "slot": "s", "admin": admin, "outcome": outcome, "began": now, "ended": now + 5, **facts})
        return self.events[-1]

    def record(self, action, label, detail="", joins_entry=False):
        index = self.trail[-1]["index"] if joins_entry else len(self.trail) + 1
        self.trail.append({"action": action, "label": str(label), "detail": detail, "outcome": "ok", "index": index})

    def record_approval(self, action, id, votes, **how):
        self.record(action, id, f'votes={votes} required=2 act=change slot 2 "s"', **how)

    def ask(self, admin, id):
        self.record_approval("approval.request", id, admin)
        return self.command("request", admin, WAITS, id=id)

    def vote(self, admin, id=7, outcome=DONE):
        self.record_approval("approval.vote", id, admin)
        return self.command("vote", admin, outcome, id=id)

    def withdraw(self, admin):
        self.record_approval("approval.withdraw" if admin == "alice" else "approval.unvote", 7, "alice")
        return self.command("withdraw", admin, DONE, id=7)

    def take_effect(self, id=7, votes="alice,bob"):
        self.record(rules.ACTIONS[self.kind], "s", "allowed=" + GRANTED)
        self.record_approval("approval.use", id, votes, joins_entry=True)
        self.is_in_effect = True

    def use(self, admin="alice", outcome=DONE, **facts):
        self.take_effect(**facts)
        return self.command("request", admin, outcome)

    def overlap(self, first, second):
        second["began"] = first["began"]

    def find_violations(self, shown=None, other_trail=None):
        observed = [{"op": "observe", "slot": "s", "is_in_effect": value} for value in ([self.is_in_effect] * 2 if shown is None else shown)]
        return rules.check_run(self.events + observed, [self.trail, self.trail if other_trail is None else other_trail])[0]

    def check(self, *expected, **how):
        self.assertEqual({violation.rule for violation in self.find_violations(**how)} - {NOTHING_DONE}, set(expected))


class Votes(History):
    def test_act_with_its_votes_passes(self):
        self.vote("bob")
        self.use()
        self.ask("alice", 8)
        self.check()

    def test_act_without_votes_fails_whatever_the_trail_claims(self):
        self.use()
        self.check(NO_ORDER, FALSE_USE)

    def test_effect_behind_a_waiting_reply_fails(self):
        self.command("request", "alice", WAITS, id=7)
        self.check(NO_ORDER, shown=[True, True])

    def test_vote_after_the_act_is_too_late(self):
        self.use()
        self.vote("bob", outcome=UNKNOWN)
        self.check(NO_ORDER)

    def test_vote_during_the_act_is_in_time(self):
        self.overlap(self.use(), self.vote("bob"))
        self.check()

    def test_second_vote_of_one_approver_does_not_count(self):
        self.vote("alice")
        self.use(votes="alice,alice")
        self.check(NO_ORDER, FALSE_USE)

    def test_vote_of_other_key_is_not_accepted(self):
        self.vote("twin")
        self.check(NO_ORDER)

    def test_unknown_vote_of_other_key_does_not_count(self):
        self.vote("twin", outcome=UNKNOWN)
        self.use(votes="alice,twin")
        self.check(NO_ORDER, FALSE_USE)

    def test_refused_vote_does_not_count(self):
        self.vote("bob", outcome=REFUSED)
        self.use()
        self.check(NO_ORDER)

    def test_unknown_vote_may_count_later(self):
        self.vote("bob", outcome=UNKNOWN)
        self.command("request", "alice", WAITS, id=7)
        self.use()
        self.check()

    def test_withdrawn_vote_does_not_count(self):
        self.vote("bob")
        self.withdraw("bob")
        self.use()
        self.check(NO_ORDER)

    def test_withdrawn_act_is_not_done(self):
        self.vote("bob")
        self.withdraw("alice")
        self.use()
        self.check(NO_ORDER)

    def test_act_and_its_withdrawal_do_not_both_succeed(self):
        self.vote("bob")
        self.overlap(self.withdraw("alice"), self.use())
        self.check(NO_ORDER)

    def test_other_administrator_cannot_use_the_approval(self):
        self.vote("bob")
        self.use("carol")
        self.check(NO_ORDER)

    def test_lost_vote_fails(self):
        self.vote("bob")
        self.command("request", "alice", WAITS, id=7)
        self.check(NO_ORDER)

    def test_lost_act_fails(self):
        self.ask("alice", 8)
        self.check(NO_ORDER)

    def test_many_unknown_commands_are_searched_quickly(self):
        for _ in range(40):
            self.command("request", "alice", UNKNOWN)
            self.vote("bob", outcome=UNKNOWN)
        self.use()
        self.use(id=8)
        self.check(NO_ORDER, FALSE_USE)


class Uses(History):
    def setUp(self):
        super().setUp()
        self.vote("bob")

    def test_one_of_two_simultaneous_repetitions_waits(self):
        self.overlap(self.ask("alice", 8), self.use())
        self.check()

    def test_two_simultaneous_repetitions_do_not_both_succeed(self):
        self.overlap(self.use(), self.use())
        self.check(NO_ORDER, USED_TWICE)

    def test_second_success_without_a_record_fails(self):
        self.use()
        self.command("request", "alice", DONE)
        self.check(NO_ORDER)

    def test_second_effect_of_an_unknown_repetition_fails(self):
        self.use(outcome=UNKNOWN)
        self.use(outcome=UNKNOWN)
        self.check(NO_ORDER, USED_TWICE)

    def test_new_votes_allow_a_second_effect(self):
        self.use()
        self.ask("alice", 8)
        self.vote("carol", 8)
        self.use(id=8, votes="alice,carol")
        self.check()

    def test_effect_without_a_repetition_fails(self):
        self.take_effect()
        self.check(NO_ORDER)

    def test_acknowledged_act_must_show_its_effect(self):
        self.use()
        self.check(NO_ORDER, shown=[False, False])

    def test_nodes_must_show_the_same_effect(self):
        self.use()
        self.check(NODES_DIFFER, shown=[True, False])
        self.check(NODES_DIFFER, shown=[])

    def test_nodes_must_have_the_same_trail(self):
        self.use()
        self.check(NODES_DIFFER, other_trail=self.trail[:-1])

    def test_request_vote_withdrawal_and_use_need_their_records(self):
        self.withdraw("carol")
        self.use()
        whole = self.trail
        for action in "approval.request", "approval.vote", "approval.unvote", "approval.use":
            self.trail = [record for record in whole if record["action"] != action]
            self.check(UNRECORDED)

    def test_use_must_name_the_real_voters(self):
        self.use(votes="alice,carol")
        self.check(FALSE_USE)

    def test_each_kind_must_have_been_done(self):
        self.assertEqual([violation.rule for violation in self.find_violations()], [NOTHING_DONE] * 3)
        self.use()
        self.assertEqual([violation.rule for violation in self.find_violations()], [NOTHING_DONE] * 2)


class Access(History):
    kind = ACCESS

    def setUp(self):
        super().setUp()
        self.vote("bob")
        self.use()

    def test_access_that_is_there_needs_no_votes(self):
        self.record("slot.access", "s", "allowed=" + GRANTED)
        self.command("request", "alice", DONE)
        self.check()

    def test_access_that_was_taken_back_needs_new_votes(self):
        self.record("slot.access", "s", "allowed=client:none")
        self.command("take-back", "alice", DONE)
        self.use(outcome=UNKNOWN)
        self.check(NO_ORDER, USED_TWICE)


class Removal(History):
    kind = REMOVAL

    def test_slot_is_removed_once(self):
        self.vote("bob")
        self.use()
        self.command("request", "alice", REFUSED)
        self.check()
        self.command("request", "alice", DONE)
        self.check(NO_ORDER)


if __name__ == "__main__":
    unittest.main()
