/* Requests of administrators that change the cluster's members, and the configuration that follows.
 * A real node; consensus in memory. */
#include "node/daemon/lifecycle.h"
#include "node/reconcile/member.h"
#include "node/witness.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/asks.h"
#include <string.h>

#define TEXT(literal) (char *)(uintptr_t)(literal)

static char complaint[512];

/* The id of the member; 0 where it is refused, and `complaint` says why. */
static uint64_t ask(Craton__Request *request)
{
	Craton__Reply *reply = talk_ask(&talk, request);
	bool is_done = reply->fault == CRATON__FAULT__FAULT_NONE && reply->rv == CKR_OK &&
	               reply->body_case == CRATON__REPLY__BODY_MEMBER;
	uint64_t id = is_done ? reply->member->member->id : 0;
	snprintf(complaint, sizeof complaint, "%s", reply->complaint);
	reply_free(reply);
	return id;
}

static uint64_t add(const char *name, const char *address, bool learner)
{
	Craton__MemberAdd body = { PROTOBUF_C_MESSAGE_INIT(&craton__member_add__descriptor),
		                   TEXT(name), TEXT(address), learner };
	REQUEST(MEMBER_ADD, member_add, body);
	return ask(&request);
}

static uint64_t promote(const char *name)
{
	Craton__MemberPromote body = { PROTOBUF_C_MESSAGE_INIT(&craton__member_promote__descriptor),
		                       TEXT(name) };
	REQUEST(MEMBER_PROMOTE, member_promote, body);
	return ask(&request);
}

static uint64_t move(const char *name, const char *address)
{
	Craton__MemberMove body = { PROTOBUF_C_MESSAGE_INIT(&craton__member_move__descriptor),
		                    TEXT(name), TEXT(address) };
	REQUEST(MEMBER_MOVE, member_move, body);
	return ask(&request);
}

static uint64_t remove_member(const char *name)
{
	Craton__MemberRemove body = { PROTOBUF_C_MESSAGE_INIT(&craton__member_remove__descriptor),
		                      TEXT(name) };
	REQUEST(MEMBER_REMOVE, member_remove, body);
	return ask(&request);
}

static Craton__Reply *list(void)
{
	Craton__MemberListRequest body = CRATON__MEMBER_LIST_REQUEST__INIT;
	REQUEST(MEMBER_LIST, member_list, body);
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_MEMBER_LIST);
	return reply;
}

/* "NAME ADDRESS role", of the member with this id. */
static const char *look(uint64_t id)
{
	static char text[256];
	Craton__Reply *reply = list();
	strcpy(text, "none");
	for (size_t i = 0; i < reply->member_list->n_members; i++) {
		const Craton__Member *member = reply->member_list->members[i];
		const char *place = member->is_voter        ? "voter"
		                    : member->is_configured ? "learner"
		                                            : "out";
		if (member->id == id)
			snprintf(text, sizeof text, "%s %s %s", member->name, member->address,
			         place);
	}
	reply_free(reply);
	return text;
}

/* Lets the configuration follow the records. */
static void check_settled(uint64_t id, const char *text)
{
	AWAIT("the last change of the configuration",
	      routines_run_turn(house.node->reconciler) > 0);
	CU_ASSERT_STRING_EQUAL(look(id), text);
}

static uint64_t join(const char *name, const char *address, bool learner)
{
	uint64_t id = add(name, address, learner);
	CU_ASSERT_NOT_EQUAL_FATAL(id, 0);
	CU_ASSERT_EQUAL(member_admitted(house.node, id, false, NULL, deadline_in(PATIENCE_MS)),
	                ERR_OK);
	return id;
}

/* A new cluster of a, b and c, or of the first of them, with the ids 1, 2 and 3. */
static void begin_with_voters(unsigned count)
{
	house_renew(&house);
	begin();
	if (count > 1)
		check_settled(join("b", "hsm-b:7410", false), "b hsm-b:7410 voter");
	if (count > 2)
		check_settled(join("c", "hsm-c:7410", false), "c hsm-c:7410 voter");
}

