/* Requests of administrators with values that the node refuses. */
#include "common/base/path.h"
#include "tests/unit/node/asks.h"

#define MALFORMED CRATON__FAULT__FAULT_MALFORMED
#define REFUSED CRATON__FAULT__FAULT_REFUSED

static void check_refused(Craton__Request *request, Craton__Fault fault, const char *part)
{
	Craton__Reply *reply = talk_ask(&talk, request);
	CU_ASSERT_STRING_EQUAL(strstr(reply->complaint, part) ? part : reply->complaint, part);
	CHECK_EQUAL(reply->fault, fault);
	reply_free(reply);
}

static void check_malformed(Craton__Request *request, const char *part)
{
	unsigned proposals = fake_proposals();
	check_refused(request, MALFORMED, part);
	CHECK_EQUAL(fake_proposals(), proposals);
}

static void access_edit_needs_a_valid_name_and_a_list_to_limit_rights(void)
{
	Craton__SlotAccessEdit body = CRATON__SLOT_ACCESS_EDIT__INIT;
	REQUEST(SLOT_ACCESS_EDIT, slot_access_edit, body);
	body.slot = talk.slot;

	body.name = "admin:web";
	check_malformed(&request, "invalid name for an access list");
	body.name = "client:web=sign";
	check_refused(&request, REFUSED, "open to every client");
	body.name = "client:web";
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

static void access_edit_has_a_bounded_number_of_names(void)
{
	char texts[SLOT_ACCESS_MAX + 1][32], *names[SLOT_ACCESS_MAX + 1];
	for (int i = 0; i <= SLOT_ACCESS_MAX; i++) {
		snprintf(texts[i], sizeof texts[i], "client:web%d", i);
		names[i] = texts[i];
	}

	Craton__SlotAccessEdit body = CRATON__SLOT_ACCESS_EDIT__INIT;
	REQUEST(SLOT_ACCESS_EDIT, slot_access_edit, body);
	body.slot = talk.slot;
	body.added = body.removed = names;
	body.n_removed = SLOT_ACCESS_MAX + 1;
	check_malformed(&request, "access list");

	body.n_removed = 0;
	body.n_added = SLOT_ACCESS_MAX + 1;
	check_malformed(&request, "access list");

	body.n_added = SLOT_ACCESS_MAX;
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

static void quantity_outside_its_range_is_refused_with_the_range(void)
{
	static const struct {
		char *name, *wrong, *right, *range;
	} cases[] = {
		{ "approvals", "17", "off", "a number from 1 to 16" },
		{ "approvals-wait", "25h", "24h", "a duration from 1s to" },
		{ "audit-size", "1023KiB", "1MiB", "a size from 1" },
	};
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	REQUEST(CLUSTER_SET, cluster_set, body);

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		body.name = cases[i].name;
		body.value = cases[i].wrong;
		check_malformed(&request, cases[i].range);
		body.value = cases[i].right;
		CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
	}
}

static void forgetting_an_author_needs_its_key(void)
{
	uint8_t key[SHA256_SIZE] = { 1 };
	Craton__CertificateInfo author = CRATON__CERTIFICATE_INFO__INIT;
	Craton__CertificateForget body = CRATON__CERTIFICATE_FORGET__INIT;
	REQUEST(CERTIFICATE_FORGET, certificate_forget, body);
	author.identity = "admin:eve";
	body.author = &author;
	check_malformed(&request, "an identity and a key hash");

	author.key = (ProtobufCBinaryData){ sizeof key, key };
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

static void inventory_is_not_searched_by_value(void)
{
	struct template match = { .count = 0 };
	Craton__InventoryRequest body = CRATON__INVENTORY_REQUEST__INIT;
	REQUEST(INVENTORY, inventory, body);
	template_bytes(&match, CKA_VALUE, "guess", 5);
	body.match = match.list;
	body.n_match = match.count;
	check_malformed(&request, "only search by the attributes that it shows");

	match.attributes[0].type = CKA_LABEL;
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

static void leadership_is_not_handed_to_an_unknown_node(void)
{
	Craton__TransferLeadership body = CRATON__TRANSFER_LEADERSHIP__INIT;
	REQUEST(TRANSFER, transfer, body);
	body.node = "unknown";
	check_malformed(&request, "there is no node unknown");
	CHECK_EQUAL(fake_transfers(), 0);

	body.node = "a";
	reply_free(talk_ask(&talk, &request));
	CHECK_EQUAL(fake_transfers(), 1);
}

/* The addresses are never connected to. */
static void full_cluster_takes_no_further_member(void)
{
	for (int id = 2; id <= NODES_MAX + 1; id++) {
		struct path name = path_format("n%d", id),
			    address = path_format("127.0.0.1:%d", id);
		Craton__MemberAdd body = CRATON__MEMBER_ADD__INIT;
		REQUEST(MEMBER_ADD, member_add, body);
		body.name = name.text;
		body.address = address.text;
		body.learner = true;

		if (id <= NODES_MAX)
			CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
		else
			check_malformed(&request, "a cluster has at most");
	}
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: admin_input", begin, stop_node,
           SAY(access_edit_needs_a_valid_name_and_a_list_to_limit_rights),
           SAY(quantity_outside_its_range_is_refused_with_the_range),
           SAY(forgetting_an_author_needs_its_key), SAY(inventory_is_not_searched_by_value),
           SAY(leadership_is_not_handed_to_an_unknown_node),
           SAY(full_cluster_takes_no_further_member),
           SAY(access_edit_has_a_bounded_number_of_names))
