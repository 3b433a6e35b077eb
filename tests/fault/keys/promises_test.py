"""Histories that keep the promises about master keys, and histories that break each."""
import unittest

import promises
from promises import BACKUP_CLAIM, FALSE_SPARE, LOST, NEEDS_MAJORITY, NUMBER_REUSED, OLD_DOMAIN, OUTDATED, SHARED_LABEL, SILENT_ROTATION

V1, V2, V3, OTHER_V2 = ("636b%08x%020x" % (number, tail) for number, tail in ((1, 1), (2, 1), (3, 1), (2, 2)))
KILLED = -9


class History(unittest.TestCase):
    """It begins with a new key, the secret s under version 1, and a backup."""

    def setUp(self):
        self.events = []
        self.command("create", version=V1, in_backup=False, renames=True)
        self.wrap("s", V1)
        self.add("backup", versions=[V1], pending=[])

    def add(self, op, **facts):
        now = 10 * len(self.events)
        self.events.append({"op": op, "began": now, "ended": now + 5, **facts})
        return self.events[-1]

    def command(self, op, **facts):
        return self.add(op, **{"key": "master", "status": 0, "warned": False, "is_cut_off": False, **facts})

    def wrap(self, secret, version, **facts):
        return self.command("wrap", secret=secret, version=version, **facts)

    def rotate(self, version, in_backup=False, **facts):
        return self.command("rotate", version=version, in_backup=in_backup, **facts)

    def rewrap(self, version, **facts):
        return self.command("rewrap", files={"s": version}, **facts)

    def list(self, states, in_backup=None, op="list", **facts):
        versions = [{"key": "master", "version": version, "state": state, "in_backup": in_backup} for version, state in states.items()]
        return self.command(op, key=None if op == "list" else "master", versions=versions, **facts)

    def unwrap(self, version, **facts):
        return self.command("unwrap", **{"version": version, "status": 1, "opened": False, "denied": False, "member_has": False, **facts})

    def restore(self, versions, **opened):
        self.add("restore", versions=versions)
        self.add("audit", opened=opened, follows_restore=True)
        self.add("forget", secrets=[secret for secret in opened if not opened[secret]])

    def expect(self, *rules, ends_with_audit=True, ends_with_spares=True):
        forgotten = {secret for event in self.events if event["op"] == "forget" for secret in event["secrets"]}
        opened = {event["secret"]: "file" for event in self.events if event["op"] == "wrap" and event["secret"] not in forgotten}
        audit = {"op": "audit", "began": 10 ** 6, "ended": 10 ** 6, "opened": opened, "follows_restore": False}
        domain = [event.get("domain") for event in self.events if event["op"] == "backup"][-1]
        spares = {"op": "spares", "began": 10 ** 6, "ended": 10 ** 6, "good": [], "opens": {}, "backup_domain": domain}
        violations = promises.check_history(self.events + [audit] * ends_with_audit + [spares] * ends_with_spares)
        self.assertEqual({violation.rule for violation in violations}, set(rules))


class Secrets(History):
    def test_secret_may_open_from_the_earlier_file_after_a_restore(self):
        self.rotate(V2)
        self.rewrap(V2)
        self.restore([V1], s="earlier")
        self.expect()

    def test_secret_that_the_backup_could_open_must_survive(self):
        self.rotate(V2)
        self.rewrap(V2)
        self.restore([V1], s=None)
        self.expect(LOST)

    def test_backup_of_a_middle_version_protects_the_secret(self):
        self.rotate(V2)
        self.rewrap(V2)
        self.rotate(V3)
        self.rewrap(V3, status=KILLED)
        self.restore([V2], s=None)
        self.expect(LOST)

    def test_new_secret_may_be_lost_with_a_version_reported_as_in_no_backup(self):
        self.rotate(V2)
        self.wrap("t", V2)
        self.restore([V1], s="file", t=None)
        self.expect()

    def test_new_secret_may_not_be_lost_without_a_report(self):
        self.rotate(V2, in_backup=None)
        self.wrap("t", V2)
        self.restore([V1], s="file", t=None)
        self.expect(LOST, SILENT_ROTATION)

    def test_new_secret_may_be_lost_with_an_interrupted_rotation(self):
        self.command("rotate", status=KILLED)
        self.wrap("t", V2)
        self.restore([V1], s="file", t=None)
        self.expect()

    def test_file_itself_must_open_without_a_restore(self):
        self.add("audit", opened={"s": "earlier"}, follows_restore=False)
        self.expect(LOST)

    def test_audit_must_try_every_secret(self):
        self.add("audit", opened={}, follows_restore=False)
        self.expect(LOST)

    def test_history_must_end_with_an_audit(self):
        self.expect(LOST, ends_with_audit=False)

    def test_unwrap_may_not_print_other_bytes(self):
        self.unwrap(V1, status=0)
        self.expect(LOST)