static void founder_has_a_record(void)
{
	begin_with_voters(1);
	CU_ASSERT_PTR_NOT_NULL(strstr(look(1), "voter"));
	Craton__Reply *reply = list();
	CU_ASSERT_EQUAL(reply->member_list->n_members, 1);
	CU_ASSERT_EQUAL(reply->members, reply->member_list->version);
	CU_ASSERT(reply->members > 0);
	reply_free(reply);
}

static void added_member_votes_after_its_token_was_admitted(void)
{
	begin_with_voters(1);
	CU_ASSERT_EQUAL(add("b", "hsm-b:7410", false), 2);
	CU_ASSERT_EQUAL(add("b", "hsm-b:7410", false), 2);
	CU_ASSERT_STRING_EQUAL(look(2), "b hsm-b:7410 out");
	CU_ASSERT_EQUAL(member_admitted(house.node, 2, false, NULL, deadline_in(PATIENCE_MS)),
	                ERR_OK);
	check_settled(2, "b hsm-b:7410 voter");
	CU_ASSERT_EQUAL(member_admitted(house.node, 2, false, NULL, deadline_in(PATIENCE_MS)),
	                ERR_OK);
	CU_ASSERT_EQUAL(member_admitted(house.node, 99, false, NULL, deadline_in(PATIENCE_MS)),
	                ERR_NOT_FOUND);
}

static void learner_votes_when_it_is_promoted(void)
{
	begin_with_voters(2);
	uint64_t id = join("c", "hsm-c:7410", true);
	check_settled(id, "c hsm-c:7410 learner");
	CU_ASSERT_EQUAL(promote("c"), id);
	check_settled(id, "c hsm-c:7410 voter");
	CU_ASSERT_EQUAL(promote("c"), id);
}

static void mistyped_invitation_can_be_corrected(void)
{
	begin_with_voters(3);
	CHECK_EQUAL(add("d", "hsm-x:7410", false), 4);
	CHECK_EQUAL(add("d", "hsm-d:7410", false), 4);
	CU_ASSERT_STRING_EQUAL(look(4), "d hsm-d:7410 out");
	CHECK_EQUAL(add("d", "hsm-b:7410", false), 0);
	CHECK_EQUAL(add("e", "hsm-d:7410", false), 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint, "craton member remove d"));
}

static void moved_member_has_its_new_address(void)
{
	begin_with_voters(3);
	CU_ASSERT_EQUAL(move("c", "[::1]:7411"), 3);
	CU_ASSERT_STRING_EQUAL(look(3), "c [::1]:7411 voter");
	CU_ASSERT_EQUAL(move("c", "hsm-b:7410"), 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint, "address of member b"));
	CU_ASSERT_EQUAL(move("z", "hsm-z:7410"), 0);
}

static void removed_member_leaves_and_its_id_stays_taken(void)
{
	begin_with_voters(3);
	CU_ASSERT_EQUAL(remove_member("c"), 3);
	CU_ASSERT_EQUAL(remove_member("c"), 3);
	CU_ASSERT_EQUAL(remove_member("z"), 0);
	check_settled(3, "c hsm-c:7410 out");
	CU_ASSERT_TRUE(directory_has_removed(house.node->directory, 3));
	CU_ASSERT_FALSE(directory_has_removed(house.node->directory, 2));
	CU_ASSERT_EQUAL(join("c", "hsm-c:7410", false), 4);
	check_settled(4, "c hsm-c:7410 voter");
}

static void removal_that_costs_the_majority_is_refused(void)
{
	begin_with_voters(3);
	CU_ASSERT_EQUAL(remove_member("c"), 3);
	check_settled(3, "c hsm-c:7410 out");
	stepped_clock_expire_waits(true);
	CU_ASSERT_EQUAL(remove_member("b"), 0);
	stepped_clock_expire_waits(false);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint, "without b"));
	CU_ASSERT_STRING_EQUAL(look(2), "b hsm-b:7410 voter");
}

