/* The helpers with which the PKCS#11 functions send requests to the cluster. They check the
 * application's arguments, and convert its mechanisms, templates and object handles to their wire
 * form (the protobuf messages of common/messages/craton.proto). They send the request to a member
 * (a node of the cluster), and map failures to a CK_RV. */
#pragma once
#include "pkcs11/session/session.h"
#include "common/base/err.h"
#include "common/cryptoki/attribute/attributes.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include "common/cryptoki/mechanism/mechanism.h"
#include <stdbool.h>

/* Checks an input buffer from the application. Returns CKR_ARGUMENTS_BAD if `data` is NULL although
 * `size` is not 0, or if `size` is so large that it must have been a negative number. */
CK_RV check_bytes(const void *data, CK_ULONG size);

/* Applies the convention for output buffers (PKCS#11, section 5.2) to a result of length `needed`.
 * Returns false, with CKR_OK in `*rv`, if `out` is large enough for the result.
 *
 * Otherwise the function stores `needed` in `*size` and returns true, and the caller returns `*rv`
 * to the application. `*rv` is CKR_OK if `out` is NULL, and CKR_BUFFER_TOO_SMALL if `out` is too
 * small. */
static inline bool report_length(size_t needed, const void *out, CK_ULONG_PTR size, CK_RV *rv)
{
	bool is_short = out && *size < needed;
	*rv = is_short ? CKR_BUFFER_TOO_SMALL : CKR_OK;
	if (!out || is_short)
		*size = needed;
	return !out || is_short;
}

/* Copies `count` items of `item_size` bytes each to the application's buffer `out`, which has space
 * for `*size` items. In every case, `*size` is set to `count`. If `out` is NULL, the function
 * copies nothing and returns CKR_OK. If `out` is too small, it returns CKR_BUFFER_TOO_SMALL. */
CK_RV copy_output(const void *items, size_t count, size_t item_size, void *out, CK_ULONG_PTR size);

/* A mechanism that is ready to be sent in a request. Some mechanism parameters contain the handles
 * of further keys, and this struct holds these keys for as long as the request needs them. */
struct mechanism_argument {
	/* The mechanism and its parameter as a protobuf message. */
	Craton__Mechanism *wire;

	/* The number of keys whose handles are in the mechanism's parameter. */
	size_t count;

	/* The keys whose handles are in the parameter. The struct holds a reference to each. */
	struct object *keys[MECHANISM_KEYS_MAX];

	/* `refs` identifies each of `keys` to the member, and includes a session key in full.
	 * `list` holds the pointers to `refs` that the message `wire` needs. */
	Craton__ObjectRef refs[MECHANISM_KEYS_MAX], *list[MECHANISM_KEYS_MAX];
};

/* Converts the application's `mechanism` into `*argument`, after checking that the slot supports it
 * for `use`, which is one flag such as CKF_DERIVE. The caller must call mechanism_argument_finish,
 * even after a failure.
 *
 * Returns CKR_ARGUMENTS_BAD if `mechanism` is NULL, and CKR_KEY_HANDLE_INVALID if its parameter
 * contains an invalid key handle. The other errors include CKR_MECHANISM_INVALID and
 * CKR_MECHANISM_PARAM_INVALID. */
CK_RV mechanism_argument_read(struct session *session, const CK_MECHANISM *mechanism, CK_FLAGS use,
                              struct mechanism_argument *argument);

/* Wipes and frees the mechanism in `argument`, and releases its keys. */
void mechanism_argument_finish(struct mechanism_argument *argument);

/* Copies the application's template into `list`. The caller frees the list with template_finish,
 * even after a failure. Returns CKR_SESSION_READ_ONLY if the template sets CKA_TOKEN to true and
 * the session is read-only. */
CK_RV template_read(const struct session *session, const CK_ATTRIBUTE *template_, CK_ULONG count,
                    struct attribute_list *list);

/* Wipes the attribute values in `list`, which may be key material, and frees the list. */
void template_finish(struct attribute_list *list);

/* Fills `ref` so that it identifies `object` in a request. A session object is always included in
 * full. `ref` points into `object`, so it is valid only while the caller holds `object`. For the
 * main object of a request, the caller uses request_set_object instead. */
void object_ref_init(const struct object *object, Craton__ObjectRef *ref);

/* Makes `object` the main object of `request`, and fills `ref`, which the caller puts into the
 * request's body. group_call then includes a session object in full whenever the chosen member
 * needs it. */
void request_set_object(struct request *request, struct object *object, Craton__ObjectRef *ref);

/* Returns a deep copy of `mechanism`, which the caller frees with mechanism_free. Returns NULL if
 * memory runs out. */
Craton__Mechanism *mechanism_copy(const Craton__Mechanism *mechanism);

/* Wipes and frees `mechanism`, which may be NULL. It is wiped because the parameter of a key
 * derivation may be secret. */
