/* Declarations that the source files of the KMIP service share.
 *
 * A request consists of batch items, each with one operation. An operation is a function that makes
 * one attempt. It returns REASON_NONE on success, or the reason for its failure. If it returns
 * REASON_RETRY, operation_run calls it again.
 *
 * The PKCS#11 library's view of the slot is "current" if it includes every change that the cluster
 * had completed when the attempt began. Only a current view proves that an object does not
 * exist. */
#pragma once
#include "common/base/log/reminder.h"
#include "common/base/pin/pin_guard.h"
#include "common/cryptoki/key/kmip_head.h"
#include "tools/keys/slot.h"
#include "tools/kmip/service/message/attribute.h"
#include "tools/kmip/service/object/handle_cache.h"
#include "tools/kmip/service/memory_pool.h"
#include "tools/kmip/service/service.h"
#include "tools/kmip/service/watchdog.h"
#include <stdatomic.h>

/* The largest number of attributes that a Locate may filter by, or that a GetAttributes may
 * name. */
#define REQUEST_ATTRIBUTES_MAX 64

/* The following texts are Result Messages that several operations send when they fail. */
#define TOO_MANY_ATTRIBUTES "Locate and GetAttributes name at most 64 attributes"
#define ATTRIBUTES_TOO_LARGE "the attributes of an object take at most 30 KiB"
#define REPLY_TOO_LARGE "the reply would exceed the Maximum Response Size, or 8 MiB"

/* The state that all connections share. It is mainly the login to the slot. */
struct service {
	const struct service_settings *settings;

	/* The PKCS#11 id of the slot. It is valid once `keeper` is set. */
	atomic_ulong slot_id;

	/* A PKCS#11 session that stays open, so that the login does not end when the last
	 * connection closes its session. It is CK_INVALID_HANDLE until it has been opened. */
	atomic_ulong keeper;

	/* A counter that is incremented before each C_Login. An attempt that sees it change knows
	 * that the login was interrupted. */
	atomic_uint login_count;

	/* True while a thread logs in. Only the thread that has set it may use `wrong_pin`,
	 * `next_login_ms` and `pin_file_deadline`. */
	atomic_bool is_logging_in;

	/* The last PIN that the slot rejected. It is not tried again until the slot's PINs
	 * have changed, because further tries would only lock the PIN. */
	struct pin_memory wrong_pin;

	/* The earliest time for the next login after the slot has reported a locked PIN, on the
	 * clock of clock_ms. */
	int64_t next_login_ms;

	/* The time until which requests wait for a new PIN file. It is set whenever the slot
	 * refuses a PIN, but not when a PIN stays unsent because of `wrong_pin`. */
	deadline_ms pin_file_deadline;

	/* The rate limiters for four log lines: a request waits for memory, the slot refuses a
	 * request, a login fails, and an object's record is invalid. */
	struct seldom memory_lines, refusal_lines, login_lines, record_lines;

	struct kmip_watchdog watchdog;
	struct kmip_handles handles;

	/* The memory for large messages, and for searches inside the library (memory.h). */
	struct memory_pool message_pool, search_pool;
};

/* A KMIP Unique Identifier. An empty text stands for none. */
struct kmip_id {
	char text[KMIP_ID_SIZE_MAX + 1];
};

/* The result of a connection's last Locate. It is kept so that a request for the next page needs no
 * new search. */
struct located {
	/* A hash of the search criteria, which shows whether a later Locate continues the same
	 * search. */
	uint8_t filter[SHA256_SIZE];

	/* The identifiers of all objects that matched, in the packed form of locate.c. They are
	 * freed with the last page. */
	struct buf ids;

	/* The part of `ids` that follows the last page. */
	struct cursor rest;

	/* The number of `ids`, and the offset at which the next page begins. */
	size_t count, next;

	/* The end of the last page. If `ids` had to be freed for other requests, a new search
	 * continues after this object. */
	struct kmip_id last;

	/* The number of objects that all searches of this connection have examined. It determines
	 * when a long search checks that the client is still connected. */
	size_t examined;
};

/* The service's state for one client connection. */
struct service_session {
	struct service *service;
	struct service_peer peer;
	struct service_client client;

	/* The function that ends the connection, or NULL for an operator's command. */
	service_hang_up *hang_up;

	struct watchdog_entry watched;

	/* The connection's part of service->message_pool. */
	struct memory_share share;

	/* The connection's own PKCS#11 session, which is opened when it is first needed. */
	struct key_slot slot;

	/* The earliest time for the next report to the audit trail, on the clock of clock_ms. */
	int64_t next_report_ms;

	struct located located;

	/* The options and results of Import for `craton-kmip import` (import.h), or NULL. */
	struct import_job *import_job;
};

/* The state of one operation in a KMIP request, over all of its attempts. Functions name it
 * `call`. */
struct batch_item {
	struct service_session *session;

	/* The minor number x of the request's KMIP version 1.x. */
	int minor;

	/* The Request Payload. Its known fields have been checked to have the types that the
	 * standard gives them. */
	struct ttlv payload;

	/* The batch's ID Placeholder, which passes an object's identifier on to the following
	 * items. */
	struct kmip_id *placeholder;

	/* The response message. The operation appends the fields of its Response Payload to it. */
	struct buf *reply;

	/* The offset in `reply` at which this item's payload begins, and the size in bytes that the
	 * whole reply must not exceed. */
	size_t reply_start, reply_size_max;

	/* The Result Message for the client if the operation fails. call_fail sets it. */
	const char *message;

	/* Storage for a `message` that is not a constant text. */
	struct complaint refusal;

	/* The field of the request that Check has denied. The failure's payload repeats it. */
	struct ttlv denied_field;

