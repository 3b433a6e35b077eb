/* The choice of a member, and whether its reply is current, against three nodes. Time passes only
 * while all threads wait. */
#include "tools/admin/member_status.h"
#include "tests/check.h"
#include "tests/support/fake_node.h"
#include "tests/support/stepped_clock.h"
#include "common/cryptoki/cryptoki.h"
#include "common/wire/levels.h"
#include "common/wire/transport/census.h"
#include <unistd.h>

#define NODES 3
#define OLD 10 /* log indexes */
#define NEW 20

static struct node {
	char name[2], path[64];
	struct fake_node *fake;
	struct fake_health health;
	bool flags_stale;  /* it sets may_be_stale although it greets as in contact */
	bool loses_lease;  /* during its next read, which takes a second */
	bool does_nothing; /* for a mutation, and replies that it is done */
	bool refuses;      /* mutations, as if it had no such slot */
	unsigned reads, mutations;
	uint64_t index_min; /* of the last read */
} nodes[NODES], *const a = &nodes[0], *const b = &nodes[1], *const c = &nodes[2];

static char folder[32], conf[64];
static struct admin admin;
static struct complaint complaint;

static void set_health(struct node *node, struct fake_health health)
{
	node->health = health;
	fake_node_set_health(node->fake, health);
}

static void cut_off(struct node *node, uint64_t index)
{
	set_health(node, (struct fake_health){
				 .index = index, .lacks_lease = true, .is_disconnected = true });
}

static void answer_read(struct node *node, struct fake_call *call, const Craton__Request *request,
                        Craton__Reply *reply)
{
	node->reads++;
	node->index_min = request->index_min;
	if (request->index_min > node->health.index) {
		reply->fault = CRATON__FAULT__FAULT_BEHIND;
		return;
	}
	if (node->loses_lease) {
		stepped_clock_advance(1000);
		cut_off(node, node->health.index);
	}
	reply->may_be_stale = node->flags_stale;
	reply->body_case = CRATON__REPLY__BODY_SLOT_LIST;
	craton__slot_list_reply__init(
		reply->slot_list = fake_alloc(call, sizeof *reply->slot_list));
}

