/* Helpers with which request handlers find, build, seal and store objects.
 *
 * A token object is stored in the directory. A session object is kept by the client's library,
 * which sends it along with a request. Such an object is called carried. A secret or private key is
 * always sealed, which means that it is wrapped under a domain key, with an HMAC over the key and
 * its attributes. */
#pragma once
#include "backend/key/check_value.h"
#include "backend/key/format/key_info.h"
#include "backend/key/wrap.h"
#include "node/request/change.h"

/* Creates an object and moves `attributes` into it, so that the list is empty afterwards. The
 * caller frees the object with object_destroy. If memory runs out, frees the attributes and returns
 * NULL. */
Craton__Object *object_create(uint32_t slot, const struct id *id,
                              struct attribute_list *attributes);

/* Frees the object's memory. Does not remove it from the directory or the token. Accepts NULL. */
void object_destroy(Craton__Object *object);

/* Checks the `count` attributes of a template in a request, and copies them to `out`, sorted. The
 * caller frees `out` with attribute_list_finish. Returns CKR_ATTRIBUTE_VALUE_INVALID,
 * CKR_TEMPLATE_INCONSISTENT or CKR_HOST_MEMORY on failure. */
CK_RV object_template(struct attribute_list *out, Craton__Attribute *const *items, size_t count);

/* The result of object_find. */
struct found_object {
	/* A copy of the object, which the caller frees with object_destroy. */
	Craton__Object *object;

	/* The version of a token object in the directory, or 0 for a session object. */
	uint64_t version;

	/* True for a session object that the client has sent with the request. The node has
	 * verified its MAC, so a member of this cluster made it. */
	bool is_carried;

	/* True for a session copy of a key that is retired (node/object/session_copy.h). */
	bool is_source_retired;
};

/* Finds the object that `ref` names, either in the directory or in the request itself. Returns
 * CKR_OBJECT_HANDLE_INVALID if the client may not see the object, or if a session object fails its
 * check or is a copy of a destroyed key. Sets FAULT_UNKNOWN_OBJECT if neither the directory nor the
 * request has the object. After a failure, out->object is NULL. */
CK_RV object_find(struct context *context, const Craton__ObjectRef *ref, struct found_object *out);

/* Creates an object summary for a reply that holds only `id`. It stands for an object that another
 * client destroyed between this request's success and its reply. The caller owns *out. Returns
 * CKR_HOST_MEMORY on failure. */
CK_RV object_bare_brief(const struct id *id, Craton__ObjectBrief **out);

/* Fills in the holders in each of the `count` object summaries that stands for a resident key.
 * Returns CKR_HOST_MEMORY on failure. */
CK_RV object_name_holders(struct node *node, Craton__ObjectBrief *const *briefs, size_t count);

/* The value of Sealed.kind for an object without key material, whose seal is only a MAC. */
#define SEALED_NO_KEY 0

/* Protects a session object against changes by the client, whose library keeps it and sends it to
 * each node that needs it. Adds a MAC under the domain's HMAC key. Does nothing for an object that
 * is sealed already, such as a secret or private key. */
CK_RV session_object_seal(struct node *node, Craton__Object *object);

/* Verifies the session object that the client has sent in `ref`. Returns CKR_OBJECT_HANDLE_INVALID
 * if it was altered, belongs to another cluster or slot, or is no session object. */
CK_RV session_object_check(struct context *context, const Craton__ObjectRef *ref);

/* Seals `after`, which is a copy of `before` with changed attributes. The old seal does not fit,
 * because its HMAC covers the attributes, and because a key that has become unextractable must be
 * wrapped under the stricter domain key. The key material is that of `before`, but a data object
 * takes a new value from `secret` if that is not empty. Does nothing for a kind of object that is
 * not sealed. */
CK_RV object_seal_anew(struct context *context, const Craton__Object *before,
                       const struct attribute_list *secret, Craton__Object *after);

/* Checks that a CKA_PUBLIC_KEY_INFO in `changes` describes the object's own key. `before` and
 * `after` are the object's attributes without and with the changes. Returns
 * CKR_ATTRIBUTE_VALUE_INVALID if the value describes another key, and CKR_ATTRIBUTE_TYPE_INVALID if
 * the node cannot tell. */
CK_RV object_check_key_info(const struct attribute_list *before,
                            const struct attribute_list *changes, struct attribute_list *after);

/* Commits an ObjectCreated or ObjectUpdated event as change_commit does, after checking that there
 * is room in the slot's quota and on the voters' disks. `added` is the amount by which the event
 * increases the slot's usage. Returns CKR_DEVICE_MEMORY if there is no room, unless another attempt
 * of the same request has already stored the object. */
CK_RV growth_commit(struct context *context, const struct id *key, const Craton__Event *event,
                    struct slot_usage added, struct request_record *out);

/* ---- Deferred check values.
 *
 * The CKA_CHECK_VALUE of a session key may be deferred, which means that it is computed only when a
 * request needs it (backend/key/check_value.h). A token object always has the attribute, so that a
 * search in the directory finds it. The functions below must not be given a client's object before
 * its seal has been verified. */

/* Returns true if the CKA_CHECK_VALUE of the new `object` may be left to be computed on demand. The
 * object must be a secret session key. The client and all members must support this, and all
 * members' tokens must be of one model, so that each of them can compute the value. */
bool deferred_check_is_allowed(const struct context *context, const Craton__Object *object);

/* Computes the key's CKA_CHECK_VALUE on the token, and appends it to `out`. The caller passes the
 * return code to context_check_opened. */
CK_RV deferred_check_read(struct context *context, const Craton__Object *object, struct buf *out);

/* Computes a key's deferred CKA_CHECK_VALUE if `changes` depend on it, which they do if they make
 * the key a token object or name CKA_CHECK_VALUE or CKA_ENCRYPT. *out is then a copy of `object`
 * with that attribute, which the caller destroys. The copy's MAC is wrong, so use it only for the
 * attribute rules. Otherwise *out is left unchanged. */
CK_RV deferred_check_prepare_change(struct context *context, const Craton__Object *object,
                                    const struct attribute_list *changes, Craton__Object **out);

/* Computes a key's deferred CKA_CHECK_VALUE if the CKA_WRAP_TEMPLATE of the wrapping key `wrapper`
 * names that attribute. *out is then a copy of `object` with the attribute, which the caller
 * destroys. The copy's MAC is wrong, so use it only for the attribute rules. Otherwise *out is left
 * unchanged. */
CK_RV deferred_check_prepare_wrap(struct context *context, const Craton__Object *object,
                                  const struct attribute_list *wrapper, Craton__Object **out);
