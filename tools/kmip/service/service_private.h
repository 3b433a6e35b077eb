/* The parts of the service. An operation is a function that makes one attempt. If it returns
 * REASON_RETRY, operation_run calls it again. */
#pragma once
#include "common/base/log/reminder.h"
#include "tools/keys/slot.h"
#include "tools/kmip/service/attribute.h"
#include "tools/kmip/service/service.h"
#include <stdatomic.h>

#define REQUEST_ATTRIBUTES_MAX 64 /* filters of a Locate, and names in a GetAttributes */

/* Result Messages of several operations. */
#define TOO_MANY_ATTRIBUTES "Locate and GetAttributes name at most 64 attributes"
#define ATTRIBUTES_TOO_LARGE "the attributes of an object take at most 30 KiB"
#define REPLY_TOO_LARGE "the reply would exceed the Maximum Response Size, or 8 MiB"
#define KEY_FORMATS "a key is Raw or transparent, and Secret Data is Raw or Opaque"

struct service {
	const struct service_settings *settings;
	atomic_ulong slot_id; /* valid once `keeper` is set */
	/* a session that stays open, so that the login outlasts the connections */
	atomic_ulong keeper;
	atomic_uint login_count;   /* it rises before each login */
	atomic_bool is_logging_in; /* the thread that has set it owns the next three fields */
	/* refused at `pin_generation`; another try would only lock the slot */
	struct secret *wrong_pin;
	CK_ULONG pin_generation;
	int64_t next_login_ms;
	struct seldom wait_lines, refusal_lines, login_lines, record_lines;
};

/* The result of a connection's last Locate, for its next page. */
struct located {
	uint8_t filter[SHA256_SIZE];
	struct id *ids;
	size_t count, next;
	size_t examined; /* objects, in all searches */
};

/* The handle of an object that a connection has read, which saves the search for it. */
#define KNOWN_OBJECTS_MAX 1024
struct known_object {
	struct id id;
	CK_OBJECT_HANDLE handle;
};

struct service_session {
	struct service *service;
	struct service_peer peer;
	struct key_slot slot;
	struct located located;
	struct known_object known[KNOWN_OBJECTS_MAX]; /* by a hash of the id */
};

/* One batch item. */
struct batch_item {
	struct service_session *session;
	int minor;              /* the request's version 1.x */
	struct ttlv payload;    /* its fields have the standard's types */
	struct id *placeholder; /* the batch's ID Placeholder; zero: empty */
	/* for the fields of the response payload, which begin at `reply_start` */
	struct buf *reply;
	size_t reply_start, reply_size_max;
	const char *message; /* the Result Message of a failure */
	struct id change;    /* marks the records that this call writes */
	bool may_have_acted; /* an earlier attempt has sent a mutation */
	bool needs_current;  /* each attempt begins with a barrier */

	/* These belong to the present attempt. */
	unsigned login_count;
	bool is_current; /* the library sees all earlier changes */
	int64_t now_s;
};

static inline enum reason call_fail(struct batch_item *call, enum reason reason,
                                    const char *message)
{
	call->message = message;
	return reason;
}

/* ---- slot.c */

/* Begins an attempt: logs in if necessary, and with `needs_current` learns whether the view is
 * current. */
enum reason slot_begin(struct batch_item *call);
enum reason slot_synchronize(struct batch_item *call);
/* REASON_RETRY unless the view is current. It sets `needs_current` for the next attempt. */
enum reason slot_require_current(struct batch_item *call);
/* REASON_RETRY unless the attempt has seen every object: its view is current, and its login has
 * lasted. Without a login, a search finds nothing. */
enum reason slot_require_complete(struct batch_item *call);
/* The reason for the result of a search or a read. Every error is REASON_RETRY, because some
 * clients take a failure for absence. */
enum reason slot_check_read(struct batch_item *call, CK_RV rv);
/* The same for any other call. It is REASON_RETRY only for a failure of the cluster, or a
 * conflict. */
enum reason slot_check_result(struct batch_item *call, CK_RV rv);

/* ---- admission.c */

/* Finds the rule of a client's attribute, and checks its value. */
enum reason admission_check(struct batch_item *call, struct attribute attribute,
                            const struct kmip_attribute_rule **rule);
/* Adds a checked attribute to a list. ATTRIBUTE_ANY_INDEX becomes the next index. `exists` is the
 * reason if the list cannot have a further instance. */
enum reason admission_add(struct batch_item *call, struct buf *list, struct attribute *attribute,
                          enum reason exists);

/* ---- the operations */

/* `object` is empty, and is finished after the attempt. */
struct kmip_object;
typedef enum reason operation_attempt(struct batch_item *call, struct kmip_object *object);
operation_attempt operation_create, operation_register, operation_locate, operation_get,
	operation_get_attributes, operation_get_attribute_list, operation_add_attribute,
	operation_modify_attribute, operation_delete_attribute, operation_activate,
	operation_revoke, operation_destroy, operation_encrypt, operation_decrypt;

/* Makes attempts until one has an answer. REASON_RETRY if the peer has gone. */
enum reason operation_run(struct batch_item *call, int64_t number);
void operation_write_version(struct buf *out, int minor);
