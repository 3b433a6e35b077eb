/* Commands whose settings list three members, of which the first belongs to a foreign cluster and
 * has the longest log. Time passes only while all threads wait. */
#include "common/base/path.h"
#include "tests/check.h"
#include "tests/support/fake_node.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/cli/runner.h"
#include "tools/cli/audit/flush.h"
#include "tools/cli/backup/backup_fetch.h"
#include "tools/cli/certificate/inventory.h"
#include "tools/cli/doctor/doctor.h"
#include "tools/cli/key/require.h"
#include "tools/cli/resident/offer_lists.h"

#define NODES 3
#define OWN_INDEX 20
#define FOREIGN_INDEX 30

static const struct id own_cluster = { "fake" };

static struct listed_node {
	char name[2];
	struct fake_node *fake;
} nodes[NODES] = { { .name = "a" }, { .name = "b" }, { .name = "c" } };

static struct admin admin;
static struct complaint why;

/* ---- the nodes */

static void *create_message(struct fake_call *call, const ProtobufCMessageDescriptor *descriptor)
{
	void *message = fake_alloc(call, descriptor->sizeof_message);
	protobuf_c_message_init(descriptor, message);
	return message;
}

static void list_members(struct fake_call *call, Craton__MemberListReply *list)
{
	list->members = fake_alloc(call, NODES * sizeof(Craton__Member *));
	list->n_members = NODES;

	for (size_t i = 0; i < NODES; i++) {
		list->members[i] = create_message(call, &craton__member__descriptor);
		list->members[i]->name = nodes[i].name;
		list->members[i]->stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	}
}

/* The reply has an empty body of the request's name, if there is such a body. */
static void answer_request(void *context, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	const char *name = protobuf_c_message_descriptor_get_field(&craton__request__descriptor,
	                                                           request->body_case)
	                           ->name;
	const ProtobufCFieldDescriptor *body =
		protobuf_c_message_descriptor_get_field_by_name(&craton__reply__descriptor, name);

	reply->index = context == &nodes[0] ? FOREIGN_INDEX : OWN_INDEX;
	reply->body_case = body ? body->id : CRATON__REPLY__BODY_DONE;
	reply->done = create_message(call, body ? body->descriptor : &craton__done__descriptor);
	if (request->body_case == CRATON__REQUEST__BODY_MEMBER_LIST)
		list_members(call, reply->member_list);
}

static void stop_nodes_from(size_t first)
{
	for (size_t i = first; i < NODES; i++) {
		if (nodes[i].fake)
			fake_node_stop(nodes[i].fake);
		nodes[i].fake = NULL;
	}
}

static void make_foreign(size_t i)
{
	fake_node_set_foreign(nodes[i].fake);
	fake_node_set_health(nodes[i].fake, (struct fake_health){ .index = FOREIGN_INDEX });
}

static void start_nodes(void)
{
	struct path settings = { "" };
	admin_close(&admin);
	stop_nodes_from(0);
	runner_enter_folder();

	for (size_t i = 0; i < NODES; i++) {
		struct path socket = path_absolute(nodes[i].name);
		nodes[i].fake = fake_node_start(nodes[i].name, socket.text, answer_request,
		                                &nodes[i]);
		fake_node_set_health(nodes[i].fake, (struct fake_health){ .index = OWN_INDEX });
		settings = path_format("%s[member %s]\naddress = unix:%s\n", settings.text,
		                       nodes[i].name, socket.text);
	}

	runner_write("conf", settings.text);
	CU_ASSERT_EQUAL_FATAL(admin_open("conf", IDENTITY_ADMIN, &admin, &why), ERR_OK);
	stepped_clock_expire_waits(true);
}

static void begin_case(void)
{
	start_nodes();
	make_foreign(0);
}

static enum err connect_member(size_t i)
{
	struct admin_connection connection;
	enum err err = admin_connect(&admin, &admin.config.members[i], &connection, &why);
	admin_disconnect(&connection);
	return err;
}

/* ---- the choice of a member */

static void foreign_node_gets_no_request_and_is_named(void)
{
	begin_case();
	runner_check("slot list -c conf", 0, "a belongs to another cluster");
	CHECK_EQUAL(admin_mutate(&admin, REQUEST_FOR(slot_logout, NULL), NULL, &why), ERR_OK);
	CHECK_EQUAL(fake_node_requests(nodes[0].fake), 0);
}

static void era_and_index_of_a_foreign_node_do_not_count(void)
{
	begin_case();
	fake_node_enter_era(nodes[0].fake, 1);
	admin_take_census(&admin);

	CHECK_EQUAL(admin.standings[0].standing, STANDING_LOST);
	CHECK_EQUAL(admin.era, 0);
	CHECK_EQUAL(admin.index, OWN_INDEX);
	CU_ASSERT_STRING_EQUAL(admin.overruled.name, "");
}

static void first_connection_is_refused_if_its_node_is_foreign(void)
{
	begin_case();
	CHECK_EQUAL(connect_member(0), ERR_CLOSED);
	CU_ASSERT_STRING_EQUAL(why.text, "a: belongs to another cluster than the others");
	CHECK_EQUAL(connect_member(1), ERR_OK);
}

static void command_does_not_fail_over_to_a_foreign_node(void)
{
	begin_case();
	admin_take_census(&admin);
	stop_nodes_from(1);

	CU_ASSERT_NOT_EQUAL(admin_mutate(&admin, REQUEST_FOR(slot_logout, NULL), NULL, &why),
	                    ERR_OK);
	CHECK_EQUAL(fake_node_requests(nodes[0].fake), 0);
}

