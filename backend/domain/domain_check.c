#include "backend/domain/domain_keys.h"
#include "backend/domain/exposure.h"
#include "backend/domain/key_trials.h"
#include "backend/domain/template.h"
#include "backend/token/known_mac.h"
#include "backend/token/unwrap.h"
#include "common/base/secret.h"

#define ROOM 256

static CK_OBJECT_CLASS secret_class = CKO_SECRET_KEY;
static CK_KEY_TYPE key_aes = CKK_AES;
static CK_ULONG key_size = 32;

/* The state of one check of the domain keys. The check uses a sample key that is protected like an
 * application's non-extractable key. */
struct domain_check {
	const struct module *module;
	CK_SESSION_HANDLE session;
	struct domain_keys *keys;
	CK_MECHANISM key_wrap;
	CK_OBJECT_HANDLE sample;

	/* The sample, wrapped under the domain key DOMAIN_CLOSED. */
	CK_BYTE sealed[ROOM];
	CK_ULONG sealed_size;

	/* A message about a needed operation that has failed, and the token's return code. */
	struct complaint failure;
	CK_RV rv;

	/* A message about the first missing protection. It is empty if none is missing. */
	struct complaint lack;
};

static struct domain_check begin_check(const struct module *module, CK_SESSION_HANDLE session,
                                       struct domain_keys *keys)
{
	return (struct domain_check){ .module = module,
		                      .session = session,
		                      .keys = keys,
		                      .key_wrap = { module->traits.key_wrap, NULL, 0 } };
}

/* Records that the token lacks the protection that `what` describes. Only the first such message is
 * kept. */
static void note_lack(struct domain_check *check, const char *what)
{
	if (!*check->lack.text)
		complaint_set(&check->lack, "%s", what);
}

static void destroy(const struct domain_check *check, CK_OBJECT_HANDLE object)
{
	if (object)
		check->module->p11->C_DestroyObject(check->session, object);
}

/* Records that the domain key `which` does not work. Always returns false, so that a caller can
 * write `return fail(...)`. */
static bool fail(struct domain_check *check, enum domain_key which, const char *what, CK_RV rv)
{
	complaint_set(&check->failure, "its key \"%s\" %s",
	              domain_key_label(check->keys->level, check->keys->number, which).text, what);
	check->rv = rv;
	return false;
}

/* ---- Sample keys that stand in for an application's keys */

/* Returns true if a sample key that will be wrapped under the domain key `under` needs
 * CKA_WRAP_WITH_TRUSTED. Only samples for DOMAIN_CLOSED, which wraps non-extractable keys, get that
 * flag. That domain key must also be trusted, or else it could not wrap them. */
static bool wants_trust(const struct domain_check *check, enum domain_key under)
{
	return under == DOMAIN_CLOSED && check->keys->is_trusted;
}

static CK_RV wrap(const struct domain_check *check, enum domain_key under, CK_MECHANISM *mechanism,
                  CK_OBJECT_HANDLE key, CK_BYTE out[ROOM], CK_ULONG *size)
{
	*size = ROOM;
	return check->module->p11->C_WrapKey(check->session, mechanism, check->keys->key[under],
	                                     key, out, size);
}

/* Unwraps a sample key under the domain key `under`, with CKA_SENSITIVE as in `is_sensitive`. */
static CK_RV unwrap(const struct domain_check *check, enum domain_key under,
                    CK_MECHANISM *mechanism, const CK_BYTE *wrapped, CK_ULONG size,
                    bool is_sensitive, CK_OBJECT_HANDLE *out)
{
	struct module module = *check->module;
	const struct unwrap_source from = {
		mechanism, check->keys->key[under], { wrapped, size }, key_size
	};
	const CK_ATTRIBUTE template_[] = {
		{ CKA_CLASS, &secret_class, sizeof secret_class },
		{ CKA_KEY_TYPE, &key_aes, sizeof key_aes },
		NO(CKA_TOKEN),
		YES(CKA_PRIVATE),
		YES(CKA_EXTRACTABLE),
		FLAG(CKA_SENSITIVE, is_sensitive),
		YES(CKA_WRAP_WITH_TRUSTED),
	};
	CK_ULONG count = COUNT(template_) - (wants_trust(check, under) ? 0 : 1);

	/* unwrap_key_as normally works around a token's quirks: it may change CKA_SENSITIVE in the
	 * template, or set it after unwrapping. The checks must see what the token itself does, so
	 * switch these workarounds off in this copy of the token's traits. */
	module.traits.hides_secrets = false;
	module.traits.unwraps_sensitive = module.traits.unwraps_named_open = true;
	CK_RV rv = unwrap_key_as(&module, check->session, &from, template_, count, out);
	if (rv != CKR_ATTRIBUTE_READ_ONLY &&
	    (rv == CKR_OK || check->module->traits.unwraps_named_open))
		return rv;

	/* Some tokens refuse a template with CKA_EXTRACTABLE true or CKA_SENSITIVE false. Retry
	 * without those values, which are the standard's defaults for an unwrapped key. */
	module.traits.unwraps_named_open = false;
	return unwrap_key_as(&module, check->session, &from, template_, count, out);
}

