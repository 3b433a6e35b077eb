/* The table of all requests of the protocol, with one row for each kind of request. The library and
 * the node classify a request by its row alone. If the protocol has a request without a row, the
 * code does not compile. */
#pragma once
#include "common/cryptoki/attribute/attributes.h"

/* The value of Request.body_case for the request `name`. */
#define BODY(name) CRATON__REQUEST__BODY_##name

/* Each row has the form X(name, handler, needs, log function, further fields).
 *
 *   name            The member of Request.body, in upper case.
 *   handler         The node's function that answers the request.
 *   needs           The preconditions, as flags of enum request_need.
 *   log function    The node's function that logs the request and its result, or NOT_AUDITED.
 *   further fields  Initialisers for struct request_type.
 *
 * Only the node has the handler and the log function. node/request/context.h declares them from
 * this table, and one source file should define both. The macros in the further fields, such as
 * LIBRARY and SLOT_IN, are defined in common/wire/requests.c. */
/* clang-format off */
#define REQUEST_TABLE(X) \
	/* Requests of applications about slots, logins and PINs. */ \
	X(MEMBER_LIST, answer_member_list, SERVES_BACKUP | SERVES_AUDITOR | SERVES_WITNESS, \
	  NOT_AUDITED, LIBRARY(REQUEST_READ, STATS_INFO)) \
	X(SLOT_LIST, answer_slot_list, CATCHES_UP | SERVES_AUDITOR, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_INFO)) \
	X(SLOT_INFO, answer_slot_info, TOUCHES_SLOT, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_INFO)) \
	X(MECHANISM_LIST, answer_mechanism_list, TOUCHES_SLOT | NEEDS_SERVING, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_INFO)) \
	X(LOGIN, answer_login, TOUCHES_SLOT | NEEDS_SERVING | NEEDS_REQUEST, NOT_AUDITED, \
	  LIBRARY(REQUEST_SHORT_MUTATION, STATS_LOGIN)) \
	X(INIT_TOKEN, answer_init_token, CHANGES_SLOT, audit_init_token, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_PIN), .action = "slot.init") \
	X(INIT_PIN, answer_init_pin, CHANGES_SLOT | TAKES_TICKET, audit_init_pin, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_PIN), .action = "pin.init") \
	X(SET_PIN, answer_set_pin, CHANGES_SLOT | TAKES_TICKET, audit_set_pin, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_PIN), .action = "pin.set") \
	/* Requests of applications that use the token or existing objects. */ \
	X(RANDOM, answer_random, TOUCHES_SLOT | NEEDS_SERVING, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_RANDOM)) \
	X(CRYPT, answer_crypt, USES_OBJECTS, NOT_AUDITED, LIBRARY(REQUEST_READ, STATS_SIGN), \
	  MECHANISM_IN(crypt)) \
	X(WRAP_KEY, answer_wrap_key, USES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_WRAP), MECHANISM_IN(wrap_key)) \
	X(FIND, answer_find, USES_OBJECTS, NOT_AUDITED, LIBRARY(REQUEST_READ, STATS_FIND), \
	  TEMPLATE_IN(find)) \
	X(GET_ATTRIBUTES, answer_get_attributes, USES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_READ)) \
	X(OBJECT_SIZE, answer_object_size, USES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_READ)) \
	X(KMIP_REPORT, answer_kmip_report, TOUCHES_SLOT | TAKES_TICKET, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_INFO)) \
	X(KEY_EXPORT, answer_key_export, USES_OBJECTS | NEEDS_REQUEST, NOT_AUDITED, \
	  LIBRARY(REQUEST_SHORT_MUTATION, STATS_INFO), .action = "key.export") \
	X(DESTROYED_NAMES, answer_destroyed_names, USES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_INFO)) \
	X(SET_ATTRIBUTES, answer_set_attributes, CHANGES_OBJECTS, audit_set_attributes, \
	  LIBRARY(REQUEST_SHORT_MUTATION, STATS_CHANGE), .action = "object.change", \
	  TEMPLATE_IN(set_attributes)) \
	X(DESTROY_OBJECT, answer_destroy_object, CHANGES_OBJECTS, audit_destroy_object, \
	  LIBRARY(REQUEST_SHORT_MUTATION, STATS_DESTROY), .action = "object.destroy") \
	/* Requests of applications that create objects. */ \
	X(CREATE_OBJECT, answer_create_object, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_CREATE), .creation = CREATION_IMPORT, \
	  .action = "object.import", \
	  TEMPLATE_IN(create_object)) \
	X(COPY_OBJECT, answer_copy_object, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_COPY), .creation = CREATION_COPY, \
	  .action = "object.copy", \
	  TEMPLATE_IN(copy_object), PARENT_IN(copy_object, object), .use = "copy") \
	X(GENERATE_KEY, answer_generate_key, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_GENERATE), .creation = CREATION_GENERATE, \
	  .action = "object.generate", \
	  MECHANISM_IN(generate_key), TEMPLATE_IN(generate_key)) \
	X(GENERATE_KEY_PAIR, answer_generate_key_pair, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_GENERATE), .creation = CREATION_GENERATE, \
	  .action = "object.generate", \
	  MECHANISM_IN(generate_key_pair), PAIR_TEMPLATES_IN(generate_key_pair)) \
	X(UNWRAP_KEY, answer_unwrap_key, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_UNWRAP), .creation = CREATION_UNWRAP, \
	  .action = "object.unwrap", \
	  MECHANISM_IN(unwrap_key), TEMPLATE_IN(unwrap_key), \
	  PARENT_IN(unwrap_key, unwrapping_key)) \
	X(DERIVE_KEY, answer_derive_key, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_DERIVE), .creation = CREATION_DERIVE, \
	  .action = "object.derive", \
	  MECHANISM_IN(derive_key), TEMPLATE_IN(derive_key), PARENT_IN(derive_key, base_key), \
	  .use = "derive") \
	X(ENCAPSULATE_KEY, answer_encapsulate_key, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_ENCAPSULATE), .creation = CREATION_DERIVE, \
	  .action = "object.encapsulate", \
	  MECHANISM_IN(encapsulate_key), TEMPLATE_IN(encapsulate_key), \
	  PARENT_IN(encapsulate_key, public_key), .use = "encapsulate") \
	X(DECAPSULATE_KEY, answer_decapsulate_key, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_DECAPSULATE), .creation = CREATION_DERIVE, \
	  .action = "object.decapsulate", \
	  MECHANISM_IN(decapsulate_key), TEMPLATE_IN(decapsulate_key), \
	  PARENT_IN(decapsulate_key, private_key), .use = "decapsulate") \
	/* Requests of administrators about slots and their objects. */ \
	X(SLOT_CREATE, answer_slot_create, CHANGES_SLOTS, audit_slot_create) \
	X(SLOT_ACCESS, answer_slot_access, CHANGES_SLOTS, audit_slot_access, SLOT_IN(slot_access)) \
	X(SLOT_ACCESS_EDIT, answer_slot_access_edit, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, \
	  audit_slot_access_edit, \
	  SLOT_IN(slot_access_edit), .action = "slot.access") \
	X(SLOT_SET, answer_slot_set, NEEDS_ADMIN | NEEDS_REQUEST, audit_slot_set, \
	  SLOT_IN(slot_set)) \
	X(SLOT_REMOVE, answer_slot_remove, CHANGES_SLOTS, audit_slot_remove, SLOT_IN(slot_remove)) \
	X(SLOT_UNLOCK, answer_slot_unlock, NEEDS_ADMIN | NEEDS_REQUEST, audit_slot_unlock, \
	  SLOT_IN(slot_unlock)) \
	X(SLOT_LOGOUT, answer_slot_logout, NEEDS_ADMIN | NEEDS_REQUEST, audit_slot_logout, \
	  SLOT_IN(slot_logout)) \
	X(SLOT_PIN, answer_slot_pin, CHANGES_SLOTS | CATCHES_UP, audit_slot_pin, \
	  .action = "pin.set") \
	X(SO_PIN_RESET, answer_so_pin_reset, CHANGES_SLOTS | CATCHES_UP, audit_so_pin_reset, \
	  SLOT_IN(so_pin_reset), .action = "pin.reset") \
	X(UNDELETE, answer_undelete, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_undelete, \
	  SLOT_IN(undelete)) \
	X(PURGE, answer_purge, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_purge, \
	  SLOT_IN(purge)) \
	X(INVENTORY, answer_inventory, NEEDS_ADMIN | SERVES_AUDITOR, NOT_AUDITED) \
	X(OFFER_LIST, answer_offer_list, NEEDS_ADMIN | CATCHES_UP, NOT_AUDITED)                    \
	X(KEY_ATTACH, answer_key_attach, CHANGES_SLOTS | CATCHES_UP, audit_key_attach,             \
	  SLOT_IN(key_attach), .action = "key.attach", \
	  .awaits_token = true) \
	X(KEY_DETACH, answer_key_detach, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP,                 \
	  audit_key_detach, SLOT_IN(key_detach), .action = "key.detach")  \
	/* Requests of administrators about the cluster, its members and its spare tokens. */ \
	X(STATUS, answer_status, NEEDS_ADMIN | SERVES_BACKUP | SERVES_WITNESS, NOT_AUDITED) \
	X(CLIENT_LIST, answer_client_list, NEEDS_ADMIN | SERVES_WITNESS, NOT_AUDITED) \
	X(SNAPSHOT, answer_snapshot, NEEDS_ADMIN | SERVES_WITNESS, audit_snapshot, \
	  .action = "node.snapshot") \
	X(TRANSFER, answer_transfer, NEEDS_ADMIN | SERVES_WITNESS, audit_transfer, \
	  .action = "leader.transfer") \
	X(CLUSTER_SET, answer_cluster_set, NEEDS_ADMIN | NEEDS_REQUEST, audit_cluster_set) \
	X(CLUSTER_UPGRADE, answer_cluster_upgrade, NEEDS_ADMIN | NEEDS_REQUEST, \
	  audit_cluster_upgrade) \
	X(VERIFY_STATE, answer_verify_state, NEEDS_ADMIN | SERVES_WITNESS, audit_verify_state) \
	X(VERIFY_OBJECTS, answer_verify_objects, NEEDS_ADMIN | NEEDS_SERVING, NOT_AUDITED) \
	X(VERIFY_END, answer_verify_end, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, \
	  audit_verify_end) \
	X(ADDRESS_PROBE, answer_address_probe, NEEDS_ADMIN | SERVES_WITNESS, NOT_AUDITED) \
	X(MEMBER_SET, answer_member_set, NEEDS_ADMIN | NEEDS_REQUEST, audit_member_set) \
	X(MEMBER_ADD, answer_member_add, NEEDS_ADMIN | NEEDS_REQUEST, audit_member_add) \
	X(MEMBER_PROMOTE, answer_member_promote, NEEDS_ADMIN | NEEDS_REQUEST, \
	  audit_member_promote) \
	X(MEMBER_MOVE, answer_member_move, NEEDS_ADMIN | NEEDS_REQUEST | SERVES_WITNESS, \
	  audit_member_move) \
	X(MEMBER_REMOVE, answer_member_remove, NEEDS_ADMIN | NEEDS_REQUEST, audit_member_remove) \
	X(MEMBER_REPLACE, answer_member_replace, NEEDS_ADMIN | NEEDS_SERVING, \
	  audit_member_replace, .tries_secret = true) \
	X(MEMBER_PROBE, answer_member_probe, NEEDS_ADMIN | NEEDS_SERVING, NOT_AUDITED) \
	X(MEMBER_MEET, answer_member_meet, NEEDS_ADMIN | NEEDS_SERVING, audit_member_meet, \
	  .tries_secret = true) \
	X(MEMBER_ADMIT, answer_member_admit, NEEDS_ADMIN | NEEDS_SERVING | NEEDS_REQUEST, \
	  audit_member_admit, .tries_secret = true, .awaits_token = true) \
	X(SPARE_ADMIT, answer_spare_admit, NEEDS_ADMIN | NEEDS_SERVING, audit_spare_admit, \
	  .tries_secret = true, .awaits_token = true) \
	X(SPARE_SET, answer_spare_set, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_spare_set) \
	/* Requests of administrators about changes that need several approvals. */ \
	X(APPROVAL_LIST, answer_approval_list, NEEDS_ADMIN | CATCHES_UP, NOT_AUDITED) \
	X(APPROVAL_VOTE, answer_approval_vote, NEEDS_ADMIN | NEEDS_REQUEST, audit_approval_vote) \
	X(APPROVER_SET, answer_approver_set, NEEDS_ADMIN | NEEDS_REQUEST, audit_approver_set) \
	/* Requests of administrators about certificates, the audit trail and backups. */ \
	X(TLS_SHOW, answer_tls_show, NEEDS_ADMIN | SERVES_WITNESS, NOT_AUDITED) \
	X(TLS_REQUEST, answer_tls_request, NEEDS_ADMIN | SERVES_WITNESS, audit_tls_request) \
	X(TLS_INSTALL, answer_tls_install, NEEDS_ADMIN | SERVES_WITNESS, audit_tls_install) \
	X(TLS_TRUST, answer_tls_trust, NEEDS_ADMIN | SERVES_WITNESS, audit_tls_trust) \
	X(CERTIFICATE_RECORD, answer_certificate_record, \
	  NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_certificate_record) \
	X(CERTIFICATE_FORGET, answer_certificate_forget, NEEDS_ADMIN | NEEDS_REQUEST, \
	  audit_certificate_forget) \
	X(CERTIFICATE_LIST, answer_certificate_list, NEEDS_ADMIN | CATCHES_UP | SERVES_WITNESS, \
	  NOT_AUDITED) \
	X(CERTIFICATE_REVOKE, answer_certificate_revoke, \
	  NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_certificate_revoke) \
	X(RENEWAL_REQUEST, answer_renewal_request, \
	  NEEDS_REQUEST | CATCHES_UP | SERVES_BACKUP | SERVES_AUDITOR, audit_renewal_request, \
	  .action = "certificate.request") \
	X(RENEWAL_ANSWER, answer_renewal_answer, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, \
	  audit_renewal_answer, .action = "certificate.renew") \
	X(USAGE_FLUSH, answer_usage_flush, NEEDS_ADMIN | SERVES_WITNESS, NOT_AUDITED) \
	X(AUDIT_READ, answer_audit_read, NEEDS_ADMIN | SERVES_AUDITOR | SERVES_WITNESS, \
	  NOT_AUDITED) \
	X(AUDIT_EXTENTS, answer_audit_extents, NEEDS_ADMIN | SERVES_AUDITOR | SERVES_WITNESS, \
	  NOT_AUDITED) \
	X(BACKUP_BEGIN, answer_backup_begin, NEEDS_ADMIN | SERVES_BACKUP, audit_backup_begin) \
	X(BACKUP_READ, answer_backup_read, NEEDS_ADMIN | SERVES_BACKUP, audit_backup_read) \
	X(BACKUP_END, answer_backup_end, NEEDS_ADMIN | NEEDS_REQUEST | SERVES_BACKUP, \
	  audit_backup_end)