static void saved_cluster_wins_a_tie(void)
{
	begin_case();
	admin.saved_id = own_cluster;
	stop_nodes_from(2);

	CHECK_EQUAL(connect_member(0), ERR_CLOSED);
	CHECK_EQUAL(connect_member(1), ERR_OK);
}

static void learned_member_does_not_decide_a_tie(void)
{
	start_nodes();
	admin.learned_count = 1;
	make_foreign(1);
	make_foreign(2);
	fake_node_set_health(nodes[0].fake, (struct fake_health){ .index = FOREIGN_INDEX + 1 });

	CHECK_EQUAL(connect_member(1), ERR_CLOSED);
	CHECK_EQUAL(connect_member(0), ERR_OK);
}

/* Here only a is in the settings, and the two learned members are foreign. */
static void begin_with_learned_members(void)
{
	start_nodes();
	admin.learned_count = 2;
	make_foreign(1);
	make_foreign(2);
}

static void learned_members_do_not_outvote_the_settings(void)
{
	begin_with_learned_members();
	CHECK_EQUAL(connect_member(1), ERR_CLOSED);
	CHECK_EQUAL(connect_member(0), ERR_OK);
}

static void learned_member_must_belong_to_the_saved_cluster(void)
{
	begin_with_learned_members();
	admin.saved_id = own_cluster;
	CHECK_EQUAL(remove("a"), 0);
	CHECK_EQUAL(connect_member(1), ERR_CLOSED);
}

/* ---- requests to all members */

static void certificates_of_a_foreign_node_are_not_listed(void)
{
	struct certificate_inventory inventory;
	begin_case();

	/* The members' own replies begin at index 1. */
	CHECK_EQUAL(inventory_fetch(&admin, &inventory, &why), ERR_OK);
	CU_ASSERT_PTR_NULL(inventory.replies[1]);
	CU_ASSERT_PTR_NOT_NULL(inventory.replies[2]);
	inventory_release(&inventory);
}

static void offers_of_a_foreign_node_are_not_listed(void)
{
	struct offer_lists lists;
	begin_case();

	CHECK_EQUAL(
		offer_lists_fetch(&admin, (struct offer_query){ .is_fresh = true }, &lists, &why),
		ERR_OK);
	CU_ASSERT_PTR_NULL(lists.members[0].reply);
	CU_ASSERT_PTR_NOT_NULL(lists.members[1].reply);
	offer_lists_finish(&lists);
}

static void clients_of_a_foreign_node_are_not_listed(void)
{
	begin_case();
	runner_check("client list -c conf", 0, "the connections to member a are not known");
}

static void backup_is_not_taken_from_a_foreign_node(void)
{
	struct backup_members members;
	begin_case();

	CHECK_EQUAL(backup_members_find(&admin, &members, &why), ERR_OK);
	CU_ASSERT_TRUE(id_equal(&members.cluster, &own_cluster));
	CU_ASSERT_EQUAL_FATAL(members.count, 2);
	CU_ASSERT_STRING_EQUAL(members.list[0]->name, "b");
}

static void audit_does_not_wait_for_a_foreign_index(void)
{
	begin_case();
	admin_take_census(&admin);
	CHECK_EQUAL(audit_flush_members(&admin).missing, 0);
	CHECK_EQUAL(admin.index, OWN_INDEX);
}

static void foreign_node_does_not_count_as_a_ready_member(void)
{
	struct complaint reasons;
	begin_case();

	CHECK_EQUAL(require_find_unready(&admin, "aes-256", &reasons, &why), ERR_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(reasons.text, "Member a has another node at its address"));
	CU_ASSERT_PTR_NULL(strstr(reasons.text, "Member b has another node"));
}

static void doctor_marks_only_the_foreign_node(void)
{
	begin_case();
	struct doctor *doctor = doctor_examine("conf", NULL);
	CU_ASSERT_PTR_NOT_NULL_FATAL(doctor);

	for (size_t i = 0; i < NODES; i++)
		CHECK_EQUAL(doctor->exams[i].is_foreign, i == 0);
	doctor_destroy(doctor);
}

static void tear_down(void)
{
	admin_close(&admin);
	stop_nodes_from(0);
	runner_leave_folder();
}

TESTS_WITH("cli: foreign cluster", NULL, tear_down, SAY(foreign_node_gets_no_request_and_is_named),
           SAY(era_and_index_of_a_foreign_node_do_not_count),
           SAY(first_connection_is_refused_if_its_node_is_foreign),
           SAY(command_does_not_fail_over_to_a_foreign_node), SAY(saved_cluster_wins_a_tie),
           SAY(learned_members_do_not_outvote_the_settings),
           SAY(learned_member_must_belong_to_the_saved_cluster),
           SAY(certificates_of_a_foreign_node_are_not_listed),
           SAY(offers_of_a_foreign_node_are_not_listed),
           SAY(clients_of_a_foreign_node_are_not_listed),
           SAY(backup_is_not_taken_from_a_foreign_node),
           SAY(audit_does_not_wait_for_a_foreign_index),
           SAY(foreign_node_does_not_count_as_a_ready_member),
           SAY(doctor_marks_only_the_foreign_node), SAY(learned_member_does_not_decide_a_tie))
