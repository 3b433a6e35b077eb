#include "pkcs11/operation/search.h"
#include "common/base/array.h"
#include "pkcs11/session/failure.h"
#include "pkcs11/session/request.h"
#include "pkcs11/session/objects.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/attribute/limited_flags.h"
#include "common/base/secret.h"
#include <stdlib.h>
#include <string.h>

/* Objects in one reply: for the first page, and the node's limit. */
#define PAGE_MIN 1000
#define PAGE_MAX 4096

void search_destroy(struct search *search)
{
	if (!search)
		return;
	template_finish(&search->wanted);
	free(search->handles);
	free(search);
}

static bool is_private(const Craton__ObjectBrief *brief)
{
	struct attribute_list view = { brief->attributes, brief->n_attributes };
	return attribute_list_bool(&view, CKA_PRIVATE, false);
}

/* Pages grow with the number of objects found. A node searches all matching objects for the start
 * of each page, so a large search should need few pages. The memory for a page stays below that of
 * the objects found. */
static uint32_t page_size(const struct search *search)
{
	return search->total < PAGE_MIN   ? PAGE_MIN
	       : search->total > PAGE_MAX ? PAGE_MAX
	                                  : (uint32_t)search->total;
}

static void note_holders(struct library *library, CK_OBJECT_HANDLE handle,
                         const Craton__KeyHolders *holders)
{
	struct object *key = objects_look_up(library->objects, handle);
	if (key && key->hint)
		group_note_holders(library->group, key->hint, holders);
	object_release(key);
}

/* `is_logged_out`: the login has ended since the request was sent. Private objects are skipped
 * then, because their handles must not outlive the login. */
static CK_RV take_page(struct session *session, struct search *search, const Craton__Reply *reply,
                       const struct objects_watch *watch, bool is_logged_out)
{
	const Craton__FindReply *page = reply->find;
	if (page->more && !page->place)
		return failure_reject_reply("a page of a search lacks the place of the next one");
	if (!ARRAY_RESERVE(search->handles, search->count + page->n_list + 1))
		return CKR_HOST_MEMORY;
	for (size_t i = 0; i < page->n_list; i++) {
		if (is_logged_out && is_private(page->list[i]))
			continue;
		CK_OBJECT_HANDLE handle = objects_learn_found(session->library->objects, watch,
		                                              page->list[i], reply->index);
		if (handle != CK_INVALID_HANDLE)
			search->handles[search->count++] = handle;
		if (page->list[i]->holders)
			note_holders(session->library, handle, page->list[i]->holders);
	}
	search->total += page->n_list;
	search->place = page->place;
	search->has_more = page->more && page->n_list;
	return CKR_OK;
}

static CK_RV request_page(struct session *session, struct search *search)
{
	struct request request = REQUEST_INIT;
	Craton__Find body = CRATON__FIND__INIT;
	Craton__Reply *reply;
	body.attributes = search->wanted.items;
	body.n_attributes = search->wanted.count;
	body.count_max = page_size(search);
	body.by_place = true; /* only for nodes of 0.6.0 */
	body.place = search->place;
	request.message.body_case = CRATON__REQUEST__BODY_FIND;
	request.message.find = &body;
	unsigned logins_over = login_ends(&session->library->login);
	struct objects_watch *watch = objects_watch_begin(session->library->objects);
	if (!watch)
		return CKR_HOST_MEMORY;
	CK_RV rv = request_send(session->library, &request, CRATON__REPLY__BODY_FIND, &reply);
	if (rv == CKR_OK)
		rv = take_page(session, search, reply, watch,
		               login_ends(&session->library->login) != logins_over);
	objects_watch_end(session->library->objects, watch);
	reply_free(reply);
	return rv;
}

static CK_RV find_session_objects(struct session *session, struct search *search);

/* Finds session objects in the library and token objects on a member. CKA_TOKEN in the template may
 * exclude either. Takes `wanted` over, also on error. */