/* The request of a client that asks again may come after others have gone on. */
static void late_retry_of_a_removal_spares_the_successor(void)
{
	begin_with_voters(2);
	uint64_t first = join("d", "hsm-d:7410", false);
	check_settled(first, "d hsm-d:7410 voter");
	talk.request = id_random();
	talk.keep_request = true;
	CU_ASSERT_EQUAL(remove_member("d"), first);
	talk.keep_request = false;
	struct id removal = talk.request;
	check_settled(first, "d hsm-d:7410 out"); /* until then its name is taken */
	uint64_t second = join("d", "hsm-d:7410", false);
	CU_ASSERT_NOT_EQUAL(second, first);
	talk.request = removal;
	talk.keep_request = true;
	CU_ASSERT_NOT_EQUAL(remove_member("d"), 0);
	talk.keep_request = false;
	check_settled(second, "d hsm-d:7410 voter");
}

static void names_and_addresses_are_checked(void)
{
	static const char *const names[] = { "", "a b", "x/y", "n\n" };
	static const char *const addresses[] = {
		"", "hsm-e", "hsm-e:", "hsm-e:0", "unix:/run/e", "hsm-e:99999", ":7410"
	};
	begin_with_voters(2);
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		CU_ASSERT_EQUAL(add(names[i], "hsm-e:7410", false), 0);
	for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++)
		CU_ASSERT_EQUAL(add("e", addresses[i], false), 0);
	CU_ASSERT_EQUAL(add("b", "hsm-e:7410", false), 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint, "craton member move b"));
}

static void clients_learn_where_applications_are_served_and_which_members_were_removed(void)
{
	size_t removed = 0;
	begin_with_voters(3);
	CU_ASSERT_EQUAL(remove_member("c"), 3);
	talk.client.may_administer = false;
	Craton__Reply *reply = list();
	for (size_t i = 0; i < reply->member_list->n_members; i++) {
		const Craton__Member *member = reply->member_list->members[i];
		removed += member_is_removed(member);
		CU_ASSERT(member_is_removed(member) || member->client_address[0]);
		CU_ASSERT_STRING_EQUAL(member->address, "");
	}
	CU_ASSERT_NOT_EQUAL(removed, 0);
	reply_free(reply);
	CU_ASSERT_EQUAL(add("e", "hsm-e:7410", false), 0);
	talk.client.may_administer = true;
}

/* As a node announces it. */
static void set_client_address(uint64_t id, const char *address)
{
	struct members members;
	CU_ASSERT_EQUAL_FATAL(members_read(house.node->directory, &members), ERR_OK);
	const Craton__MemberRecord *record = members_find_id(&members, id);
	Craton__Member member = *record->member;
	member.client_address = TEXT(address);
	CU_ASSERT_EQUAL(
		member_write(house.node, &member, record->version, deadline_in(PATIENCE_MS)),
		ERR_OK);
	members_finish(&members);
}

static void witness_has_no_address_for_any_library(void)
{
	begin_with_voters(2);
	uint64_t id = add("w", "third:7410", false);
	CU_ASSERT_EQUAL_FATAL(member_admitted(house.node, id, true, NULL, deadline_in(PATIENCE_MS)),
	                      ERR_OK);
	set_client_address(id, "third:7400");
	for (unsigned administers = 0; administers <= 1; administers++) {
		unsigned count = 0;
		talk.client.may_administer = administers;
		Craton__Reply *reply = list();
		for (size_t i = 0; i < reply->member_list->n_members; i++) {
			const Craton__Member *member = reply->member_list->members[i];
			count += member->id == id;
			CU_ASSERT(member->id != id || !member->client_address[0]);
		}
		CU_ASSERT_EQUAL(count, administers);
		reply_free(reply);
	}
}

