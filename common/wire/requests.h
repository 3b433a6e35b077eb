/* The protocol's requests, one row each. The library and the node classify a request by its row
 * alone, and a request without a row does not compile. */
#pragma once
#include "common/cryptoki/attributes.h"

#define BODY(name) CRATON__REQUEST__BODY_##name

/* X(name, handler, needs, log function, further fields of struct request_type)
 *
 * Only the node has the two functions. node/request/context.h declares them from here; define both
 * in one file. SLOT_IN and the other macros that name a field of the body are in requests.c. */
/* clang-format off */
#define REQUEST_TABLE(X) \
	/* An application: slots, logins and PINs */ \
	X(MEMBER_LIST, answer_member_list, SERVES_BACKUP | SERVES_AUDITOR | SERVES_WITNESS, \
	  NOT_AUDITED, LIBRARY(REQUEST_READ, STATS_INFO)) \
	X(SLOT_LIST, answer_slot_list, CATCHES_UP | SERVES_AUDITOR, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_INFO)) \
	X(SLOT_INFO, answer_slot_info, TOUCHES_SLOT, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_INFO)) \
	X(MECHANISM_LIST, answer_mechanism_list, TOUCHES_SLOT | NEEDS_SERVING, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_INFO), .demand = DEMAND_BY_OFFER) \
	X(LOGIN, answer_login, TOUCHES_SLOT | NEEDS_SERVING | NEEDS_REQUEST, NOT_AUDITED, \
	  LIBRARY(REQUEST_SHORT_MUTATION, STATS_LOGIN)) \
	X(INIT_TOKEN, answer_init_token, CHANGES_SLOT, audit_init_token, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_PIN), .action = "slot.init") \
	X(INIT_PIN, answer_init_pin, CHANGES_SLOT | TAKES_TICKET | VOIDS_TICKET, audit_init_pin, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_PIN), .action = "pin.init") \
	X(SET_PIN, answer_set_pin, CHANGES_SLOT | TAKES_TICKET | VOIDS_TICKET, audit_set_pin, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_PIN), .action = "pin.set") \
	/* An application: uses of the token and of objects */ \
	X(RANDOM, answer_random, TOUCHES_SLOT | NEEDS_SERVING, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_RANDOM)) \
	X(CRYPT, answer_crypt, USES_OBJECTS, NOT_AUDITED, LIBRARY(REQUEST_READ, STATS_SIGN), \
	  .demand = DEMAND_BY_USE, MECHANISM_IN(crypt)) \
	X(WRAP_KEY, answer_wrap_key, USES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_WRAP), .demand = DEMAND_BY_WRAP, MECHANISM_IN(wrap_key)) \
	X(FIND, answer_find, USES_OBJECTS, NOT_AUDITED, LIBRARY(REQUEST_READ, STATS_FIND), \
	  .demand = DEMAND_BY_SEARCH, TEMPLATE_IN(find)) \
	X(GET_ATTRIBUTES, answer_get_attributes, USES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_READ), .demand = DEMAND_BY_READ) \
	X(OBJECT_SIZE, answer_object_size, USES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_READ, STATS_READ)) \
	X(SET_ATTRIBUTES, answer_set_attributes, CHANGES_OBJECTS, audit_set_attributes, \
	  LIBRARY(REQUEST_SHORT_MUTATION, STATS_CHANGE), .action = "object.change", \
	  .demand = DEMAND_BY_TEMPLATE, TEMPLATE_IN(set_attributes)) \
	X(DESTROY_OBJECT, answer_destroy_object, CHANGES_OBJECTS, audit_destroy_object, \
	  LIBRARY(REQUEST_SHORT_MUTATION, STATS_DESTROY), .action = "object.destroy") \
	/* An application: new objects */ \
	X(CREATE_OBJECT, answer_create_object, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_CREATE), .creation = CREATION_IMPORT, \
	  .action = "object.import", .demand = DEMAND_BY_IMPORT, \
	  TEMPLATE_IN(create_object)) \
	X(COPY_OBJECT, answer_copy_object, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_COPY), .creation = CREATION_COPY, \
	  .action = "object.copy", .demand = DEMAND_BY_TEMPLATE, \
	  TEMPLATE_IN(copy_object), PARENT_IN(copy_object, object), .use = "copy") \
	X(GENERATE_KEY, answer_generate_key, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_GENERATE), .creation = CREATION_GENERATE, \
	  .action = "object.generate", .demand = DEMAND_BY_TEMPLATE, \
	  MECHANISM_IN(generate_key), TEMPLATE_IN(generate_key)) \
	X(GENERATE_KEY_PAIR, answer_generate_key_pair, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_GENERATE), .creation = CREATION_GENERATE, \
	  .action = "object.generate", .demand = DEMAND_BY_PAIR, \
	  MECHANISM_IN(generate_key_pair), PAIR_TEMPLATES_IN(generate_key_pair)) \
	X(UNWRAP_KEY, answer_unwrap_key, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_UNWRAP), .creation = CREATION_UNWRAP, \
	  .action = "object.unwrap", .demand = DEMAND_BY_IMPORT, \
	  MECHANISM_IN(unwrap_key), TEMPLATE_IN(unwrap_key), \
	  PARENT_IN(unwrap_key, unwrapping_key)) \
	X(DERIVE_KEY, answer_derive_key, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_DERIVE), .creation = CREATION_DERIVE, \
	  .action = "object.derive", .demand = DEMAND_BY_TEMPLATE, \
	  MECHANISM_IN(derive_key), TEMPLATE_IN(derive_key), PARENT_IN(derive_key, base_key), \
	  .use = "derive") \
	X(ENCAPSULATE_KEY, answer_encapsulate_key, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_ENCAPSULATE), .creation = CREATION_DERIVE, \
	  .action = "object.encapsulate", .demand = DEMAND_BY_KEM, \
	  MECHANISM_IN(encapsulate_key), TEMPLATE_IN(encapsulate_key), \
	  PARENT_IN(encapsulate_key, public_key), .use = "encapsulate") \
	X(DECAPSULATE_KEY, answer_decapsulate_key, CHANGES_OBJECTS, NOT_AUDITED, \
	  LIBRARY(REQUEST_LONG_MUTATION, STATS_DECAPSULATE), .creation = CREATION_DERIVE, \
	  .action = "object.decapsulate", .demand = DEMAND_BY_KEM, \
	  MECHANISM_IN(decapsulate_key), TEMPLATE_IN(decapsulate_key), \
	  PARENT_IN(decapsulate_key, private_key), .use = "decapsulate") \
	/* An administrator: slots and their objects */ \
	X(SLOT_CREATE, answer_slot_create, CHANGES_SLOTS, audit_slot_create) \
	X(SLOT_ACCESS, answer_slot_access, CHANGES_SLOTS, audit_slot_access, SLOT_IN(slot_access)) \
	X(SLOT_ACCESS_EDIT, answer_slot_access_edit, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, \
	  audit_slot_access_edit, \
	  SLOT_IN(slot_access_edit), .action = "slot.access") \
	X(SLOT_SET, answer_slot_set, NEEDS_ADMIN | NEEDS_REQUEST, audit_slot_set, \
	  SLOT_IN(slot_set)) \
	X(SLOT_REMOVE, answer_slot_remove, CHANGES_SLOTS, audit_slot_remove, SLOT_IN(slot_remove)) \
	X(SLOT_UNLOCK, answer_slot_unlock, NEEDS_ADMIN | NEEDS_REQUEST, audit_slot_unlock, \
	  SLOT_IN(slot_unlock), .level = LOGINS_LEVEL) \
	X(SLOT_LOGOUT, answer_slot_logout, NEEDS_ADMIN | NEEDS_REQUEST, audit_slot_logout, \
	  SLOT_IN(slot_logout), .level = LOGINS_LEVEL) \
	X(SLOT_PIN, answer_slot_pin, CHANGES_SLOTS | CATCHES_UP, audit_slot_pin, \
	  .action = "pin.set") \
	X(UNDELETE, answer_undelete, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_undelete, \
	  SLOT_IN(undelete)) \
	X(PURGE, answer_purge, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_purge, \
	  SLOT_IN(purge)) \
	X(INVENTORY, answer_inventory, NEEDS_ADMIN | SERVES_AUDITOR, NOT_AUDITED) \
	/* An administrator: the cluster, its members and its spare tokens */ \
	X(STATUS, answer_status, NEEDS_ADMIN | SERVES_BACKUP | SERVES_WITNESS, NOT_AUDITED) \
	X(CLIENT_LIST, answer_client_list, NEEDS_ADMIN | SERVES_WITNESS, NOT_AUDITED) \
	X(SNAPSHOT, answer_snapshot, NEEDS_ADMIN | SERVES_WITNESS, audit_snapshot, \
	  .action = "node.snapshot") \
	X(TRANSFER, answer_transfer, NEEDS_ADMIN | SERVES_WITNESS, audit_transfer, \
	  .action = "leader.transfer") \
	X(CLUSTER_SET, answer_cluster_set, NEEDS_ADMIN | NEEDS_REQUEST, audit_cluster_set) \
	X(CLUSTER_UPGRADE, answer_cluster_upgrade, NEEDS_ADMIN | NEEDS_REQUEST, \
	  audit_cluster_upgrade) \
	X(ADDRESS_PROBE, answer_address_probe, NEEDS_ADMIN | SERVES_WITNESS, NOT_AUDITED) \
	X(MEMBER_SET, answer_member_set, NEEDS_ADMIN | NEEDS_REQUEST, audit_member_set) \
	X(MEMBER_ADD, answer_member_add, NEEDS_ADMIN | NEEDS_REQUEST, audit_member_add) \
	X(MEMBER_PROMOTE, answer_member_promote, NEEDS_ADMIN | NEEDS_REQUEST, \
	  audit_member_promote) \
	X(MEMBER_MOVE, answer_member_move, NEEDS_ADMIN | NEEDS_REQUEST | SERVES_WITNESS, \
	  audit_member_move) \
	X(MEMBER_REMOVE, answer_member_remove, NEEDS_ADMIN | NEEDS_REQUEST, audit_member_remove) \
	X(MEMBER_PROBE, answer_member_probe, NEEDS_ADMIN | NEEDS_SERVING, NOT_AUDITED) \
	X(MEMBER_MEET, answer_member_meet, NEEDS_ADMIN | NEEDS_SERVING, audit_member_meet) \
	X(MEMBER_ADMIT, answer_member_admit, NEEDS_ADMIN | NEEDS_SERVING | NEEDS_REQUEST, \
	  audit_member_admit) \
	X(SPARE_ADMIT, answer_spare_admit, NEEDS_ADMIN | NEEDS_SERVING, audit_spare_admit) \
	X(SPARE_SET, answer_spare_set, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_spare_set) \
	/* An administrator: approvals */ \
	X(APPROVAL_LIST, answer_approval_list, NEEDS_ADMIN | CATCHES_UP, NOT_AUDITED) \
	X(APPROVAL_VOTE, answer_approval_vote, NEEDS_ADMIN | NEEDS_REQUEST, audit_approval_vote, \
	  .level = APPROVALS_LEVEL) \
	X(APPROVER_SET, answer_approver_set, NEEDS_ADMIN | NEEDS_REQUEST, audit_approver_set, \
	  .level = APPROVALS_LEVEL) \
	/* An administrator: certificates, the audit trail and backups */ \
	X(TLS_SHOW, answer_tls_show, NEEDS_ADMIN | SERVES_WITNESS, NOT_AUDITED) \
	X(TLS_REQUEST, answer_tls_request, NEEDS_ADMIN | SERVES_WITNESS, audit_tls_request) \
	X(TLS_INSTALL, answer_tls_install, NEEDS_ADMIN | SERVES_WITNESS, audit_tls_install) \
	X(TLS_TRUST, answer_tls_trust, NEEDS_ADMIN | SERVES_WITNESS, audit_tls_trust) \
	X(CERTIFICATE_RECORD, answer_certificate_record, \
	  NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_certificate_record) \
	X(CERTIFICATE_FORGET, answer_certificate_forget, NEEDS_ADMIN | NEEDS_REQUEST, \
	  audit_certificate_forget, .level = CERTIFICATE_AUTHORS_LEVEL) \
	X(CERTIFICATE_LIST, answer_certificate_list, NEEDS_ADMIN | CATCHES_UP | SERVES_WITNESS, \
	  NOT_AUDITED) \
	X(CERTIFICATE_REVOKE, answer_certificate_revoke, \
	  NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_certificate_revoke) \
	X(RENEWAL_REQUEST, answer_renewal_request, \
	  NEEDS_REQUEST | CATCHES_UP | SERVES_BACKUP | SERVES_AUDITOR, audit_renewal_request, \
	  .level = RENEWALS_LEVEL, .action = "certificate.request") \
	X(RENEWAL_ANSWER, answer_renewal_answer, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, \
	  audit_renewal_answer, \
	  .level = RENEWALS_LEVEL, .action = "certificate.renew") \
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

