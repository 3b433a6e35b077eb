/* `craton cluster verify` against two fake nodes. All objects open, except that each node has its
 * own story about one of them, the odd object. */
#include "common/base/path.h"
#include "common/messages/bytes.h"
#include "common/wire/levels.h"
#include "tests/check.h"
#include "tests/support/fake_node.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/cli/runner.h"

#define OBJECTS 700
#define ODD_PLACE 300
#define INDEX 1000
#define RESULT(name) CRATON__VERIFY_RESULT__VERIFY_##name

static struct verified_node {
	const char *name;
	uint32_t page_size;
	Craton__VerifyResult odd_result;
	uint64_t odd_fingerprint;
	bool lacks_odd, loses_odd;

	/* The number of requests that fail at the odd object. */
	unsigned outages;

	const char *damage;
	bool is_stale, repeats_page;
} a, b;

static struct fake_node *servers[2];
static const char *recorded;

static void *create_message(struct fake_call *call, const ProtobufCMessageDescriptor *descriptor)
{
	void *message = fake_alloc(call, descriptor->sizeof_message);
	protobuf_c_message_init(descriptor, message);
	return message;
}

static void reply_status(const struct verified_node *node, struct fake_call *call,
                         Craton__Reply *reply)
{
	Craton__Status *status = reply->status = create_message(call, &craton__status__descriptor);
	reply->body_case = CRATON__REPLY__BODY_STATUS;
	status->node = wire_text(node->name);
	status->state = wire_text("serving");
	status->leader = wire_text("a");
	status->in_contact = true;
	status->level = status->level_known = LEVEL_KNOWN;
	status->digest = fake_bytes(call, "digest", 6);

	status->n_peers = 1;
	status->peers = fake_alloc(call, sizeof(void *));
	status->peers[0] = create_message(call, &craton__peer_status__descriptor);
	status->peers[0]->name = wire_text(node == &a ? "b" : "a");
}

static void make_odd(struct verified_node *node, Craton__VerifiedObject *object,
                     Craton__Reply *reply)
{
	object->result = node->odd_result;
	object->fingerprint = node->odd_fingerprint;
	object->label = (ProtobufCBinaryData){ 4, (uint8_t *)wire_text("odd\n") };
	node->lacks_odd = node->loses_odd;
	if (node->outages) {
		node->outages--;
		reply->fault = CRATON__FAULT__FAULT_NOT_SERVING;
	}
}

static void reply_page(struct verified_node *node, struct fake_call *call,
                       const Craton__VerifyObjects *range, Craton__Reply *reply)
{
	Craton__VerifyPage *page = create_message(call, &craton__verify_page__descriptor);
	reply->body_case = CRATON__REPLY__BODY_VERIFY_OBJECTS;
	reply->verify_objects = page;
	page->objects = fake_alloc(call, node->page_size * sizeof(void *));

	uint64_t place = node->repeats_page ? 0 : range->after;
	while (!range->is_destroyed && !page->more && ++place <= range->last) {
		if (place == ODD_PLACE && node->lacks_odd)
			continue;

		Craton__VerifiedObject *object =
			create_message(call, &craton__verified_object__descriptor);
		object->place = object->version = place;
		object->result = RESULT(OPENED);
		if (place == ODD_PLACE)
			make_odd(node, object, reply);

		page->objects[page->n_objects++] = object;
		page->more = page->n_objects == node->page_size ||
		             page->n_objects == range->count_max;
	}
}

