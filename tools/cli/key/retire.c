/* craton key retire: turns off the uses that make something new, and sets CKA_END_DATE, by which a
 * retired key differs from one that never had them. */
#include "tools/cli/key/describe.h"

static const CK_ATTRIBUTE_TYPE producing_uses[] = { KEY_PRODUCING_USES };
#define USE_COUNT (sizeof producing_uses / sizeof *producing_uses)

static bool is_modifiable(const struct key_object *object)
{
	return attribute_list_bool(&object->attributes, CKA_MODIFIABLE, true);
}

/* Any client can add a public key that forbids changes. */
static bool needs_change(const struct found_key *key, size_t index)
{
	const struct key_member *part = &key->parts[index];
	if (part->is_shared || !key_object_is_key(&part->object) || !is_modifiable(&part->object))
		return false;
	return key_is_producing(&part->object.attributes) ||
	       (index == 0 && !key_object_has_ended(&part->object));
}

static enum err check_key(const struct found_key *key, struct complaint *complaint)
{
	const struct key_object *owner = &key->parts[0].object;
	if (key_object_is_kmip(owner))
		return complain(complaint, ERR_REFUSED,
		                "%s (id %s) is a KMIP key, so its KMIP state decides its uses; "
		                "revoke it with a KMIP client or `craton-kmip revoke`",
		                key_describe_label(owner).text, key_describe_id(owner, false).text);
	if (key_is_producing(&owner->attributes) && !is_modifiable(owner))
		return complain(complaint, ERR_REFUSED,
		                "the %s %s (id %s) is not modifiable (CKA_MODIFIABLE is false), so "
		                "it cannot be retired; nothing was changed",
		                key_describe_class(owner), key_describe_label(owner).text,
		                key_describe_id(owner, false).text);
	return found_key_check_name(key, "retire", complaint);
}

static enum err retire_object(const struct key_session *session, const struct key_object *object,
                              struct complaint *complaint)
{
	CK_BBOOL off = CK_FALSE;
	CK_DATE today = version_format_today();
	CK_ATTRIBUTE template[USE_COUNT + 1];
	CK_ULONG count = 0;
	for (size_t i = 0; i < USE_COUNT; i++)
		if (attribute_list_bool(&object->attributes, producing_uses[i], false))
			template[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(producing_uses[i], off);
	CK_ULONG use_count = count;
	if (!key_object_has_ended(object))
		template[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_END_DATE, today);
	CK_RV rv = session->p11->C_SetAttributeValue(session->handle, object->handle, template,
	                                             count);
	/* any client can fill the quota, and only the date needs space */
	if (rv == CKR_DEVICE_MEMORY) {
		fprintf(stderr,
		        "craton: warning: the slot is full, so object %s gets no end date\n",
		        key_describe_id(object, true).text);
		rv = use_count ? session->p11->C_SetAttributeValue(session->handle, object->handle,
		                                                   template, use_count)
		               : CKR_OK;
	}
	return key_explain(rv, complaint, "the %s %s cannot be retired", key_describe_class(object),
	                   key_describe_label(object).text);
}

/* A public key that stays as it is does not stop the command: its value is public anyway. */
static enum err retire_key(const struct key_session *session, const struct found_key *key,
                           bool *has_changed, struct complaint *complaint)
{
	enum err err = needs_change(key, 0)
	                       ? retire_object(session, &key->parts[0].object, complaint)
	                       : ERR_OK;
	size_t left = 0;
	*has_changed |= needs_change(key, 0);
	for (size_t i = 1; err == ERR_OK && i < key->count; i++) {
		const struct key_member *part = &key->parts[i];
		if (needs_change(key, i) &&
		    retire_object(session, &part->object, &(struct complaint){ "" }) == ERR_OK)
			*has_changed = true;
		else
			left += !part->is_shared && key_is_producing(&part->object.attributes);
	}
	if (left)
		fprintf(stderr,
		        "craton: warning: public keys with this id that could not be changed, and "
		        "still encrypt: %zu\n",
		        left);
	return err;
}

static void print_result(const struct found_keys *keys, bool has_changed)
{
	const struct key_object *owner = &keys->list[0].parts[0].object;
	printf("Key %s", key_describe_label(owner).text);
	if (keys->count > 1)
		printf(" (%zu versions)", keys->count);
	else
		printf(" (id %s)", key_describe_id(owner, false).text);
	bool is_kem = attribute_list_ulong(&owner->attributes, CKA_KEY_TYPE, CKK_RSA) == CKK_ML_KEM;
	printf(" %s retired. It %s as before.\n", has_changed ? "is" : "was already",
	       is_kem ? "decapsulates" : "decrypts, unwraps and verifies");
	if (key_object_is_resident(owner))
		printf("That holds only in this slot, and until the key is detached. In its "
		       "holders' "
		       "tokens it is unchanged.\n");
}

/* The oldest version comes first, so that none is the newest again after an interruption. */
static enum err retire_keys(const struct options *options, struct catalog *catalog,
                            struct key_search *search, struct found_keys *keys,
                            struct complaint *complaint)
{
	bool has_changed = false;
	search->takes_versions = true;
	search->counts_open_twins = true;
	enum err err = key_lookup(catalog, search, keys, complaint);
	for (size_t i = 0; err == ERR_OK && i < keys->count; i++)
		err = check_key(&keys->list[i], complaint);
	for (size_t i = 0; err == ERR_OK && i < keys->count; i++)
		err = retire_key(&catalog->session, &keys->list[i], &has_changed, complaint);
	if (err == ERR_OK && options->json)
		key_describe_print_json(catalog, keys, KEY_RETIRED);
	else if (err == ERR_OK)
		print_result(keys, has_changed);
	return err;
}

COMMAND(key_retire_run)(const struct options *options, struct complaint *complaint)
{
	return key_lookup_run(options, CATALOG_CURRENT_MODULE, retire_keys, complaint);
}