class Backups(History):
    def test_saved_version_may_be_reported_as_in_a_backup(self):
        self.list({V1: "active"}, in_backup=True)
        self.expect()

    def test_later_backup_does_not_make_a_claim_true(self):
        self.rotate(V2)
        self.list({V1: "old", V2: "active"}, in_backup=True)
        self.add("backup", versions=[V1, V2], pending=[])
        self.expect(BACKUP_CLAIM)

    def test_earlier_version_needs_a_backup_too(self):
        self.list({V1: "old", V2: "old"}, in_backup=True)
        self.expect(BACKUP_CLAIM)

    def test_backup_of_a_pending_version_does_not_count_while_it_wraps(self):
        self.add("backup", versions=[V1], pending=[V2])
        self.list({V1: "active", V2: "pending"}, in_backup=True)
        self.list({V1: "old", V2: "old"}, in_backup=True)
        self.expect()
        self.list({V1: "old", V2: "active"}, in_backup=True)
        self.expect(BACKUP_CLAIM)

    def test_rotation_may_be_silent_if_a_backup_was_faster(self):
        self.add("backup", versions=[V1, V2], pending=[])
        self.rotate(V2, in_backup=None)
        self.expect()


class Views(History):
    def setUp(self):
        super().setUp()
        self.rotation = self.rotate(V2)

    def test_wrap_may_not_use_a_replaced_version(self):
        self.wrap("t", V1)
        self.expect(OUTDATED)

    def test_wrap_may_use_the_earlier_version_during_the_rotation(self):
        self.rotation["ended"] = self.wrap("t", V1)["began"] + 1
        self.expect()

    def test_rewrap_may_not_leave_a_file_behind(self):
        self.rewrap(V1)
        self.expect(OUTDATED)

    def test_warning_or_failure_excuses_an_outdated_view(self):
        self.rewrap(V1, status=1, is_cut_off=True)
        self.list({V1: "active"}, warned=True, is_cut_off=True)
        self.expect()

    def test_list_may_not_lack_the_new_version(self):
        self.list({V1: "old"})
        self.expect(OUTDATED)

    def test_list_may_not_call_the_new_version_pending(self):
        self.list({V1: "old", V2: "pending"})
        self.expect(OUTDATED)

    def test_show_may_not_call_a_replaced_version_active(self):
        self.list({V1: "active", V2: "old"}, op="show")
        self.expect(OUTDATED)

    def test_list_may_not_have_a_destroyed_version(self):
        self.command("destroy", version=V1)
        self.list({V1: "destroyed", V2: "active"})
        self.expect()
        self.list({V1: "old", V2: "active"})
        self.expect(OUTDATED)

    def test_interrupted_destruction_may_have_happened_or_not(self):
        self.command("destroy", version=V2, status=KILLED)
        self.list({V1: "old", V2: "active"})
        self.list({V1: "old"})
        self.expect()

    def test_settled_list_makes_an_interrupted_rotation_binding(self):
        self.list({V2: "old", V3: "active"})
        self.wrap("t", V2)
        self.expect()
        self.list({V2: "old", V3: "active"}, is_settled=True)
        self.wrap("u", V2)
        self.expect(OUTDATED)

    def test_rotation_may_not_report_an_earlier_one_as_its_own(self):
        self.rotate(V2)
        self.expect(OUTDATED)

    def test_member_without_a_majority_cannot_know_that_it_is_current(self):
        self.command("convert", is_cut_off=True)
        self.expect(OUTDATED)

    def test_restore_makes_an_earlier_version_current(self):
        self.restore([V1], s="file")
        self.wrap("t", V1)
        self.expect()

    def test_unwrap_needs_no_majority(self):
        self.unwrap(V1, is_cut_off=True, member_has=True, status=0, opened=True)
        self.expect()
        self.unwrap(V1, is_cut_off=True, member_has=True, warned=True)
        self.expect(NEEDS_MAJORITY)

    def test_unwrap_may_deny_a_missed_version_only_with_a_warning(self):
        self.unwrap(V2, denied=True, warned=True)
        self.expect()
        self.unwrap(V2, denied=True)
        self.expect(OUTDATED)

    def test_unwrap_may_deny_a_version_that_a_restore_has_lost(self):
        self.restore([V1], s="file")
        self.unwrap(V2, denied=True)
        self.expect()
        self.unwrap(V1, denied=True)
        self.expect(OUTDATED)


