/* Key files that are refused, each with its own advice. */
#include "common/pki/reader/key_file.h"
#include "common/messages/bytes.h"
#include "tests/check.h"
#include <openssl/evp.h>
#include <openssl/pkcs12.h>

#define SSH_MAGIC "openssh-key-v1"
#define ED25519_SIZE 32
#define TEXT(text) ((struct bytes){ (text), sizeof(text) - 1 })

/* `refusal` is a part of the complaint, or NULL if the content must give a key. */
static void check_content(typeof(key_file_parse) *parse, struct bytes content, const char *refusal)
{
	struct key_file file = { .path = "file", .use = KEY_FILE_FOR_IMPORT };
	struct complaint why = { "" };

	CHECK_EQUAL(parse(&file, content, &why), refusal ? ERR_CONFIG : ERR_OK);
	if (refusal && !strstr(why.text, refusal))
		CU_ASSERT_STRING_EQUAL(why.text, refusal);
	CU_ASSERT(refusal || file.key);
	key_file_finish(&file);
}

static void foreign_format_is_refused_with_the_command_that_converts_it(void)
{
	check_content(key_file_parse, TEXT("PuTTY-User-Key-File-3: ssh-rsa\n"), "puttygen file");
	check_content(key_file_parse, TEXT("---- BEGIN SSH2 PUBLIC KEY ----\n"), "-i -f file");
}

static void append_new_key(struct buf *out)
{
	uint8_t *der = NULL;
	EVP_PKEY *key = EVP_EC_gen("P-256");
	int size = i2d_PrivateKey(key, &der);
	CU_ASSERT_FATAL(size > 0);

	buf_add(out, der, (size_t)size);
	OPENSSL_free(der);
	EVP_PKEY_free(key);
}

static void file_with_a_second_key_or_a_part_of_one_is_refused(void)
{
	struct buf content;
	buf_init(&content, KEY_FILE_SIZE_MAX);
	append_new_key(&content);
	check_content(key_file_parse, bytes_of_buf(&content), NULL);

	append_new_key(&content);
	check_content(key_file_parse, bytes_of_buf(&content), "several private keys");
	check_content(key_file_parse, (struct bytes){ content.data, content.size - 8 }, "cut off");
	buf_finish(&content);
}

static void write_ssh_key(const char *type, struct buf *out)
{
	uint8_t pair[2 * ED25519_SIZE] = { 1 }, *point = pair + ED25519_SIZE;
	EVP_PKEY *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, pair, ED25519_SIZE);
	CHECK_EQUAL(EVP_PKEY_get_raw_public_key(key, point, &(size_t){ ED25519_SIZE }), 1);
	EVP_PKEY_free(key);

	buf_add_u64(out, 0);
	buf_add_block(out, type, strlen(type));
	buf_add_block(out, point, ED25519_SIZE);
	buf_add_block(out, pair, sizeof pair);
}

static void check_ssh_key(const char *cipher, const char *type, const char *refusal)
{
	struct buf key, content;
	buf_init(&key, KEY_FILE_SIZE_MAX);
	buf_init(&content, KEY_FILE_SIZE_MAX);
	write_ssh_key(type, &key);

	/* The key derivation, its options and the one public key are empty. */
	buf_add(&content, SSH_MAGIC, sizeof SSH_MAGIC);
	buf_add_block(&content, cipher, strlen(cipher));
	buf_add_u64(&content, 0);
	buf_add_u32(&content, 1);
	buf_add_u32(&content, 0);
	buf_add_block(&content, key.data, key.size);

	check_content(openssh_decode, bytes_of_buf(&content), refusal);
	buf_finish(&content);
	buf_finish(&key);
}

static void encrypted_or_fido_key_of_openssh_is_refused(void)
{
	check_ssh_key("none", "ssh-ed25519", NULL);
	check_ssh_key("aes256-ctr", "ssh-ed25519", "has encrypted the key");
	check_ssh_key("none", "sk-ssh-ed25519@openssh.com", "FIDO");
}

/* ---- PKCS#12 */

typedef STACK_OF(PKCS12_SAFEBAG) bag_list;

static void add_key_bag(bag_list **bags, const char *passphrase)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	CU_ASSERT_PTR_NOT_NULL(PKCS12_add_key(bags, key, 0, 1, NID_aes_256_cbc, passphrase));
	EVP_PKEY_free(key);
}

/* The archive has the empty passphrase. */
static void check_archive(typeof(key_file_parse) *parse, bag_list *bags, const char *refusal)
{
	STACK_OF(PKCS7) *safes = NULL;
	CHECK_EQUAL(PKCS12_add_safe(&safes, bags, -1, 0, NULL), 1);
	PKCS12 *archive = PKCS12_add_safes(safes, 0);
	CHECK_EQUAL(PKCS12_set_mac(archive, "", 0, NULL, 0, 1, NULL), 1);

	uint8_t *der = NULL;
	int size = i2d_PKCS12(archive, &der);
	CU_ASSERT_FATAL(size > 0);
	check_content(parse, (struct bytes){ der, (size_t)size }, refusal);

	OPENSSL_free(der);
	PKCS12_free(archive);
	sk_PKCS7_pop_free(safes, PKCS7_free);
}

static enum err parse_tls_key(struct key_file *file, struct bytes content, struct complaint *why)
{
	file->use = KEY_FILE_FOR_KEY;
	return key_file_parse(file, content, why);
}

static void archive_with_a_second_key_or_passphrase_is_refused(void)
{
	bag_list *bags = NULL;
	add_key_bag(&bags, "");
	check_archive(parse_tls_key, bags, NULL);

	add_key_bag(&bags, "");
	check_archive(parse_tls_key, bags, "2 private keys; choose one with `keytool");

	add_key_bag(&bags, "another");
	check_archive(parse_tls_key, bags, "it has a passphrase of its own");
	sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
}

static void add_certificate_bag(bag_list **bags, EVP_PKEY *key, long serial)
{
	X509 *certificate = X509_new();
	ASN1_INTEGER_set(X509_get_serialNumber(certificate), serial);
	X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
	X509_gmtime_adj(X509_getm_notAfter(certificate), 0);
	X509_set_pubkey(certificate, key);

	CU_ASSERT(X509_sign(certificate, key, EVP_sha256()) > 0);
	CU_ASSERT_PTR_NOT_NULL(PKCS12_add_cert(bags, certificate));
	X509_free(certificate);
}

static void archive_with_too_many_certificates_is_refused(void)
{
	bag_list *bags = NULL;
	EVP_PKEY *key = EVP_EC_gen("P-256");
	add_key_bag(&bags, "");
	for (long serial = 1; serial <= KEY_FILE_CERTIFICATES_MAX; serial++)
		add_certificate_bag(&bags, key, serial);
	check_archive(key_file_parse, bags, NULL);

	add_certificate_bag(&bags, key, KEY_FILE_CERTIFICATES_MAX + 1);
	check_archive(key_file_parse, bags, "holds more than 256 certificates");

	sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
	EVP_PKEY_free(key);
}

TESTS("pki: key_file", SAY(foreign_format_is_refused_with_the_command_that_converts_it),
      SAY(file_with_a_second_key_or_a_part_of_one_is_refused),
      SAY(encrypted_or_fido_key_of_openssh_is_refused),
      SAY(archive_with_a_second_key_or_passphrase_is_refused),
      SAY(archive_with_too_many_certificates_is_refused))
