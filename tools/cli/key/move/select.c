/* Chooses the source's objects that move: all of them, or one key with its companions. */
#include "common/base/array.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/attribute/reserved_labels.h"
#include "common/messages/bytes.h"
#include "tools/cli/key/import/import.h"
#include "tools/cli/key/move/move_private.h"
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

/* The most certificates that are followed to their issuers, or to their keys, for one name. */
#define CERTIFICATES_MAX 256

static struct bytes get_value(const struct move *move, size_t place, CK_ATTRIBUTE_TYPE type)
{
	return attribute_list_bytes(&move->objects.list[place].attributes, type);
}

/* ---- One object */

/* Some tokens show a missing date as zeros or blanks. */
static void remove_blank_date(struct attribute_list *object, CK_ATTRIBUTE_TYPE type)
{
	struct bytes date = attribute_list_bytes(object, type);
	if (date.size && *(const uint8_t *)date.data < '1')
		attribute_list_remove(object, type);
}

/* Tokens omit the uses that a key's type lacks, and a slot's defaults would switch them on. */
static enum err adapt_key(const struct move *move, struct attribute_list *key)
{
	CK_KEY_TYPE type = attribute_list_ulong(key, CKA_KEY_TYPE, 0);
	CK_FLAGS uses = key_type_of(key)->uses;
	enum err err = attribute_list_set_ulong(key, CKA_KEY_TYPE,
	                                        import_adapt_key_type(move->target, type));

	for (size_t i = 0; err == ERR_OK && i < KEY_USE_FLAG_COUNT; i++)
		if (!(uses & key_use_flags[i].use) &&
		    !attribute_list_get(key, key_use_flags[i].type))
			err = attribute_list_set_bool(key, key_use_flags[i].type, false);
	return err;
}

static enum err select_object(struct move *move, struct move_object *object)
{
	struct attribute_list *attributes = &object->attributes;
	CK_OBJECT_CLASS class = move_object_get_class(object);
	if (object->outcome != MOVE_UNSELECTED)
		return ERR_OK;
	if (!portable_has_class(class))
		return move_leave_object(move, object, MOVE_UNSUPPORTED,
		                         "a slot has no objects of this class, such as NSS's trust "
		                         "settings and CRLs");

	object->outcome = MOVE_PENDING;
	remove_blank_date(attributes, CKA_START_DATE);
	remove_blank_date(attributes, CKA_END_DATE);

	enum err err = ERR_OK;
	if (class == CKO_CERTIFICATE && !attribute_list_get(attributes, CKA_SUBJECT))
		err = attribute_list_set(attributes, CKA_SUBJECT, "", 0);
	else if (attribute_list_get(attributes, CKA_KEY_TYPE))
		err = adapt_key(move, attributes);
	return err == ERR_OK ? ERR_OK : move_report_memory(move);
}

bool move_object_has_reserved_label(const struct move_object *object)
{
	return reserved_labels_include(attribute_list_bytes(&object->attributes, CKA_LABEL));
}

/* These objects never move, because a domain key would open the keys of every slot. */
static bool is_object_of_node(const struct move *move, const struct move_object *object)
{
	return !move->source->craton && move_object_has_reserved_label(object);
}

/* ---- All objects */

static bool is_description_of_token(const struct move_object *object)
{
	CK_OBJECT_CLASS class = move_object_get_class(object);
	return class == CKO_HW_FEATURE || class == CKO_MECHANISM || class == CKO_PROFILE ||
	       class == CKO_VALIDATION;
}

enum err move_select_all(struct move *move, struct complaint *complaint)
{
	move->complaint = complaint;
	enum err err = move_search_objects(move, move->source, NULL, 0);
	if (err == ERR_OK)
		err = move_read_objects(move, move->source);

	for (size_t i = 0; err == ERR_OK && i < move->objects.count; i++) {
		struct move_object *object = &move->objects.list[i];
		if (object->is_kmip)
			err = move_leave_object(move, object, MOVE_UNSUPPORTED,
			                        "a copy would lack its KMIP state and identifier; "
			                        "copy it with `craton-kmip import`");
		else if (!is_object_of_node(move, object) && !is_description_of_token(object))
			err = select_object(move, object);
	}

	progress_end(&move->progress);
	return err;
}

/* ---- One key. Each search may reallocate the objects, so these functions pass places. */

struct key_choice {
	size_t place, count;
};

static bool is_owners_key(const struct move *move, size_t place)
{
	const struct move_object *object = &move->objects.list[place];
	return portable_is_wrapped(&object->attributes) && !is_object_of_node(move, object);
}

static enum err read_namesakes(struct move *move, size_t place)
{
	struct bytes label = get_value(move, place, CKA_LABEL), id = get_value(move, place, CKA_ID);
	enum err err = ERR_OK;

	if (id.size || move_object_get_class(&move->objects.list[place]) != CKO_SECRET_KEY)
		err = move_search_value(move, move->source, CKA_ID, id);
	if (err == ERR_OK && label.size)
		err = move_search_value(move, move->source, CKA_LABEL, label);
	return err == ERR_OK ? move_read_objects(move, move->source) : err;
}

