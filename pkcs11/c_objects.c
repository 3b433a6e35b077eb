/* Object management (PKCS#11 2.40, 5.7). */
#include "pkcs11/c_vendor.h"
#include "common/cryptoki/key/key_state.h"
#include "pkcs11/operation/operations.h"
#include "pkcs11/session/objects.h"
#include "pkcs11/session/request.h"
#include <stdlib.h>

static CK_RV create_object(struct session *session, const CK_ATTRIBUTE *template_, CK_ULONG count,
                           CK_OBJECT_HANDLE *object)
{
	struct request request = REQUEST_INIT;
	Craton__CreateObject body = CRATON__CREATE_OBJECT__INIT;
	struct attribute_list wanted;
	if (!object)
		return CKR_ARGUMENTS_BAD;
	CK_RV rv = template_read(session, template_, count, &wanted);
	body.attributes = wanted.items;
	body.n_attributes = wanted.count;
	request.message.body_case = CRATON__REQUEST__BODY_CREATE_OBJECT;
	request.message.create_object = &body;
	if (rv == CKR_OK)
		rv = session_create_object(session, &request, object);
	template_finish(&wanted);
	return rv;
}

CK_RV C_CreateObject(CK_SESSION_HANDLE handle, CK_ATTRIBUTE_PTR template_, CK_ULONG count,
                     CK_OBJECT_HANDLE_PTR object)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, create_object(session, template_, count, object));
}

/* This process's session copies of a token key. They would end with the key, but PKCS#11 makes a
 * copy independent. So the node that destroys the key returns them in a form that outlives it. */
struct own_copies {
	struct object *objects[COPIES_RELEASED_MAX];
	Craton__Object *carried[COPIES_RELEASED_MAX];
	size_t count;
};

static CK_RV find_copies(struct session *session, struct object *source, struct own_copies *out)
{
	Craton__Attribute wanted = CRATON__ATTRIBUTE__INIT;
	Craton__Attribute *items[] = { &wanted };
	CK_OBJECT_HANDLE *handles;
	size_t count;
	wanted.type = CKA_CRATON_COPY_SOURCE;
	wanted.value = (ProtobufCBinaryData){ ID_SIZE, source->id.bytes };

	if (objects_find_carried(session->library->objects, &(struct attribute_list){ items, 1 },
	                         true, &handles, &count) != ERR_OK)
		return CKR_HOST_MEMORY;

	for (size_t i = 0; i < count && out->count < COPIES_RELEASED_MAX; i++) {
		struct object *copy = session_object(session, handles[i]);
		if (!copy)
			continue;
		out->objects[out->count] = copy;
		out->carried[out->count++] = copy->carried;
	}

	free(handles);
	return CKR_OK;
}

static void take_released_copies(struct session *session, const struct own_copies *copies,
                                 Craton__Reply *reply)
{
	if (reply->body_case != CRATON__REPLY__BODY_CREATED ||
	    reply->created->n_carried != copies->count)
		return;

	for (size_t i = 0; i < copies->count; i++) {
		/* The key is destroyed even if another thread has just changed this copy. */
		(void)objects_carry_changed(session->library->objects, copies->objects[i],
		                            reply->created->carried[i], reply->index);
		reply->created->carried[i] = nullptr;
	}
}

static CK_RV send_destroy_object(struct session *session, struct object *object,
                                 CK_ULONG kmip_revision)
{
	struct request request = REQUEST_INIT;
	Craton__DestroyObject body = CRATON__DESTROY_OBJECT__INIT;
	struct own_copies copies = { .count = 0 };
	Craton__Reply *reply = nullptr;
	CK_RV rv = find_copies(session, object, &copies);

	body.id = (ProtobufCBinaryData){ ID_SIZE, object->id.bytes };
	body.kmip_revision = kmip_revision;
	body.copies = copies.carried;
	body.n_copies = copies.count;
	request.message.body_case = CRATON__REQUEST__BODY_DESTROY_OBJECT;
	request.message.destroy_object = &body;

	if (rv == CKR_OK)
		rv = session_send(session, &request, ANY_BODY, &reply);
	if (rv == CKR_OK)
		take_released_copies(session, &copies, reply);

	reply_free(reply);
	for (size_t i = 0; i < copies.count; i++)
		object_release(copies.objects[i]);
	return rv;
}

