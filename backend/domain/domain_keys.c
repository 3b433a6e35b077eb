/* Finds, creates, stores and destroys the three secret domain keys in one token (domain_keys.h),
 * and names their protection levels. domain_check.c checks the keys. */
#include "backend/domain/domain_keys.h"
#include "backend/domain/template.h"
#include "backend/token/unwrap.h"

static CK_OBJECT_CLASS secret_class = CKO_SECRET_KEY;
static CK_KEY_TYPE key_aes = CKK_AES, key_generic = CKK_GENERIC_SECRET;
static CK_ULONG key_size = 32;

/* ---- Finding the domain keys */

static enum err complain_missing(unsigned number, enum domain_key which, enum err err,
                                 struct complaint *complaint)
{
	return complain(complaint, err,
	                "the token has no key labelled \"%s\": make a %s key of 256 bits with this "
	                "label and the uses %s, with the tool of the token's maker; on "
	                "every further token it must be the same key",
	                domain_key_label(DOMAIN_ADOPTED, number, which).text,
	                which == DOMAIN_MAC ? "generic secret" : "secret AES",
	                which == DOMAIN_MAC ? "sign and verify" : "wrap and unwrap");
}

enum err domain_keys_find_at(const struct module *module, CK_SESSION_HANDLE session,
                             enum domain_level level, unsigned number, struct domain_keys *out,
                             struct complaint *complaint)
{
	int present = 0, missing = 0, first_missing = 0;
	*out = (struct domain_keys){ .level = level, .number = number };

	for (int i = 0; i < DOMAIN_KEY_COUNT; i++) {
		struct domain_label label = domain_key_label(level, number, (enum domain_key)i);
		CK_ULONG count;
		CK_RV rv = template_find_labelled(module, session, CKO_SECRET_KEY, label.text,
		                                  &out->key[i], &count);
		if (rv != CKR_OK)
			return module_complain(module, complaint, "its objects can't be listed",
			                       rv);

		if (count > 1 && level == DOMAIN_ADOPTED)
			return complain(complaint, ERR_CONFIG,
			                "the token holds more than one key labelled \"%s\": remove "
			                "all but the domain's",
			                label.text);
		if (count > 1)
			return complain(complaint, ERR_CONFIG,
			                "the token holds more than one key labelled \"%s\": it was "
			                "enrolled twice. If it is the last token with the domain "
			                "keys, remove nothing before you have a copy of it, and "
			                "then only one key of each label. Otherwise remove all "
			                "objects labelled \"%s\" and enrol it again",
			                label.text, domain_key_labels(level, number).text);

		present += count == 1;
		if (count == 0 && missing++ == 0)
			first_missing = i;
	}

	if (missing && level == DOMAIN_ADOPTED)
		return complain_missing(number, (enum domain_key)first_missing,
		                        present ? ERR_CONFIG : ERR_NOT_FOUND, complaint);
	if (present && missing)
		return complain(complaint, ERR_CONFIG,
		                "the token holds only some of the domain keys: its enrolment was "
		                "cut short, or keys were deleted. If another token has them all, "
		                "remove all objects labelled \"%s\" and enrol it again",
		                domain_key_labels(level, number).text);
	if (present)
		return ERR_OK;
	return complain(complaint, ERR_NOT_FOUND, "the token holds no key labelled \"%s\"",
	                domain_key_labels(level, number).text);
}

enum err domain_keys_find(const struct module *module, CK_SESSION_HANDLE session, unsigned number,
                          struct domain_keys *out, struct complaint *complaint)
{
	static const enum domain_level order[] = { DOMAIN_TRUSTED, DOMAIN_USER, DOMAIN_ADOPTED };
	struct complaint why;
	enum err err = ERR_NOT_FOUND;
	for (size_t i = 0; err == ERR_NOT_FOUND && i < COUNT(order); i++)
		err = domain_keys_find_at(module, session, order[i], number, out, &why);

	if (err == ERR_NOT_FOUND)
		return complain(complaint, err,
		                "the token is not in a domain: take the keys of one with `cratond "
		                "-c FILE domain enroll`, or, for the first token of a new cluster, "
		                "make them with `cratond -c FILE domain create`");
	return err == ERR_OK ? ERR_OK : complain(complaint, err, "%s", why.text);
}

/* ---- Creating the domain keys */

#define MECHANISMS_MAX 3

