/* Requests that create objects or read their attributes, and the handles of created objects. */
#pragma once
#include "pkcs11/session/session.h"

#define ANY_CLASS ((CK_OBJECT_CLASS) - 1)

/* Sends a request that creates objects. *reply has a Created body and is the caller's
 * (reply_free). */
CK_RV session_create_objects(struct session *session, struct request *request,
                             Craton__Reply **reply);
/* Gives the created object of that class (ANY_CLASS: the first object) a handle. A session object
 * is moved out of the reply, because only the library keeps it. CKR_DEVICE_ERROR if the reply has
 * no such object. */
CK_RV session_take_object(struct session *session, Craton__Reply *reply, CK_OBJECT_CLASS class,
                          CK_OBJECT_HANDLE *handle);
/* Both, for a request that creates one object. */
CK_RV session_create_object(struct session *session, struct request *request,
                            CK_OBJECT_HANDLE *handle);

/* Requests attributes of an object. *reply has a GetAttributesReply body and is the caller's
 * (reply_free). A session object is sent along to a member that has not seen it. */
CK_RV session_read_attributes(struct session *session, struct object *object, uint64_t *types,
                              size_t count, Craton__Reply **reply);
/* The same for one attribute of a key. *value is within *reply; NULL: the key lacks the attribute,
 * or it may not be read. */
CK_RV session_read_value(struct session *session, struct object *key, uint64_t type,
                         Craton__Reply **reply, const ProtobufCBinaryData **value);
