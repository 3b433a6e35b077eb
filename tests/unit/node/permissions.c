/* The preconditions of every request of the protocol. The table here is written independently of
 * the one in common/wire/requests.h, and the requests come from the protocol's descriptor: a new
 * request fails until it has a row. Each case breaks one precondition and sends all requests. No
 * handler runs. */
#include "node/server/dispatch.h"
#include "tests/unit/node/asks.h"

enum {
	ADMIN = 1,      /* refused to clients */
	SLOT = 2,       /* only for a slot that the client has access to */
	TICKET = 4,     /* a ticket must be valid, and gives its role to the handler */
	TOKEN = 8,      /* refused while the token is out */
	ID = 16,        /* needs a request id */
	CURRENT = 32,   /* answered only from state that is new enough */
	AUDIT = 64,     /* the table names an auditor */
	LOGIN = 128,    /* refused without a login where the slot requires one */
	BACKUP = 256,   /* not refused to the role `backup` */
	AUDITOR = 512,  /* not refused to the role `auditor` */
	WITNESS = 1024, /* a witness answers it on its Unix socket */
	READS_OBJECTS = SLOT | TICKET | TOKEN | CURRENT,
	WRITES_OBJECTS = READS_OBJECTS | ID | LOGIN,
	ADMIN_MUTATION = ADMIN | ID | AUDIT,
};