class Numbers(History):
    def test_number_of_a_destroyed_version_is_not_given_again(self):
        self.rotate(V2)
        self.command("destroy", version=V2)
        self.rotate(OTHER_V2)
        self.expect(NUMBER_REUSED)

    def test_number_may_be_given_again_after_a_restore(self):
        self.rotate(V2)
        self.restore([V1], s="file")
        self.rotate(OTHER_V2)
        self.expect()

    def test_pending_versions_may_share_a_number(self):
        self.list({V1: "active", V2: "pending", OTHER_V2: "pending"})
        self.rotate(OTHER_V2)
        self.expect()


class Labels(History):
    def count_labels(self, count):
        self.add("labels", key="master", count=count)

    def test_one_key_has_the_label_after_a_rotation(self):
        self.rotate(V2)
        self.count_labels(1)
        self.expect()
        self.count_labels(2)
        self.expect(SHARED_LABEL)

    def test_label_may_not_vanish(self):
        self.rotate(V2)
        self.count_labels(0)
        self.expect(SHARED_LABEL)

    def test_interrupted_rotation_may_leave_two_until_the_next(self):
        self.rotate(V2)
        self.command("rotate", status=KILLED)
        self.count_labels(2)
        self.expect()
        self.rotate(V3)
        self.count_labels(2)
        self.expect(SHARED_LABEL)

    def test_existing_key_shares_its_label_until_it_is_converted(self):
        self.events[0]["renames"] = False
        self.rotate(V2)
        self.count_labels(2)
        self.expect()
        self.command("convert")
        self.count_labels(2)
        self.expect(SHARED_LABEL)


class Replacements(History):
    def setUp(self):
        super().setUp()
        self.save("old")
        self.add("replace", domain="new")

    def save(self, domain):
        self.add("backup", versions=[V1], pending=[], domain=domain)

    def test_replacement_excuses_no_loss(self):
        self.expect()
        self.add("audit", opened={"s": None}, follows_restore=False)
        self.expect(LOST)

    def test_secrets_must_be_tried_after_each_step_of_a_replacement(self):
        for op in "replace-kill", "replace", "retire":
            self.add("audit", opened={"s": "file"}, follows_restore=False)
            self.expect(ends_with_audit=False)
            self.add(op)
            self.expect(LOST, ends_with_audit=False)

    def test_replacement_must_bring_a_new_domain(self):
        self.add("replace", domain="old")
        self.expect(OLD_DOMAIN)

    def test_later_backup_must_have_the_new_domain(self):
        self.save("old")
        self.expect(OLD_DOMAIN)

    def test_backup_of_the_old_domain_does_not_count(self):
        self.list({V1: "active"}, in_backup=True)
        self.expect(BACKUP_CLAIM)

    def test_due_rotation_must_wait_for_a_new_backup(self):
        self.rotate(V2, due_version=V1)
        self.expect(BACKUP_CLAIM)

    def test_backup_of_the_new_domain_counts(self):
        self.save("new")
        self.list({V1: "active"}, in_backup=True)
        self.rotate(V2, due_version=V1)
        self.expect()