void mechanism_free(Craton__Mechanism *mechanism);

/* Stores the id that the slot has in its cluster in `*slot`. If craton.conf gives only the slot's
 * label, the first use requests the id from a member. That takes no longer than `cause` may, which
 * is the request that needs the id, or NULL.
 *
 * Returns CKR_SLOT_ID_INVALID unless exactly one of the slots that this client may use has the
 * label. The other errors are those of request_send. */
CK_RV library_slot(struct library *library, const struct request *cause, CK_SLOT_ID *slot);

/* Begins a PKCS#11 call that takes a slot id. After CKR_OK, the caller must end the call with
 * slot_leave. Returns CKR_SLOT_ID_INVALID if `slot` is not in the slot list, and
 * CKR_ARGUMENTS_BAD if the call's pointer argument `out` is NULL. The other errors are those of
 * gate_enter and library_slot. */
CK_RV slot_enter(CK_SLOT_ID slot, const void *out, struct library **library);

/* Ends a call that slot_enter has begun. Returns `rv`, except that CKR_DEVICE_REMOVED becomes
 * CKR_TOKEN_NOT_PRESENT. */
CK_RV slot_leave(const struct library *library, CK_RV rv);

/* Sends `request` to the cluster, with failover, and waits for the reply. The function adds the
 * ticket that proves the current login. If a member rejects the ticket, the request is retried with
 * a newer ticket. If there is none, the login ends.
 *
 * On CKR_OK, `*reply` has the body type `wanted`, and the caller frees it with reply_free. On any
 * other code, `*reply` is NULL. The code comes from rv_of_err or rv_of_reply, or is
 * CKR_CRYPTOKI_NOT_INITIALIZED if C_Finalize has interrupted the request.
 *
 * If a multi-part operation has failed only because of its member, the function sets
 * request->multipart->is_lost. The caller can then restart the operation on another member. */
CK_RV request_send(struct library *library, struct request *request, Craton__Reply__BodyCase wanted,
                   Craton__Reply **reply);

/* Works like request_send, for a request that uses or changes an object. The request names the
 * session's KMIP client, if there is one. */
CK_RV session_send(struct session *session, struct request *request, Craton__Reply__BodyCase wanted,
                   Craton__Reply **reply);

/* Requests the slot's information (SlotInfo) with request_send. On CKR_OK, the caller frees
 * `*reply` with reply_free. With `is_barrier`, a majority of the nodes must confirm that the reply
 * is current. With `is_look`, the request does not wait for lost members to recover. */
CK_RV request_slot_info(struct library *library, bool is_barrier, bool is_look,
                        Craton__Reply **reply);

/* ---- Return codes
 *
 * These functions give the CK_RV for a failure that retries on other members could not hide from
 * the application. An `enum err` means that no member replied. A fault is a member's report that it
 * could not serve the request. docs/functions.md describes how both are mapped. A CK_RV from the
 * token itself is passed on unchanged. */

/* The value for the `wanted` argument of request_send and rv_of_reply that accepts a reply with any
 * type of body. */
#define ANY_BODY CRATON__REPLY__BODY__NOT_SET

/* Returns the CK_RV for an error of group_call, after which there is no reply. ERR_TOO_BIG gives
 * CKR_DATA_LEN_RANGE, ERR_NO_MEMORY gives CKR_HOST_MEMORY, and every other error gives
 * CKR_DEVICE_REMOVED. */
CK_RV rv_of_err(enum err err);

/* Returns the CK_RV for a member's reply. The result is CKR_OK only if the reply reports success
 * and has the body type `wanted`, where ANY_BODY accepts every type. Otherwise it is the code for
 * the reply's fault, the reply's own error code, or CKR_DEVICE_ERROR for a wrong body. If the slot
 * is gone, the result is CKR_DEVICE_REMOVED. */
CK_RV rv_of_reply(const Craton__Reply *reply, Craton__Reply__BodyCase wanted);

/* Returns true if the error `err` of group_call was caused by the member and not by the request. A
 * multi-part operation may then succeed if it is restarted on another member. */
bool err_is_loss(enum err err);

/* Returns true if `fault` was caused by the state of the member, such as being busy, and not by the
 * request. A multi-part operation may then succeed if it is restarted on another member. */
bool fault_is_loss(Craton__Fault fault);

/* Adapts `rv` for a PKCS#11 function that takes a slot id instead of a session. CKR_DEVICE_REMOVED
 * becomes CKR_TOKEN_NOT_PRESENT, and other codes are returned unchanged. */
CK_RV rv_for_slot(CK_RV rv);

/* Adapts `rv` for a PKCS#11 function that takes a key handle. CKR_OBJECT_HANDLE_INVALID becomes
 * CKR_KEY_HANDLE_INVALID, and other codes are returned unchanged. */
CK_RV rv_for_key(CK_RV rv);