static CK_RV destroy_object(struct session *session, CK_OBJECT_HANDLE handle,
                            CK_ULONG kmip_revision)
{
	struct object *object = session_object(session, handle);
	if (!object)
		return CKR_OBJECT_HANDLE_INVALID;
	CK_RV rv = session_may_write(session, object);
	if (rv == CKR_OK && object->carried &&
	    !attribute_list_bool(&object->attributes, CKA_DESTROYABLE, true))
		rv = CKR_ACTION_PROHIBITED;
	if (rv == CKR_OK && object->carried && kmip_revision)
		rv = CKR_ATTRIBUTE_VALUE_INVALID;
	if (rv == CKR_OK && !object->carried)
		rv = send_destroy_object(session, object, kmip_revision);
	if (rv == CKR_OK)
		objects_forget_destroyed(session->library->objects, object);
	object_release(object);
	return rv;
}

CK_RV vendor_destroy_kmip_object(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object,
                                 CK_ULONG revision)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, destroy_object(session, object, revision));
}

CK_RV C_DestroyObject(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object)
{
	return vendor_destroy_kmip_object(handle, object, 0);
}

static CK_RV send_copy_object(struct session *session, struct object *object,
                              const struct attribute_list *wanted, CK_OBJECT_HANDLE *copy)
{
	struct request request = REQUEST_INIT;
	Craton__CopyObject body = CRATON__COPY_OBJECT__INIT;
	Craton__ObjectRef ref;
	request_set_object(&request, object, &ref);
	body.object = &ref;
	body.attributes = wanted->items;
	body.n_attributes = wanted->count;
	request.message.body_case = CRATON__REQUEST__BODY_COPY_OBJECT;
	request.message.copy_object = &body;
	return session_create_copy(session, &request, object, copy);
}

/* The copy is a token object if the original is one, unless the template has CKA_TOKEN. */
static CK_RV copy_object(struct session *session, CK_OBJECT_HANDLE handle,
                         const CK_ATTRIBUTE *template_, CK_ULONG count, CK_OBJECT_HANDLE *copy)
{
	struct attribute_list wanted = { NULL, 0 };
	if (!copy || (!template_ && count))
		return CKR_ARGUMENTS_BAD;
	struct object *object = session_object(session, handle);
	if (!object)
		return CKR_OBJECT_HANDLE_INVALID;
	CK_RV rv = template_read(session, template_, count, &wanted);
	if (rv == CKR_OK && !session->is_writable &&
	    attribute_list_bool(&wanted, CKA_TOKEN, !object->carried))
		rv = CKR_SESSION_READ_ONLY;
	if (rv == CKR_OK)
		rv = send_copy_object(session, object, &wanted, copy);
	template_finish(&wanted);
	object_release(object);
	return rv;
}

CK_RV C_CopyObject(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_PTR template_,
                   CK_ULONG count, CK_OBJECT_HANDLE_PTR copy)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, copy_object(session, object, template_, count, copy));
}

static CK_RV get_object_size(struct session *session, struct object *object, CK_ULONG *size)
{
	struct request request = REQUEST_INIT;
	Craton__ObjectSize body = CRATON__OBJECT_SIZE__INIT;
	Craton__ObjectRef ref;
	Craton__Reply *reply;
	request_set_object(&request, object, &ref);
	body.object = &ref;
	request.message.body_case = CRATON__REQUEST__BODY_OBJECT_SIZE;
	request.message.object_size = &body;
	CK_RV rv = session_send(session, &request, CRATON__REPLY__BODY_OBJECT_SIZE, &reply);
	if (rv == CKR_OK)
		*size = (CK_ULONG)reply->object_size->size;
	reply_free(reply);
	return rv;
}

/* "The size is … a measure of how much token memory the object takes up": here the object's size in
 * the directory. */
CK_RV C_GetObjectSize(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object_handle, CK_ULONG_PTR size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	struct object *object = size ? session_object(session, object_handle) : NULL;
	rv = object ? get_object_size(session, object, size)
	     : size ? CKR_OBJECT_HANDLE_INVALID
	            : CKR_ARGUMENTS_BAD;
	object_release(object);
	return session_leave(session, rv);
}

