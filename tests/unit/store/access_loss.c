/* Edits of several names, their acts, and the records of ended logins, from ACCESS_LOSS_LEVEL on.
 */
#include "store/slot/ended_logins.h"
#include "tests/check.h"
#include "tests/unit/store/approvers.h"

#define SLOT 2
#define LIST(...) ((char *[]){ __VA_ARGS__, NULL })
#define NONE LIST(NULL)
#define WORDS(text) "change the access to slot 2 \"pay\": " text "; nothing else changes"

/* The users that the proposing node names as its own. */
static char **own_users;

static size_t count_entries(char **list)
{
	size_t count = 0;
	while (list[count])
		count++;
	return count;
}

static enum outcome send_event(Craton__Event *event)
{
	event->own_users = own_users;
	event->n_own_users = count_entries(own_users);
	return cluster_send(ALICE, event);
}

static enum outcome set_list(char **entries)
{
	Craton__SlotAccessSet set = CRATON__SLOT_ACCESS_SET__INIT;
	set.slot = SLOT;
	set.allowed = entries;
	set.n_allowed = count_entries(entries);
	return send_event(EVENT_WITH(SLOT_ACCESS_SET, slot_access_set, &set));
}

static enum outcome edit_list(char **added, char **removed)
{
	Craton__SlotAccessEdit edit = CRATON__SLOT_ACCESS_EDIT__INIT;
	edit.slot = SLOT;
	edit.added = added;
	edit.n_added = count_entries(added);
	edit.removed = removed;
	edit.n_removed = count_entries(removed);
	return send_event(EVENT_WITH(SLOT_ACCESS_EDITED, slot_access_edited, &edit));
}

/* The slot gets its list while the gate is closed. */
static void begin_at_level(const char *level, char **entries)
{
	static char *usual[] = { "user:root", "user:craton", NULL };
	own_users = usual;
	cluster_renew();
	world_slot(&cluster, "pay");
	CHECK_EQUAL(set_list(entries), OUTCOME_DONE);
	world_setting(&cluster, SETTING_LEVEL, level);
}

static uint64_t read_index_min(const struct world *world, uint64_t mark)
{
	uint64_t index;
	CHECK_EQUAL(ended_logins_read(world->directory, SLOT, mark, &index), ERR_OK);
	return index;
}

static void act_names_each_gain_and_each_loss(void)
{
	begin_at_level("5", LIST("client:web=sign", "client:db", "client:a=sign", "client:same"));
	CHECK_EQUAL(
		set_list(LIST("client:wbe=sign", "client:db=use", "client:a=all", "client:same")),
		OUTCOME_WAITS);
	CU_ASSERT_STRING_EQUAL(cluster_get_words(cluster_waiting),
	                       WORDS("\"client:web\" loses access; "
	                             "\"client:a\" gains rights, from sign to all; "
	                             "\"client:db\" loses rights, from all to use; "
	                             "\"client:wbe\" gains access with the rights sign"));
}