/* The preconditions that the node checks before it calls the handler. */
enum request_need {
	NEEDS_SLOT = 1,    /* names a slot that exists, for this client */
	NEEDS_SERVING = 2, /* touches the token */
	NEEDS_ADMIN = 4,
	NEEDS_REQUEST = 8, /* a request id: it changes something */
	TAKES_TICKET = 16, /* a ticket, if there is one, must be good */
	/* answered from the directory: as new as index_min, and as the cluster's settings want
	 * it */
	CATCHES_UP = 32,
	/* when done, as long as the gate is closed (LOGINS_LEVEL): so its retry comes with the
	 * ticket it made void */
	VOIDS_TICKET = 64,
	MAY_NEED_LOGIN = 128,  /* in a slot that requires one for changes */
	SERVES_BACKUP = 256,   /* the role `backup` may send it, and no other request */
	SERVES_AUDITOR = 512,  /* the same for the role `auditor` */
	SERVES_WITNESS = 1024, /* a witness answers it, and no other request */
};
#define TOUCHES_SLOT (NEEDS_SLOT | CATCHES_UP)
#define USES_OBJECTS (TOUCHES_SLOT | TAKES_TICKET | NEEDS_SERVING)
#define CHANGES_OBJECTS (USES_OBJECTS | NEEDS_REQUEST | MAY_NEED_LOGIN)
#define CHANGES_SLOT (TOUCHES_SLOT | NEEDS_SERVING | NEEDS_REQUEST)
#define CHANGES_SLOTS (NEEDS_ADMIN | NEEDS_SERVING | NEEDS_REQUEST)