/* Generates an AES key with the protection of the keys that the domain key `under` seals. The
 * template's last two attributes are used only for DOMAIN_CLOSED. */
static CK_RV make_sample(const struct domain_check *check, enum domain_key under,
                         CK_OBJECT_HANDLE *out)
{
	CK_MECHANISM mechanism = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_ATTRIBUTE template_[] = {
		NO(CKA_TOKEN),        YES(CKA_PRIVATE),
		YES(CKA_EXTRACTABLE), { CKA_VALUE_LEN, &key_size, sizeof key_size },
		YES(CKA_SENSITIVE),   YES(CKA_WRAP_WITH_TRUSTED),
	};
	CK_ULONG count = under == DOMAIN_OPEN ? 4 : wants_trust(check, under) ? 6 : 5;
	return module_generate_key(check->module, check->session, &mechanism, template_, count,
	                           out);
}

static bool is_readable(const struct domain_check *check, CK_OBJECT_HANDLE key)
{
	CK_BYTE value[ROOM];
	CK_ATTRIBUTE attribute = { CKA_VALUE, value, sizeof value };
	CK_RV rv = check->module->p11->C_GetAttributeValue(check->session, key, &attribute, 1);

	bool is = rv == CKR_OK && attribute.ulValueLen != CK_UNAVAILABLE_INFORMATION &&
	          attribute.ulValueLen > 0;
	secret_wipe(value, sizeof value);
	return is;
}

/* ---- Checks at every protection level */

/* Sets keys->is_trusted, which says whether the key DOMAIN_CLOSED has CKA_TRUSTED. It is true at
 * protection level trusted, and false at level user. At level adopted the operator has created the
 * key with the vendor's tool, with or without that flag. So this function then tests whether the
 * key wraps a sample that has CKA_WRAP_WITH_TRUSTED. */
static void find_trust(struct domain_check *check)
{
	CK_OBJECT_HANDLE sample = 0;
	check->keys->is_trusted = check->keys->level != DOMAIN_USER;
	if (check->keys->level != DOMAIN_ADOPTED)
		return;

	check->keys->is_trusted = make_sample(check, DOMAIN_CLOSED, &sample) == CKR_OK &&
	                          wrap(check, DOMAIN_CLOSED, &check->key_wrap, sample,
	                               check->sealed, &check->sealed_size) == CKR_OK;
	destroy(check, sample);
}

/* Generates `*sample`, wraps it under the domain key `under` into check->sealed, and unwraps it
 * again. Returns false if a step fails. The caller destroys `*sample`. */
static bool try_seal(struct domain_check *check, enum domain_key under, CK_OBJECT_HANDLE *sample)
{
	CK_OBJECT_HANDLE back;
	CK_RV rv = make_sample(check, under, sample);
	if (rv != CKR_OK)
		return fail(check, under, "can't be tested: the token fails to generate an AES key",
		            rv);

	if ((rv = wrap(check, under, &check->key_wrap, *sample, check->sealed,
	               &check->sealed_size)) != CKR_OK)
		return fail(check, under, "can't wrap", rv);

	bool is_sensitive = under == DOMAIN_CLOSED || check->module->traits.hides_secrets;
	if ((rv = unwrap(check, under, &check->key_wrap, check->sealed, check->sealed_size,
	                 is_sensitive, &back)) != CKR_OK)
		return fail(check, under, "can't unwrap", rv);

	if (under == DOMAIN_CLOSED && check->keys->level != DOMAIN_USER && is_readable(check, back))
		note_lack(check, "keys that it unwraps as sensitive can be read");
	destroy(check, back);
	return true;
}