/* clang-format on */

/* The preconditions that the node checks before it calls a request's handler. */
enum request_need {
	/* The request must name a slot that exists and that this client may use. */
	NEEDS_SLOT = 1,

	/* The request uses the token, so the node must be in the state NODE_SERVING. */
	NEEDS_SERVING = 2,

	/* The client must be an administrator. If the request also has the flag SERVES_BACKUP or
	 * SERVES_AUDITOR, a backup job or an auditor may send it too. */
	NEEDS_ADMIN = 4,

	/* The request changes something, so it must carry a request id by which a retry is
	 * recognised. */
	NEEDS_REQUEST = 8,

	/* If the request carries a ticket (the proof of a login), the ticket must be valid. */
	TAKES_TICKET = 16,

	/* The request is answered from the node's copy of the directory. Before the node answers,
	 * that copy must reach the highest log index that the client has seen (Request.index_min),
	 * and be as current as the cluster's settings demand. */
	CATCHES_UP = 32,

	/* The client must be logged in if the slot is set to require a login for changes. */
	MAY_NEED_LOGIN = 128,

	/* A client with the role `backup` may send the request. That role may send only requests
	 * with this flag. */
	SERVES_BACKUP = 256,

	/* A client with the role `auditor` may send the request. That role may send only requests
	 * with this flag. */
	SERVES_AUDITOR = 512,

