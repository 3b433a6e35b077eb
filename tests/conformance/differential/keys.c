#include "tests/conformance/differential/keys.h"
#include <openssl/core_names.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <unistd.h>

/* DSA uses the groups of RFC 5114. */
const struct pair_kind pair_kinds[PAIR_KINDS] = {
	[RSA_2048] = { "RSA-2048", CKK_RSA, "RSA", NULL, 2048, NULL, 0 },
	[RSA_1024] = { "RSA-1024", CKK_RSA, "RSA", NULL, 1024, NULL, 0 },
	[RSA_2056] = { "RSA-2056", CKK_RSA, "RSA", NULL, 2056, NULL, 0 },
	[RSA_3072] = { "RSA-3072", CKK_RSA, "RSA", NULL, 3072, NULL, 0 },
	[P_256] = { "P-256", CKK_EC, "EC", "P-256", 256, "1.2.840.10045.3.1.7", 0 },
	[P_384] = { "P-384", CKK_EC, "EC", "P-384", 384, "1.3.132.0.34", 0 },
	[P_521] = { "P-521", CKK_EC, "EC", "P-521", 521, "1.3.132.0.35", 0 },
	[SECP256K1] = { "secp256k1", CKK_EC, "EC", "secp256k1", 256, "1.3.132.0.10", 0 },
	[P_224] = { "P-224", CKK_EC, "EC", "P-224", 224, "1.3.132.0.33", 0 },
	[BRAINPOOL_256] = { "brainpoolP256r1", CKK_EC, "EC", "brainpoolP256r1", 256,
	                    "1.3.36.3.3.2.8.1.1.7", 0 },
	[ED25519] = { "Ed25519", CKK_EC_EDWARDS, "ED25519", NULL, 256, "1.3.101.112", 0 },
	[ED448] = { "Ed448", CKK_EC_EDWARDS, "ED448", NULL, 456, "1.3.101.113", 0 },
	[X25519] = { "X25519", CKK_EC_EDWARDS, "X25519", NULL, 256, "1.3.101.110", 0 },
	[X448] = { "X448", CKK_EC_EDWARDS, "X448", NULL, 448, "1.3.101.111", 0 },
	[X25519_MONTGOMERY] = { "X25519-Montgomery", CKK_EC_MONTGOMERY, "X25519", NULL, 256,
	                        "1.3.101.110", 0 },
	[X448_MONTGOMERY] = { "X448-Montgomery", CKK_EC_MONTGOMERY, "X448", NULL, 448,
	                      "1.3.101.111", 0 },
	[DSA_1024] = { "DSA-1024", CKK_DSA, "DSA", "dh_1024_160", 160, NULL, 0 },
	[DSA_2048] = { "DSA-2048", CKK_DSA, "DSA", "dh_2048_256", 256, NULL, 0 },
	[DH_2048] = { "DH-2048", CKK_DH, "DH", "modp_2048", 2048, NULL, 0 },
	[DH_1024] = { "DH-1024", CKK_DH, "DH", "dh_1024_160", 1024, NULL, 0 },
	[ML_DSA_44] = { "ML-DSA-44", CKK_ML_DSA, "ML-DSA-44", .parameter_set = CKP_ML_DSA_44 },
	[ML_DSA_65] = { "ML-DSA-65", CKK_ML_DSA, "ML-DSA-65", .parameter_set = CKP_ML_DSA_65 },
	[ML_DSA_87] = { "ML-DSA-87", CKK_ML_DSA, "ML-DSA-87", .parameter_set = CKP_ML_DSA_87 },
	[ML_KEM_512] = { "ML-KEM-512", CKK_ML_KEM, "ML-KEM-512", .parameter_set = CKP_ML_KEM_512 },
	[ML_KEM_768] = { "ML-KEM-768", CKK_ML_KEM, "ML-KEM-768", .parameter_set = CKP_ML_KEM_768 },
	[ML_KEM_1024] = { "ML-KEM-1024", CKK_ML_KEM, "ML-KEM-1024",
	                  .parameter_set = CKP_ML_KEM_1024 },
};

