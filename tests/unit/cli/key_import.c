/* The parts of `craton key import` that need no slot, and public keys as text. It runs in the top
 * of the source tree. */
#include "common/base/array.h"
#include "common/base/file.h"
#include "tools/cli/key/import/chain.h"
#include "tools/cli/key/import/key_parts.h"
#include "tools/cli/key/import/placement.h"
#include "tools/cli/key/kind.h"
#include "tools/cli/key/public.h"
#include "tests/check.h"
#include <openssl/pkcs12.h>
#include <unistd.h>

#define CORPUS "tests/fuzz/corpus/key_file/"
#define TEXT(text) ((struct bytes){ (text), strlen(text) })
#define CHECK_COMPLAINT(part) \
	CU_ASSERT_STRING_EQUAL(strstr(complaint.text, part) ? (part) : complaint.text, part)

static char passphrase_file[] = "/tmp/craton-passphrase-XXXXXX";
static struct key_file sample = { .path = CORPUS "pem" }, file;
static struct buf pem;
static struct complaint complaint;

static void set_up(void)
{
	close(mkstemp(passphrase_file));
	buf_init(&pem, KEY_FILE_SIZE_MAX);
	CU_ASSERT_EQUAL_FATAL(file_read(sample.path, &pem), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(key_file_read(&sample, &complaint), ERR_OK);
}

static void tear_down(void)
{
	unlink(passphrase_file);
	buf_finish(&pem);
	key_file_finish(&sample);
	key_file_finish(&file);
}

static enum err parse_bytes(const void *data, size_t size, const char *passphrase,
                            const char *alias)
{
	key_file_finish(&file);
	file = (struct key_file){ .path = "f",
		                  .passphrase_file = passphrase_file,
		                  .wanted_alias = alias };
	FILE *out = fopen(passphrase_file, "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(out);
	fputs(passphrase, out);
	fclose(out);
	return key_file_parse(&file, (struct bytes){ data, size }, &complaint);
}

static void check_sample(enum err err)
{
	CU_ASSERT_STRING_EQUAL_FATAL(err == ERR_OK ? "" : complaint.text, "");
	CHECK_EQUAL(EVP_PKEY_eq(file.key, sample.key), 1);
	CHECK_EQUAL(file.certificate_count, 1);
}

/* ---- files */

static enum err parse_saved(const char *start, const char *line_end, bool is_wide)
{
	struct buf text;
	buf_init(&text, KEY_FILE_SIZE_MAX);
	buf_add(&text, start, strlen(start));
	for (size_t i = 0; i < pem.size; i++) {
		struct bytes piece = pem.data[i] == '\n' ? TEXT(line_end)
		                                         : (struct bytes){ &pem.data[i], 1 };
		buf_add(&text, piece.data, piece.size);
		buf_add(&text, "", is_wide);
	}
	enum err err = parse_bytes(text.data, text.size, "", NULL);
	buf_finish(&text);
	return err;
}

static void pem_is_read_however_it_was_saved(void)
{
	static const char *const line_ends[] = { "\r\n", "\r", " ", "", "\n\n", "\n    ", "\\n" };
	for (size_t i = 0; i < COUNT(line_ends); i++)
		check_sample(parse_saved("\xef\xbb\xbf", line_ends[i], false));
	check_sample(parse_saved("\xff\xfe", "\n", true));
	CHECK_EQUAL(parse_saved("# ", "\n# ", false), ERR_CONFIG);
}

static void damaged_block_is_refused_with_its_line(void)
{
	static const char *const cases[][2] = {
		{ "text\r\n-----BEGIN CERTIFICATE-----\nMIIB\n-----BEGIN PRIVATE KEY-----\n",
		  "f:2: the block has no END line" },
		{ "-----BEGIN CERTIFICATE-----\nMI?B\n-----END CERTIFICATE-----\n",
		  "f:1: the block is not valid Base64" },
		{ "\n\n-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n",
		  "f:3: the CERTIFICATE is damaged" },
		{ "ssh-ed25519 AAAA", "only a public key" },
		{ "\xfe\xed\xfe\xed", "keytool -importkeystore" },
		{ "", "is empty" },
	};
	for (size_t i = 0; i < COUNT(cases); i++) {
		CHECK_EQUAL(parse_bytes(cases[i][0], strlen(cases[i][0]), "", NULL), ERR_CONFIG);
		CHECK_COMPLAINT(cases[i][1]);
	}
}

static enum err parse_pkcs12(PKCS12 *pkcs12, const char *passphrase, const char *alias)
{
	unsigned char *der = NULL;
	int size = i2d_PKCS12(pkcs12, &der);
	CU_ASSERT_TRUE_FATAL(size > 0);
	enum err err = parse_bytes(der, (size_t)size, passphrase, alias);
	OPENSSL_free(der);
	PKCS12_free(pkcs12);
	return err;
}

/* As Windows exports it. */
static PKCS12 *create_old_pkcs12(const char *password)
{
	derivation_load_ciphers();
	OSSL_LIB_CTX *previous = OSSL_LIB_CTX_set0_default(digest_context());
	PKCS12 *pkcs12 = PKCS12_create(password, "web", sample.key, sample.certificates[0], NULL,
	                               NID_pbe_WithSHA1And3_Key_TripleDES_CBC,
	                               NID_pbe_WithSHA1And40BitRC2_CBC, 1, 1, 0);
	OSSL_LIB_CTX_set0_default(previous);
	return pkcs12;
}

static void pkcs12_opens_with_old_ciphers_and_any_password(void)
{
	check_sample(parse_pkcs12(create_old_pkcs12(""), "unused", NULL));
	check_sample(parse_pkcs12(create_old_pkcs12(NULL), "unused", NULL));
	check_sample(parse_pkcs12(create_old_pkcs12("p\xc3\xa4\xe2\x82\xac"),
	                          "\xef\xbb\xbfp\xc3\xa4\xe2\x82\xac\r\n", NULL));
	CU_ASSERT_STRING_EQUAL(file.alias, "web");
	CHECK_EQUAL(parse_pkcs12(create_old_pkcs12("right"), "wrong", NULL), ERR_CONFIG);
	CHECK_COMPLAINT("the passphrase is wrong");
}

static PKCS12 *create_key_store(EVP_PKEY *second)
{
	STACK_OF(PKCS12_SAFEBAG) *bags = NULL;
	STACK_OF(PKCS7) *safes = NULL;
	PKCS12_add_friendlyname_utf8(PKCS12_add_key(&bags, sample.key, 0, 1, -1, NULL), "one", -1);
	PKCS12_add_friendlyname_utf8(PKCS12_add_key(&bags, second, 0, 1, -1, NULL), "two", -1);
	PKCS12_add_safe(&safes, bags, -1, 0, NULL);
	PKCS12 *pkcs12 = PKCS12_add_safes(safes, 0);
	sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
	sk_PKCS7_pop_free(safes, PKCS7_free);
	return pkcs12;
}

static void label_chooses_among_the_keys_of_pkcs12(void)
{
	EVP_PKEY *second = EVP_PKEY_Q_keygen(digest_context(), NULL, "ED25519");
	CHECK_EQUAL(parse_pkcs12(create_key_store(second), "", NULL), ERR_CONFIG);
	CHECK_COMPLAINT("--label: \"one\", \"two\"");
	CHECK_EQUAL(parse_pkcs12(create_key_store(second), "", "one"), ERR_OK);
	CHECK_EQUAL(EVP_PKEY_eq(file.key, sample.key), 1);
	CHECK_EQUAL(parse_pkcs12(create_key_store(second), "", "Two"), ERR_OK);
	CHECK_EQUAL(EVP_PKEY_eq(file.key, second), 1);
	EVP_PKEY_free(second);
}

/* Only its scheme is meaningful: nothing can be decrypted. */
static X509_SIG *create_encrypted_key(X509_ALGOR *scheme)
{
	X509_SIG *key = X509_SIG_new();
	X509_ALGOR *own;
	X509_SIG_getm(key, &own, NULL);
	CU_ASSERT_TRUE_FATAL(scheme && X509_ALGOR_copy(own, scheme));
	X509_ALGOR_free(scheme);
	return key;
}

static void check_too_costly(enum err err)
{
	CHECK_EQUAL(err, ERR_CONFIG);
	CHECK_COMPLAINT("more than 10000000 iterations");
}

static void costly_derivation_is_refused_in_pkcs8(void)
{
	unsigned char salt[8] = { 0 }, iv[16] = { 0 };
	OSSL_LIB_CTX *previous = OSSL_LIB_CTX_set0_default(digest_context());
	X509_ALGOR *schemes[] = {
		PKCS5_pbe_set(NID_pbe_WithSHA1And3_Key_TripleDES_CBC, KEY_FILE_ITERATIONS_MAX + 1,
		              salt, sizeof salt),
		PKCS5_pbe2_set_iv(EVP_aes_128_cbc(), KEY_FILE_ITERATIONS_MAX + 1, salt, sizeof salt,
		                  iv, -1),
		PKCS5_pbe2_set_scrypt(EVP_aes_128_cbc(), salt, sizeof salt, iv, 16384, 8, 100),
		NULL,
	};
	OSSL_LIB_CTX_set0_default(previous);
	for (size_t i = 0; schemes[i]; i++) {
		X509_SIG *key = create_encrypted_key(schemes[i]);
		unsigned char *der = NULL;
		int size = i2d_X509_SIG(key, &der);
		check_too_costly(parse_bytes(der, (size_t)size, "", NULL));
		OPENSSL_free(der);
		X509_SIG_free(key);
	}
}

static PKCS12 *create_archive(PKCS7 *safe)
{
	STACK_OF(PKCS7) *safes = sk_PKCS7_new_null();
	sk_PKCS7_push(safes, safe);
	PKCS12 *pkcs12 = PKCS12_add_safes(safes, 0);
	sk_PKCS7_pop_free(safes, PKCS7_free);
	return pkcs12;
}

/* The MAC's iterations take the sum beyond the limit. */
static void costly_derivation_is_refused_in_each_part_of_pkcs12(void)
{
	unsigned char salt[8] = { 0 };
	OSSL_LIB_CTX *previous = OSSL_LIB_CTX_set0_default(digest_context());
	X509_ALGOR *scheme = PKCS5_pbe_set(NID_pbe_WithSHA1And3_Key_TripleDES_CBC,
	                                   KEY_FILE_ITERATIONS_MAX, salt, sizeof salt);
	STACK_OF(PKCS12_SAFEBAG) *bags = sk_PKCS12_SAFEBAG_new_null();
	PKCS7 *encrypted = PKCS12_pack_p7encdata(NID_pbe_WithSHA1And3_Key_TripleDES_CBC, "", 0,
	                                         salt, sizeof salt, 1, bags);
	X509_ALGOR_copy(encrypted->d.encrypted->enc_data->algorithm, scheme);
	sk_PKCS12_SAFEBAG_push(bags, PKCS12_SAFEBAG_create0_pkcs8(create_encrypted_key(scheme)));
	PKCS12 *archives[] = { create_archive(encrypted), create_archive(PKCS12_pack_p7data(bags)),
		               NULL },
	       *mac_only = create_key_store(sample.key);
	for (size_t i = 0; archives[i]; i++)
		CHECK_EQUAL(PKCS12_set_mac(archives[i], "", 0, salt, sizeof salt, 2, NULL), 1);
	CHECK_EQUAL(PKCS12_setup_mac(mac_only, KEY_FILE_ITERATIONS_MAX + 1, salt, sizeof salt,
	                             EVP_sha256()),
	            1);
	OSSL_LIB_CTX_set0_default(previous);
	for (size_t i = 0; archives[i]; i++)
		check_too_costly(parse_pkcs12(archives[i], "", NULL));
	check_too_costly(parse_pkcs12(mac_only, "", NULL));
	sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
}

/* The lines are those of ssh-keygen -y. */
static void openssh_key_gives_the_public_line_of_ssh_keygen(void)
{
	static const char *const cases[][2] = {
		{ CORPUS "openssh-ecdsa", "ecdsa-sha2-nistp256 "
		                          "AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBKBA"
		                          "hGoWmUaEN/jd/0PmdULNKvPz75IBNyHaz2"
		                          "oTXtb2AwBmpG7IjjPPTlbTjd4X4Y2+CBlSaooorUWu4qWYVGY=" },
		{ CORPUS "openssh-ed25519",
		  "ssh-ed25519 "
		  "AAAAC3NzaC1lZDI1NTE5AAAAIE6F8QWSwJM7JNBOg4D7ycJ5oFTtEzPCYE0d0ZN+GmZa" },
		{ CORPUS "openssh-rsa", "ssh-rsa "
		                        "AAAAB3NzaC1yc2EAAAADAQABAAAAgQC7oLkfr1rZSrkOfrUJvFyPTX1nsj"
		                        "WLagNvNb9YeO5ZWh28hIeoabRwvC2+7D08wlx65VQFk2"
		                        "8jYqmRnw3nVojeDTJtA0W/"
		                        "Z7ODUou61u0jFHBdSnb5bYb0O+Tqr+"
		                        "uxGOALfqa2gkaRhswMsR491PLFT0/4r/p12GvDvArzpLRWjw==" },
	};
	for (size_t i = 0; i < COUNT(cases); i++) {
		struct key_file key = { .path = cases[i][0] };
		struct attribute_list object = { 0 };
		struct buf line;
		char expected[512];
		buf_init(&line, PUBLIC_KEY_TEXT_SIZE_MAX);
		CU_ASSERT_EQUAL_FATAL(key_file_read(&key, &complaint), ERR_OK);
		CHECK_EQUAL(key_parts_describe_public(key.key, "f", &object, &complaint), ERR_OK);
		CHECK_EQUAL(attribute_list_set(&object, CKA_LABEL, "a\nb", 3), ERR_OK);
		CHECK_EQUAL(public_key_write_ssh(&object, &line, &complaint), ERR_OK);
		buf_add_u8(&line, 0);
		snprintf(expected, sizeof expected, "%s a\\x0ab\n", cases[i][1]);
		CU_ASSERT_STRING_EQUAL(line.data, expected);
		buf_finish(&line);
		attribute_list_finish(&object);
		key_file_finish(&key);
	}
}

static void certificate_of_another_key_is_not_selected(void)
{
	struct key_file none = { .path = NULL };
	struct certificate_chain chain;
	EVP_PKEY *other = EVP_PKEY_Q_keygen(digest_context(), NULL, "EC", "P-256");
	struct attribute_list other_key = { 0 }, own_key = { 0 };
	CHECK_EQUAL(key_parts_describe_public(other, "f", &other_key, &complaint), ERR_OK);
	CHECK_EQUAL(key_parts_describe_public(sample.key, "f", &own_key, &complaint), ERR_OK);
	chain_select(&other_key, &sample, &none, &chain);
	CHECK_EQUAL(chain.count, 0);
	CU_ASSERT_FALSE(chain_fits_file(&chain, &sample));
	chain_select(&own_key, &none, &sample, &chain);
	CHECK_EQUAL(chain.count, 1);
	CU_ASSERT_TRUE(chain_fits_file(&chain, &sample));
	attribute_list_finish(&other_key);
	attribute_list_finish(&own_key);
	EVP_PKEY_free(other);
}

/* ---- post-quantum keys; these cases pass with and without the algorithms in OpenSSL */

static void read_post_quantum_key(const char *path, struct attribute_list *key,
                                  struct key_secrets *secrets)
{
	key_file_finish(&file);
	file = (struct key_file){ .path = path };
	enum err err = key_file_read(&file, &complaint);
	CU_ASSERT_STRING_EQUAL_FATAL(err == ERR_OK ? "" : complaint.text, "");
	err = file.key ? key_parts_describe_private(file.key, "f", key, secrets, &complaint)
	               : key_parts_describe_value(&file.value, key, secrets, &complaint);
	CU_ASSERT_EQUAL_FATAL(err, ERR_OK);
}

/* OpenSSL made the files from the seed 00 01 02 and so on. `end` is the last two bytes of the first
 * secret. */
static void each_pkcs8_form_gives_its_secrets(void)
{
	static const struct {
		const char *path, *name;
		CK_ATTRIBUTE_TYPE use, type;
		size_t size;
		unsigned end;
	} cases[] = {
		{ CORPUS "ml-dsa-seed", "ML-DSA-44", CKA_SIGN, CKA_SEED, 32, 0x1e1f },
		{ CORPUS "ml-kem-expanded", "ML-KEM-512", CKA_DECAPSULATE, CKA_VALUE, 1632,
		  0x3e3f },
		{ CORPUS "ml-kem-both", "ML-KEM-512", CKA_DECAPSULATE, CKA_SEED, 64, 0x3e3f },
		{ CORPUS "slh-dsa", "SLH-DSA-SHA2-128f", CKA_SIGN, CKA_VALUE, 64, 0xe1b5 },
	};
	for (size_t i = 0; i < COUNT(cases); i++) {
		struct attribute_list key = { 0 };
		struct key_secrets secrets;
		read_post_quantum_key(cases[i].path, &key, &secrets);
		const uint8_t *value = secrets.list[0].pValue;
		CU_ASSERT_STRING_EQUAL(parameter_set_of(&key)->name, cases[i].name);
		CU_ASSERT_TRUE(attribute_list_bool(&key, cases[i].use, false));
		CHECK_EQUAL(secrets.list[0].type, cases[i].type);
		CHECK_EQUAL(secrets.list[0].ulValueLen, cases[i].size);
		CHECK_EQUAL(value[cases[i].size - 2] << 8 | value[cases[i].size - 1], cases[i].end);
		attribute_list_finish(&key);
		secret_destroy(secrets.memory);
	}
}

static void private_value_of_another_size_is_refused(void)
{
	const uint8_t seed[2 + 32 + 1] = { 0x80, 32 };
	for (size_t size = 0; size <= sizeof seed; size++) {
		struct private_value value;
		CHECK_EQUAL(private_value_parse(parameter_set_find_name("ML-DSA-44"),
		                                (struct bytes){ seed, size }, &value),
		            size == 2 + 32);
		private_value_finish(&value);
	}
}

/* The file has a certificate, then its public key as OpenSSL 3.5 prints it. */
static void ml_dsa_certificate_gives_the_public_key_of_openssl(void)
{
	struct key_file certificate = { .path = CORPUS "ml-dsa-certificate" },
			none = { .path = NULL };
	struct attribute_list key = { 0 };
	struct buf expected, text;
	struct certificate_chain chain;
	buf_init(&expected, KEY_FILE_SIZE_MAX);
	buf_init(&text, PUBLIC_KEY_TEXT_SIZE_MAX);
	CU_ASSERT_EQUAL_FATAL(file_read(certificate.path, &expected), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(key_file_read(&certificate, &complaint), ERR_OK);
	CHECK_EQUAL(
		key_parts_describe_certificate(certificate.certificates[0], "f", &key, &complaint),
		ERR_OK);
	CHECK_EQUAL(public_key_write_pem(&key, &text, &complaint), ERR_OK);
	buf_add_u8(&expected, 0);
	buf_add_u8(&text, 0);
	CU_ASSERT_STRING_EQUAL(text.data,
	                       strstr((const char *)expected.data, "-----BEGIN PUBLIC KEY"));
	CHECK_EQUAL(public_key_write_ssh(&key, &text, &complaint), ERR_CONFIG);
	chain_select(&key, &certificate, &none, &chain);
	CHECK_EQUAL(chain.count, 1);
	chain_select(&key, &sample, &none, &chain);
	CHECK_EQUAL(chain.count, 0);
	buf_finish(&expected);
	buf_finish(&text);
	attribute_list_finish(&key);
	key_file_finish(&certificate);
}

static void each_parameter_set_is_a_type_to_create(void)
{
	size_t count;
	struct key_kind kind;
	const struct parameter_set *sets = parameter_sets_all(&count);
	for (size_t i = 0; i < count; i++) {
		CHECK_EQUAL(key_kind_find(sets[i].name, &kind, &complaint), ERR_OK);
		CHECK_EQUAL(kind.type, sets[i].key_type);
		CHECK_EQUAL(kind.size, sets[i].value);
	}
	CHECK_EQUAL(key_kind_find("ml-dsa", &kind, &complaint), ERR_CONFIG);
	CHECK_COMPLAINT("ed448, ml-dsa-44, ");
	CHECK_COMPLAINT(", slh-dsa-shake-256f");
}

/* ---- names */

#define OBJECT(class, label, id, likeness) \
	{ CKO_##class, TEXT(label), TEXT(id), LIKENESS_##likeness, .handle = 0 }
#define CHECK_PLACE(request, expected_verdict, expected_name, ...) \
	do { \
		struct neighbour objects[] = { __VA_ARGS__ }; \
		struct placement place = placement_decide(&(request), objects, COUNT(objects)); \
		char name[64]; \
		snprintf(name, sizeof name, "%.*s/%.*s", (int)place.label.size, \
		         (const char *)place.label.data, (int)place.id.size, \
		         (const char *)place.id.data); \
		CHECK_EQUAL(place.verdict, PLACEMENT_##expected_verdict); \
		CU_ASSERT_STRING_EQUAL(name, expected_name); \
	} while (0)

static void new_key_takes_no_name_that_is_in_use(void)
{
	struct placement_request key = { TEXT("web"), TEXT("1"), .is_label_given = true,
		                         .has_key = true };
	CHECK_PLACE(key, NEW, "web/1", OBJECT(PRIVATE_KEY, "old", "2", SAME));
	CHECK_PLACE(key, LABEL_TAKEN, "web/1", OBJECT(SECRET_KEY, "web", "2", OTHER));
	CHECK_PLACE(key, LABEL_TAKEN, "web/1", OBJECT(PRIVATE_KEY, "web", "1", UNKNOWN));
	CHECK_PLACE(key, LABEL_TAKEN, "web/1", OBJECT(CERTIFICATE, "web", "1", SAME),
	            OBJECT(PRIVATE_KEY, "web", "2", OTHER));
	CHECK_PLACE(key, ID_TAKEN, "web/1", OBJECT(PRIVATE_KEY, "old", "1", SAME));
	CHECK_PLACE(key, NEW, "web/1", OBJECT(CERTIFICATE, "web", "1", OTHER),
	            OBJECT(PUBLIC_KEY, "web", "2", SAME));
}

static void key_in_the_slot_keeps_its_name(void)
{
	struct placement_request key = { TEXT("file"), TEXT("1"), .has_key = true },
				 certificate = { TEXT("file"), TEXT("1"), .has_key = false };
	CHECK_PLACE(key, KNOWN, "web/2", OBJECT(PUBLIC_KEY, "file", "1", SAME),
	            OBJECT(PRIVATE_KEY, "web", "2", SAME));
	CHECK_PLACE(key, NEW, "file/1", OBJECT(PUBLIC_KEY, "web", "2", SAME),
	            OBJECT(PRIVATE_KEY, "web", "2", OTHER));
	CHECK_PLACE(certificate, KNOWN, "file/2", OBJECT(PRIVATE_KEY, "", "2", SAME),
	            OBJECT(CERTIFICATE, "web", "4", SAME), OBJECT(PRIVATE_KEY, "web", "3", OTHER));
	CHECK_PLACE(certificate, AMBIGUOUS, "a/2", OBJECT(PRIVATE_KEY, "a", "2", SAME),
	            OBJECT(PRIVATE_KEY, "b", "3", SAME));
	CHECK_PLACE(certificate, KNOWN, "peer/2", OBJECT(PUBLIC_KEY, "peer", "2", SAME));
	CHECK_PLACE(certificate, KNOWN, "file/3", OBJECT(PUBLIC_KEY, "file", "2", SAME),
	            OBJECT(PRIVATE_KEY, "", "3", SAME));
	CHECK_PLACE(certificate, NO_KEY, "file/1", OBJECT(CERTIFICATE, "web", "2", SAME));
}

TESTS_WITH("cli key import", set_up, tear_down, SAY(pem_is_read_however_it_was_saved),
           SAY(damaged_block_is_refused_with_its_line),
           SAY(pkcs12_opens_with_old_ciphers_and_any_password),
           SAY(label_chooses_among_the_keys_of_pkcs12), SAY(costly_derivation_is_refused_in_pkcs8),
           SAY(costly_derivation_is_refused_in_each_part_of_pkcs12),
           SAY(openssh_key_gives_the_public_line_of_ssh_keygen),
           SAY(certificate_of_another_key_is_not_selected),
           SAY(new_key_takes_no_name_that_is_in_use), SAY(key_in_the_slot_keeps_its_name),
           SAY(each_pkcs8_form_gives_its_secrets), SAY(private_value_of_another_size_is_refused),
           SAY(ml_dsa_certificate_gives_the_public_key_of_openssl),
           SAY(each_parameter_set_is_a_type_to_create))