/* The retry class. Why a read may be sent twice: a search goes on after an object's place or id,
 * which are the same everywhere; a signature made twice harms nothing; where the token makes the IV
 * each reply has its own, and that of an unused reply is as good as never made. Why a mutation may:
 * the directory does it once under its request id, and a key whose reply was lost is never stored.
 * A login is a mutation because a wrong PIN is counted. For an encapsulation, the record of the
 * request id has the ciphertext. */
enum request_kind {
	REQUEST_READ, /* changes nothing: may be at work on two members at once */
	/* done once under its request id, which the directory remembers; quick */
	REQUEST_SHORT_MUTATION,
	/* the same, where the token may have to work for long: making keys */
	REQUEST_LONG_MUTATION,
	REQUEST_ONCE, /* uses up its key: never sent again once a member may have it */
};

/* The label in the metrics (node/request_stats.h). */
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

/* The part of a request by which it may need PKCS#11 3.2, and so a newer node (ha/demand.h). */
enum request_demand {
	DEMAND_BY_NOTHING,
	DEMAND_BY_USE,      /* the key that it uses */
	DEMAND_BY_WRAP,     /* the key that it wraps */
	DEMAND_BY_KEM,      /* the request itself */
	DEMAND_BY_PAIR,     /* its mechanism or either template */
	DEMAND_BY_IMPORT,   /* its template, which may be that of a private key */
	DEMAND_BY_TEMPLATE, /* its template, or the object that it is about */
	DEMAND_BY_READ,     /* the object or the attributes that it reads */
	DEMAND_BY_SEARCH,   /* the attributes that it searches by */
	DEMAND_BY_OFFER,    /* the mechanisms in its reply */
};

