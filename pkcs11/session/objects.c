#include "pkcs11/session/objects.h"
#include "pkcs11/session/failure.h"
#include "pkcs11/session/request.h"

CK_RV session_create_objects(struct session *session, struct request *request,
                             Craton__Reply **reply)
{
	session->login_ends_before = login_ends(&session->library->login);
	CK_RV rv = session_send(session, request, CRATON__REPLY__BODY_CREATED, reply);
	session->loaded_at = request->loaded_at;
	return rv;
}

static bool is_of_class(Craton__Attribute **items, size_t count, CK_OBJECT_CLASS class)
{
	struct attribute_list view = { items, count };
	return class == ANY_CLASS || attribute_list_ulong(&view, CKA_CLASS, ANY_CLASS) == class;
}

static bool is_private(Craton__Attribute **items, size_t count)
{
	struct attribute_list view = { items, count };
	return attribute_list_bool(&view, CKA_PRIVATE, false);
}

/* Another thread may have closed the session or ended the login since the request was sent: objects
 * that end with it are removed again. */
static void forget_if_ended(struct session *session, CK_OBJECT_HANDLE handle, bool ends_with_login,
                            bool ends_with_session)
{
	struct library *library = session->library;
	bool is_logged_out = ends_with_login &&
	                     login_ends(&library->login) != session->login_ends_before;
	if (is_logged_out || (ends_with_session && atomic_load(&session->is_closed)))
		objects_forget(library->objects, handle);
}

static void note_loaded(struct session *session, CK_OBJECT_HANDLE handle)
{
	struct object *object = objects_look_up(session->library->objects, handle);
	if (object &&
	    !is_of_class(object->attributes.items, object->attributes.count, CKO_PUBLIC_KEY))
		object_set_loaded(object, session->loaded_at);
	object_release(object);
}

static CK_OBJECT_HANDLE add_session_object(struct session *session, const struct object *original,
                                           Craton__Object *carried, uint64_t index)
{
	bool ends_with_login = is_private(carried->attributes, carried->n_attributes);
	session->has_objects = true;
	CK_OBJECT_HANDLE handle = objects_carry_copy(session->library->objects, session->handle,
	                                             original, carried, index);

	if (session->loaded_at)
		note_loaded(session, handle);
	forget_if_ended(session, handle, ends_with_login, true);
	return handle;
}

static CK_OBJECT_HANDLE add_token_object(struct session *session, const Craton__ObjectBrief *brief,
                                         uint64_t index)
{
	CK_OBJECT_HANDLE handle = objects_learn(session->library->objects, brief, index);
	forget_if_ended(session, handle, is_private(brief->attributes, brief->n_attributes), false);
	return handle;
}

/* The reply has only the id of an object that was destroyed before the reply was made. The public
 * key of a pair comes first. */
static CK_OBJECT_HANDLE add_destroyed_object(struct session *session, const Craton__Reply *reply,
                                             CK_OBJECT_CLASS class)
{
	const Craton__Created *created = reply->created;
	size_t place = class == CKO_PRIVATE_KEY && created->n_list ? created->n_list - 1 : 0;
	bool is_destroyed = place < created->n_list && created->list[place]->n_attributes == 0;
	if (!is_destroyed)
		return CK_INVALID_HANDLE;

	return add_token_object(session, created->list[place], reply->index);
}

static CK_RV take_object(struct session *session, Craton__Reply *reply, CK_OBJECT_CLASS class,
                         const struct object *original, CK_OBJECT_HANDLE *handle)
{
	Craton__Created *created = reply->created;
	*handle = CK_INVALID_HANDLE;

	for (size_t i = 0; i < created->n_list && !*handle; i++) {
		const Craton__ObjectBrief *brief = created->list[i];
		if (is_of_class(brief->attributes, brief->n_attributes, class))
			*handle = add_token_object(session, brief, reply->index);
	}

	for (size_t i = 0; i < created->n_carried && !*handle; i++) {
		Craton__Object *carried = created->carried[i];
		if (!carried || !is_of_class(carried->attributes, carried->n_attributes, class))
			continue;
		created->carried[i] = NULL;
		*handle = add_session_object(session, original, carried, reply->index);
	}

	if (!*handle)
		*handle = add_destroyed_object(session, reply, class);
	if (!*handle)
		return failure_reject_reply(
			"the new object is missing, or there is no memory for it");
	return CKR_OK;
}

CK_RV session_take_object(struct session *session, Craton__Reply *reply, CK_OBJECT_CLASS class,
                          CK_OBJECT_HANDLE *handle)
{
	return take_object(session, reply, class, NULL, handle);
}

CK_RV session_create_object(struct session *session, struct request *request,
                            CK_OBJECT_HANDLE *handle)
{
	return session_create_copy(session, request, NULL, handle);
}

CK_RV session_create_copy(struct session *session, struct request *request,
                          const struct object *original, CK_OBJECT_HANDLE *handle)
{
	Craton__Reply *reply;
	CK_RV rv = session_create_objects(session, request, &reply);
	if (rv == CKR_OK)
		rv = take_object(session, reply, ANY_CLASS, original, handle);
	reply_free(reply);
	return rv;
}

CK_RV session_read_attributes(struct session *session, struct object *object, uint64_t *types,
                              size_t count, Craton__Reply **reply)
{
	struct request request = REQUEST_INIT;
	Craton__GetAttributes body = CRATON__GET_ATTRIBUTES__INIT;
	Craton__ObjectRef ref;

	request_set_object(&request, object, &ref);
	body.object = &ref;
	body.types = types;
	body.n_types = count;
	request.message.body_case = CRATON__REQUEST__BODY_GET_ATTRIBUTES;
	request.message.get_attributes = &body;

	return session_send(session, &request, CRATON__REPLY__BODY_ATTRIBUTES, reply);
}

CK_RV session_read_value(struct session *session, struct object *key, uint64_t type,
                         Craton__Reply **reply, const ProtobufCBinaryData **value)
{
	CK_RV rv = session_read_attributes(session, key, &type, 1, reply);

	const Craton__AttributeAnswer *answer = NULL;
	if (rv == CKR_OK && (*reply)->attributes->n_list == 1)
		answer = (*reply)->attributes->list[0];
	*value = answer && answer->rv == CKR_OK ? &answer->value : NULL;
	return rv_for_key(rv);
}