static void approved_edit_outlasts_a_change_of_other_names(void)
{
	begin_at_level("5", LIST("client:old", "client:stolen"));
	CHECK_EQUAL(edit_list(LIST("client:a", "client:b"), LIST("client:old")), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(CAROL, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(edit_list(NONE, LIST("client:stolen")), OUTCOME_DONE);

	CHECK_EQUAL(set_list(LIST("client:a", "client:b", "client:stolen")), OUTCOME_WAITS);
	CHECK_EQUAL(edit_list(LIST("client:a", "client:b"), LIST("client:old")), OUTCOME_DONE);
	CHECK_EQUAL(edit_list(LIST("client:stolen"), NONE), OUTCOME_WAITS);
}

static void removing_the_limit_of_a_nodes_own_user_needs_votes(void)
{
	static char *unknown[] = { NULL };
	begin_at_level("5", LIST("user:root=sign", "user:craton=use", "user:a=use", "user:b=use"));
	CHECK_EQUAL(edit_list(NONE, LIST("user:a")), OUTCOME_DONE);
	CHECK_EQUAL(edit_list(NONE, LIST("user:root")), OUTCOME_WAITS);
	CU_ASSERT_STRING_EQUAL(cluster_get_words(cluster_waiting),
	                       WORDS("\"user:root\" gains rights, from sign to all"));
	CHECK_EQUAL(set_list(LIST("user:root", "user:b")), OUTCOME_WAITS);
	CHECK_EQUAL(set_list(LIST(ACCESS_LIST_NONE)), OUTCOME_WAITS);

	own_users = unknown;
	CHECK_EQUAL(edit_list(NONE, LIST("user:craton")), OUTCOME_WAITS);
}

static void invalid_edit_changes_nothing(void)
{
	begin_at_level("5", NONE);
	CHECK_EQUAL(edit_list(NONE, NONE), OUTCOME_MALFORMED);
	CHECK_EQUAL(edit_list(LIST("client:a=use", "client:a"), NONE), OUTCOME_MALFORMED);
	CHECK_EQUAL(edit_list(LIST("client:a"), LIST("client:a")), OUTCOME_MALFORMED);
	CHECK_EQUAL(edit_list(NONE, LIST("a")), OUTCOME_MALFORMED);
	CHECK_EQUAL(edit_list(NONE, LIST("client:a")), OUTCOME_CONFLICT);
}

static void closed_gate_ends_all_logins_and_writes_no_record(void)
{
	begin_at_level("4", LIST("client:a", "client:b"));
	uint64_t logins = world_slot_record(&cluster, SLOT).user_logins;
	CHECK_EQUAL(edit_list(LIST("client:c"), NONE), OUTCOME_MALFORMED);
	CHECK_EQUAL(set_list(LIST("client:a")), OUTCOME_DONE);

	CHECK_EQUAL(world_slot_record(&cluster, SLOT).user_logins, logins + 1);
	CHECK_EQUAL(read_index_min(&cluster, login_compute_mark("client:b")), 0);
}

static void unnamed_users_logins_end_only_with_a_users_access(void)
{
	begin_at_level("5", LIST("client:a", "user:b", "user:root"));
	CHECK_EQUAL(edit_list(NONE, LIST("client:a", "user:root")), OUTCOME_DONE);
	CHECK_EQUAL(read_index_min(&cluster, LOGIN_MARK_ANY_USER), 0);
	CHECK_EQUAL(edit_list(NONE, LIST("user:b")), OUTCOME_DONE);
	CHECK_EQUAL(read_index_min(&cluster, LOGIN_MARK_ANY_USER), cluster.index);
}

static void snapshot_brings_ended_logins_to_an_outdated_member(void)
{
	begin_at_level("5", LIST("client:web", "client:idle"));
	uint64_t login_index = cluster.index;
	CHECK_EQUAL(edit_list(NONE, LIST("client:idle")), OUTCOME_DONE);

	struct world outdated;
	char path[128];
	world_begin(&outdated);
	world_path(&cluster, "copy", path);
	CHECK_EQUAL(directory_machine.snapshot(cluster.directory, path, &outdated.index), ERR_OK);
	CHECK_EQUAL(directory_machine.restore(outdated.directory, path, outdated.index), ERR_OK);

	CHECK_EQUAL(read_index_min(&outdated, login_compute_mark("client:idle")), cluster.index);
	CHECK_EQUAL(read_index_min(&outdated, login_compute_mark("client:web")), 0);

	/* The member's open connections must check their tickets again. */
	CU_ASSERT_TRUE(ended_logins_may_follow(outdated.directory, login_index));
	world_end(&outdated);
}

static void record_is_removed_with_its_slot(void)
{
	begin_at_level("5", LIST("client:a"));
	CHECK_EQUAL(edit_list(NONE, LIST("client:a")), OUTCOME_DONE);
	CHECK_EQUAL(directory_find_setting(cluster.directory, SETTING_SLOT_LOGINS "2"), ERR_OK);

	CHECK_EQUAL(cluster_remove_slot(ALICE, SLOT), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(CAROL, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_remove_slot(ALICE, SLOT), OUTCOME_DONE);
	CHECK_EQUAL(directory_find_setting(cluster.directory, SETTING_SLOT_LOGINS "2"),
	            ERR_NOT_FOUND);
}

TESTS_WITH("store: access_loss", NULL, cluster_end, SAY(act_names_each_gain_and_each_loss),
           SAY(approved_edit_outlasts_a_change_of_other_names),
           SAY(removing_the_limit_of_a_nodes_own_user_needs_votes),
           SAY(invalid_edit_changes_nothing), SAY(closed_gate_ends_all_logins_and_writes_no_record),
           SAY(unnamed_users_logins_end_only_with_a_users_access),
           SAY(snapshot_brings_ended_logins_to_an_outdated_member),
           SAY(record_is_removed_with_its_slot))