static void answer_request(void *context, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	struct verified_node *node = context;
	reply->index = INDEX;
	if (request->body_case == CRATON__REQUEST__BODY_STATUS) {
		reply_status(node, call, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_VERIFY_OBJECTS) {
		reply_page(node, call, request->verify_objects, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_VERIFY_STATE) {
		reply->body_case = CRATON__REPLY__BODY_VERIFY_STATE;
		reply->verify_state = create_message(call, &craton__verify_state_reply__descriptor);
		reply->verify_state->last_place = OBJECTS;
		reply->verify_state->damage = wire_text(node->damage);
		reply->may_be_stale = node->is_stale;
	} else if (request->body_case == CRATON__REQUEST__BODY_VERIFY_END) {
		recorded = request->verify_end->has_passed ? "passed" : "failed";
	} else {
		reply->fault = CRATON__FAULT__FAULT_REFUSED;
	}
}

static void reset_nodes(void)
{
	a = (struct verified_node){ "a", 256, .odd_result = RESULT(OPENED) };
	b = (struct verified_node){ "b", 37, .odd_result = RESULT(OPENED) };
	recorded = "nothing";
}

static void check_verify(const char *record, const char *text)
{
	runner_check("cluster verify -c conf", strcmp(record, "passed") != 0, text);
	CU_ASSERT_STRING_EQUAL(recorded, record);
	reset_nodes();
}

static void pages_of_different_sizes_are_merged(void)
{
	b.outages = 1;
	check_verify("passed", "opened from their seals: 700\n");
}

static void verdict_depends_on_all_members(void)
{
	static const struct {
		Craton__VerifyResult on_a, on_b;
		const char *record, *text;
	} cases[] = {
		{ RESULT(OPENED), RESULT(FAILED), "failed", "\"odd\\x0a\" opens only on some" },
		{ RESULT(UNSUPPORTED), RESULT(FAILED), "failed", "opens on no member" },
		{ RESULT(UNSUPPORTED), RESULT(OPENED), "passed", "1 of types that its token" },
		{ RESULT(UNSUPPORTED), RESULT(UNSUPPORTED), "failed", "no member's token opens" },
		{ RESULT(NOT_HELD), RESULT(HELD), "passed", "but not used: 1" },
		{ RESULT(NOT_HELD), RESULT(NOT_HELD), "failed", "no member holds it" },
		{ RESULT(NO_SEAL), RESULT(NO_SEAL), "passed", "without a seal: 1" },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		a.odd_result = cases[i].on_a;
		b.odd_result = cases[i].on_b;
		check_verify(cases[i].record, cases[i].text);
	}
}

static void only_a_lasting_difference_fails(void)
{
	a.lacks_odd = true;
	check_verify("failed", "a: missing");
	b.odd_fingerprint = 1;
	check_verify("failed", "differs between the members");
	a.loses_odd = b.lacks_odd = true;
	check_verify("passed", "Passed");
}

static void damaged_state_fails_although_all_keys_open(void)
{
	b.damage = "the snapshot is damaged";
	check_verify("failed", "b: the snapshot is damaged");
}

static void unchecked_member_keeps_the_run_from_passing(void)
{
	reset_nodes();
	b.is_stale = true;
	check_verify("nothing", "may lack keys");

	a.odd_result = RESULT(UNSUPPORTED);
	b.outages = UINT32_MAX;
	check_verify("nothing", "not tried: 1");
}

static void malformed_page_ends_the_walk_of_its_member(void)
{
	b.repeats_page = true;
	check_verify("nothing", "does not match");
	b.odd_result = RESULT(NOT_HELD) + 1;
	check_verify("nothing", "does not match");
}

static void start_nodes(void)
{
	runner_enter_folder();
	reset_nodes();
	stepped_clock_expire_waits(true);

	struct path first = path_absolute("a"), second = path_absolute("b");
	servers[0] = fake_node_start("a", first.text, answer_request, &a);
	servers[1] = fake_node_start("b", second.text, answer_request, &b);
	runner_write("conf",
	             path_format("[member a]\naddress = unix:%s\n[member b]\naddress = unix:%s\n",
	                         first.text, second.text)
	                     .text);
}

static void stop_nodes(void)
{
	fake_node_stop(servers[0]);
	fake_node_stop(servers[1]);
	runner_leave_folder();
}

TESTS_WITH("cli: cluster verify", start_nodes, stop_nodes, SAY(pages_of_different_sizes_are_merged),
           SAY(verdict_depends_on_all_members), SAY(only_a_lasting_difference_fails),
           SAY(damaged_state_fails_although_all_keys_open),
           SAY(unchecked_member_keeps_the_run_from_passing),
           SAY(malformed_page_ends_the_walk_of_its_member))