static const struct permission {
	const char *request;
	unsigned needs;
} permissions[] = {
	{ "member_list", BACKUP | AUDITOR | WITNESS },
	{ "slot_list", CURRENT | AUDITOR },
	{ "slot_info", SLOT | CURRENT },
	{ "mechanism_list", SLOT | CURRENT | TOKEN },
	{ "random", SLOT | CURRENT | TOKEN },
	{ "login", SLOT | CURRENT | TOKEN | ID },
	{ "init_token", SLOT | CURRENT | TOKEN | ID | AUDIT },
	{ "init_pin", READS_OBJECTS | ID | AUDIT },
	{ "set_pin", READS_OBJECTS | ID | AUDIT },
	{ "get_attributes", READS_OBJECTS },
	{ "find", READS_OBJECTS },
	{ "destroyed_names", READS_OBJECTS },
	{ "object_size", READS_OBJECTS },
	{ "kmip_report", SLOT | CURRENT | TICKET },
	{ "key_export", READS_OBJECTS | ID },
	{ "crypt", READS_OBJECTS },
	{ "wrap_key", READS_OBJECTS },
	{ "create_object", WRITES_OBJECTS },
	{ "copy_object", WRITES_OBJECTS },
	{ "generate_key", WRITES_OBJECTS },
	{ "generate_key_pair", WRITES_OBJECTS },
	{ "unwrap_key", WRITES_OBJECTS },
	{ "derive_key", WRITES_OBJECTS },
	{ "encapsulate_key", WRITES_OBJECTS },
	{ "decapsulate_key", WRITES_OBJECTS },
	{ "destroy_object", WRITES_OBJECTS | AUDIT },
	{ "set_attributes", WRITES_OBJECTS | AUDIT },
	{ "status", ADMIN | BACKUP | WITNESS },
	{ "snapshot", ADMIN | AUDIT | WITNESS },
	{ "audit_read", ADMIN | AUDITOR | WITNESS },
	{ "audit_extents", ADMIN | AUDITOR | WITNESS },
	{ "tls_show", ADMIN | WITNESS },
	{ "tls_request", ADMIN | AUDIT | WITNESS },
	{ "tls_install", ADMIN | AUDIT | WITNESS },
	{ "tls_trust", ADMIN | AUDIT | WITNESS },
	{ "transfer", ADMIN | AUDIT | WITNESS },
	{ "backup_begin", ADMIN | AUDIT | BACKUP },
	{ "backup_read", ADMIN | AUDIT | BACKUP },
	{ "backup_end", ADMIN_MUTATION | BACKUP },
	{ "slot_create", ADMIN_MUTATION | TOKEN },
	{ "slot_access", ADMIN_MUTATION | TOKEN },
	{ "slot_remove", ADMIN_MUTATION | TOKEN },
	{ "slot_pin", ADMIN_MUTATION | TOKEN | CURRENT },
	{ "so_pin_reset", ADMIN_MUTATION | TOKEN | CURRENT },
	{ "slot_unlock", ADMIN_MUTATION },
	{ "slot_logout", ADMIN_MUTATION },
	{ "undelete", ADMIN_MUTATION | CURRENT },
	{ "purge", ADMIN_MUTATION | CURRENT },
	{ "slot_set", ADMIN_MUTATION },
	{ "slot_access_edit", ADMIN_MUTATION | CURRENT },
	{ "client_list", ADMIN | WITNESS },
	{ "usage_flush", ADMIN | WITNESS },
	{ "inventory", ADMIN | AUDITOR },
	{ "offer_list", ADMIN | CURRENT },
	{ "key_attach", ADMIN_MUTATION | TOKEN | CURRENT },
	{ "key_detach", ADMIN_MUTATION | CURRENT },
	{ "cluster_set", ADMIN_MUTATION },
	{ "cluster_upgrade", ADMIN_MUTATION },
	{ "verify_state", ADMIN | AUDIT | WITNESS },
	{ "verify_objects", ADMIN | TOKEN },
	{ "verify_end", ADMIN_MUTATION | CURRENT },
	{ "member_set", ADMIN_MUTATION },
	{ "member_add", ADMIN_MUTATION },
	{ "member_promote", ADMIN_MUTATION },
	{ "member_move", ADMIN_MUTATION },
	{ "address_probe", ADMIN | WITNESS },
	{ "member_remove", ADMIN_MUTATION },
	{ "member_probe", ADMIN | TOKEN },
	{ "member_replace", ADMIN | AUDIT | TOKEN },
	{ "member_meet", ADMIN | AUDIT | TOKEN },
	{ "member_admit", ADMIN_MUTATION | TOKEN },
	{ "spare_admit", ADMIN | AUDIT | TOKEN },
	{ "certificate_record", ADMIN_MUTATION | CURRENT },
	{ "certificate_forget", ADMIN_MUTATION },
	{ "certificate_list", ADMIN | CURRENT | WITNESS },
	{ "certificate_revoke", ADMIN_MUTATION | CURRENT },
	{ "renewal_request", ID | AUDIT | CURRENT | BACKUP | AUDITOR },
	{ "renewal_answer", ADMIN_MUTATION | CURRENT },
	{ "spare_set", ADMIN_MUTATION | CURRENT },
	{ "approval_list", ADMIN | CURRENT },
	{ "approval_vote", ADMIN_MUTATION },
	{ "approver_set", ADMIN_MUTATION },
};
#define PERMISSION_COUNT (sizeof permissions / sizeof *permissions)

struct result {
	Craton__Fault fault;
	CK_RV rv;
	bool reached_handler, is_audited;
	Craton__Role role; /* as the handler would see it */
};

/* The caller of a request. */
struct caller {
	struct talk talk;
	size_t request_id_size;
	uint64_t index_min;
};

static struct result *awaited_result;

void __real_audit_answer(struct context *context, request_handler *handler, auditor *log_request);
void __wrap_audit_answer(struct context *context, request_handler *handler, auditor *log_request);

/* The dispatcher calls every handler through this function. */
void __wrap_audit_answer(struct context *context, request_handler *handler, auditor *log_request)
{
	if (awaited_result)
		*awaited_result = (struct result){ .reached_handler = true,
			                           .is_audited = log_request != NOT_AUDITED,
			                           .role = context->asker.role };
	else
		__real_audit_answer(context, handler, log_request);
}