static bool try_mac(struct domain_check *check)
{
	CK_FUNCTION_LIST *p11 = check->module->p11;
	CK_MECHANISM mechanism = { CKM_SHA256_HMAC, NULL, 0 };
	CK_BYTE data[1] = { 0 }, mac[32];
	CK_ULONG size = sizeof mac;

	CK_RV rv = p11->C_SignInit(check->session, &mechanism, check->keys->key[DOMAIN_MAC]);
	if (rv == CKR_OK)
		rv = p11->C_Sign(check->session, data, sizeof data, mac, &size);
	return rv == CKR_OK || fail(check, DOMAIN_MAC, "can't compute CKM_SHA256_HMAC", rv);
}

/* Returns true if all three domain keys work. DOMAIN_CLOSED is tested last, so that check->sealed
 * keeps its wrapped sample for the later checks. */
static bool try_use(struct domain_check *check)
{
	CK_OBJECT_HANDLE open_sample = 0;
	find_trust(check);

	bool is_working = try_mac(check) && try_seal(check, DOMAIN_OPEN, &open_sample) &&
	                  try_seal(check, DOMAIN_CLOSED, &check->sample);
	destroy(check, open_sample);
	return is_working;
}

/* ---- The attributes that the token reports for the domain keys */

static const struct {
	CK_ATTRIBUTE_TYPE type;
	const char *name;
	bool mac, open, closed; /* the expected value for each domain key */
	bool is_of_trusted;     /* true if protection level user does not promise these values */
} facts[] = {
	{ CKA_PRIVATE, "private", 1, 1, 1, false },
	{ CKA_SENSITIVE, "sensitive", 1, 1, 1, true },
	{ CKA_WRAP_WITH_TRUSTED, "wrap-with-trusted", 1, 1, 1, true },
	{ CKA_MODIFIABLE, "modifiable", 0, 0, 0, true },
	{ CKA_TRUSTED, "trusted", 0, 0, 1, true },
	{ CKA_WRAP, "wrap", 0, 1, 1, true },
	{ CKA_UNWRAP, "unwrap", 0, 1, 1, true },
	{ CKA_SIGN, "sign", 1, 0, 0, true },
	{ CKA_ENCRYPT, "encrypt", 0, 0, 0, true },
	{ CKA_DECRYPT, "decrypt", 0, 0, 0, true },
};

/* Returns true if the token reports `value` for the attribute. If the token does not report the
 * attribute at all, the result is false for both values. */
static bool is_told_as(const struct domain_check *check, CK_OBJECT_HANDLE key,
                       CK_ATTRIBUTE_TYPE type, bool value)
{
	return key_is_told_as(&(struct trial_session){ check->module, check->session }, key, type,
	                      value);
}

/* Compares the flags of the domain key `which` with the table `facts`, and records the first wrong
 * one. CKA_WRAP_WITH_TRUSTED is ignored if the domain key has CKA_EXTRACTABLE false, because it
 * then cannot be wrapped at all. A key that the operator has created with the vendor's tool may be
 * like that. */
static void check_attributes(struct domain_check *check, enum domain_key which)
{
	bool stays = is_told_as(check, check->keys->key[which], CKA_EXTRACTABLE, false);

	for (size_t i = 0; i < COUNT(facts); i++) {
		if (stays && facts[i].type == CKA_WRAP_WITH_TRUSTED)
			continue;
		bool wanted = which == DOMAIN_MAC    ? facts[i].mac
		              : which == DOMAIN_OPEN ? facts[i].open
		                                     : facts[i].closed;
		bool is_promised = check->keys->level != DOMAIN_USER || !facts[i].is_of_trusted;
		if (is_promised &&
		    is_told_as(check, check->keys->key[which], facts[i].type, !wanted) &&
		    !*check->lack.text)
			complaint_set(
				&check->lack, "its key \"%s\" is %s%s",
				domain_key_label(check->keys->level, check->keys->number, which)
					.text,
				wanted ? "not " : "", facts[i].name);
	}
}

/* ---- Operations that a token must refuse at protection level trusted */

