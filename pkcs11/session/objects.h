/* Helpers for the PKCS#11 functions that create objects or read their attributes. They send the
 * request to a member (a node of the cluster), and give handles to the created objects. The caller
 * has entered the session with session_enter. */
#pragma once
#include "pkcs11/session/session.h"

/* The value for the `class` argument of session_take_object that matches an object of any class. */
#define ANY_CLASS ((CK_OBJECT_CLASS) - 1)

/* Sends a request that creates objects, such as a key pair. On CKR_OK, `*reply` has a Created body.
 * The caller gets the handles with session_take_object, and frees the reply with reply_free. The
 * errors are those of request_send. */
CK_RV session_create_objects(struct session *session, struct request *request,
                             Craton__Reply **reply);

/* Adds the created object of class `class` in `reply` to the object cache, and stores its handle in
 * `*handle`. ANY_CLASS selects the first object. A session object is moved out of the reply,
 * because only the library stores it. Returns CKR_DEVICE_ERROR if the reply has no such object, or
 * if memory runs out. */
CK_RV session_take_object(struct session *session, Craton__Reply *reply, CK_OBJECT_CLASS class,
                          CK_OBJECT_HANDLE *handle);

/* Sends a request that creates one object, and stores the new object's handle in `*handle`. It
 * combines session_create_objects and session_take_object. */
CK_RV session_create_object(struct session *session, struct request *request,
                            CK_OBJECT_HANDLE *handle);

/* Works like session_create_object, for a request that copies `original`. */
CK_RV session_create_copy(struct session *session, struct request *request,
                          const struct object *original, CK_OBJECT_HANDLE *handle);

/* Requests the `count` attributes in `types` of `object` from a member. A session object is sent
 * along with the request. On CKR_OK, `*reply` has a GetAttributesReply body, and the caller frees
 * it with reply_free. The errors are those of request_send. */
CK_RV session_read_attributes(struct session *session, struct object *object, uint64_t *types,
                              size_t count, Craton__Reply **reply);

/* Requests the attribute `type` of `key` from a member. `*value` points into `*reply`, which the
 * caller frees with reply_free. If the key lacks the attribute or it may not be read, the function
 * returns CKR_OK and sets `*value` to NULL. Returns CKR_KEY_HANDLE_INVALID if the key has been
 * destroyed. */
CK_RV session_read_value(struct session *session, struct object *key, uint64_t type,
                         Craton__Reply **reply, const ProtobufCBinaryData **value);
