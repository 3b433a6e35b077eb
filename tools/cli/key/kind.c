#include "tools/cli/key/kind.h"
#include "common/base/array.h"
#include "tools/cli/key/import/key_parts.h"
#include "common/cryptoki/key/key_period.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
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
	struct key_kind kind = { .type = set->key_type,
		                 .example = examples[0].name,
		                 .size = set->value };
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
	return complain(complaint, ERR_CONFIG, "--type %.64s: no such type; there are %s", name,
	                names);
}

struct key_kind key_kind_continue(const struct key_versions *versions)
{
	struct key_kind kind;
	CK_ULONG size = 0;
	for (const struct key_version *version = versions->list;
	     version < versions->list + versions->count; version++)
		size = version->number && version->size > size ? version->size : size;
	for (size_t i = 0; i < COUNT(kinds); i++)
		if (kinds[i].type == CKK_AES && kinds[i].size == size)
			return kinds[i];
	(void)key_kind_find(KEY_KIND_DEFAULT, &kind, NULL); /* the default exists */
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

/* ---- mechanisms */

/* CKM_AES_GCM becomes aes-gcm. */
static void spell_mechanism(const char *name, size_t size, char *out, size_t out_size)
{
	size_t skipped = size > 4 && strncasecmp(name, "CKM_", 4) == 0 ? 4 : 0;
	snprintf(out, out_size, "%.*s", (int)(size - skipped), name + skipped);
	for (char *at = out; *at; at++)
		*at = (char)(*at == '_' ? '-' : tolower((unsigned char)*at));
}

static const struct mechanism_facts *find_mechanism(const char *word, size_t size)
{
	char wanted[64], name[64];
	size_t count;
	const struct mechanism_facts *all = mechanism_facts_all(&count);
	spell_mechanism(word, size, wanted, sizeof wanted);
	for (size_t i = 0; i < count; i++) {
		spell_mechanism(all[i].name, strlen(all[i].name), name, sizeof name);
		if (strcmp(name, wanted) == 0)
			return &all[i];
	}
	return NULL;
}

enum err key_kind_parse_mechanisms(const struct key_kind *kind, const char *text,
                                   struct key_mechanisms *out, struct complaint *complaint)
{
	out->count = 0;
	for (const char *word = text; word;
	     word = strchr(word, ',') ? strchr(word, ',') + 1 : NULL) {
		word += strspn(word, " ");
		size_t size = strcspn(word, ",");
		const struct mechanism_facts *facts = find_mechanism(word, size);
		if (!facts)
			return complain(complaint, ERR_CONFIG,
			                "--mechanisms: \"%.*s\" is no mechanism; give names such "
			                "as aes-gcm or CKM_AES_GCM, between commas",
			                (int)size, word);
		if (facts->key_type == KEY_TYPE_NONE || !facts_take_key_type(facts, kind->type) ||
		    facts->uses & (CKF_GENERATE | CKF_GENERATE_KEY_PAIR))
			return complain(complaint, ERR_CONFIG,
			                "--mechanisms: %s is no use of a key of the type %s",
			                facts->name, kind->name);
		if (out->count == KEY_MECHANISMS_MAX)
			return complain(complaint, ERR_CONFIG,
			                "--mechanisms takes at most %d names", KEY_MECHANISMS_MAX);
		out->list[out->count++] = facts->type;
	}
	return ERR_OK;
}

/* ---- generating */

#define OFF(type) KEY_ATTRIBUTE_BOOL(type, false)
#define ON(type) KEY_ATTRIBUTE_BOOL(type, true)
#define EXTRACTABLE(order) KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, (order)->is_extractable)
#define NAME(order) \
	KEY_ATTRIBUTE_TEXT(CKA_LABEL, (order)->label), \
	{ \
		CKA_ID, (void *)(order)->id.bytes, (order)->id.size \
	}
#define LIMITS(order) \
	{ CKA_ALLOWED_MECHANISMS, (void *)(order)->mechanisms.list, \
	  (order)->mechanisms.count * sizeof(CK_MECHANISM_TYPE) }

/* A key that decrypts would reveal what it wraps, and any user can set CKA_WRAP again. So the wrap
 * template, which cannot be changed, admits only keys that cannot be wrapped. */
static CK_RV generate_secret(const struct key_session *session, const struct key_order *order,
                             bool exportable, CK_OBJECT_HANDLE *out)
{
	const struct key_kind *kind = &order->kind;
	CK_MECHANISM mechanism = { key_type_find(kind->type)->generation, NULL, 0 };
	uint8_t period[KEY_PERIOD_SIZE];
	key_period_encode(order->period_s, period);

	CK_ATTRIBUTE wrappable[] = { OFF(CKA_EXTRACTABLE) };
	CK_ATTRIBUTE recipient[] = { { CKA_ID, (void *)order->recipient_hash, SHA256_SIZE } };
	CK_ATTRIBUTE template[] = {
		NAME(order),
		KEY_ATTRIBUTE(CKA_VALUE_LEN, kind->size),
		ON(CKA_PRIVATE),
		ON(CKA_SENSITIVE),
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, !exportable),
		KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, exportable || order->is_extractable),
		KEY_ATTRIBUTE_BOOL(CKA_COPYABLE, exportable),
		KEY_ATTRIBUTE(CKA_WRAP_TEMPLATE, wrappable),
		OFF(CKA_ENCRYPT),
		OFF(CKA_DECRYPT),
		OFF(CKA_SIGN),
		OFF(CKA_VERIFY),
		OFF(CKA_WRAP),
		OFF(CKA_UNWRAP),
		OFF(CKA_DERIVE),
		LIMITS(order),
		KEY_ATTRIBUTE_BOOL(CKA_WRAP_WITH_TRUSTED, order->marks_renaming && !exportable),
		{},
	};

	/* The last place is for a token object's period, or for the record of an escrow's recipient
	 * (tools/cli/key/escrow.h). An extractable key would take that record to other tokens. */
	CK_ULONG count = COUNT(template) - 1;
	if (order->period_s && !exportable)
		template[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_CRATON_ROTATE_AFTER, period);
	else if (order->recipient_hash && !order->is_extractable)
		template[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_UNWRAP_TEMPLATE, recipient);
	return session->p11->C_GenerateKey(session->handle, &mechanism, template, count, out);
}