/* ---- attributes. One round trip reads or changes all attributes of a template. */

static CK_RV send_get_attributes(struct session *session, struct object *object,
                                 const CK_ATTRIBUTE *template_, CK_ULONG count,
                                 Craton__Reply **reply)
{
	uint64_t types[ATTRIBUTES_MAX];
	for (CK_ULONG i = 0; i < count; i++)
		types[i] = template_[i].type;
	return session_read_attributes(session, object, types, count, reply);
}

static const Craton__AttributeAnswer *find_value(const Craton__Reply *reply, CK_ATTRIBUTE_TYPE type)
{
	for (size_t i = 0; i < reply->attributes->n_list; i++)
		if (reply->attributes->list[i]->type == type)
			return reply->attributes->list[i];
	return NULL;
}

static bool has_all_values(const Craton__Reply *reply, const CK_ATTRIBUTE *template_,
                           CK_ULONG count)
{
	for (CK_ULONG i = 0; i < count; i++)
		if (!find_value(reply, template_[i].type))
			return false;
	return true;
}

/* "the ulValueLen field in that triple is modified to hold the value CK_UNAVAILABLE_INFORMATION" if
 * the attribute cannot be revealed or the object does not have it. */
static CK_RV copy_value(const Craton__AttributeAnswer *value, CK_ATTRIBUTE *out)
{
	Craton__Attribute attribute = CRATON__ATTRIBUTE__INIT;
	CK_RV rv = value ? (CK_RV)value->rv : CKR_ATTRIBUTE_TYPE_INVALID;
	if (rv != CKR_OK) {
		out->ulValueLen = CK_UNAVAILABLE_INFORMATION;
		return rv;
	}
	attribute.type = value->type;
	attribute.value = value->value;
	return attribute_to_application(&attribute, out);
}

static CK_RV copy_values(const Craton__Reply *reply, CK_ATTRIBUTE *template_, CK_ULONG count)
{
	CK_RV rv = CKR_OK;
	for (CK_ULONG i = 0; i < count; i++) {
		CK_RV value_rv = copy_value(find_value(reply, template_[i].type), &template_[i]);
		if (rv == CKR_OK)
			rv = value_rv;
	}
	return rv;
}

/* Most applications call twice: for the lengths, then for the values. The session keeps the reply
 * to a length query, so the second call needs no request. */
static bool is_length_query(const CK_ATTRIBUTE *template_, CK_ULONG count)
{
	for (CK_ULONG i = 0; i < count; i++)
		if (!template_[i].pValue)
			return true;
	return false;
}

/* The kept reply is valid only for the same `struct object`: a change that this process learns of
 * replaces the struct. */
static Craton__Reply *take_kept_reply(struct session *session, const struct object *object,
                                      const CK_ATTRIBUTE *template_, CK_ULONG count)
{
	const Craton__Reply *kept = session->kept.reply;
	bool is_good = session_has_reply(session) &&
	               kept->body_case == CRATON__REPLY__BODY_ATTRIBUTES &&
	               session->kept.object == object && has_all_values(kept, template_, count);
	return session_take_reply(session, is_good);
}

static CK_RV get_values(struct session *session, CK_OBJECT_HANDLE handle, CK_ATTRIBUTE *template_,
                        CK_ULONG count)
{
	if (!template_ || count > ATTRIBUTES_MAX)
		return CKR_ARGUMENTS_BAD;
	struct object *object = session_object(session, handle);
	if (!object)
		return CKR_OBJECT_HANDLE_INVALID;
	bool is_query = is_length_query(template_, count);
	Craton__Reply *reply = take_kept_reply(session, object, template_, count);
	CK_RV rv = reply ? CKR_OK : send_get_attributes(session, object, template_, count, &reply);
	if (rv == CKR_OK)
		rv = copy_values(reply, template_, count);
	if (reply && is_query)
		session_keep_reply(session, object, reply);
	else
		reply_free(reply);
	object_release(object);
	return rv;
}

CK_RV C_GetAttributeValue(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object,
                          CK_ATTRIBUTE_PTR template_, CK_ULONG count)
{
	struct session *session;
	CK_RV rv = session_enter_with_reply(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, get_values(session, object, template_, count));
}

