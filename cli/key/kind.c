#include "cli/key/kind.h"
#include "base/array.h"
#include "cli/key/object.h"
#include "wire/encoding/key_types.h"
#include <ctype.h>
#include <string.h>

static const struct key_kind kinds[] = {
	{ "aes-128", CKK_AES, "AES-128", 16 },
	{ "aes-192", CKK_AES, "AES-192", 24 },
	{ "aes-256", CKK_AES, "AES-256", 32 },
	{ "hmac-sha256", CKK_GENERIC_SECRET, "generic secret", 32 },
	{ "hmac-sha384", CKK_GENERIC_SECRET, "generic secret", 48 },
	{ "hmac-sha512", CKK_GENERIC_SECRET, "generic secret", 64 },
	{ "rsa-2048", CKK_RSA, "RSA", 2048 },
	{ "rsa-3072", CKK_RSA, "RSA", 3072 },
	{ "rsa-4096", CKK_RSA, "RSA", 4096 },
	{ "ec-p256", CKK_EC, "EC P-256", 0 },
	{ "ec-p384", CKK_EC, "EC P-384", 0 },
	{ "ec-p521", CKK_EC, "EC P-521", 0 },
	{ "ec-secp256k1", CKK_EC, "EC secp256k1", 0 },
	{ "ed25519", CKK_EC_EDWARDS, "Ed25519", 0 },
	{ "ed448", CKK_EC_EDWARDS, "Ed448", 0 },
};

/* The survey does not try each set of every type. The type's first example then stands for it. */
struct key_kind key_kind_from_set(const struct parameter_set *set)
{
	const struct key_example *examples = key_type_find(set->key_type)->examples;
	struct key_kind kind = { .type = set->key_type, .example = examples[0].name, .size = set->value };
	for (size_t i = 0; set->name[i] && i + 1 < sizeof kind.name; i++)
		kind.name[i] = (char)tolower((unsigned char)set->name[i]);
	for (size_t i = 0; i < KEY_EXAMPLES_MAX; i++)
		if (examples[i].name && strcmp(examples[i].name, set->name) == 0)
			kind.example = examples[i].name;
	return kind;
}

enum err key_kind_find(const char *name, struct key_kind *out, struct complaint *complaint)
{
	char names[640] = "";
	size_t set_count;
	const struct parameter_set *sets = parameter_sets_all(&set_count);
	for (size_t i = 0; i < COUNT(kinds) + set_count; i++) {
		*out = i < COUNT(kinds) ? kinds[i] : key_kind_from_set(&sets[i - COUNT(kinds)]);
		if (strcasecmp(out->name, name) == 0)
			return ERR_OK;
		size_t used = strlen(names);
		snprintf(names + used, sizeof names - used, "%s%s", used ? ", " : "", out->name);
	}
	return complain(complaint, ERR_CONFIG, "--type %.64s: no such type; there are %s", name, names);
}

struct key_kind key_kind_continue(const struct key_version *version)
{
	struct key_kind kind;
	for (size_t i = 0; version->number && i < COUNT(kinds); i++)
		if (kinds[i].type == CKK_AES && kinds[i].size == version->size)
			return kinds[i];
	key_kind_find(KEY_KIND_DEFAULT, &kind, NULL);
	return kind;
}

bool key_kind_is_post_quantum(const struct key_kind *kind)
{
	return parameter_set_find(kind->type, kind->size) != NULL;
}

bool key_kind_is_pair(const struct key_kind *kind)
{
	return key_type_is_pair(key_type_find(kind->type));
}

/* ---- generating */

#define OFF(type) KEY_ATTRIBUTE_BOOL(type, false)
#define ON(type) KEY_ATTRIBUTE_BOOL(type, true)
#define NAME(label, id) KEY_ATTRIBUTE_TEXT(CKA_LABEL, label), { CKA_ID, (void *)(id)->bytes, (id)->size }

/* A key that decrypts would reveal what it wraps, and any user can set CKA_WRAP again. So the wrap template, which cannot be changed, admits
 * only keys that cannot be wrapped. */
static CK_RV generate_secret(const struct key_session *session, const struct key_kind *kind, const char *label, const struct key_id *id,
                             CK_OBJECT_HANDLE *exportable)
{
	CK_MECHANISM mechanism = { key_type_find(kind->type)->generation, NULL, 0 };
	CK_OBJECT_HANDLE key;
	CK_ATTRIBUTE wrappable[] = { OFF(CKA_EXTRACTABLE) };
	CK_ATTRIBUTE template[] = {
		NAME(label, id), KEY_ATTRIBUTE(CKA_VALUE_LEN, kind->size), ON(CKA_PRIVATE), ON(CKA_SENSITIVE), KEY_ATTRIBUTE_BOOL(CKA_TOKEN, !exportable),
		KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, exportable), KEY_ATTRIBUTE_BOOL(CKA_COPYABLE, exportable), KEY_ATTRIBUTE(CKA_WRAP_TEMPLATE, wrappable),
		OFF(CKA_ENCRYPT), OFF(CKA_DECRYPT), OFF(CKA_SIGN), OFF(CKA_VERIFY), OFF(CKA_WRAP), OFF(CKA_UNWRAP), OFF(CKA_DERIVE),
	};
	return session->p11->C_GenerateKey(session->handle, &mechanism, KEY_TEMPLATE(template), exportable ? exportable : &key);
}