	/* A witness (a node without a token) answers the request. It refuses all requests without
	 * this flag. */
	SERVES_WITNESS = 1024,
};

/* These macros combine the preconditions that several requests share. */

#define TOUCHES_SLOT (NEEDS_SLOT | CATCHES_UP)
#define USES_OBJECTS (TOUCHES_SLOT | TAKES_TICKET | NEEDS_SERVING)
#define CHANGES_OBJECTS (USES_OBJECTS | NEEDS_REQUEST | MAY_NEED_LOGIN)
#define CHANGES_SLOT (TOUCHES_SLOT | NEEDS_SERVING | NEEDS_REQUEST)
#define CHANGES_SLOTS (NEEDS_ADMIN | NEEDS_SERVING | NEEDS_REQUEST)

/* The retry class of a request, which tells the library whether and when it may send the request to
 * a second member.
 *
 * A read can safely be sent twice. A search continues after an object's position or id, which are
 * the same on all members. A signature that is made twice does no harm. If the token generates the
 * IV, each reply has its own IV, and the IV of a discarded reply is never used.
 *
 * A mutation can safely be sent twice, because the directory performs it only once for each request
 * id. A key that a second member generates for the same id is never stored. For an encapsulation,
 * the directory's record of the request id keeps the ciphertext. A login counts as a mutation,
 * because wrong PINs are counted. */