/* Compares the names in the source, before the caller can give the key another name. */
static void link_objects(struct move *move, size_t key)
{
	const struct move_object *owner = &move->objects.list[key];
	const Craton__Attribute *link = key_find_link(&owner->attributes);
	struct bytes key_id = move_object_get_id(owner);

	for (size_t i = 0; i < move->objects.count; i++) {
		struct move_object *object = &move->objects.list[i];
		CK_OBJECT_CLASS class = move_object_get_class(object);
		struct bytes id = move_object_get_id(object);
		bool has_other_id = key_id.size && id.size && !bytes_equal(key_id, id);

		object->may_be_companion = move_object_get_class(owner) == CKO_PRIVATE_KEY &&
		                           (class == CKO_PUBLIC_KEY || class == CKO_CERTIFICATE) &&
		                           !has_other_id;
		object->is_linked = link && bytes_equal(attribute_bytes(link),
		                                        get_value(move, i, link->type));
	}
}

/* Several keys may have one id, so the public key decides where it is known. */
static bool is_companion(const struct move *move, size_t key, size_t place)
{
	const struct move_object *owner = &move->objects.list[key],
				 *object = &move->objects.list[place];
	if (!object->may_be_companion)
		return false;

	struct key_mark mark = neighbours_mark_key(&object->attributes);
	if (!mark.is_known)
		return object->is_linked;
	if (move_hash_is_known(owner->hashes.content))
		return memcmp(mark.hash, owner->hashes.content, sizeof mark.hash) == 0;

	struct key_mark shown = neighbours_mark_key(&owner->attributes);
	return shown.is_known ? key_mark_equal(mark, shown) : object->is_linked;
}

/* Finds the keys to which one of the first `named` objects belongs. */
static struct key_choice find_owners(struct move *move, size_t named)
{
	struct key_choice choice = { 0, 0 };

	for (size_t key = named; key < move->objects.count; key++) {
		bool is_named = false;
		if (!is_owners_key(move, key))
			continue;

		link_objects(move, key);
		for (size_t i = 0; !is_named && i < named; i++)
			is_named = is_companion(move, key, i);
		if (is_named)
			choice = (struct key_choice){ key, choice.count + 1 };
	}
	return choice;
}

/* Tries the private keys whose token does not show their public keys. */
static enum err identify_owners(struct move *move, size_t named)
{
	enum err err = move_fetch_limits(move);

	for (size_t i = named; err == ERR_OK && i < move->objects.count; i++) {
		struct move_object *key = &move->objects.list[i];
		if (is_owners_key(move, i) && move_object_get_class(key) == CKO_PRIVATE_KEY &&
		    !neighbours_mark_key(&key->attributes).is_known)
			err = move_identify_object(move, key);
	}
	return err;
}

/* Java and NSS name a key by the label of its certificate, which is among the objects so far. */
static enum err find_key_by_companion(struct move *move, struct key_choice *choice)
{
	size_t named = move->objects.count;
	enum err err = ERR_OK;
	if (named > CERTIFICATES_MAX)
		return ERR_OK;

	for (size_t i = 0; err == ERR_OK && i < named; i++)
		err = read_namesakes(move, i);
	if (err == ERR_OK && find_owners(move, named).count != 1)
		err = identify_owners(move, named);

	*choice = find_owners(move, named);
	return err;
}

static enum err find_key(struct move *move, const char *text, struct key_choice *choice)
{
	struct key_name name;
	enum err err = key_name_parse(text, &name, move->complaint);

	for (size_t i = 0; err == ERR_OK && i < name.filter_count; i++) {
		struct key_template template;
		key_name_fill_template(&name, i, &template);
		if (move->source->craton || id_is_zero(&name.filters[i].object))
			err = move_search_objects(move, move->source, template.attributes,
			                          template.count);
	}
	if (err == ERR_OK)
		err = move_read_objects(move, move->source);

	for (size_t i = 0; err == ERR_OK && i < move->objects.count; i++)
		if (is_owners_key(move, i))
			*choice = (struct key_choice){ i, choice->count + 1 };
	if (err == ERR_OK && !choice->count)
		err = find_key_by_companion(move, choice);

	if (err != ERR_OK || choice->count == 1)
		return err;
	return complain(move->complaint, ERR_NOT_FOUND,
	                "the token \"%s\" has %zu private or secret keys named %s; name one by its "
	                "label or id, as `pkcs11-tool --login --list-objects` shows them",
	                move->source->slot_label, choice->count, text);
}

/* The places of the selected certificates, in the order in which their issuers are searched. */
struct certificate_queue {
	size_t places[CERTIFICATES_MAX];
	size_t count;
};

static enum err select_companion(struct move *move, size_t place, struct certificate_queue *queue)
{
	struct move_object *object = &move->objects.list[place];
	if (move_object_get_class(object) != CKO_CERTIFICATE)
		return select_object(move, object);
	if (queue->count == CERTIFICATES_MAX)
		return complain(move->complaint, ERR_TOO_BIG,
		                "the key's chains have more than %d certificates",
		                CERTIFICATES_MAX);