/* Sends a request whose body has only default values. */
static struct result send_empty(struct caller *caller, const char *name)
{
	const ProtobufCFieldDescriptor *field =
		protobuf_c_message_descriptor_get_field_by_name(&craton__request__descriptor, name);
	CU_ASSERT_PTR_NOT_NULL_FATAL(field);
	const ProtobufCMessageDescriptor *descriptor = field->descriptor;
	void *body = malloc(descriptor->sizeof_message);
	CU_ASSERT_PTR_NOT_NULL_FATAL(body);
	protobuf_c_message_init(descriptor, body);
	struct id id = id_random();
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = (Craton__Request__BodyCase)field->id;
	memcpy((char *)&request + field->offset, &body, sizeof body);
	request.slot = caller->talk.slot;
	request.ticket = (ProtobufCBinaryData){ caller->talk.ticket_size, caller->talk.ticket };
	request.request_id = (ProtobufCBinaryData){ caller->request_id_size, id.bytes };
	request.index_min = caller->index_min;

	struct result result = { .reached_handler = false };
	awaited_result = &result;
	Craton__Reply *reply = dispatch_request(house.node, &caller->talk.client, &request);
	awaited_result = NULL;
	result.fault = reply->fault;
	result.rv = reply->rv;
	reply_free(reply);
	free(body);
	return result;
}

static void check_request(const char *request, const char *what, bool holds)
{
	if (!holds)
		fprintf(stderr, "request %s: expected: %s\n", request, what);
	CU_ASSERT_TRUE(holds);
}

/* Exactly the requests that have this need are refused, and in this way. */
static void check_refusals(struct caller *caller, unsigned need, Craton__Fault fault, CK_RV rv)
{
	for (size_t i = 0; i < PERMISSION_COUNT; i++) {
		const char *name = permissions[i].request;
		struct result result = send_empty(caller, name);
		if (permissions[i].needs & need)
			check_request(name, "refused before its handler",
			              !result.reached_handler && result.fault == fault &&
			                      result.rv == rv);
		else
			check_request(name, "reaches its handler", result.reached_handler);
	}
}

/* Root, logged in as the user of a new slot: it meets every precondition. */
static struct caller privileged_caller(void)
{
	begin();
	return (struct caller){ .talk = talk, .request_id_size = ID_SIZE };
}

static void become(struct caller *caller, struct identity identity)
{
	caller->talk.client = (struct client){ .identity = identity,
		                               .may_administer = access_administers(&identity) };
}

static unsigned count_rows(const char *request)
{
	unsigned count = 0;
	for (size_t i = 0; i < PERMISSION_COUNT; i++)
		count += strcmp(permissions[i].request, request) == 0;
	return count;
}

static void every_request_of_the_protocol_has_one_row(void)
{
	for (unsigned i = 0; i < craton__request__descriptor.n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &craton__request__descriptor.fields[i];
		if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) &&
		    strcmp(field->name, "hello") != 0)
			check_request(field->name, "one row in tests/unit/node/permissions.c",
			              count_rows(field->name) == 1);
	}
}

static void hello_is_not_dispatched(void)
{
	struct caller caller = privileged_caller();
	CU_ASSERT_EQUAL(send_empty(&caller, "hello").fault, CRATON__FAULT__FAULT_MALFORMED);
}

static void every_administrators_request_is_refused_to_a_client(void)
{
	struct caller caller = privileged_caller();
	become(&caller, (struct identity){ IDENTITY_CLIENT, "web" });
	check_refusals(&caller, ADMIN, CRATON__FAULT__FAULT_REFUSED, CKR_OK);
}

static void every_administrators_request_is_refused_to_another_local_user(void)
{
	struct caller caller = privileged_caller();
	struct identity user = { .kind = IDENTITY_LOCAL_USER };
	snprintf(user.name, sizeof user.name, "uid:%u", geteuid() + 1);
	become(&caller, user);
	caller.talk.ticket_size = 0;
	check_refusals(&caller, ADMIN, CRATON__FAULT__FAULT_REFUSED, CKR_OK);
}

static void check_limited_role(struct identity identity, unsigned allowed)
{
	struct caller caller = privileged_caller();
	become(&caller, identity);
	for (size_t i = 0; i < PERMISSION_COUNT; i++) {
		struct result result = send_empty(&caller, permissions[i].request);
		bool is_allowed = permissions[i].needs & allowed;
		check_request(permissions[i].request,
		              is_allowed ? "reaches its handler" : "refused",
		              is_allowed ? result.reached_handler
		                         : !result.reached_handler &&
		                                   result.fault == CRATON__FAULT__FAULT_REFUSED);
	}
}