static void member_with_a_token_does_not_restart_as_a_witness(void)
{
	begin_with_voters(2);
	house_stop(&house);

	struct node_config config = house.config;
	struct complaint why = { "" };
	struct node *node = NULL;
	config.is_witness = true;
	CHECK_EQUAL(node_open(&config, &node, &why), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "a joined with a token"));
	node_close(node);

	house_start(&house, false);
	CHECK_EQUAL(node_state(house.node), NODE_SERVING);
}

static enum err check_role(uint64_t id, bool is_witness)
{
	struct node_config config = house.config;
	struct node node = { .config = &config, .directory = house.node->directory };
	config.id = (int64_t)id;
	config.is_witness = is_witness;
	return witness_check_settings(&node, NULL);
}

static void witness_keeps_its_role_from_its_admission_on(void)
{
	begin_with_voters(2);
	uint64_t id = add("w", "third:7410", false);

	/* A new witness may restart before it has applied its invitation or its admission. */
	CHECK_EQUAL(check_role(id + 1, true), ERR_OK);
	CHECK_EQUAL(check_role(id, true), ERR_OK);

	CHECK_EQUAL(member_admitted(house.node, id, true, NULL, deadline_in(PATIENCE_MS)), ERR_OK);
	CHECK_EQUAL(check_role(id, true), ERR_OK);
	CHECK_EQUAL(check_role(id, false), ERR_CONFIG);
}

static uint64_t join_witness(const char *name, const char *address)
{
	uint64_t id = add(name, address, false);
	CHECK_EQUAL(member_admitted(house.node, id, true, NULL, deadline_in(PATIENCE_MS)), ERR_OK);
	return id;
}

static void removal_needs_another_token_that_answers(void)
{
	begin_with_voters(1);
	check_settled(join_witness("v", "second:7410"), "v second:7410 voter");
	check_settled(join_witness("w", "third:7410"), "w third:7410 voter");

	/* The new member is not connected until the configuration has followed. */
	uint64_t id = join("b", "hsm-b:7410", false);
	stepped_clock_expire_waits(true);
	CHECK_EQUAL(remove_member("a"), 0);
	stepped_clock_expire_waits(false);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint, "only witnesses would answer"));
	CU_ASSERT_FALSE_FATAL(directory_has_removed(house.node->directory, 1));

	check_settled(id, "b hsm-b:7410 voter");
	CHECK_EQUAL(remove_member("a"), 1);
}

static void node_without_majority_says_how_many_it_reaches(void)
{
	begin_with_voters(3);
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	REQUEST(STATUS, status, body);
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_STRING_EQUAL(reply->status->waits_for, "");
	reply_free(reply);
	fake_majority(false);
	reply = talk_ask(&talk, &request);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(reply->status->waits_for,
	               "waits for a majority: it is connected to 2 of 2 other nodes"));
	reply_free(reply);
	fake_majority(true);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node: members", NULL, tear_down, SAY(founder_has_a_record),
           SAY(added_member_votes_after_its_token_was_admitted),
           SAY(learner_votes_when_it_is_promoted), SAY(mistyped_invitation_can_be_corrected),
           SAY(moved_member_has_its_new_address), SAY(removed_member_leaves_and_its_id_stays_taken),
           SAY(removal_that_costs_the_majority_is_refused),
           SAY(late_retry_of_a_removal_spares_the_successor), SAY(names_and_addresses_are_checked),
           SAY(clients_learn_where_applications_are_served_and_which_members_were_removed),
           SAY(witness_has_no_address_for_any_library),
           SAY(node_without_majority_says_how_many_it_reaches),
           SAY(member_with_a_token_does_not_restart_as_a_witness),
           SAY(witness_keeps_its_role_from_its_admission_on),
           SAY(removal_needs_another_token_that_answers))