	queue->places[queue->count++] = place;
	return select_object(move, object);
}

X509 *move_object_parse_certificate(const struct move_object *object)
{
	struct bytes value = attribute_list_bytes(&object->attributes, CKA_VALUE);
	const unsigned char *at = value.data;

	if (move_object_get_class(object) != CKO_CERTIFICATE || !value.size)
		return NULL;
	return d2i_X509(NULL, &at, (long)value.size);
}

static enum err select_issuers(struct move *move, X509 *certificate,
                               struct certificate_queue *queue)
{
	const unsigned char *der = NULL;
	size_t size = 0;
	if (!certificate || chain_is_root(certificate) ||
	    !X509_NAME_get0_der(X509_get_issuer_name(certificate), &der, &size))
		return ERR_OK;

	const struct bytes issuer = { der, size };
	enum err err = move_search_value(move, move->source, CKA_SUBJECT, issuer);
	if (err == ERR_OK)
		err = move_read_objects(move, move->source);

	for (size_t i = 0; err == ERR_OK && i < move->objects.count; i++) {
		struct move_object *object = &move->objects.list[i];
		if (object->outcome != MOVE_UNSELECTED ||
		    !bytes_equal(get_value(move, i, CKA_SUBJECT), issuer))
			continue;

		X509 *authority = move_object_parse_certificate(object);
		object->is_authority = authority && chain_has_signed(authority, certificate);
		X509_free(authority);
		if (object->is_authority)
			err = select_companion(move, i, queue);
	}
	return err;
}

static enum err select_companions(struct move *move)
{
	size_t key = move->key->place;
	struct certificate_queue queue = { .count = 0 };
	enum err err = ERR_OK;

	for (size_t i = 0; err == ERR_OK && i < move->objects.count; i++)
		if (is_companion(move, key, i))
			err = select_companion(move, i, &queue);

	for (size_t i = 0; err == ERR_OK && i < queue.count; i++) {
		X509 *certificate =
			move_object_parse_certificate(&move->objects.list[queue.places[i]]);
		err = select_issuers(move, certificate, &queue);
		X509_free(certificate);
	}

	move->key = &move->objects.list[key];
	return err;
}

/* Leaves only the key selected, as it was before the plan. */
static void discard_plan(struct move *move)
{
	move->is_planned = false;

	for (size_t i = 0; i < move->objects.count; i++) {
		struct move_object *object = &move->objects.list[i];
		if (object->outcome == MOVE_FAILED || object->outcome == MOVE_UNSUPPORTED)
			continue;

		free(object->reason);
		object->reason = NULL;
		object->outcome = object == move->key ? MOVE_PENDING : MOVE_UNSELECTED;
		object->remarks &= REMARK_LOST_DATES | REMARKS_OF_EXPOSURE;
		object->is_authority = false;
	}
}

/* A trial shows the key's public key, and so its true companions. The key is tried only if a plan
 * with the likely companions admits it. */
static enum err confirm_companions(struct move *move)
{
	enum err err = move_plan(move, move->complaint);
	if (err == ERR_OK && move->key->outcome == MOVE_PENDING) {
		move_predict_refusal(move);
		err = move_identify_object(move, move->key);
	}
	if (err != ERR_OK)
		return err;

	discard_plan(move);
	return select_companions(move);
}

enum err move_select_companions(struct move *move, struct complaint *complaint)
{
	move->complaint = complaint;
	if (move_object_get_class(move->key) != CKO_PRIVATE_KEY)
		return ERR_OK;

	/* A slot has checked the public key that it shows. */
	bool is_known = move->source->craton &&
	                neighbours_mark_key(&move->key->attributes).is_known;
	enum err err = select_companions(move);
	if (err == ERR_OK && !is_known)
		err = confirm_companions(move);

	progress_end(&move->progress);
	return err;
}

static enum err select_key(struct move *move, size_t key)
{
	enum err err = read_namesakes(move, key);
	if (err == ERR_OK)
		err = select_object(move, &move->objects.list[key]);

	link_objects(move, key);
	move->key = &move->objects.list[key];
	return err;
}

enum err move_select_key(struct move *move, const char *name, struct complaint *complaint)
{
	struct key_choice key = { 0, 0 };
	move->complaint = complaint;

	enum err err = find_key(move, name, &key);
	if (err == ERR_OK)
		err = select_key(move, key.place);

	progress_end(&move->progress);
	return err;
}

enum err move_select_handle(struct move *move, CK_OBJECT_HANDLE key, struct complaint *complaint)
{
	move->complaint = complaint;
	if (!ARRAY_APPEND(move->objects.list, move->objects.count,
	                  (struct move_object){ .handle = key }))
		return move_report_memory(move);

	enum err err = move_read_objects(move, move->source);
	if (err == ERR_OK)
		err = select_key(move, 0);

	progress_end(&move->progress);
	return err;
}
