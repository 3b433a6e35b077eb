#include "node/resident/unattached.h"
#include "backend/key/resident/owner_objects.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/cryptoki/key/openssl_key.h"
#include "common/cryptoki/attribute/reserved_labels.h"
#include "common/cryptoki/uri/uri.h"
#include "node/message.h"
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

/* The maximum number of labels that are reported for one class. */
#define LABELS_MAX 20

/* The value of a data object may be secret, so it is not read. */
static const CK_ATTRIBUTE_TYPE data_types[] = { CKA_CLASS, CKA_LABEL, CKA_APPLICATION };
static const CK_ATTRIBUTE_TYPE certificate_types[] = { CKA_CLASS, CKA_LABEL, CKA_ID, CKA_VALUE };
static const CK_ATTRIBUTE_TYPE public_types[] = {
	CKA_CLASS,   CKA_LABEL,           CKA_ID,        CKA_KEY_TYPE,
	CKA_MODULUS, CKA_PUBLIC_EXPONENT, CKA_EC_PARAMS, CKA_EC_POINT,
};

static const struct class_reading {
	CK_OBJECT_CLASS class;
	const CK_ATTRIBUTE_TYPE *types;
	size_t count;
} readings[] = {
	{ CKO_DATA, data_types, COUNT(data_types) },
	{ CKO_CERTIFICATE, certificate_types, COUNT(certificate_types) },
	{ CKO_PUBLIC_KEY, public_types, COUNT(public_types) },
};

/* ---- The slot */

/* Returns ERR_OK if the slot has an object that equals `object` in the attributes `types`, and
 * ERR_NOT_FOUND if it has none. */
static enum err find_equal(const struct unattached_search *search,
                           const struct attribute_list *object, const CK_ATTRIBUTE_TYPE *types,
                           size_t count)
{
	struct attribute_list wanted = { NULL, 0 };
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < count; i++) {
		struct bytes value = attribute_list_bytes(object, types[i]);
		if (types[i] == CKA_MODULUS)
			value = bytes_skip_zeros(value);

		/* Data objects are compared by their empty attributes too. An empty name may be all
		 * that distinguishes one of them from the others. */
		if (value.size || types == data_types)
			err = attribute_list_set(&wanted, types[i], value.data, value.size);
	}

	Craton__FindReply found;
	if (err == ERR_OK)
		err = directory_find(search->directory, search->slot->slot, &wanted, true, 1,
		                     &found);
	attribute_list_finish(&wanted);
	if (err != ERR_OK)
		return err;

	err = found.n_list ? ERR_OK : ERR_NOT_FOUND;
	directory_find_release(&found);
	return err;
}

/* Looks for the public key `object` in the slot, first by its CKA_PUBLIC_KEY_INFO and then by its
 * other attributes. The first way also finds a copy from another member's token, where the same key
 * may have another label, id or encoding. */
static enum err find_public_key(const struct unattached_search *search,
                                struct attribute_list *object)
{
	static const CK_ATTRIBUTE_TYPE by_info[] = { CKA_CLASS, CKA_PUBLIC_KEY_INFO };
	EVP_PKEY *key = owner_object_make_public_key(object);
	struct buf info;
	buf_init(&info, KEY_SOURCE_VALUE_SIZE_MAX);

	enum err err = ERR_NOT_FOUND;
	if (openssl_key_write_info(key, &info) && !info.failed &&
	    attribute_list_set(object, CKA_PUBLIC_KEY_INFO, info.data, info.size) == ERR_OK)
		err = find_equal(search, object, by_info, COUNT(by_info));
	if (err == ERR_NOT_FOUND)
		err = find_equal(search, object, public_types, COUNT(public_types));

	buf_finish(&info);
	EVP_PKEY_free(key);
	return err;
}

static enum err find_in_slot(const struct unattached_search *search,
                             const struct class_reading *reading, struct attribute_list *object)
{
	static const CK_ATTRIBUTE_TYPE by_value[] = { CKA_CLASS, CKA_VALUE };

	if (reading->class == CKO_PUBLIC_KEY)
		return find_public_key(search, object);
	if (attribute_list_bytes(object, CKA_VALUE).size)
		return find_equal(search, object, by_value, COUNT(by_value));
	return find_equal(search, object, reading->types, reading->count);
}

/* ---- The result */