static void backup_role_may_only_send_the_requests_of_a_backup(void)
{
	check_limited_role((struct identity){ IDENTITY_BACKUP, "nightly" }, BACKUP);
}

static void auditor_role_may_only_read_the_trail_and_the_inventory(void)
{
	check_limited_role((struct identity){ IDENTITY_AUDITOR, "carol" }, AUDITOR);
}

static void witness_serves_no_slot_and_takes_no_change_from_root(void)
{
	struct caller caller = privileged_caller();
	const struct node_config *own = house.node->config;
	static struct node_config witness;
	witness = *own;
	witness.is_witness = true;
	house.node->config = &witness;
	for (size_t i = 0; i < PERMISSION_COUNT; i++) {
		struct result result = send_empty(&caller, permissions[i].request);
		bool is_served = permissions[i].needs & WITNESS;
		check_request(permissions[i].request, is_served ? "reaches its handler" : "refused",
		              is_served ? result.reached_handler
		                        : !result.reached_handler &&
		                                  result.fault == CRATON__FAULT__FAULT_NOT_SERVING);
	}
	house.node->config = own;
}

static void every_request_for_a_slot_is_refused_to_an_admin_certificate(void)
{
	struct caller caller = privileged_caller();
	become(&caller, (struct identity){ IDENTITY_ADMIN, "operator" });
	check_refusals(&caller, SLOT, CRATON__FAULT__FAULT_NONE, CKR_SLOT_ID_INVALID);
}

static void every_request_for_a_slot_is_refused_to_a_client_that_is_not_on_its_list(void)
{
	struct caller caller = privileged_caller();
	Craton__SlotAccess body = CRATON__SLOT_ACCESS__INIT;
	body.slot = talk.slot;
	body.allowed = (char *[]){ "client:other" };
	body.n_allowed = 1;
	REQUEST(SLOT_ACCESS, slot_access, body);
	CU_ASSERT_EQUAL_FATAL(talk_rv(&talk, &request, NULL), CKR_OK);
	become(&caller, (struct identity){ IDENTITY_CLIENT, "web" });
	caller.talk.client.may_administer = true; /* so that only the list refuses */
	check_refusals(&caller, SLOT, CRATON__FAULT__FAULT_NONE, CKR_SLOT_ID_INVALID);
}

static void every_request_that_takes_a_ticket_refuses_an_altered_one(void)
{
	struct caller caller = privileged_caller();
	caller.talk.ticket[TICKET_SIZE - 1] ^= 1;
	check_refusals(&caller, TICKET, CRATON__FAULT__FAULT_TICKET, CKR_OK);
}

static void check_roles(struct caller *caller, Craton__Role role)
{
	for (size_t i = 0; i < PERMISSION_COUNT; i++) {
		struct result result = send_empty(caller, permissions[i].request);
		Craton__Role expected = permissions[i].needs & TICKET ? role
		                                                      : CRATON__ROLE__ROLE_NONE;
		check_request(permissions[i].request, "the role of its ticket, or none",
		              result.reached_handler && result.role == expected);
	}
}

static void handlers_see_the_role_of_the_ticket_and_none_without_one(void)
{
	struct caller caller = privileged_caller();
	check_roles(&caller, CRATON__ROLE__ROLE_USER);
	CU_ASSERT_EQUAL_FATAL(talk_login(&caller.talk, CRATON__ROLE__ROLE_SO, SO_PIN), CKR_OK);
	check_roles(&caller, CRATON__ROLE__ROLE_SO);
	caller.talk.ticket_size = 0;
	check_roles(&caller, CRATON__ROLE__ROLE_NONE);
}