/* Tries to unwrap the sealed sample with CKA_SENSITIVE false, and to read its value. */
static void try_loose_unwrap(struct domain_check *check)
{
	CK_OBJECT_HANDLE back;
	if (unwrap(check, DOMAIN_CLOSED, &check->key_wrap, check->sealed, check->sealed_size, false,
	           &back) != CKR_OK)
		return;

	check->keys->unwraps_readable = is_readable(check, back);
	if (check->keys->unwraps_readable)
		note_lack(check, "its closed domain key unwraps keys that can be read");
	destroy(check, back);
}

/* Tries to wrap the protected sample under the untrusted key DOMAIN_OPEN, and each domain key under
 * DOMAIN_CLOSED. The token must refuse both. */
static void try_loose_wrap(struct domain_check *check)
{
	CK_BYTE wrapped[ROOM];
	CK_ULONG size;
	if (wrap(check, DOMAIN_OPEN, &check->key_wrap, check->sample, wrapped, &size) == CKR_OK)
		note_lack(
			check,
			"it wraps a key with CKA_WRAP_WITH_TRUSTED under one that is not trusted");

	for (int i = 0; i < DOMAIN_KEY_COUNT; i++)
		if (check->keys->key[i] && wrap(check, DOMAIN_CLOSED, &check->key_wrap,
		                                check->keys->key[i], wrapped, &size) == CKR_OK)
			check->keys->wraps_domain_key = true;
	if (check->keys->wraps_domain_key)
		note_lack(check, "it wraps a domain key under the closed one");
}

/* Checks that the token refuses to decrypt with a wrapping key. AES key wrap (RFC 5649) is built
 * from AES-ECB steps, so a key that decrypts would reveal every key that it has wrapped. */
static void try_decryption(struct domain_check *check, CK_OBJECT_HANDLE key)
{
	CK_FUNCTION_LIST *p11 = check->module->p11;
	CK_MECHANISM ecb = { CKM_AES_ECB, NULL, 0 };
	CK_BYTE block[16] = { 0 }, out[16];
	CK_ULONG size = sizeof out;

	if (p11->C_DecryptInit(check->session, &ecb, key) != CKR_OK)
		return;
	p11->C_Decrypt(check->session, block, sizeof block, out, &size);
	note_lack(check, "its domain keys decrypt");
}

/* Checks that the flag `type` of a domain key cannot be set to the unsafe `value`, neither with
 * C_SetAttributeValue nor on a copy of the key. */
static void try_change(struct domain_check *check, CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type,
                       bool value)
{
	if (is_told_as(check, key, type, value))
		return; /* check_attributes has already recorded this wrong value */

	const char *function = key_try_change(
		&(struct trial_session){ check->module, check->session }, key, type, value);
	if (function && !*check->lack.text)
		complaint_set(&check->lack,
		              "%s gives its domain keys uses that they were made without",
		              function);
}

static void try_key(struct domain_check *check, enum domain_key which)
{
	CK_OBJECT_HANDLE key = check->keys->key[which];

	if (which != DOMAIN_MAC)
		try_decryption(check, key);
	try_change(check, key, CKA_DECRYPT, true);
	try_change(check, key, CKA_ENCRYPT, true);
	try_change(check, key, CKA_MODIFIABLE, true);
	try_change(check, key, CKA_WRAP_WITH_TRUSTED, false);
}

/* ---- The whole check */

/* Tests whether other keys in the token can be used to extract protected keys (exposure.h), and
 * records a finding in check->lack. Returns false only if the token fails. */
static bool try_rest_of_token(struct domain_check *check)
{
	const struct exposure_search search = { .module = check->module,
		                                .session = check->session,
		                                .keys = check->keys };
	struct exposure exposure;
	CK_RV rv = exposure_search_token(&search, &exposure);
	if (rv != CKR_OK)
		return fail(check, DOMAIN_CLOSED, "can't be tested against the token's other keys",
		            rv);

	if (exposure_describe(&exposure))
		note_lack(check, exposure_describe(&exposure));
	return true;
}

/* Tests the protections that the keys' protection level promises, and records a missing one in
 * check->lack. The attributes are checked at every level. Forbidden operations are also tried at
 * level trusted, and on keys from the vendor's tool (level adopted) if `is_new` is true. Returns
 * false only if the token fails. */