/* A domain key that is about to be made, and its template. */
struct new_domain_key {
	const struct module *module;
	CK_SESSION_HANDLE session;
	/* the set of domain keys to which the new key will belong */
	const struct domain_keys *others;
	enum domain_key which;
	const struct domain_key_origin *origin;
	struct domain_template template_;
	CK_MECHANISM_TYPE mechanisms[MECHANISMS_MAX];
};

/* The CKA_UNWRAP_TEMPLATE of the key DOMAIN_CLOSED at protection level trusted. The token refuses
 * to unwrap a key with weaker attributes. append_trust needs CKA_EXTRACTABLE to be the last entry.
 */
static CK_ATTRIBUTE unwrap_template[] = {
	YES(CKA_PRIVATE),
	YES(CKA_SENSITIVE),
	YES(CKA_WRAP_WITH_TRUSTED),
	YES(CKA_EXTRACTABLE),
};

static void append_uses(struct new_domain_key *key)
{
	bool is_mac = key->which == DOMAIN_MAC;
	APPEND(&key->template_, { CKA_CLASS, &secret_class, sizeof secret_class },
	       { CKA_KEY_TYPE, is_mac ? &key_generic : &key_aes, sizeof key_aes }, NO(CKA_DERIVE));
	if (is_mac)
		APPEND(&key->template_, YES(CKA_SIGN), YES(CKA_VERIFY));
	else
		APPEND(&key->template_, NO(CKA_ENCRYPT), NO(CKA_DECRYPT), YES(CKA_WRAP),
		       YES(CKA_UNWRAP), NO(CKA_SIGN), NO(CKA_VERIFY));
	if (key->origin->how == DOMAIN_KEY_GENERATED)
		APPEND(&key->template_, { CKA_VALUE_LEN, &key_size, sizeof key_size });
}

/* The uses that the standard does not define for a generic secret such as the HMAC key. Some tokens
 * set them to true by default, so the template should set them to false. Other tokens refuse a
 * template that names them, so they are optional. They must come first in each list `wanted` below,
 * because the AES keys skip that many entries. */
#define FOREIGN_USES NO(CKA_ENCRYPT), NO(CKA_DECRYPT), NO(CKA_WRAP), NO(CKA_UNWRAP)
#define FOREIGN_USE_COUNT 4

/* Appends the attributes for protection level trusted. The key is created as a public session
 * object, because the SO cannot access private objects. */
static void append_trust(struct new_domain_key *key)
{
	/* Some tokens refuse CKA_EXTRACTABLE in a template for C_UnwrapKey, so CKA_UNWRAP_TEMPLATE
	 * must not demand it there. `unnamed` is the size of that last entry of unwrap_template if
	 * it must be cut off, and otherwise 0. */
	size_t unnamed = key->module->traits.unwraps_named_open ? 0 : sizeof *unwrap_template;
	APPEND(&key->template_, NO(CKA_TOKEN), NO(CKA_PRIVATE), YES(CKA_SENSITIVE),
	       YES(CKA_WRAP_WITH_TRUSTED));
	if (key->which == DOMAIN_CLOSED)
		APPEND(&key->template_, YES(CKA_TRUSTED),
		       { CKA_UNWRAP_TEMPLATE, unwrap_template, sizeof unwrap_template - unnamed },
		       WRAPS_NO_DOMAIN_KEY);
}

/* Appends the attributes that make the key a private, labelled object. It is a token object, unless
 * the keys are only for a test. */
static void append_place(struct new_domain_key *key)
{
	key->template_.label = domain_key_label(key->others->level, key->others->number,
	                                        key->which);
	const char *label = key->others->trial_label ? key->others->trial_label
	                                             : key->template_.label.text;
	APPEND(&key->template_, FLAG(CKA_TOKEN, !key->others->is_trial), YES(CKA_PRIVATE),
	       LABELLED(label));
}

/* Returns the CKA_ALLOWED_MECHANISMS of the new key: HMAC for the HMAC key, and otherwise AES key
 * wrap with padding (RFC 5649). Any other mechanism could reveal the keys that a domain key has
 * wrapped; CKM_AES_CBC_PAD does so byte by byte. Besides the mechanism that this token uses for RFC
 * 5649, both standard ones are allowed, because a later firmware may switch between them. */