enum request_creation {
	CREATION_NONE,
	CREATION_GENERATE,
	CREATION_IMPORT,
	CREATION_UNWRAP,
	CREATION_DERIVE,
	CREATION_COPY
};

struct request_type {
	unsigned needs; /* enum request_need */
	/* the node refuses it below this level of the cluster (common/wire/levels.h), and gives its
	 * event at least this level */
	uint32_t level;
	bool is_from_library; /* else it has no `kind`, and its metric is STATS_ADMIN */
	enum request_kind kind;
	enum stats_kind metric;
	enum request_demand demand;
	enum request_creation creation;
	/* in the audit trail, of a creation or a refusal; NULL: the name in the protocol, with
	 * dots */
	const char *action;
	/* the action by which the objects that the handler has found are counted as used */
	const char *use;
	/* Offsets in the body; 0: it has no such field. */
	uint8_t slot_at, mechanism_at, parent_at;
	struct {
		uint8_t items, count;
	} templates_at[2];
};

#define REQUEST_NUMBERS 192 /* above each field number in Request.body */
extern const struct request_type request_types[REQUEST_NUMBERS];

/* The index of the request's row. Hello, and a request without a body or of a later release, have a
 * row of zeros. */
static inline size_t request_number(const Craton__Request *request)
{
	return request->body_case < REQUEST_NUMBERS ? request->body_case : 0;
}

static inline const struct request_type *request_type(const Craton__Request *request)
{
	return &request_types[request_number(request)];
}

/* For Crypt it depends on the operation. */
enum stats_kind request_get_metric(const Craton__Request *request);
/* An administrator's request names its slot in the body, an application's in Request.slot. */
uint32_t request_get_slot(const Craton__Request *request);

/* Parts of the body, borrowed. NULL or empty if the request has none. */
const Craton__Mechanism *request_get_mechanism(const Craton__Request *request);
/* The key or object that a new one comes from. */
const Craton__ObjectRef *request_get_parent(const Craton__Request *request);
/* `index` is 0, or 1 for the private key of a pair. The list is as it came: unsorted and
 * unchecked. */
struct attribute_list request_get_template(const Craton__Request *request, size_t index);