static CK_RV search_begin(struct session *session, struct attribute_list *wanted,
                          struct search **out)
{
	struct search *search = calloc(1, sizeof *search);
	if (!search) {
		template_finish(wanted);
		return CKR_HOST_MEMORY;
	}
	search->wanted = *wanted;
	CK_RV rv = find_session_objects(session, search);
	if (rv == CKR_OK && attribute_list_bool(&search->wanted, CKA_TOKEN, true))
		rv = request_page(session, search);
	if (rv == CKR_OK)
		*out = search;
	else
		search_destroy(search);
	return rv;
}

/* Removes the handles that were returned already, to make space for more. */
static void drop_given(struct search *search)
{
	search->count -= search->next;
	if (search->count)
		memmove(search->handles, search->handles + search->next,
		        search->count * sizeof *search->handles);
	search->next = 0;
}

/* Receives all handles for a call before it returns any: a call that fails removes none from the
 * search. */
CK_RV search_next(struct session *session, struct search *search, CK_OBJECT_HANDLE *out,
                  CK_ULONG count_max, CK_ULONG *count)
{
	*count = 0;
	while (search->has_more && search->count - search->next < count_max) {
		drop_given(search);
		CK_RV rv = request_page(session, search);
		if (rv != CKR_OK)
			return rv;
	}
	CK_ULONG left = search->count - search->next;
	*count = left < count_max ? left : count_max;
	if (*count)
		memcpy(out, search->handles + search->next, *count * sizeof *out);
	search->next += *count;
	return CKR_OK;
}

/* ---- sealed values: the value of a secret key or of private data, the private numbers of a key
 * pair. The directory cannot compare them, so the library requests the value of each readable
 * object that matches otherwise. */

#define CLASS_ANY CK_UNAVAILABLE_INFORMATION

static bool is_sealed_type(uint64_t type)
{
	switch (type) {
	case CKA_VALUE:
	case CKA_PRIVATE_EXPONENT:
	case CKA_PRIME_1:
	case CKA_PRIME_2:
	case CKA_EXPONENT_1:
	case CKA_EXPONENT_2:
	case CKA_COEFFICIENT:
	case CKA_SEED:
		return true;
	default:
		return false;
	}
}

/* Numbers may have leading zeros or not. */
static struct bytes skip_zeros(const ProtobufCBinaryData *value, bool is_number)
{
	struct bytes bytes = { value->data, value->len };
	while (is_number && bytes.size && *(const uint8_t *)bytes.data == 0)
		bytes = (struct bytes){ (const uint8_t *)bytes.data + 1, bytes.size - 1 };
	return bytes;
}

static bool has_value(const Craton__AttributeAnswer *answer, const Craton__Attribute *want,
                      bool is_number)
{
	struct bytes have = skip_zeros(&answer->value, is_number),
		     wanted = skip_zeros(&want->value, is_number);
	return answer->rv == CKR_OK && secret_equal(have.data, have.size, wanted.data, wanted.size);
}

/* *matches is false also if the object was destroyed after it was found. */
static CK_RV compare_sealed(struct session *session, struct object *object,
                            const struct attribute_list *sealed, bool *matches)
{
	uint64_t types[ATTRIBUTES_MAX];
	Craton__Reply *reply;
	bool is_number = object->brief->class == CKO_PRIVATE_KEY &&
	                 key_type_of(&object->attributes)->layout != KEY_LAYOUT_PARAMETER_SET;
	for (size_t i = 0; i < sealed->count; i++)
		types[i] = sealed->items[i]->type;
	CK_RV rv = session_read_attributes(session, object, types, sealed->count, &reply);
	*matches = rv == CKR_OK && reply->attributes->n_list == sealed->count;
	for (size_t i = 0; *matches && i < sealed->count; i++)
		*matches = reply->attributes->list[i]->type == types[i] &&
		           has_value(reply->attributes->list[i], sealed->items[i], is_number);
	reply_free(reply);
	return rv == CKR_OBJECT_HANDLE_INVALID ? CKR_OK : rv;
}