/* Stores the changed object: the new brief of a token object, or the new form of a session object.
 * ERR_BUSY if another thread has changed the session object since the request was sent. */
static enum err store_changed_object(struct session *session, struct object *object,
                                     Craton__Reply *reply)
{
	struct objects *objects = session->library->objects;
	Craton__Created *created = reply->body_case == CRATON__REPLY__BODY_CREATED ? reply->created
	                                                                           : NULL;
	if (created && object->carried && created->n_carried == 1) {
		Craton__Object *carried = created->carried[0];
		created->carried[0] = NULL;
		return objects_carry_changed(objects, object, carried, reply->index);
	}
	if (created && !object->carried && created->n_list == 1)
		objects_learn(objects, created->list[0], reply->index);
	return ERR_OK;
}

static CK_RV send_set_attributes(struct session *session, struct object *object,
                                 const struct attribute_list *changes, bool *is_done)
{
	struct request request = REQUEST_INIT;
	Craton__SetAttributes body = CRATON__SET_ATTRIBUTES__INIT;
	Craton__ObjectRef ref;
	Craton__Reply *reply;
	request_set_object(&request, object, &ref);
	body.object = &ref;
	body.attributes = changes->items;
	body.n_attributes = changes->count;
	request.message.body_case = CRATON__REQUEST__BODY_SET_ATTRIBUTES;
	request.message.set_attributes = &body;
	CK_RV rv = session_send(session, &request, ANY_BODY, &reply);
	enum err err = rv == CKR_OK ? store_changed_object(session, object, reply) : ERR_OK;
	*is_done = err != ERR_BUSY;
	reply_free(reply);
	return err == ERR_NO_MEMORY ? CKR_HOST_MEMORY : rv;
}

static CK_RV change_object(struct session *session, CK_OBJECT_HANDLE handle,
                           const struct attribute_list *changes, bool *is_done)
{
	struct object *object = session_object(session, handle);
	if (!object)
		return CKR_OBJECT_HANDLE_INVALID;
	CK_RV rv = session_may_write(session, object);
	if (rv == CKR_OK)
		rv = send_set_attributes(session, object, changes, is_done);
	object_release(object);
	return rv;
}

/* If another thread has changed the session object during the request, the request is repeated with
 * the object's new form. */
static CK_RV set_values(struct session *session, CK_OBJECT_HANDLE handle,
                        const CK_ATTRIBUTE *template_, CK_ULONG count)
{
	struct attribute_list changes = { NULL, 0 };
	bool is_done = false;
	if (!template_)
		return CKR_ARGUMENTS_BAD;
	CK_RV rv = attributes_from_template(template_, count, &changes);
	while (rv == CKR_OK && !is_done)
		rv = change_object(session, handle, &changes, &is_done);
	template_finish(&changes);
	return rv;
}

CK_RV C_SetAttributeValue(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object,
                          CK_ATTRIBUTE_PTR template_, CK_ULONG count)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, set_values(session, object, template_, count));
}

/* ---- searches */

CK_RV C_FindObjectsInit(CK_SESSION_HANDLE handle, CK_ATTRIBUTE_PTR template_, CK_ULONG count)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!template_ && count)
		rv = CKR_ARGUMENTS_BAD;
	else if (session->operations->search)
		rv = CKR_OPERATION_ACTIVE;
	else
		rv = search_create(session, template_, count, &session->operations->search);
	return session_leave(session, rv);
}

CK_RV C_FindObjects(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE_PTR objects, CK_ULONG count_max,
                    CK_ULONG_PTR count)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!session->operations->search)
		rv = CKR_OPERATION_NOT_INITIALIZED;
	else if (!objects || !count)
		rv = CKR_ARGUMENTS_BAD;
	else
		rv = search_next(session, session->operations->search, objects, count_max, count);
	return session_leave(session, rv);
}

CK_RV C_FindObjectsFinal(CK_SESSION_HANDLE handle)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	rv = session->operations->search ? CKR_OK : CKR_OPERATION_NOT_INITIALIZED;
	search_destroy(session->operations->search);
	session->operations->search = NULL;
	return session_leave(session, rv);
}