static CK_ATTRIBUTE describe_group(const struct key_kind *kind)
{
	const struct key_type *type = key_type_find(kind->type);
	for (const struct key_example *example = type->examples;
	     example < type->examples + KEY_EXAMPLES_MAX; example++)
		if (example->curve.size && strcmp(example->name, kind->example) == 0)
			return (CK_ATTRIBUTE){ CKA_EC_PARAMS, (void *)example->curve.data,
				               example->curve.size };
	return (CK_ATTRIBUTE)KEY_ATTRIBUTE(
		key_kind_is_post_quantum(kind) ? CKA_PARAMETER_SET : CKA_MODULUS_BITS, kind->size);
}

/* The last attribute of each template is for ML-KEM alone. */
static CK_RV generate_pair(const struct key_session *session, const struct key_order *order,
                           CK_OBJECT_HANDLE *private_key)
{
	const struct key_kind *kind = &order->kind;
	CK_MECHANISM mechanism = { key_type_find(kind->type)->generation, NULL, 0 };
	CK_OBJECT_HANDLE public_key;
	bool is_kem = kind->type == CKK_ML_KEM;
	CK_ATTRIBUTE public_template[] = {
		NAME(order),
		describe_group(kind),
		ON(CKA_TOKEN),
		KEY_ATTRIBUTE_BOOL(CKA_VERIFY, !is_kem),
		KEY_ATTRIBUTE_BOOL(CKA_ENCRYPT, kind->type == CKK_RSA),
		OFF(CKA_VERIFY_RECOVER),
		OFF(CKA_WRAP),
		ON(CKA_ENCAPSULATE),
	};
	CK_ATTRIBUTE private_template[] = {
		NAME(order),        ON(CKA_TOKEN),   ON(CKA_PRIVATE), ON(CKA_SENSITIVE),
		EXTRACTABLE(order), LIMITS(order),   OFF(CKA_SIGN),   OFF(CKA_SIGN_RECOVER),
		OFF(CKA_DECRYPT),   OFF(CKA_UNWRAP), OFF(CKA_DERIVE), OFF(CKA_DECAPSULATE),
	};
	CK_ULONG left_out = is_kem ? 0 : 1;
	return session->p11->C_GenerateKeyPair(
		session->handle, &mechanism, public_template, COUNT(public_template) - left_out,
		private_template, COUNT(private_template) - left_out, &public_key, private_key);
}