enum request_kind {
	/* The request changes nothing, so two members may work on it at the same time. */
	REQUEST_READ,

	/* The request is a quick change. The directory remembers its request id, and so performs it
	 * only once. */
	REQUEST_SHORT_MUTATION,

	/* The request is a change for which the token may work for a long time, such as key
	 * generation. The directory performs it only once for each request id. */
	REQUEST_LONG_MUTATION,

	/* The request uses up part of its key, as a signature with HSS or XMSS does. It is never
	 * sent again once a member may have received it. */
	REQUEST_ONCE,
};

/* The categories in which a node counts requests for its metrics (node/request_stats.h). Each row
 * gives the suffix of the STATS_ constant and the text of the metric's label. */
/* clang-format off */
#define REQUEST_KINDS(X) \
	X(SIGN, "sign") \
	X(VERIFY, "verify") \
	X(ENCRYPT, "encrypt") \
	X(DECRYPT, "decrypt") \
	X(GENERATE, "generate") \
	X(WRAP, "wrap") \
	X(UNWRAP, "unwrap") \
	X(DERIVE, "derive") \
	X(RANDOM, "random") \
	X(CREATE, "create") \
	X(COPY, "copy") \
	X(CHANGE, "change") \
	X(DESTROY, "destroy") \
	X(FIND, "find") \
	X(READ, "read") \
	X(LOGIN, "login") \
	X(PIN, "pin") \
	X(INFO, "info") \
	X(ADMIN, "admin") \
	X(ENCAPSULATE, "encapsulate") \
	X(DECAPSULATE, "decapsulate")