/* A member computes a deferred check value. Only a member knows the client's rights, on which the
 * flags of a stored key's copy depend. */
static bool needs_member(const struct object *object, const Craton__Attribute *wanted)
{
	if (wanted->type == CKA_CHECK_VALUE)
		return object->carried->defers_check_value && wanted->value.len;
	return attribute_list_get(&object->attributes, CKA_CRATON_COPY_SOURCE) != NULL;
}

/* A copy is not found while its source is destroyed, which only a member knows. So one attribute
 * of a copy is always compared there. */
static void add_probe_of_source(const struct object *object, struct attribute_list *remote)
{
	const struct attribute_list *own = &object->attributes;
	if (remote->count || attribute_list_bytes(own, CKA_CRATON_COPY_SOURCE).size != ID_SIZE)
		return;

	for (size_t i = 0; i < own->count; i++)
		if (own->items[i]->type == CKA_CLASS)
			remote->items[remote->count++] = own->items[i];
}

static CK_RV compare_deferred(struct session *session, CK_OBJECT_HANDLE handle,
                              const struct attribute_list *deferred, bool *matches)
{
	Craton__Attribute *items[ATTRIBUTES_MAX];
	struct attribute_list remote = { items, 0 };
	struct object *object = session_object(session, handle);

	*matches = object != NULL;
	for (size_t i = 0; *matches && i < deferred->count; i++) {
		if (needs_member(object, deferred->items[i]))
			items[remote.count++] = deferred->items[i];
		else
			*matches = attribute_matches(&object->attributes, deferred->items[i]);
	}

	CK_RV rv = CKR_OK;
	if (*matches)
		add_probe_of_source(object, &remote);
	if (*matches && remote.count)
		rv = compare_sealed(session, object, &remote, matches);
	object_release(object);
	return rv;
}

static CK_RV keep_by_deferred(struct session *session, struct search *search,
                              const struct attribute_list *deferred)
{
	size_t count = search->count;
	CK_RV rv = CKR_OK;
	search->count = 0;
	for (size_t i = 0; rv == CKR_OK && i < count; i++) {
		bool matches;
		rv = compare_deferred(session, search->handles[i], deferred, &matches);
		if (matches)
			search->handles[search->count++] = search->handles[i];
	}
	return rv;
}

static CK_RV find_session_objects(struct session *session, struct search *search)
{
	/* Both lists borrow the attributes of search->wanted. */
	Craton__Attribute *other_items[ATTRIBUTES_MAX], *deferred_items[ATTRIBUTES_MAX];
	struct attribute_list others = { other_items, 0 }, deferred = { deferred_items, 0 };
	for (size_t i = 0; i < search->wanted.count && i < ATTRIBUTES_MAX; i++) {
		Craton__Attribute *wanted = search->wanted.items[i];
		if (wanted->type == CKA_CHECK_VALUE || attribute_depends_on_rights(wanted->type))
			deferred_items[deferred.count++] = wanted;
		else
			other_items[others.count++] = wanted;
	}

	bool is_user = login_role(&session->library->login) == CRATON__ROLE__ROLE_USER;
	if (objects_find_carried(session->library->objects, &others, is_user, &search->handles,
	                         &search->count) != ERR_OK)
		return CKR_HOST_MEMORY;
	return keep_by_deferred(session, search, &deferred);
}

static CK_RV add_matching(struct session *session, struct search *candidates,
                          const struct attribute_list *sealed, struct search *search)
{
	CK_OBJECT_HANDLE handle;
	CK_ULONG count;
	CK_RV rv;
	while ((rv = search_next(session, candidates, &handle, 1, &count)) == CKR_OK && count) {
		struct object *object = session_object(session, handle);
		bool matches = false;
		rv = object ? compare_sealed(session, object, sealed, &matches) : CKR_OK;
		object_release(object);
		if (rv == CKR_OK && matches &&
		    !ARRAY_APPEND(search->handles, search->count, handle))
			rv = CKR_HOST_MEMORY;
		if (rv != CKR_OK)
			return rv;
	}
	return rv;
}