	/* The notes for the audit trail, from trail_note_object and trail_note_public_fetch. */
	CK_OBJECT_HANDLE noted_object;
	bool is_object_foreign, has_fetched_public;

	/* A random id that is stored in each object record that this operation writes. A later
	 * attempt recognises by it that the change has been made already. */
	struct id change;

	/* True once an attempt has sent a change to the cluster. The change may have been applied
	 * even if that attempt failed. */
	bool may_have_acted;

	/* True if each attempt must begin by bringing the library's view of the slot up to date. */
	bool needs_current;

	/* The value of service->login_count at the start of the current attempt. */
	unsigned login_count;

	/* True if the current attempt has confirmed that the library sees all earlier changes to
	 * the slot. */
	bool is_current;

	/* The time of the current attempt, in seconds since 1970. */
	int64_t now_s;
};

/* Sets the Result Message of `call` to `message`, which is not copied, and returns `reason`. */
static inline enum reason call_fail(struct batch_item *call, enum reason reason,
                                    const char *message)
{
	call->message = message;

	return reason;
}

/* ---- slot.c: the login and the view of the slot */

/* Begins an attempt. Opens the connection's PKCS#11 session and logs in if necessary, and sets
 * call->now_s. If call->needs_current is set, also calls slot_synchronize. Returns REASON_RETRY on
 * any failure. */
enum reason slot_begin(struct batch_item *call);

/* Tries to bring the library's view of the slot up to date, and records in call->is_current whether
 * that succeeded. Sets call->needs_current for later attempts. A view that stays outdated is not an
 * error. Any other failure returns REASON_RETRY. */
enum reason slot_synchronize(struct batch_item *call);

/* Returns REASON_NONE if this attempt has confirmed that the library's view of the slot is up to
 * date. Otherwise returns REASON_RETRY, and sets call->needs_current so that the next attempt
 * updates the view first. */
enum reason slot_require_current(struct batch_item *call);

/* Returns REASON_NONE if this attempt could see every object in the slot, and otherwise
 * REASON_RETRY. That requires an up-to-date view (slot_require_current) and a login that has lasted
 * for the whole attempt, because a search without a login finds nothing. */
enum reason slot_require_complete(struct batch_item *call);

/* ---- slot_result.c: PKCS#11 return codes */

/* Returns the meaning of the return code `rv`, in words for the operator. */
struct complaint slot_explain_code(CK_RV rv);

/* Translates the return code `rv` of a PKCS#11 search or read. CKR_OK becomes REASON_NONE. Every
 * error becomes REASON_RETRY, because some KMIP clients take any failure to mean that the object
 * does not exist. The watchdog ends the retries if the error lasts. */
enum reason slot_check_read(struct batch_item *call, CK_RV rv);

/* Works like slot_check_read for the error `rv` in reading an object, which the log then names. */
enum reason slot_fail_object(struct batch_item *call, CK_OBJECT_HANDLE handle, CK_RV rv);

/* Translates the return code `rv` of a PKCS#11 call that is not a search or a read. CKR_OK becomes
 * REASON_NONE. A failure of the cluster, a lost login or an outdated handle becomes REASON_RETRY.
 * Any other error becomes a KMIP Result Reason, and sets call->message. */
enum reason slot_check_result(struct batch_item *call, CK_RV rv);

/* ---- admission.c: the checks of attributes that a client sends */

/* Checks the name and the value of an `attribute` that a client has sent, and sets *rule to its
 * rule. Returns REASON_INVALID_FIELD if the attribute is unknown, or if its value is missing or
 * invalid. */
enum reason admission_check(struct batch_item *call, struct attribute attribute,
                            const struct kmip_attribute_rule **rule);

/* Adds `attribute`, which has passed admission_check, to `list`. If its index is
 * ATTRIBUTE_ANY_INDEX, it gets the next free index. Returns the reason `exists` if the list has the
 * attribute already and only one instance is allowed. Returns REASON_INDEX_OUT_OF_BOUNDS for a
 * second unique Name, and REASON_INVALID_FIELD if the list becomes too large. */
enum reason admission_add(struct batch_item *call, struct buf *list, struct attribute *attribute,
                          enum reason exists);

/* ---- the operations */

struct kmip_object;

/* Makes one attempt at a KMIP operation, and appends the response's fields to call->reply. The
 * caller passes an empty `object` for the operation to work in. It is freed after the attempt,
 * whether that succeeds or not. */
typedef enum reason operation_attempt(struct batch_item *call, struct kmip_object *object);

operation_attempt operation_import, operation_create, operation_register, operation_locate,
	operation_get, operation_get_attributes, operation_get_attribute_list,
	operation_add_attribute, operation_modify_attribute, operation_delete_attribute,
	operation_activate, operation_rekey, operation_check, operation_revoke, operation_destroy,
	operation_encrypt, operation_decrypt, operation_create_key_pair, operation_sign,
	operation_signature_verify;

/* Performs the KMIP operation `number`, and repeats it with growing pauses until an attempt
 * succeeds or fails for good. Returns REASON_RETRY only if the client has disconnected, the
 * server is stopping, or the watchdog has given the operation up. Returns
 * REASON_OPERATION_NOT_SUPPORTED for an unknown `number`. */
enum reason operation_run(struct batch_item *call, int64_t number);

/* Works like operation_run for an operation that is not in KMIP. Each attempt has a current
 * view. */
enum reason operation_run_attempts(struct batch_item *call, operation_attempt *attempt);

/* Appends a Protocol Version structure for KMIP 1.`minor` to `out`. */
void operation_write_version(struct buf *out, int minor);