static void answer_request(void *context, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	struct node *node = context;
	reply->index = node->health.index;
	if (request->body_case == CRATON__REQUEST__BODY_SLOT_LIST) {
		answer_read(node, call, request, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_STATUS) {
		reply->body_case = CRATON__REPLY__BODY_STATUS;
		craton__status__init(reply->status = fake_alloc(call, sizeof *reply->status));
		reply->status->in_contact = !node->health.lacks_lease;
	} else {
		node->mutations++;
		reply->rv = node->refuses ? CKR_SLOT_ID_INVALID : CKR_OK;
		reply->index += !node->refuses && !node->does_nothing;
	}
}

static void set_up(void)
{
	snprintf(folder, sizeof folder, "/tmp/craton-test-XXXXXX");
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(conf, sizeof conf, "%s/craton.conf", folder);
	FILE *file = fopen(conf, "we");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	for (struct node *node = nodes; node < nodes + NODES; node++)
		fprintf(file, "[member %c]\naddress = unix:%s/%c\n", (int)('a' + (node - nodes)),
		        folder, (int)('a' + (node - nodes)));
	fclose(file);
	stepped_clock_expire_waits(true);
}

static void stop_node(struct node *node)
{
	if (node->fake)
		fake_node_stop(node->fake);
	node->fake = NULL;
	if (*node->path)
		unlink(node->path);
}

static void stop_cluster(void)
{
	admin_close(&admin);
	for (struct node *node = nodes; node < nodes + NODES; node++)
		stop_node(node);
}

static void tear_down(void)
{
	stop_cluster();
	unlink(conf);
	rmdir(folder);
}

/* All are in contact, at the index NEW. */
static void start_cluster(bool needs_current)
{
	stop_cluster();
	for (struct node *node = nodes; node < nodes + NODES; node++) {
		*node = (struct node){ .name = { (char)('a' + (node - nodes)) } };
		snprintf(node->path, sizeof node->path, "%s/%s", folder, node->name);
		node->fake = fake_node_start(node->name, node->path, answer_request, node);
		set_health(node, (struct fake_health){ .index = NEW });
	}
	CU_ASSERT_EQUAL_FATAL(admin_open(conf, IDENTITY_ADMIN, &admin, &complaint), ERR_OK);
	admin.needs_current = needs_current;
}

/* The member whose reply is returned, with "?" if that is stale; or the error's name. */
static const char *read_slots(void)
{
	static char result[8];
	Craton__Reply *reply = NULL;
	enum err err = admin_read(&admin, REQUEST_FOR(slot_list, NULL), &reply, &complaint);
	CHECK_EQUAL(reply != NULL, err == ERR_OK);
	reply_free(reply);
	snprintf(result, sizeof result, "%s%s", nodes[admin.member].name,
	         admin.is_stale ? "?" : "");
	return err == ERR_OK ? result : err_name(err);
}

static enum err log_out(void)
{
	return admin_mutate(&admin, REQUEST_FOR(slot_logout, NULL), NULL, &complaint);
}

/* ---- reads */

static void first_member_in_contact_replies_and_keeps_later_calls(void)
{
	start_cluster(false);
	CU_ASSERT_STRING_EQUAL(read_slots(), "a");
	CHECK_EQUAL(a->index_min, 0);
	CU_ASSERT_STRING_EQUAL(read_slots(), "a");
	CHECK_EQUAL(fake_node_connections(b->fake), 1);
}

static void member_out_of_contact_gets_no_read(void)
{
	static const struct fake_health healths[] = {
		{ .index = NEW, .lacks_lease = true, .is_disconnected = true },
		{ .index = NEW, .lacks_lease = true },
		{ .index = NEW, .is_disconnected = true },
	};
	for (size_t i = 0; i < sizeof healths / sizeof *healths; i++) {
		start_cluster(false);
		set_health(a, healths[i]);
		CU_ASSERT_STRING_EQUAL(read_slots(), "b");
		CHECK_EQUAL(a->reads, 0);
	}
}

static void member_in_contact_must_reach_the_index_of_the_others(void)
{
	start_cluster(true);
	set_health(a, (struct fake_health){ .index = OLD });
	CU_ASSERT_STRING_EQUAL(read_slots(), "b");
	CHECK_EQUAL(a->index_min, NEW);
}

static void status_of_a_member_that_is_behind_is_not_taken(void)
{
	start_cluster(true);
	set_health(a, (struct fake_health){ .index = OLD });
	CHECK_EQUAL(admin_read(&admin, REQUEST_FOR(status, NULL), NULL, &complaint), ERR_OK);
	CHECK_EQUAL(admin.member, 1);
}

static void member_that_loses_contact_after_hello_is_left(void)
{
	start_cluster(false);
	a->flags_stale = true;
	CU_ASSERT_STRING_EQUAL(read_slots(), "b");
	start_cluster(false);
	a->loses_lease = true;
	CU_ASSERT_STRING_EQUAL(read_slots(), "b");
}

static void member_that_loses_contact_between_calls_is_left(void)
{
	start_cluster(true);
	CU_ASSERT_STRING_EQUAL(read_slots(), "a");
	cut_off(a, NEW);
	CU_ASSERT_STRING_EQUAL(read_slots(), "b");
}

static void member_of_an_earlier_era_is_never_used(void)
{
	start_cluster(false);
	fake_node_enter_era(c->fake, NEW);
	cut_off(c, NEW);
	CU_ASSERT_STRING_EQUAL(read_slots(), "c?");
	c->refuses = true;
	CHECK_EQUAL(log_out(), ERR_REFUSED);
	CHECK_EQUAL(a->mutations + b->mutations, 0);
}

static void read_without_majority_takes_the_longest_log_and_is_stale(void)
{
	start_cluster(false);
	cut_off(a, OLD);
	cut_off(b, NEW);
	stop_node(c);
	CU_ASSERT_STRING_EQUAL(read_slots(), "b?");
	CHECK_EQUAL(a->reads, 0);
}

static void read_that_needs_a_current_reply_fails_without_one(void)
{
	start_cluster(true);
	cut_off(a, NEW);
	b->flags_stale = true;
	stop_node(c);
	CU_ASSERT_STRING_EQUAL(read_slots(), err_name(ERR_BUSY));
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "is out of contact with the majority"));
}

/* The clock is the test's own, so the time that passes is exact. */
static void silent_first_member_costs_no_connect_timeout(void)
{
	struct address address = { .is_unix = true };
	int listening = -1;
	start_cluster(true);
	stop_node(a);
	snprintf(address.host, sizeof address.host, "%s", a->path);
	CU_ASSERT_EQUAL_FATAL(address_listen(&address, 0600, &listening, &complaint), ERR_OK);
	deadline_ms timeout = deadline_in(admin.config.connect_ms);
	CU_ASSERT_STRING_EQUAL(read_slots(), "b");
	CHECK_EQUAL(log_out(), ERR_OK);
	CU_ASSERT_FALSE(deadline_passed(timeout));
	close(listening);
}