class GoingBack(History):
    """Version 2 and the secret t are made under the new domain."""

    def setUp(self):
        super().setUp()
        self.add("backup", versions=[V1], pending=[], domain="old")
        self.add("replace", domain="new")
        self.rotate(V2)
        self.wrap("t", V2)

    def go_back(self, **opened):
        self.add("go-back")
        self.add("audit", opened=opened, follows_restore=False, follows_going_back=True)
        self.add("forget", secrets=[secret for secret in opened if not opened[secret]])

    def test_secret_under_a_later_version_may_be_left_out(self):
        self.go_back(s="file", t=None)
        self.expect()

    def test_later_secret_under_an_old_version_must_open(self):
        self.wrap("u", V1, warned=True)
        self.go_back(s="file", t=None, u=None)
        self.expect(LOST)

    def test_unchanged_file_must_open_itself(self):
        self.go_back(s="copy", t=None)
        self.expect(LOST)

    def test_rewrapped_secret_may_open_from_a_copy(self):
        self.rewrap(V2)
        self.go_back(s="copy", t=None)
        self.expect()

    def test_rewrapped_secret_may_not_be_lost(self):
        self.rewrap(V2)
        self.go_back(s=None, t=None)
        self.expect(LOST)

    def test_later_backup_must_have_the_old_domain(self):
        self.go_back(s="file", t=None)
        self.add("backup", versions=[V1], pending=[], domain="old")
        self.expect()
        self.add("backup", versions=[V1], pending=[], domain="new")
        self.expect(OLD_DOMAIN)

    def test_only_backups_of_the_old_domain_count_again(self):
        self.add("backup", versions=[V1, V2], pending=[], domain="new")
        self.go_back(s="file", t=None)
        self.list({V1: "active"}, in_backup=True)
        self.expect()
        self.list({V1: "old", V2: "active"}, in_backup=True)
        self.expect(BACKUP_CLAIM)

    def test_number_may_be_given_again_after_going_back(self):
        self.go_back(s="file", t=None)
        self.rotate(OTHER_V2)
        self.expect()


class Spares(History):
    def setUp(self):
        super().setUp()
        self.add("backup", versions=[V1], pending=[], domain="present")

    def try_spares(self, good, opens, backup_domain="present"):
        self.add("spares", good=good, opens=opens, backup_domain=backup_domain)

    def test_good_spare_must_open_the_latest_backup(self):
        self.try_spares(["safe"], {"safe": True})
        self.expect()
        self.try_spares(["safe"], {"safe": False})
        self.expect(FALSE_SPARE)

    def test_spare_that_checkup_objects_to_may_fail(self):
        self.try_spares([], {"safe": False})
        self.expect()

    def test_each_good_spare_must_be_tried(self):
        self.try_spares(["safe", "other"], {"safe": True})
        self.expect(FALSE_SPARE)

    def test_backup_of_an_abandoned_domain_proves_nothing(self):
        self.try_spares(["safe"], {"safe": True}, backup_domain="abandoned")
        self.expect(FALSE_SPARE)

    def test_spares_must_be_tried_after_a_removal_of_domain_keys(self):
        self.expect(ends_with_spares=False)
        self.add("retire")
        self.expect(FALSE_SPARE, ends_with_spares=False)

    def test_extraction_must_place_every_version(self):
        self.add("extract", node="safe", versions=[V1], placed=[V1])
        self.expect()
        self.add("extract", node="safe", versions=[V1, V2], placed=[V1])
        self.expect(LOST)


if __name__ == "__main__":
    unittest.main()
