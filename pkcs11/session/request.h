/* Requests to the cluster: converts the application's mechanisms, templates and object handles to
 * their wire form, sends the request, and maps errors to CK_RV. */
#pragma once
#include "pkcs11/session/session.h"
#include "common/base/err.h"
#include "common/cryptoki/attributes.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include "common/cryptoki/mechanism.h"
#include <stdbool.h>

/* CKR_ARGUMENTS_BAD: a length without data, or an impossible length. */
CK_RV check_bytes(const void *data, CK_ULONG size);
/* PKCS#11 5.2. Returns true if the call ends with the length in *size: the output buffer is NULL,
 * which requests the length, or it is too small. *rv is CKR_BUFFER_TOO_SMALL or CKR_OK. */
static inline bool report_length(size_t needed, const void *out, CK_ULONG_PTR size, CK_RV *rv)
{
	bool is_short = out && *size < needed;
	*rv = is_short ? CKR_BUFFER_TOO_SMALL : CKR_OK;
	if (!out || is_short)
		*size = needed;
	return !out || is_short;
}

/* Copies the items if they fit, and sets *size to their number in any case.
 * CKR_BUFFER_TOO_SMALL. */
CK_RV copy_output(const void *items, size_t count, size_t item_size, void *out, CK_ULONG_PTR size);

/* A mechanism in its wire form, with references to the keys that its parameter names by handle.
 * Session keys are included in full. */
struct mechanism_argument {
	Craton__Mechanism *wire;
	size_t count; /* of named keys */
	struct object *keys[MECHANISM_KEYS_MAX];
	Craton__ObjectRef refs[MECHANISM_KEYS_MAX], *list[MECHANISM_KEYS_MAX];
};

/* Converts a mechanism if the slot offers it for `use` (one CKF_ flag). CKR_ARGUMENTS_BAD,
 * CKR_MECHANISM_INVALID, CKR_MECHANISM_PARAM_INVALID, CKR_KEY_HANDLE_INVALID for a named key. The
 * caller must call mechanism_argument_finish in any case. */
CK_RV mechanism_argument_read(struct session *session, const CK_MECHANISM *mechanism, CK_FLAGS use,
                              struct mechanism_argument *argument);
void mechanism_argument_finish(struct mechanism_argument *argument);

/* Converts a template to a list. CKR_SESSION_READ_ONLY: the template is of a token object, and the
 * session is read-only. */
CK_RV template_read(const struct session *session, const CK_ATTRIBUTE *template_, CK_ULONG count,
                    struct attribute_list *list);
/* Wipes the values, which may be keys, and frees the list. */
void template_finish(struct attribute_list *list);

/* Makes a reference to an object other than the main object of a request (request.about). It
 * includes a session object in full. Valid while the caller holds the object. */
void object_ref_init(const struct object *object, Craton__ObjectRef *ref);
/* Sets the main object of a request. group_call includes a session object in full only for members
 * that have not seen it. */
void request_set_object(struct request *request, struct object *object, Craton__ObjectRef *ref);

/* NULL without memory. */
Craton__Mechanism *mechanism_copy(const Craton__Mechanism *mechanism);
/* Wipes the mechanism before freeing it: the parameter of a key derivation may be secret. Accepts
 * NULL. */
void mechanism_free(Craton__Mechanism *mechanism);

/* The slot's id. If craton.conf gives only the slot's label, the id is requested from a member on
 * first use; `is_look` as in struct request. CKR_SLOT_ID_INVALID: no slot that this client may use
 * has the label, or several have it. Other errors are those of request_send. */
CK_RV library_slot(struct library *library, bool is_look, CK_SLOT_ID *slot);
/* Enters the gate and checks the slot's id, and that `out` is not NULL. After CKR_OK the call has
 * to end with slot_leave. */
CK_RV slot_enter(CK_SLOT_ID slot, const void *out, struct library **library);
CK_RV slot_leave(CK_RV rv);

/* Sends a request to the cluster with the ticket of the logged-in user, and waits for the reply.
 * CKR_OK: *reply has the `wanted` body and is the caller's (reply_free). On any other return code
 * *reply is NULL. Sets multipart.is_lost if a multi-part operation failed only because its member
 * was lost, so that the caller can restart it on another member. If members reject the ticket and
 * there is no newer one, the login ends. */
CK_RV request_send(struct library *library, struct request *request, Craton__Reply__BodyCase wanted,
                   Craton__Reply **reply);
/* The same for SlotInfo. `is_barrier` and `is_look` are explained in ha/request.h. */
CK_RV request_slot_info(struct library *library, bool is_barrier, bool is_look,
                        Craton__Reply **reply);

/* Return codes for failures that retries on other members could not hide from the application. One
 * table maps errors and faults to CK_RV (docs/functions.md describes it). A CK_RV of the token
 * itself is passed on unchanged. */

#define ANY_BODY CRATON__REPLY__BODY__NOT_SET

/* For an error of group_call: no member has replied. */
CK_RV rv_of_err(enum err err);
/* For a reply: CKR_OK if it reports success and has the `wanted` body (ANY_BODY: any body). */
CK_RV rv_of_reply(const Craton__Reply *reply, Craton__Reply__BodyCase wanted);

/* Whether the cause is the member and not the request, so that the operation can be restarted on
 * another member. */
bool err_is_loss(enum err err);
bool fault_is_loss(Craton__Fault fault);

/* Return code of functions that take a slot id instead of a session: CKR_TOKEN_NOT_PRESENT for
 * CKR_DEVICE_REMOVED. */
CK_RV rv_for_slot(CK_RV rv);
/* Return code of functions that take a key: CKR_KEY_HANDLE_INVALID for
 * CKR_OBJECT_HANDLE_INVALID. */
CK_RV rv_for_key(CK_RV rv);