static struct key *keys;
static uint64_t keys_seed;

/* ---- OpenSSL's keys */

static EVP_PKEY *generate_in_group(const char *algorithm, const char *group)
{
	EVP_PKEY *pair = NULL;
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, algorithm, NULL);
	if (EVP_PKEY_keygen_init(context) == 1 &&
	    (!group || EVP_PKEY_CTX_set_group_name(context, group) == 1))
		EVP_PKEY_generate(context, &pair);
	EVP_PKEY_CTX_free(context);
	return pair;
}

/* Frees the parameters. */
static EVP_PKEY *build_pair(const char *algorithm, OSSL_PARAM *parameters, int selection)
{
	EVP_PKEY *pair = NULL;
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, algorithm, NULL);
	if (EVP_PKEY_fromdata_init(context) == 1)
		EVP_PKEY_fromdata(context, &pair, selection, parameters);
	EVP_PKEY_CTX_free(context);
	OSSL_PARAM_free(parameters);
	return pair;
}

/* OpenSSL has named groups only for DH, whose keys have the same numbers. */
static EVP_PKEY *generate_dsa(const char *group)
{
	OSSL_PARAM *parameters = NULL;
	EVP_PKEY *dh = generate_in_group("DHX", group);
	CU_ASSERT_EQUAL_FATAL(EVP_PKEY_todata(dh, EVP_PKEY_KEYPAIR, &parameters), 1);
	EVP_PKEY_free(dh);
	return build_pair("DSA", parameters, EVP_PKEY_KEYPAIR);
}

EVP_PKEY *pair_generate(const struct pair_kind *kind)
{
	EVP_PKEY *pair = kind->type == CKK_RSA   ? EVP_RSA_gen(kind->bits)
	                 : kind->type == CKK_DSA ? generate_dsa(kind->group)
	                                         : generate_in_group(kind->algorithm, kind->group);
	CU_ASSERT_PTR_NOT_NULL_FATAL(pair);
	return pair;
}

static void get_number(const EVP_PKEY *pair, const char *name, struct blob *out)
{
	BIGNUM *number = NULL;
	CU_ASSERT_EQUAL_FATAL(EVP_PKEY_get_bn_param(pair, name, &number), 1);
	out->size = (size_t)BN_bn2bin(number, out->data);
	BN_free(number);
}

void pair_get_public_value(EVP_PKEY *pair, struct blob *out)
{
	if (EVP_PKEY_is_a(pair, "DH") || EVP_PKEY_is_a(pair, "DSA"))
		get_number(pair, OSSL_PKEY_PARAM_PUB_KEY, out);
	else
		CU_ASSERT_EQUAL_FATAL(EVP_PKEY_get_octet_string_param(pair, OSSL_PKEY_PARAM_PUB_KEY,
		                                                      out->data, BLOB_SIZE_MAX,
		                                                      &out->size),
		                      1);
}

static bool read_attribute(struct key *key, size_t route, CK_ATTRIBUTE_TYPE type, struct blob *out)
{
	const struct module *module = &routes[route].module;
	CK_ATTRIBUTE attribute = { type, out->data, BLOB_SIZE_MAX };
	bool is_read = module->p11->C_GetAttributeValue(module->session, key_find(key, route, true),
	                                                &attribute, 1) == CKR_OK;
	out->size = is_read ? attribute.ulValueLen : 0;
	return is_read;
}