static CK_ATTRIBUTE allow_mechanisms(struct new_domain_key *key)
{
	const CK_MECHANISM_TYPE wraps[MECHANISMS_MAX] = { CKM_AES_KEY_WRAP_KWP,
		                                          CKM_AES_KEY_WRAP_PAD,
		                                          key->module->traits.key_wrap };
	bool is_standard = wraps[2] == wraps[0] || wraps[2] == wraps[1];

	memcpy(key->mechanisms, wraps, sizeof wraps);
	if (key->which == DOMAIN_MAC)
		key->mechanisms[0] = CKM_SHA256_HMAC;
	CK_ULONG count = key->which == DOMAIN_MAC ? 1 : is_standard ? 2 : 3;
	return (CK_ATTRIBUTE){ CKA_ALLOWED_MECHANISMS, key->mechanisms,
		               count * sizeof *key->mechanisms };
}

static CK_RV make(struct new_domain_key *key, CK_OBJECT_HANDLE *out)
{
	const struct domain_key_origin *origin = key->origin;
	CK_MECHANISM generation = { key->which == DOMAIN_MAC ? CKM_GENERIC_SECRET_KEY_GEN
		                                             : CKM_AES_KEY_GEN,
		                    NULL, 0 };

	if (origin->how == DOMAIN_KEY_GENERATED)
		return module_generate_key(key->module, key->session, &generation,
		                           key->template_.list, key->template_.count, out);
	if (origin->how == DOMAIN_KEY_COPIED)
		return module_copy_object(key->module, key->session, CKO_SECRET_KEY, origin->key,
		                          key->template_.list, key->template_.count, out);

	const struct unwrap_source from = { origin->mechanism, origin->key, origin->wrapped,
		                            key_size };
	struct module module = *key->module;

	/* Keep unwrap_key_as from rejecting a key that is still readable after unwrapping.
	 * domain_keys_check decides later whether the protection level tolerates such a key. */
	module.traits.unwraps_sensitive = true;
	return unwrap_key_as(&module, key->session, &from, key->template_.list,
	                     key->template_.count, out);
}

/* Creates the key with as many of the optional attributes `wanted` as the token accepts. If the
 * token refuses the whole list, the key is created without them. Then it is created again with one
 * more attribute at a time, and each success replaces the previous key. */
static CK_RV make_protected(struct new_domain_key *key, const CK_ATTRIBUTE *wanted, size_t count,
                            CK_OBJECT_HANDLE *out)
{
	CK_ULONG required = key->template_.count;
	CK_OBJECT_HANDLE better;

	template_append(&key->template_, wanted, count);
	if (make(key, out) == CKR_OK)
		return CKR_OK;

	key->template_.count = required;
	CK_RV rv = make(key, out);
	for (size_t i = 0; rv == CKR_OK && i < count; i++) {
		template_append(&key->template_, &wanted[i], 1);
		if (make(key, &better) == CKR_OK) {
			rv = key->module->p11->C_DestroyObject(key->session, *out);
			*out = better;
		} else {
			key->template_.count--;
		}
	}
	return rv;
}

/* Creates a domain key at protection level user. The attributes in `wanted` are left out if the
 * token refuses them. CKA_EXTRACTABLE is among them, because some tokens refuse it in C_UnwrapKey.
 * The standard makes it true by default for an unwrapped key. */
static CK_RV make_of_user(struct new_domain_key *key, CK_OBJECT_HANDLE *out)
{
	const CK_ATTRIBUTE wanted[] = { FOREIGN_USES,          YES(CKA_EXTRACTABLE),
		                        allow_mechanisms(key), YES(CKA_SENSITIVE),
		                        NO(CKA_COPYABLE),      NO(CKA_MODIFIABLE) };
	size_t first = key->which == DOMAIN_MAC ? 0 : FOREIGN_USE_COUNT;

	/* On some tokens an unwrapped key stays readable until C_SetAttributeValue sets
	 * CKA_SENSITIVE again. CKA_MODIFIABLE false would forbid that call. So on these tokens that
	 * attribute, the last entry of `wanted`, is left out. */
	bool is_readable = key->origin->how == DOMAIN_KEY_UNWRAPPED &&
	                   !key->module->traits.unwraps_sensitive;

	append_place(key);
	CK_RV rv = make_protected(key, wanted + first, COUNT(wanted) - first - is_readable, out);

	if (rv == CKR_OK && is_readable)
		key->module->p11->C_SetAttributeValue(key->session, *out,
		                                      &(CK_ATTRIBUTE)YES(CKA_SENSITIVE), 1);
	return rv;
}