static CK_ATTRIBUTE describe_group(const struct key_kind *kind)
{
	const struct key_type *type = key_type_find(kind->type);
	for (const struct key_example *example = type->examples; example < type->examples + KEY_EXAMPLES_MAX; example++)
		if (example->curve.size && strcmp(example->name, kind->example) == 0)
			return (CK_ATTRIBUTE){ CKA_EC_PARAMS, (void *)example->curve.data, example->curve.size };
	return (CK_ATTRIBUTE)KEY_ATTRIBUTE(key_kind_is_post_quantum(kind) ? CKA_PARAMETER_SET : CKA_MODULUS_BITS, kind->size);
}

/* The last attribute of each template is for ML-KEM alone, since earlier releases refuse it. */
static CK_RV generate_pair(const struct key_session *session, const struct key_kind *kind, const char *label, const struct key_id *id)
{
	CK_MECHANISM mechanism = { key_type_find(kind->type)->generation, NULL, 0 };
	CK_OBJECT_HANDLE public_key, private_key;
	bool is_kem = kind->type == CKK_ML_KEM;
	CK_ATTRIBUTE public_template[] = {
		NAME(label, id), describe_group(kind), ON(CKA_TOKEN), KEY_ATTRIBUTE_BOOL(CKA_VERIFY, !is_kem), KEY_ATTRIBUTE_BOOL(CKA_ENCRYPT, kind->type == CKK_RSA),
		OFF(CKA_VERIFY_RECOVER), OFF(CKA_WRAP), ON(CKA_ENCAPSULATE),
	};
	CK_ATTRIBUTE private_template[] = {
		NAME(label, id), ON(CKA_TOKEN), ON(CKA_PRIVATE), ON(CKA_SENSITIVE), OFF(CKA_EXTRACTABLE),
		OFF(CKA_SIGN), OFF(CKA_SIGN_RECOVER), OFF(CKA_DECRYPT), OFF(CKA_UNWRAP), OFF(CKA_DERIVE), OFF(CKA_DECAPSULATE),
	};
	CK_ULONG left_out = is_kem ? 0 : 1;
	return session->p11->C_GenerateKeyPair(session->handle, &mechanism, public_template, COUNT(public_template) - left_out, private_template,
	                                       COUNT(private_template) - left_out, &public_key, &private_key);
}

CK_RV key_kind_generate(const struct key_session *session, const struct key_kind *kind, const char *label, const struct key_id *id,
                        CK_OBJECT_HANDLE *exportable)
{
	return key_kind_is_pair(kind) ? generate_pair(session, kind, label, id) : generate_secret(session, kind, label, id, exportable);
}

CK_RV key_kind_store(const struct key_session *session, CK_OBJECT_HANDLE exportable)
{
	CK_OBJECT_HANDLE key;
	CK_ATTRIBUTE template[] = { ON(CKA_TOKEN), OFF(CKA_EXTRACTABLE), OFF(CKA_COPYABLE) };
	return session->p11->C_CopyObject(session->handle, exportable, KEY_TEMPLATE(template), &key);
}

/* ---- switching */

CK_RV key_kind_switch_on(const struct key_session *session, const struct key_version *version)
{
	CK_DATE today = key_object_format_today();
	bool is_master = version->type == CKK_AES;
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE(CKA_START_DATE, today), ON(is_master ? CKA_ENCRYPT : version->type == CKK_ML_KEM ? CKA_DECAPSULATE : CKA_SIGN),
		KEY_ATTRIBUTE_BOOL(CKA_DECRYPT, is_master || version->type == CKK_RSA), ON(CKA_VERIFY),
	};
	return session->p11->C_SetAttributeValue(session->handle, version->handle, template, version->type == CKK_GENERIC_SECRET ? 4 : 3);
}

CK_RV key_kind_switch_off(const struct key_session *session, const struct key_version *version)
{
	CK_ATTRIBUTE template[] = { OFF(CKA_ENCRYPT), OFF(CKA_WRAP), OFF(CKA_SIGN) };
	return session->p11->C_SetAttributeValue(session->handle, version->handle, KEY_TEMPLATE(template));
}