static void every_change_of_objects_needs_a_login_where_the_slot_requires_one(void)
{
	struct caller caller = privileged_caller();
	Craton__SlotSet body = CRATON__SLOT_SET__INIT;
	body.slot = talk.slot;
	body.sets_requires_login = body.requires_login = true;
	REQUEST(SLOT_SET, slot_set, body);
	CU_ASSERT_EQUAL_FATAL(talk_rv(&talk, &request, NULL), CKR_OK);
	check_roles(&caller, CRATON__ROLE__ROLE_USER);
	caller.talk.ticket_size = 0;
	check_refusals(&caller, LOGIN, CRATON__FAULT__FAULT_NONE, CKR_USER_NOT_LOGGED_IN);
}

static void every_request_that_needs_the_token_is_refused_while_it_is_out(void)
{
	struct caller caller = privileged_caller();
	node_set_token(house.node, NODE_TOKEN_OUT, "test");
	check_refusals(&caller, TOKEN, CRATON__FAULT__FAULT_NOT_SERVING, CKR_OK);
	node_set_token(house.node, NODE_SERVING, "");
}

static void every_mutation_needs_a_whole_request_id(void)
{
	struct caller caller = privileged_caller();
	caller.request_id_size = 0;
	check_refusals(&caller, ID, CRATON__FAULT__FAULT_MALFORMED, CKR_OK);
	caller.request_id_size = ID_SIZE - 1;
	check_refusals(&caller, ID, CRATON__FAULT__FAULT_MALFORMED, CKR_OK);
}

static void no_read_is_answered_from_before_the_index_that_the_client_has_seen(void)
{
	struct caller caller = privileged_caller();
	caller.index_min = consensus_applied(house.node->consensus) + 1000;
	check_refusals(&caller, CURRENT, CRATON__FAULT__FAULT_BEHIND, CKR_OK);
}

static void set_minority(char *value)
{
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	body.name = "minority";
	body.value = value;
	REQUEST(CLUSTER_SET, cluster_set, body);
	CU_ASSERT_EQUAL_FATAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

static void no_read_is_answered_by_a_minority_that_refuses(void)
{
	struct caller caller = privileged_caller();
	set_minority("refuse");
	fake_majority(false);
	check_refusals(&caller, CURRENT, CRATON__FAULT__FAULT_NO_MAJORITY, CKR_OK);
	fake_majority(true);
	set_minority("serve");
}

static void administration_and_changes_of_pins_and_objects_are_audited(void)
{
	struct caller caller = privileged_caller();
	for (size_t i = 0; i < PERMISSION_COUNT; i++) {
		bool is_expected = permissions[i].needs & AUDIT;
		check_request(permissions[i].request, is_expected ? "an auditor" : "no auditor",
		              send_empty(&caller, permissions[i].request).is_audited ==
		                      is_expected);
	}
}

static void start_node(void)
{
	begin();
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: permissions", start_node, stop_node,
           SAY(every_request_of_the_protocol_has_one_row), SAY(hello_is_not_dispatched),
           SAY(every_administrators_request_is_refused_to_a_client),
           SAY(every_administrators_request_is_refused_to_another_local_user),
           SAY(backup_role_may_only_send_the_requests_of_a_backup),
           SAY(auditor_role_may_only_read_the_trail_and_the_inventory),
           SAY(witness_serves_no_slot_and_takes_no_change_from_root),
           SAY(every_request_for_a_slot_is_refused_to_an_admin_certificate),
           SAY(every_request_for_a_slot_is_refused_to_a_client_that_is_not_on_its_list),
           SAY(every_request_that_takes_a_ticket_refuses_an_altered_one),
           SAY(handlers_see_the_role_of_the_ticket_and_none_without_one),
           SAY(every_change_of_objects_needs_a_login_where_the_slot_requires_one),
           SAY(every_request_that_needs_the_token_is_refused_while_it_is_out),
           SAY(every_mutation_needs_a_whole_request_id),
           SAY(no_read_is_answered_from_before_the_index_that_the_client_has_seen),
           SAY(no_read_is_answered_by_a_minority_that_refuses),
           SAY(administration_and_changes_of_pins_and_objects_are_audited))