static void hasty_command_waits_for_a_silent_member_once(void)
{
	struct address address = { .is_unix = true };
	int listening = -1;
	start_cluster(false);
	stop_node(a);
	stop_node(c);
	cut_off(b, OLD);
	snprintf(address.host, sizeof address.host, "%s", a->path);
	CU_ASSERT_EQUAL_FATAL(address_listen(&address, 0600, &listening, &complaint), ERR_OK);
	admin.is_hasty = true;
	deadline_ms second_wait_end = deadline_in(2 * CENSUS_GRACE_MS);
	for (int i = 0; i < 3; i++)
		CU_ASSERT_STRING_EQUAL(read_slots(), "b?");
	CU_ASSERT_FALSE(deadline_passed(second_wait_end));
	CHECK_EQUAL(b->index_min, OLD);
	close(listening);
}

static void listing_leaves_a_member_whose_pages_turn_stale(void)
{
	struct admin_connection connection = { .channel = NULL };
	start_cluster(false);
	for (int page = 0; page < 4; page++) {
		Craton__Reply *reply = NULL;
		a->flags_stale = page >= 2;
		CU_ASSERT_EQUAL_FATAL(admin_read_page(&admin, &connection, page > 0,
		                                      REQUEST_FOR(slot_list, NULL), &reply,
		                                      &complaint),
		                      ERR_OK);
		CU_ASSERT_FALSE(reply->may_be_stale);
		reply_free(reply);
	}
	CHECK_EQUAL(b->reads, 2);
	CU_ASSERT_FALSE(admin.is_stale);
	admin_disconnect(&connection);
}

/* ---- mutations */

static void read_after_a_mutation_sees_it(void)
{
	start_cluster(true);
	CHECK_EQUAL(log_out(), ERR_OK);
	set_health(c, (struct fake_health){ .index = NEW + 1 });
	stop_node(a);
	CU_ASSERT_STRING_EQUAL(read_slots(), "c");
}

static void refusal_of_a_member_that_is_behind_is_not_final(void)
{
	start_cluster(true);
	set_health(a, (struct fake_health){ .index = OLD });
	a->refuses = true;
	CHECK_EQUAL(log_out(), ERR_OK);
	CHECK_EQUAL(b->mutations, 1);
}

static void refusal_without_majority_says_so(void)
{
	start_cluster(true);
	cut_off(a, NEW);
	a->refuses = true;
	stop_node(b);
	stop_node(c);
	CHECK_EQUAL(log_out(), ERR_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(complaint.text, "(this member is out of contact with the majority"));
}

static void nothing_to_do_on_a_cut_off_member_is_no_success(void)
{
	start_cluster(true);
	cut_off(a, NEW);
	a->does_nothing = true;
	stop_node(b);
	stop_node(c);
	CHECK_EQUAL(log_out(), ERR_BUSY);
	a->does_nothing = false;
	CHECK_EQUAL(log_out(), ERR_OK);
}

static void reply_to_another_request_is_malformed(void)
{
	start_cluster(false);
	CHECK_EQUAL(admin_read(&admin, REQUEST_FOR(member_list, NULL), NULL, &complaint),
	            ERR_MALFORMED);
	CHECK_EQUAL(admin_read(&admin, REQUEST_FOR(tls_show, NULL), NULL, &complaint),
	            ERR_MALFORMED);
}

/* ---- false claims */

static void index_of_one_member_does_not_block_the_majority(void)
{
	static const uint64_t indexes[] = { NEW + 1, NEW + CLAIM_LEAD_MAX, UINT64_MAX };
	for (size_t i = 0; i < sizeof indexes / sizeof *indexes; i++) {
		start_cluster(true);
		fake_node_set_health(c->fake, (struct fake_health){ .index = indexes[i] });
		CU_ASSERT_STRING_EQUAL(read_slots(), "a");
		CHECK_EQUAL(admin.index, NEW);
	}
}

static void false_index_in_a_reply_is_taken_back(void)
{
	start_cluster(true);
	a->health.index = NEW + 100;
	CU_ASSERT_STRING_EQUAL(read_slots(), "a");
	stop_node(a);
	CU_ASSERT_STRING_EQUAL(read_slots(), "b");
}