static EVP_PKEY *read_public_numbers(struct key *key, size_t route)
{
	static const struct number {
		CK_KEY_TYPE key_type;
		CK_ATTRIBUTE_TYPE type;
		const char *name;
	} numbers[] = {
		{ CKK_RSA, CKA_MODULUS, "n" }, { CKK_RSA, CKA_PUBLIC_EXPONENT, "e" },
		{ CKK_DSA, CKA_PRIME, "p" },   { CKK_DSA, CKA_SUBPRIME, "q" },
		{ CKK_DSA, CKA_BASE, "g" },    { CKK_DSA, CKA_VALUE, "pub" },
		{ CKK_DH, CKA_PRIME, "p" },    { CKK_DH, CKA_BASE, "g" },
		{ CKK_DH, CKA_VALUE, "pub" },
	};
	BIGNUM *values[COUNT(numbers)] = { NULL };
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	struct blob value;
	for (size_t i = 0; i < COUNT(numbers); i++)
		if (numbers[i].key_type == key->type &&
		    read_attribute(key, route, numbers[i].type, &value))
			OSSL_PARAM_BLD_push_BN(
				builder, numbers[i].name,
				values[i] = BN_bin2bn(value.data, (int)value.size, NULL));
	EVP_PKEY *pair = build_pair(key->kind->algorithm, OSSL_PARAM_BLD_to_param(builder),
	                            EVP_PKEY_PUBLIC_KEY);
	OSSL_PARAM_BLD_free(builder);
	for (size_t i = 0; i < COUNT(numbers); i++)
		BN_free(values[i]);
	return pair;
}

EVP_PKEY *pair_read_public(struct key *key, size_t route)
{
	struct blob point;
	if (!key->kind->oid)
		return read_public_numbers(key, route);
	if (!read_attribute(key, route, CKA_EC_POINT, &point) || point.size < 3)
		return NULL;
	size_t header_size = point.data[1] == 0x81 ? 3 : 2;
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	if (key->kind->group)
		OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME,
		                                key->kind->group, 0);
	OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point.data + header_size,
	                                 point.size - header_size);
	EVP_PKEY *pair = build_pair(key->kind->algorithm, OSSL_PARAM_BLD_to_param(builder),
	                            EVP_PKEY_PUBLIC_KEY);
	OSSL_PARAM_BLD_free(builder);
	return pair;
}

/* ---- templates */

void template_add(struct template *template, CK_ATTRIBUTE_TYPE type, const void *value, size_t size)
{
	CU_ASSERT_FATAL(template->count < COUNT(template->list));
	template->values.size = (template->values.size + 7) / 8 * 8;
	template->list[template->count++] =
		(CK_ATTRIBUTE){ type, template->values.data + template->values.size, size };
	blob_add(&template->values, value, size);
}

void template_add_number(struct template *template, CK_ATTRIBUTE_TYPE type, CK_ULONG value)
{
	template_add(template, type, &value, sizeof value);
}

static void template_add_flag(struct template *template, CK_ATTRIBUTE_TYPE type, bool value)
{
	template_add(template, type, &(CK_BBOOL){ value }, sizeof(CK_BBOOL));
}

static void template_add_part(struct template *template, CK_ATTRIBUTE_TYPE type,
                              const struct key *key, const char *name)
{
	struct blob value;
	get_number(key->pair, name, &value);
	template_add(template, type, value.data, value.size);
}

static CK_OBJECT_CLASS find_class(const struct key *key, bool is_public)
{
	return !key->kind ? CKO_SECRET_KEY : is_public ? CKO_PUBLIC_KEY : CKO_PRIVATE_KEY;
}

/* The other uses are true by default. */
void template_begin(struct template *template, const struct key *key, bool is_public, bool is_token)
{
	template->count = template->values.size = 0;
	template_add_number(template, CKA_CLASS, find_class(key, is_public));
	template_add_number(template, CKA_KEY_TYPE, key->type);
	template_add(template, CKA_LABEL, key->label, strlen(key->label));
	template_add_flag(template, CKA_TOKEN, is_token);
	if (is_public)
		return;
	template_add_flag(template, CKA_SENSITIVE, key->is_closed);
	template_add_flag(template, CKA_EXTRACTABLE, true);
	template_add_flag(template, CKA_DERIVE,
	                  key->type != CKK_RSA && key->type != CKK_DSA &&
	                          !(key->kind && key->kind->parameter_set));
}