/* clang-format on */

enum stats_kind {
#define X(name, text) STATS_##name,
	REQUEST_KINDS(X)
#undef X
		STATS_KIND_COUNT
};

/* The way in which a request creates a new object, or CREATION_NONE if it creates none. */
enum request_creation {
	CREATION_NONE,
	CREATION_GENERATE,
	CREATION_IMPORT,
	CREATION_UNWRAP,
	CREATION_DERIVE,
	CREATION_COPY
};

/* The properties of one kind of request, as its row in REQUEST_TABLE gives them. */
struct request_type {
	/* The preconditions that the node checks, as flags of enum request_need. */
	unsigned needs;

	/* True if the PKCS#11 library sends this request. Otherwise `kind` and `metric` are not
	 * set, and the request is counted as STATS_ADMIN. */
	bool is_from_library;

	enum request_kind kind;
	enum stats_kind metric;
	enum request_creation creation;

	/* The name under which the audit trail records the request when it creates an object or is
	 * refused. If this is NULL, the request's name in the protocol is used, with dots instead
	 * of underscores. */
	const char *action;

	/* The operation name under which the audit trail counts that the request has used an
	 * existing object. For example, C_DeriveKey counts one "derive" for its base key. It is
	 * NULL if the request counts no use, or has its own code for counting, as wrapping does. */
	const char *use;

