/* The protocol's requests in groups of case labels: `case SLOT_ADMIN_REQUESTS:`. Each request is in exactly one group.
 *
 * A switch over Request.body_case has no default. It names each request of the groups that it tells apart, and the other groups as a whole.
 * A new request therefore does not compile until it is in a group here, and has a case in each switch that tells that group apart. */
#pragma once
#include "wire/craton.pb-c.h"
#include <limits.h>

#define BODY(name) CRATON__REQUEST__BODY_##name

/* clang-format off */

/* An application's requests that create objects. */
#define CREATION_REQUESTS \
	BODY(CREATE_OBJECT): case BODY(COPY_OBJECT): case BODY(GENERATE_KEY): case BODY(GENERATE_KEY_PAIR): case BODY(UNWRAP_KEY): \
	case BODY(DERIVE_KEY): case BODY(ENCAPSULATE_KEY): case BODY(DECAPSULATE_KEY)

/* An application's other requests that name an object or have a template. */
#define OBJECT_REQUESTS \
	BODY(CRYPT): case BODY(WRAP_KEY): case BODY(FIND): case BODY(GET_ATTRIBUTES): case BODY(OBJECT_SIZE): case BODY(SET_ATTRIBUTES): \
	case BODY(DESTROY_OBJECT)

/* The rest of an application's requests. */
#define TOKEN_REQUESTS \
	BODY(SLOT_LIST): case BODY(SLOT_INFO): case BODY(MECHANISM_LIST): case BODY(MEMBER_LIST): case BODY(RANDOM): case BODY(LOGIN): \
	case BODY(INIT_TOKEN): case BODY(INIT_PIN): case BODY(SET_PIN)

/* An administrator's requests about one slot. */
#define SLOT_ADMIN_REQUESTS \
	BODY(SLOT_ACCESS): case BODY(SLOT_ACCESS_EDIT): case BODY(SLOT_SET): case BODY(SLOT_REMOVE): case BODY(SLOT_UNLOCK): \
	case BODY(SLOT_LOGOUT): case BODY(SLOT_PIN): case BODY(UNDELETE): case BODY(PURGE)

/* The other requests of administrators, auditors and backups. */
#define CLUSTER_ADMIN_REQUESTS \
	BODY(STATUS): case BODY(SLOT_CREATE): case BODY(CLIENT_LIST): case BODY(INVENTORY): \
	case BODY(SNAPSHOT): case BODY(TRANSFER): case BODY(CLUSTER_SET): case BODY(CLUSTER_UPGRADE): \
	case BODY(MEMBER_SET): case BODY(MEMBER_ADD): case BODY(MEMBER_PROMOTE): case BODY(MEMBER_MOVE): case BODY(MEMBER_REMOVE): \
	case BODY(MEMBER_MEET): case BODY(MEMBER_ADMIT): case BODY(MEMBER_PROBE): case BODY(ADDRESS_PROBE): \
	case BODY(BACKUP_BEGIN): case BODY(BACKUP_READ): case BODY(BACKUP_END): case BODY(SPARE_SET): case BODY(SPARE_ADMIT): \
	case BODY(USAGE_FLUSH): case BODY(AUDIT_READ): case BODY(AUDIT_EXTENTS): \
	case BODY(TLS_SHOW): case BODY(TLS_REQUEST): case BODY(TLS_INSTALL): case BODY(TLS_TRUST): \
	case BODY(CERTIFICATE_RECORD): case BODY(CERTIFICATE_LIST): case BODY(CERTIFICATE_REVOKE)

/* Hello, which the connection answers itself; no body, or one of a later release; and the value with which protobuf-c ends each enum. */
#define UNDISPATCHED_REQUESTS BODY(HELLO): case BODY(_NOT_SET): case INT_MAX

/* clang-format on */
