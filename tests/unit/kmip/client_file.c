#include "tools/kmip/client_file.h"
#include "common/base/array.h"
#include "common/base/text/format.h"
#include "common/pki/authority.h"
#include "tests/check.h"
#include <openssl/x509.h>

static struct buf text = { .size_max = PKI_CERTIFICATES_SIZE_MAX };
static struct client_file file;

static void begin_file(const char *start)
{
	buf_reset(&text);
	buf_add_format(&text, "%s", start);
}

/* Returns the new certificate's fingerprint. */
static struct hex_text append_certificate(const char *common_name)
{
	EVP_PKEY *key = NULL;
	pki_certificates *chain = NULL;
	uint8_t hash[SHA256_SIZE];
	struct self_signed wanted = { common_name, "clientAuth", NULL };
	CHECK_EQUAL(pki_key_create(&key, NULL), ERR_OK);
	CHECK_EQUAL(pki_make_self_signed(key, &wanted, &chain, NULL), ERR_OK);
	CHECK_EQUAL(pki_certificates_encode(chain, &text, NULL), ERR_OK);
	X509_digest(sk_X509_value(chain, 0), digest_algorithm("SHA256"), hash, NULL);

	pki_certificates_free(chain);
	EVP_PKEY_free(key);
	return hex_format(hash, sizeof hash);
}

static enum err parse_file(void)
{
	client_file_finish(&file);
	return client_file_parse((struct bytes){ text.data, text.size }, "clients.pem", &file,
	                         NULL);
}

static void expect_entries(size_t count)
{
	CHECK_EQUAL(parse_file(), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(file.count, count);
}

static void rewrite_file(void)
{
	struct buf next = { .size_max = text.size_max };
	CU_ASSERT_TRUE(client_file_format(&file, (struct bytes){ text.data, text.size }, &next));
	buf_finish(&text);
	text = next;
	expect_entries(file.count);
}

static void remove_first(void)
{
	X509_free(file.entries[0].certificate);
	file.entries[0].certificate = NULL;
	rewrite_file();
}

static void common_name_is_the_default_name_and_group(void)
{
	begin_file("# craton-kmip-client\n");
	append_certificate("Array 1");
	append_certificate("bad\tone");
	append_certificate("bad\ttwo");
	append_certificate("bad\tone");
	expect_entries(4);

	CU_ASSERT_STRING_EQUAL(file.entries[0].client.name, "Array 1");
	CU_ASSERT_STRING_EQUAL(file.entries[0].client.group, "Array 1");
	CU_ASSERT_TRUE(client_file_is_name(file.entries[1].client.group));
	CU_ASSERT_STRING_NOT_EQUAL(file.entries[1].client.group, file.entries[2].client.group);
	CU_ASSERT_STRING_EQUAL(file.entries[1].client.group, file.entries[3].client.group);
}

static void annotation_applies_only_to_its_own_client(void)
{
	begin_file(BOM_UTF8);
	struct hex_text first = append_certificate("one");
	buf_add_format(&text, " #craton-kmip-client sha256=%s\tname=\"a\" group=b%%20c\r\n",
	               first.text);
	append_certificate("two");
	append_certificate("a");
	expect_entries(3);

	CU_ASSERT_STRING_EQUAL(file.entries[0].client.name, "a");
	CU_ASSERT_STRING_EQUAL(file.entries[0].client.group, "b c");
	CU_ASSERT_STRING_EQUAL(file.entries[1].client.group, "two");
	CU_ASSERT_STRING_EQUAL(file.entries[2].client.group, "b c");

	buf_add_format(&text, "# craton-kmip-client sha256=%s name=a group=d\n", first.text);
	CHECK_EQUAL(parse_file(), ERR_CONFIG);
}

static void damaged_annotation_fails_the_file(void)
{
	static const char *const fields[] = {
		"",
		"name=a group=",
		"name=a group=%00",
		"name=a%0Ab",
		"name=a%2",
		"name=\xd0\xbf",
		"name=a grup=b",
		"name=a group=b c",
		"name=a name=b",
		"name=01234567890123456789012345678901234567890123456789012345678901234",
	};
	for (size_t i = 0; i < COUNT(fields); i++) {
		begin_file("");
		struct hex_text hash = append_certificate("one");
		buf_add_format(&text, "# craton-kmip-client sha256=%s %s\n", hash.text, fields[i]);
		CHECK_EQUAL(parse_file(), ERR_CONFIG);
		CHECK_EQUAL(file.count, 0);
	}
}

static void rewriting_keeps_comments_and_any_name(void)
{
	const struct service_client client = { "-----BEGIN", "\xd0\xbf \"100%\" #" };
	begin_file("# rack 7\r\n");
	append_certificate("one");
	expect_entries(1);
	CU_ASSERT_TRUE(client_file_put(&file, file.entries[0].certificate, &client));
	rewrite_file();
	size_t size = text.size;
	rewrite_file();

	CHECK_EQUAL(text.size, size);
	CU_ASSERT_TRUE(text_has_prefix(text.data, text.size, "# rack 7\n"));
	CU_ASSERT_STRING_EQUAL(file.entries[0].client.name, client.name);
	CU_ASSERT_STRING_EQUAL(file.entries[0].client.group, client.group);
}

static void removal_finds_a_block_with_an_invisible_character(void)
{
	begin_file("---");
	append_certificate("one");
	memcpy(text.data + 1, (uint8_t[]){ 0xe2, 0x80, 0x8b }, 3);
	expect_entries(1);
	remove_first();
	CU_ASSERT_PTR_NULL(client_file_find_name(&file, "one"));
}

static void file_without_clients_differs_from_a_wrong_file(void)
{
	begin_file("# none\n\n");
	expect_entries(0);
	begin_file("subject=one\n");
	CHECK_EQUAL(parse_file(), ERR_CONFIG);

	append_certificate("one");
	expect_entries(1);
	remove_first();
	CU_ASSERT_PTR_NULL(client_file_find_name(&file, "one"));
}

TESTS("kmip: client_file", SAY(common_name_is_the_default_name_and_group),
      SAY(annotation_applies_only_to_its_own_client), SAY(damaged_annotation_fails_the_file),
      SAY(rewriting_keeps_comments_and_any_name),
      SAY(removal_finds_a_block_with_an_invisible_character),
      SAY(file_without_clients_differs_from_a_wrong_file))