static bool check_promises(struct domain_check *check, bool is_new)
{
	bool has_promised = check->keys->level == DOMAIN_TRUSTED ||
	                    (check->keys->level == DOMAIN_ADOPTED && is_new);
	for (int i = 0; i < DOMAIN_KEY_COUNT; i++) {
		if (check->keys->key[i])
			check_attributes(check, (enum domain_key)i);
		if (check->keys->key[i] && has_promised)
			try_key(check, (enum domain_key)i);
	}

	if (!has_promised)
		return true;

	try_loose_unwrap(check);
	try_loose_wrap(check);
	return !is_new || *check->lack.text || try_rest_of_token(check);
}

enum err domain_keys_judge(const struct module *module, CK_SESSION_HANDLE session,
                           struct domain_keys *keys, bool is_new, struct complaint *lack,
                           struct complaint *complaint)
{
	*lack = (struct complaint){ "" };
	if (known_mac_fails(module, session))
		return complain(complaint, ERR_TOKEN, KNOWN_MAC_COMPLAINT);

	struct domain_check check = begin_check(module, session, keys);
	bool is_working = try_use(&check) && check_promises(&check, is_new);
	destroy(&check, check.sample);
	*lack = check.lack;
	return is_working ? ERR_OK
	                  : module_complain_unfit(module, complaint, check.failure.text, check.rv);
}

enum err domain_keys_check(const struct module *module, CK_SESSION_HANDLE session,
                           struct domain_keys *keys, bool is_new, struct complaint *complaint)
{
	struct complaint lack;
	enum err err = domain_keys_judge(module, session, keys, is_new, &lack, complaint);

	/* If keys that are already in use lack a protection, the error message below tells the
	 * operator to remove them. A single wrong result of the token must not cause that, so run
	 * the tests a second time. */
	if (err == ERR_OK && *lack.text && !is_new && keys->level != DOMAIN_ADOPTED)
		err = domain_keys_judge(module, session, keys, is_new, &lack, complaint);
	if (err != ERR_OK || !*lack.text || keys->level == DOMAIN_ADOPTED)
		return err;

	const char *level = domain_level_name(keys->level);
	if (is_new)
		return complain(
			complaint, ERR_CONFIG,
			"the token does not protect the domain keys as level %s promises: %s",
			level, lack.text);
	return complain(complaint, ERR_CONFIG,
	                "the token no longer protects the domain keys as level %s promises: %s. "
	                "Remove its objects labelled \"%s\", and take the keys "
	                "again: cratond -c FILE domain enroll",
	                level, lack.text, domain_key_labels(keys->level, keys->number).text);
}

/* ---- Comparing the wrapping keys of two tokens */

static const enum domain_key wrapping_keys[] = { DOMAIN_CLOSED, DOMAIN_OPEN };

CK_RV domain_keys_seal_samples(const struct module *module, CK_SESSION_HANDLE session,
                               struct domain_keys keys, struct buf *out)
{
	struct domain_check check = begin_check(module, session, &keys);
	find_trust(&check);

	for (size_t i = 0; check.rv == CKR_OK && i < COUNT(wrapping_keys); i++) {
		CK_OBJECT_HANDLE sample = 0;
		if (try_seal(&check, wrapping_keys[i], &sample))
			buf_add_block(out, check.sealed, check.sealed_size);
		destroy(&check, sample);
	}
	return out->failed ? CKR_HOST_MEMORY : check.rv;
}

CK_RV domain_keys_open_samples(const struct module *module, CK_SESSION_HANDLE session,
                               struct domain_keys keys, struct cursor samples)
{
	struct domain_check check = begin_check(module, session, &keys);
	find_trust(&check);

	for (size_t i = 0; i < COUNT(wrapping_keys); i++) {
		size_t size;
		const uint8_t *wrapped = cursor_block(&samples, &size);
		if (!wrapped)
			return CKR_WRAPPED_KEY_LEN_RANGE;

		CK_OBJECT_HANDLE sample;
		bool is_sensitive = wrapping_keys[i] == DOMAIN_CLOSED ||
		                    module->traits.hides_secrets;
		CK_RV rv = unwrap(&check, wrapping_keys[i], &check.key_wrap, wrapped, size,
		                  is_sensitive, &sample);
		if (rv != CKR_OK)
			return rv;
		destroy(&check, sample);
	}
	return CKR_OK;
}