void template_add_domain(struct template *template, const struct key *key)
{
	if (key->kind->parameter_set) {
		template_add_number(template, CKA_PARAMETER_SET, key->kind->parameter_set);
	} else if (key->kind->oid) {
		uint8_t der[16], *end = der;
		ASN1_OBJECT *oid = OBJ_txt2obj(key->kind->oid, 1);
		template_add(template, CKA_EC_PARAMS, der, (size_t)i2d_ASN1_OBJECT(oid, &end));
		ASN1_OBJECT_free(oid);
	} else if (key->type != CKK_RSA) {
		template_add_part(template, CKA_PRIME, key, OSSL_PKEY_PARAM_FFC_P);
		template_add_part(template, CKA_BASE, key, OSSL_PKEY_PARAM_FFC_G);
	}
	if (key->type == CKK_DSA)
		template_add_part(template, CKA_SUBPRIME, key, OSSL_PKEY_PARAM_FFC_Q);
}

static void template_add_rsa(struct template *template, const struct key *key, bool is_public)
{
	template_add_part(template, CKA_MODULUS, key, OSSL_PKEY_PARAM_RSA_N);
	template_add_part(template, CKA_PUBLIC_EXPONENT, key, OSSL_PKEY_PARAM_RSA_E);
	if (is_public)
		return;
	template_add_part(template, CKA_PRIVATE_EXPONENT, key, OSSL_PKEY_PARAM_RSA_D);
	template_add_part(template, CKA_PRIME_1, key, OSSL_PKEY_PARAM_RSA_FACTOR1);
	template_add_part(template, CKA_PRIME_2, key, OSSL_PKEY_PARAM_RSA_FACTOR2);
	template_add_part(template, CKA_EXPONENT_1, key, OSSL_PKEY_PARAM_RSA_EXPONENT1);
	template_add_part(template, CKA_EXPONENT_2, key, OSSL_PKEY_PARAM_RSA_EXPONENT2);
	template_add_part(template, CKA_COEFFICIENT, key, OSSL_PKEY_PARAM_RSA_COEFFICIENT1);
}

void template_add_value(struct template *template, const struct key *key, bool is_public)
{
	struct blob value = { .size = BLOB_SIZE_MAX };
	if (!key->kind) {
		template_add(template, CKA_VALUE, key->value.data, key->value.size);
		return;
	}
	template_add_domain(template, key);
	if (key->type == CKK_RSA) {
		template_add_rsa(template, key, is_public);
	} else if (is_public) {
		pair_get_public_value(key->pair, &value);
		template_add(template, key->kind->oid ? CKA_EC_POINT : CKA_VALUE, value.data,
		             value.size);
	} else if (key->kind->group) {
		template_add_part(template, CKA_VALUE, key, OSSL_PKEY_PARAM_PRIV_KEY);
	} else {
		CU_ASSERT_EQUAL_FATAL(
			EVP_PKEY_get_raw_private_key(key->pair, value.data, &value.size), 1);
		template_add(template, CKA_VALUE, value.data, value.size);
	}
}

/* ---- the slot's keys */

bool key_has_parity(CK_KEY_TYPE type)
{
	return type == CKK_DES || type == CKK_DES2 || type == CKK_DES3;
}

void key_set_parity(struct blob *value)
{
	for (size_t i = 0; i < value->size; i++)
		value->data[i] ^= !__builtin_parity(value->data[i]);
}

CK_OBJECT_HANDLE key_find(struct key *key, size_t route, bool wants_public)
{
	struct module *module = &routes[route].module;
	CK_OBJECT_HANDLE *handle = &key->handles[route][wants_public && key->kind];
	if (*handle == CK_INVALID_HANDLE)
		*handle = module_find(module, module->session, find_class(key, wants_public),
		                      key->label);
	return *handle;
}

