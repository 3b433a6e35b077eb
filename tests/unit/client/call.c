/* Requests to nodes of other releases. */
#include "tools/admin/admin.h"
#include "tests/check.h"
#include "tests/support/fake_node.h"
#include <unistd.h>

struct refusal {
	const char *text; /* NULL: the node accepts the request */
	bool sends_code;
	bool heard_of_other_member; /* in the last request */
};

static char folder[] = "/tmp/craton-test-XXXXXX", conf[64], sockets[2][64];
static struct refusal refusals[2];
static struct fake_node *nodes[2];
static struct admin admin;
static struct complaint complaint;

static void answer_request(void *context, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	struct refusal *refusal = context;
	refusal->heard_of_other_member = request->has_other_member;
	if (!refusal->text)
		return;
	reply->fault = CRATON__FAULT__FAULT_MALFORMED;
	reply->complaint = (char *)fake_bytes(call, refusal->text, strlen(refusal->text) + 1).data;
	reply->is_unknown_request = refusal->sends_code;
}

static void set_up(void)
{
	static const char *const names[] = { "a", "b" };
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(conf, sizeof conf, "%s/craton.conf", folder);
	FILE *file = fopen(conf, "we");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	for (size_t i = 0; i < 2; i++) {
		snprintf(sockets[i], sizeof sockets[i], "%s/%s", folder, names[i]);
		fprintf(file, "[member %s]\naddress = unix:%s\n", names[i], sockets[i]);
		nodes[i] = fake_node_start(names[i], sockets[i], answer_request, &refusals[i]);
	}
	fclose(file);
	CU_ASSERT_EQUAL_FATAL(admin_open(conf, IDENTITY_ADMIN, &admin, &complaint), ERR_OK);
}

static void tear_down(void)
{
	admin_close(&admin);
	for (size_t i = 0; i < 2; i++) {
		fake_node_stop(nodes[i]);
		unlink(sockets[i]);
	}
	unlink(conf);
	rmdir(folder);
}

static enum err send_unlock(struct refusal first, struct refusal second)
{
	refusals[0] = first;
	refusals[1] = second;
	admin.member = 0;
	return admin_mutate(&admin, REQUEST_FOR(slot_unlock, NULL), NULL, &complaint);
}

static void unknown_request_goes_to_a_newer_node_or_asks_for_an_upgrade(void)
{
	const struct refusal unknown = { .text = "any text", .sends_code = true };
	CHECK_EQUAL(send_unlock(unknown, (struct refusal){ .text = NULL }), ERR_OK);
	CHECK_EQUAL(send_unlock(unknown, unknown), ERR_REFUSED);
	CU_ASSERT_TRUE(admin.codes.is_unknown_request);
}

static void other_refusal_is_reported_as_the_first_node_gives_it(void)
{
	CHECK_EQUAL(send_unlock((struct refusal){ .text = "no such setting" },
	                        (struct refusal){ .text = "another text" }),
	            ERR_REFUSED);
	CU_ASSERT_STRING_EQUAL(complaint.text, "a: no such setting");
}

static void only_the_last_member_is_asked_to_wait_for_a_majority(void)
{
	CHECK_EQUAL(send_unlock((struct refusal){ .text = "any text", .sends_code = true },
	                        (struct refusal){ .text = NULL }),
	            ERR_OK);
	CU_ASSERT_TRUE(refusals[0].heard_of_other_member);
	CU_ASSERT_FALSE(refusals[1].heard_of_other_member);
}

TESTS_WITH("client call", set_up, tear_down,
           SAY(unknown_request_goes_to_a_newer_node_or_asks_for_an_upgrade),
           SAY(other_refusal_is_reported_as_the_first_node_gives_it),
           SAY(only_the_last_member_is_asked_to_wait_for_a_majority))