static void index_from_the_files_of_the_command_is_never_taken_back(void)
{
	start_cluster(true);
	admin.index = admin.index_min = NEW + 100;
	CU_ASSERT_STRING_EQUAL(read_slots(), err_name(ERR_BUSY));
}

static void minority_cannot_refute_an_index(void)
{
	start_cluster(true);
	set_health(a, (struct fake_health){ .index = OLD });
	cut_off(b, OLD);
	CU_ASSERT_STRING_EQUAL(read_slots(), "c");
}

static void era_above_the_own_index_is_false(void)
{
	start_cluster(true);
	fake_node_enter_era(a->fake, NEW + 1);
	CU_ASSERT_STRING_EQUAL(read_slots(), "b");
}

static void avoided_member_is_used_only_if_no_other_answers(void)
{
	start_cluster(true);
	fake_node_enter_era(a->fake, NEW);
	CU_ASSERT_STRING_EQUAL(read_slots(), "a");

	admin_avoid_member(&admin, "a");
	CHECK_EQUAL(log_out(), ERR_OK);
	CHECK_EQUAL(a->mutations, 0);

	stop_node(b);
	stop_node(c);
	CHECK_EQUAL(log_out(), ERR_OK);
	CHECK_EQUAL(a->mutations, 1);
}

static void refusal_goes_to_one_more_member(void)
{
	start_cluster(true);
	a->refuses = b->refuses = true;
	CHECK_EQUAL(log_out(), ERR_REFUSED);
	CHECK_EQUAL(complaint.text[0], 'a');

	b->refuses = false;
	CHECK_EQUAL(log_out(), ERR_OK);
	CHECK_EQUAL(c->mutations, 0);
}

static void member_older_than_the_previous_release_gets_no_request(void)
{
	start_cluster(true);
	set_health(a, (struct fake_health){ .index = NEW, .is_first_release = true });
	set_health(b, (struct fake_health){ .index = NEW, .level_known = LEVEL_FLOOR - 1 });
	set_health(c, (struct fake_health){ .index = NEW, .level_known = LEVEL_FLOOR });
	CU_ASSERT_STRING_EQUAL(read_slots(), "c");

	struct member_status statuses[NODES];
	member_status_fetch(&admin, statuses);
	for (size_t i = 0; i < NODES; i++)
		CHECK_EQUAL(statuses[i].is_too_old, &nodes[i] != c);
	member_status_release(statuses, NODES);
	CHECK_EQUAL(fake_node_requests(a->fake) + fake_node_requests(b->fake), 0);
}

static void previous_release_overrules_a_refusal_but_not_that_of_the_upgrade(void)
{
	start_cluster(true);
	set_health(b, (struct fake_health){ .index = NEW, .level_known = LEVEL_FLOOR - 1 });
	set_health(c, (struct fake_health){ .index = NEW, .level_known = LEVEL_FLOOR });
	a->refuses = true;
	CHECK_EQUAL(admin_mutate(&admin, REQUEST_FOR(cluster_upgrade, NULL), NULL, &complaint),
	            ERR_REFUSED);
	CHECK_EQUAL(c->mutations, 0);

	CHECK_EQUAL(log_out(), ERR_OK);
	CHECK_EQUAL(b->mutations, 0);
	CHECK_EQUAL(c->mutations, 1);
}

static void refused_pin_goes_to_no_second_member(void)
{
	start_cluster(true);
	a->refuses = true;
	CHECK_EQUAL(admin_mutate(&admin, REQUEST_FOR(slot_pin, NULL), NULL, &complaint),
	            ERR_REFUSED);
	CHECK_EQUAL(admin_mutate(&admin, REQUEST_FOR(member_replace, NULL), NULL, &complaint),
	            ERR_REFUSED);
	CHECK_EQUAL(b->mutations, 0);
}

static void false_number_of_voters_keeps_no_false_index(void)
{
	start_cluster(true);
	set_health(c, (struct fake_health){ .index = NEW + 100, .further_voters = 96 });
	admin.index = NEW + 100;
	CU_ASSERT_STRING_EQUAL(read_slots(), "a");
}

static void restored_member_needs_no_confirmation_by_its_voters(void)
{
	start_cluster(true);
	fake_node_enter_era(c->fake, NEW);
	CU_ASSERT_STRING_EQUAL(read_slots(), "c");
}