CK_RV domain_key_make(const struct module *module, CK_SESSION_HANDLE session, enum domain_key which,
                      const struct domain_key_origin *origin, struct domain_keys *keys)
{
	struct new_domain_key key = { .module = module,
		                      .session = session,
		                      .others = keys,
		                      .which = which,
		                      .origin = origin };
	append_uses(&key);

	if (keys->level == DOMAIN_USER)
		return make_of_user(&key, &keys->key[which]);

	append_trust(&key);
	const CK_ATTRIBUTE wanted[] = { FOREIGN_USES, YES(CKA_EXTRACTABLE),
		                        allow_mechanisms(&key) };
	size_t first = which == DOMAIN_MAC ? 0 : FOREIGN_USE_COUNT;
	return make_protected(&key, wanted + first, COUNT(wanted) - first, &keys->key[which]);
}

enum err domain_keys_generate(const struct module *module, CK_SESSION_HANDLE session,
                              struct domain_keys *made, struct complaint *complaint)
{
	static const struct domain_key_origin generated = { .how = DOMAIN_KEY_GENERATED };
	CK_RV rv = CKR_OK;
	for (int i = 0; rv == CKR_OK && i < DOMAIN_KEY_COUNT; i++)
		rv = domain_key_make(module, session, (enum domain_key)i, &generated, made);

	return rv == CKR_OK ? ERR_OK
	                    : module_complain_unfit(module, complaint,
	                                            "it can't make the domain keys", rv);
}

/* ---- Storing and destroying the domain keys */

void domain_keys_destroy(const struct module *module, CK_SESSION_HANDLE session,
                         struct domain_keys *keys)
{
	for (int i = 0; i < DOMAIN_KEY_COUNT; i++)
		if (keys->key[i])
			module->p11->C_DestroyObject(session, keys->key[i]);
	*keys = (struct domain_keys){ .level = keys->level,
		                      .number = keys->number,
		                      .is_trial = keys->is_trial };
}

static CK_RV keep_copy(const struct module *module, CK_SESSION_HANDLE session,
                       enum domain_key which, const struct domain_keys *made, CK_OBJECT_HANDLE *out)
{
	const struct domain_key_origin original = { .how = DOMAIN_KEY_COPIED,
		                                    .key = made->key[which] };
	struct new_domain_key key = { .module = module,
		                      .session = session,
		                      .others = made,
		                      .which = which,
		                      .origin = &original };
	append_place(&key);
	APPEND(&key.template_, NO(CKA_MODIFIABLE));
	return make_protected(&key, &(const CK_ATTRIBUTE)NO(CKA_COPYABLE), 1, out);
}

/* Replaces the SO's public session objects in `keys` with private copies that cannot be modified.
 * The originals are destroyed even after a failure. */
static CK_RV keep_copies(const struct module *module, CK_SESSION_HANDLE session,
                         struct domain_keys *keys)
{
	struct domain_keys kept = { .level = keys->level,
		                    .number = keys->number,
		                    .is_trial = keys->is_trial };
	CK_RV rv = CKR_OK;

	for (int i = 0; rv == CKR_OK && i < DOMAIN_KEY_COUNT; i++)
		if (keys->key[i])
			rv = keep_copy(module, session, (enum domain_key)i, keys, &kept.key[i]);

	domain_keys_destroy(module, session, keys);
	*keys = kept;
	return rv;
}

enum err domain_keys_keep(const struct module *module, CK_SESSION_HANDLE session,
                          struct domain_keys *made, struct complaint *complaint)
{
	CK_RV rv = made->level == DOMAIN_TRUSTED ? keep_copies(module, session, made) : CKR_OK;
	enum err err = rv == CKR_OK ? domain_keys_check(module, session, made, true, complaint)
	                            : module_complain_unfit(module, complaint,
	                                                    "it can't store the domain keys", rv);
	if (err != ERR_OK)
		domain_keys_destroy(module, session, made);
	return err;
}

/* ---- Names of the protection levels */

static const char *const level_names[DOMAIN_LEVEL_COUNT] = { [DOMAIN_USER] = "user",
	                                                     [DOMAIN_ADOPTED] = "adopted",
	                                                     [DOMAIN_TRUSTED] = "trusted" };

const char *domain_level_name(enum domain_level level)
{
	return level_names[level];
}

bool domain_level_parse(const char *name, enum domain_level *out)
{
	for (int i = 0; i < DOMAIN_LEVEL_COUNT; i++)
		if (strcmp(level_names[i], name) == 0) {
			*out = (enum domain_level)i;
			return true;
		}
	return false;
}