static bool matches_offer(const Craton__OfferState *offer, const struct attribute_list *object)
{
	struct bytes label = attribute_list_bytes(object, CKA_LABEL);
	struct bytes id = attribute_list_bytes(object, CKA_ID);
	struct uri uri;

	/* An offer that covers no key is ignored, because its URI may name another token. */
	return offer->keys && uri_parse(offer->uri, URI_SYNTAX_SETTING, &uri, NULL) == ERR_OK &&
	       uri.class == URI_CLASS_ANY &&
	       uri_value_matches(&uri.values[URI_OBJECT], label.data, label.size) &&
	       uri_value_matches(&uri.values[URI_ID], id.data, id.size);
}

static bool may_name(const struct unattached_search *search, const Craton__OfferList *list,
                     const struct attribute_list *object)
{
	for (size_t i = 0; i < list->n_offers; i++)
		if (strcmp(list->offers[i]->slot_serial, search->slot->serial) == 0 &&
		    matches_offer(list->offers[i], object))
			return true;
	return false;
}

static CK_RV add_object(const struct unattached_search *search, CK_OBJECT_CLASS class,
                        const struct attribute_list *object, Craton__OfferList *list)
{
	Craton__LeftBehind *group = NULL;
	if (list->n_left_behind)
		group = list->left_behind[list->n_left_behind - 1];
	if (!group || group->object_class != class)
		group = MESSAGE_APPEND(list, left_behind);
	if (!group)
		return CKR_HOST_MEMORY;
	group->object_class = class;
	group->count++;

	struct bytes label = attribute_list_bytes(object, CKA_LABEL);
	if (!label.size || group->n_labels == LABELS_MAX || !may_name(search, list, object))
		return CKR_OK;

	if (!ARRAY_RESERVE(group->labels, group->n_labels + 1) ||
	    !wire_set_bytes(&group->labels[group->n_labels], label.data, label.size))
		return CKR_HOST_MEMORY;
	group->n_labels++;
	return CKR_OK;
}

/* ---- The token */

static CK_RV check_object(const struct unattached_search *search,
                          const struct class_reading *reading, CK_OBJECT_HANDLE handle,
                          Craton__OfferList *list)
{
	struct attribute_list object = { NULL, 0 };
	CK_RV rv = search->source->ops->read(search->source,
	                                     (struct source_object){ search->generation, handle },
	                                     reading->types, reading->count, &object);

	/* ERR_NOT_FOUND makes the object be reported as missing from the slot. That includes an
	 * unreadable object, which cannot have been copied there. An object that has vanished, or
	 * has one of the node's reserved labels, is skipped. */
	enum err err = ERR_NOT_FOUND;
	if (answer_classify(rv) == ANSWER_KEY ||
	    reserved_labels_include(attribute_list_bytes(&object, CKA_LABEL)))
		err = ERR_OK;
	else if (rv == CKR_OK && attribute_list_get(&object, CKA_CLASS))
		err = find_in_slot(search, reading, &object);

	if (err == ERR_OK)
		rv = CKR_OK;
	else if (err != ERR_NOT_FOUND)
		rv = CKR_FUNCTION_CANCELED;
	else if (!answer_is_transient(rv))
		rv = add_object(search, reading->class, &object, list);

	attribute_list_finish(&object);
	return rv;
}

static CK_RV check_class(const struct unattached_search *search,
                         const struct class_reading *reading, Craton__OfferList *list)
{
	struct key_source *source = search->source;
	struct attribute_list wanted = { NULL, 0 };
	CK_OBJECT_HANDLE *handles = NULL;
	size_t count = 0;

	CK_RV rv = CKR_HOST_MEMORY;
	if (attribute_list_set_ulong(&wanted, CKA_CLASS, reading->class) == ERR_OK &&
	    attribute_list_set_bool(&wanted, CKA_TOKEN, true) == ERR_OK)
		rv = source->ops->find(source, search->generation, &wanted, &handles, &count);

	/* A module that has no objects of a class may refuse to search for them. */
	if (answer_classify(rv) == ANSWER_CALL)
		rv = CKR_OK;

	for (size_t i = 0; rv == CKR_OK && i < count; i++) {
		if (deadline_passed(search->deadline))
			rv = CKR_FUNCTION_CANCELED;
		else
			rv = check_object(search, reading, handles[i], list);
	}

	attribute_list_finish(&wanted);
	free(handles);
	return rv;
}

CK_RV unattached_list(const struct unattached_search *search, Craton__OfferList *list)
{
	CK_RV first_rv = CKR_OK;
	for (size_t i = 0; i < COUNT(readings); i++) {
		CK_RV rv = check_class(search, &readings[i], list);
		if (first_rv == CKR_OK)
			first_rv = rv;
	}
	return first_rv;
}