static void member_left_behind_does_not_replace_the_avoided_one(void)
{
	start_cluster(true);
	fake_node_enter_era(a->fake, NEW);
	cut_off(b, OLD);
	stop_node(c);

	admin_avoid_member(&admin, "a");
	CHECK_EQUAL(log_out(), ERR_OK);
	CHECK_EQUAL(b->mutations, 0);
}

static void reply_that_is_impossibly_far_ahead_is_dropped(void)
{
	start_cluster(true);
	a->health.index = NEW + CLAIM_LEAD_MAX;
	CU_ASSERT_STRING_EQUAL(read_slots(), "a");

	start_cluster(true);
	a->health.index = NEW + CLAIM_LEAD_MAX + 1;
	CU_ASSERT_STRING_EQUAL(read_slots(), "b");
	CU_ASSERT_STRING_EQUAL(admin.overruled.name, "a");
	CHECK_EQUAL(admin.index, NEW);
}

static void one_member_in_contact_refutes_an_impossible_index(void)
{
	struct member_claim list[] = { { .index = NEW + CLAIM_LEAD_MAX },
		                       { .index = NEW, .is_in_contact = true } };
	struct claims claims = { list, 2 };
	CHECK_EQUAL(claims_find_index(&claims), NEW + CLAIM_LEAD_MAX);

	list[0].index++;
	CHECK_EQUAL(claims_find_index(&claims), NEW);
}

static void majority_refutes_another_leader_or_term(void)
{
	Craton__Status agreed = CRATON__STATUS__INIT;
	agreed.in_contact = true;
	agreed.leader = (char[]){ "b" };

	Craton__Status own = agreed;
	struct member_claim rival = { .is_in_contact = true, .voters = NODES, .status = &agreed };
	struct member_claim list[] = { { .status = &own }, rival, rival };
	struct claims claims = { list, NODES };
	CU_ASSERT_PTR_NULL(claims_find_false(&claims, 0));

	own.term++;
	CU_ASSERT_STRING_EQUAL(claims_find_false(&claims, 0), "a leader or term");
	own = agreed;
	own.leader = (char[]){ "a" };
	CU_ASSERT_STRING_EQUAL(claims_find_false(&claims, 0), "a leader or term");
}

TESTS_WITH("client current", set_up, tear_down,
           SAY(first_member_in_contact_replies_and_keeps_later_calls),
           SAY(member_out_of_contact_gets_no_read),
           SAY(member_in_contact_must_reach_the_index_of_the_others),
           SAY(status_of_a_member_that_is_behind_is_not_taken),
           SAY(member_that_loses_contact_after_hello_is_left),
           SAY(member_that_loses_contact_between_calls_is_left),
           SAY(member_of_an_earlier_era_is_never_used),
           SAY(read_without_majority_takes_the_longest_log_and_is_stale),
           SAY(read_that_needs_a_current_reply_fails_without_one),
           SAY(silent_first_member_costs_no_connect_timeout),
           SAY(hasty_command_waits_for_a_silent_member_once),
           SAY(listing_leaves_a_member_whose_pages_turn_stale), SAY(read_after_a_mutation_sees_it),
           SAY(refusal_of_a_member_that_is_behind_is_not_final),
           SAY(refusal_without_majority_says_so),
           SAY(nothing_to_do_on_a_cut_off_member_is_no_success),
           SAY(reply_to_another_request_is_malformed),
           SAY(index_of_one_member_does_not_block_the_majority),
           SAY(false_index_in_a_reply_is_taken_back),
           SAY(index_from_the_files_of_the_command_is_never_taken_back),
           SAY(minority_cannot_refute_an_index), SAY(era_above_the_own_index_is_false),
           SAY(avoided_member_is_used_only_if_no_other_answers),
           SAY(refusal_goes_to_one_more_member),
           SAY(member_older_than_the_previous_release_gets_no_request),
           SAY(previous_release_overrules_a_refusal_but_not_that_of_the_upgrade),
           SAY(refused_pin_goes_to_no_second_member),
           SAY(false_number_of_voters_keeps_no_false_index),
           SAY(restored_member_needs_no_confirmation_by_its_voters),
           SAY(member_left_behind_does_not_replace_the_avoided_one),
           SAY(reply_that_is_impossibly_far_ahead_is_dropped),
           SAY(one_member_in_contact_refutes_an_impossible_index),
           SAY(majority_refutes_another_leader_or_term))