	/* The byte offsets of three fields in the request's body: the slot id, the mechanism, and
	 * the object from which the new object is made. An offset is 0 if the body has no such
	 * field. */
	uint8_t slot_at, mechanism_at, parent_at;

	/* The byte offsets in the request's body of the attribute array and the attribute count of
	 * up to two templates. The offsets are 0 if the body has no such template. */
	struct {
		uint8_t items, count;
	} templates_at[2];

	/* True if the node tries a join code or a token's PIN. `craton` does not send such a
	 * request to a second member after a refusal, because that would spend another try. */
	bool tries_secret;

	/* True if an administrator's request needs one particular member's token, which may be
	 * slow. `craton` then waits far beyond the request's timeout while heartbeats arrive. */
	bool awaits_token;
};

/* The size of `request_types`. It must be greater than every field number in Request.body. */
#define REQUEST_NUMBERS 192

extern const struct request_type request_types[REQUEST_NUMBERS];

/* Returns the index of the request's row in `request_types`. The row is all zeros for Hello (the
 * first request of a connection), for a request without a body, and for a request that only a later
 * release knows. */
static inline size_t request_number(const Craton__Request *request)
{
	return request->body_case < REQUEST_NUMBERS ? request->body_case : 0;
}

static inline const struct request_type *request_type(const Craton__Request *request)
{
	return &request_types[request_number(request)];
}

/* Returns the category in which the metrics count `request`. For a Crypt request, the category
 * depends on the operation: sign, verify, encrypt or decrypt. */
enum stats_kind request_get_metric(const Craton__Request *request);

/* Returns the id of the slot that `request` concerns. An administrator's request names the slot in
 * its body, and an application's request names it in Request.slot. */
uint32_t request_get_slot(const Craton__Request *request);

/* Returns the mechanism in the body of `request`, or NULL if there is none. The result points into
 * `request`. */
const Craton__Mechanism *request_get_mechanism(const Craton__Request *request);

/* Returns the existing object from which `request` makes a new one, such as the base key of a
 * derivation or the source of a copy. Returns NULL if there is none. The result points into
 * `request`. */
const Craton__ObjectRef *request_get_parent(const Craton__Request *request);

/* Returns a template of `request`, or an empty list if there is none. `index` is 0, or 1 for the
 * private key's template of a key pair. The list points into `request` and is as the client sent
 * it: neither sorted nor checked. */
struct attribute_list request_get_template(const Craton__Request *request, size_t index);