CK_RV key_kind_generate(const struct key_session *session, const struct key_order *order,
                        bool is_exportable, CK_OBJECT_HANDLE *out)
{
	return key_kind_is_pair(&order->kind) ? generate_pair(session, order, out)
	                                      : generate_secret(session, order, is_exportable, out);
}

CK_RV key_kind_store(const struct key_session *session, const struct key_order *order,
                     CK_OBJECT_HANDLE exportable, CK_OBJECT_HANDLE *out)
{
	uint8_t period[KEY_PERIOD_SIZE];
	key_period_encode(order->period_s, period);

	CK_ATTRIBUTE template[] = {
		ON(CKA_TOKEN),
		EXTRACTABLE(order),
		OFF(CKA_COPYABLE),
		KEY_ATTRIBUTE_BOOL(CKA_WRAP_WITH_TRUSTED, order->marks_renaming),
		KEY_ATTRIBUTE(CKA_CRATON_ROTATE_AFTER, period),
	};
	CK_ULONG left_out = order->period_s ? 0 : 1;
	return session->p11->C_CopyObject(session->handle, exportable, template,
	                                  COUNT(template) - left_out, out);
}

/* ---- the id of a pair */

static CK_RV choose_pair_id(const struct key_session *session, CK_OBJECT_HANDLE public_key,
                            CK_KEY_TYPE type, struct key_id *out)
{
	enum key_layout layout = key_type_find(type)->layout;
	CK_ATTRIBUTE_TYPE part = layout == KEY_LAYOUT_RSA     ? CKA_MODULUS
	                         : layout == KEY_LAYOUT_CURVE ? CKA_EC_POINT
	                                                      : CKA_VALUE;
	struct attribute_list attributes;
	CK_RV rv = key_session_read(session, public_key,
	                            (CK_ATTRIBUTE_TYPE[]){ CKA_KEY_TYPE, part }, 2, &attributes);
	if (rv == CKR_OK && attribute_list_bytes(&attributes, part).size <= 3)
		rv = CKR_ATTRIBUTE_VALUE_INVALID;
	out->size = KEY_DEFAULT_ID_SIZE;
	if (rv == CKR_OK)
		key_parts_choose_id(&attributes, out->bytes);
	attribute_list_finish(&attributes);
	return rv;
}

/* The halves are created in one step, so the public one directly precedes the private one, whatever
 * its id is by now. It is changed first: while the private key is pending, the next run repeats
 * both steps. */
CK_RV key_kind_switch_on_pair(const struct key_session *session,
                              const struct key_versions *versions,
                              const struct key_version *version)
{
	struct key_id id;
	if (version == versions->list || version[-1].class != CKO_PUBLIC_KEY ||
	    version[-1].type != version->type || !key_type_find(version->type))
		return version_switch_on(KEY_SLOT(session), version, NULL);
	CK_RV rv = choose_pair_id(session, version[-1].handle, version->type, &id);
	if (rv == CKR_OK)
		rv = session->p11->C_SetAttributeValue(session->handle, version[-1].handle,
		                                       &(CK_ATTRIBUTE){ CKA_ID, id.bytes, id.size },
		                                       1);
	return rv == CKR_OK ? version_switch_on(KEY_SLOT(session), version, &id) : rv;
}