static CK_RV import_half(struct key *key, bool is_public)
{
	const struct module *module = &routes[member_count].module;
	struct template template;
	template_begin(&template, key, is_public, true);
	template_add_value(&template, key, is_public);
	return module->p11->C_CreateObject(module->session, template.list, template.count,
	                                   &key->handles[member_count][is_public]);
}

/* The open and the closed key of a kind have the same value, which saves generating it. */
static void draw_value(struct key *key, const char *name, size_t size)
{
	struct draw_state outer = draw_state;
	draw_restart(keys_seed, name, 0);
	draw_bytes(&key->value, size);
	if (key_has_parity(key->type))
		key_set_parity(&key->value);
	for (const struct key *twin = key->next; key->kind && twin && !key->pair; twin = twin->next)
		if (twin->kind == key->kind && EVP_PKEY_up_ref(twin->pair) == 1)
			key->pair = twin->pair;
	if (key->kind && !key->pair)
		key->pair = pair_generate(key->kind);
	draw_state = outer;
}

static CK_RV import_key(struct key *key, const char *name, size_t size)
{
	draw_value(key, name, size);
	CK_RV rv = import_half(key, false);
	return rv == CKR_OK && key->kind ? import_half(key, true) : rv;
}

static CK_RV generate_in_slot(struct key *key)
{
	const struct module *module = &routes[member_count].module;
	CK_MECHANISM mechanism = { key->type == CKK_ML_KEM ? CKM_ML_KEM_KEY_PAIR_GEN
		                                           : CKM_ML_DSA_KEY_PAIR_GEN,
		                   NULL, 0 };
	CK_OBJECT_HANDLE *handles = key->handles[member_count];
	struct template public, private;
	template_begin(&public, key, true, true);
	template_add_domain(&public, key);
	template_begin(&private, key, false, true);
	return module->p11->C_GenerateKeyPair(module->session, &mechanism, public.list,
	                                      public.count, private.list, private.count,
	                                      &handles[1], &handles[0]);
}

static struct key *get_key(const char *name, CK_KEY_TYPE type, size_t size,
                           const struct pair_kind *kind)
{
	struct key wanted = { .type = type,
		              .is_closed = draw_once_in(2) || resident_is_tested(),
		              .kind = kind,
		              .next = keys };
	snprintf(wanted.label, sizeof wanted.label, "%d %s %s", (int)getpid(),
	         wanted.is_closed ? "closed" : "open", name);
	for (struct key *key = keys; key; key = key->next)
		if (strcmp(key->label, wanted.label) == 0)
			return key;
	struct key *key = malloc(sizeof *key);
	CU_ASSERT_PTR_NOT_NULL_FATAL(key);
	*key = wanted;
	keys = key;
	CK_RV rv = kind && kind->parameter_set ? generate_in_slot(key)
	                                       : import_key(key, name, size);
	key->exists = rv == CKR_OK;
	if (!key->exists)
		printf("the slot does not import this key: %s: %s\n", strchr(key->label, ' ') + 1,
		       rv_text(rv));
	return key;
}

struct key *key_get_secret(CK_KEY_TYPE type, size_t size)
{
	char name[40];
	snprintf(name, sizeof name, "type 0x%lx of %zu bytes", type, size);
	return resident_replace_key(get_key(name, type, size, NULL), name);
}

struct key *key_get_pair(enum pair_name name)
{
	const struct pair_kind *kind = &pair_kinds[name];
	return resident_replace_key(get_key(kind->name, kind->type, 0, kind), kind->name);
}

void keys_set_seed(uint64_t seed)
{
	keys_seed = seed;
}

void keys_release(void)
{
	while (keys) {
		struct key *key = keys;
		keys = key->next;
		EVP_PKEY_free(key->pair);
		free(key->resident);
		free(key);
	}
}