/* Sealed values are readable for keys that are extractable and not sensitive, and for private
 * data. */
static const struct readable {
	CK_OBJECT_CLASS class; /* or CLASS_ANY */
	CK_ATTRIBUTE_TYPE yes, no;
} readables[] = {
	{ CLASS_ANY, CKA_EXTRACTABLE, CKA_SENSITIVE },
	{ CKO_DATA, CKA_PRIVATE, 0 },
};

static bool is_class(const struct readable *readable, uint64_t class)
{
	if (class == CLASS_ANY || class == readable->class)
		return true;
	return readable->class == CLASS_ANY &&
	       (class == CKO_SECRET_KEY || class == CKO_PRIVATE_KEY);
}

static bool may_match(const struct attribute_list *wanted, const struct readable *readable)
{
	return is_class(readable, attribute_list_ulong(wanted, CKA_CLASS, CLASS_ANY)) &&
	       attribute_list_bool(wanted, readable->yes, true) &&
	       !(readable->no && attribute_list_bool(wanted, readable->no, false));
}

/* Creates the template for the directory: without sealed values, and only for readable objects. */
static enum err make_readable_template(const struct attribute_list *wanted,
                                       const struct readable *readable, struct attribute_list *out)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < wanted->count; i++)
		if (!is_sealed_type(wanted->items[i]->type))
			err = attribute_list_set(out, (CK_ATTRIBUTE_TYPE)wanted->items[i]->type,
			                         wanted->items[i]->value.data,
			                         wanted->items[i]->value.len);
	if (err == ERR_OK)
		err = attribute_list_set_bool(out, readable->yes, true);
	if (err == ERR_OK && readable->no)
		err = attribute_list_set_bool(out, readable->no, false);
	if (err == ERR_OK && readable->class != CLASS_ANY)
		err = attribute_list_set_ulong(out, CKA_CLASS, readable->class);
	return err;
}

static CK_RV add_readable(struct session *session, const struct readable *readable,
                          const struct attribute_list *sealed, struct search *search)
{
	struct attribute_list wanted = { NULL, 0 };
	struct search *candidates = NULL;
	enum err err = make_readable_template(&search->wanted, readable, &wanted);
	CK_RV rv = search_begin(session, &wanted, &candidates);
	if (rv == CKR_OK)
		rv = err == ERR_OK ? add_matching(session, candidates, sealed, search)
		                   : CKR_HOST_MEMORY;
	search_destroy(candidates);
	return rv;
}

/* Adds the objects whose sealed values match the template. */
static CK_RV search_add_sealed(struct session *session, struct search *search)
{
	Craton__Attribute *items[ATTRIBUTES_MAX];
	struct attribute_list sealed = { items, 0 }; /* these belong to search->wanted */
	CK_RV rv = CKR_OK;
	for (size_t i = 0; i < search->wanted.count && sealed.count < ATTRIBUTES_MAX; i++)
		if (is_sealed_type(search->wanted.items[i]->type))
			items[sealed.count++] = search->wanted.items[i];
	for (size_t i = 0; rv == CKR_OK && sealed.count && i < COUNT(readables); i++)
		if (may_match(&search->wanted, &readables[i]))
			rv = add_readable(session, &readables[i], &sealed, search);
	return rv;
}

CK_RV search_create(struct session *session, const CK_ATTRIBUTE *template_, CK_ULONG count,
                    struct search **out)
{
	struct attribute_list wanted;
	struct search *search = NULL;
	CK_RV rv = attributes_from_template(template_, count, &wanted);
	if (rv == CKR_OK)
		rv = search_begin(session, &wanted, &search);
	if (rv == CKR_OK)
		rv = search_add_sealed(session, search);
	if (rv == CKR_OK)
		*out = search;
	else
		search_destroy(search);
	return rv;
}
