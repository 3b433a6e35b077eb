/* The request and the answer of an enrolment are accepted only from a node of the cluster, and only
 * for this enrolment. */
#include "node/enrol/message.h"
#include "node/enrol/sponsor.h"
#include "tests/check.h"
#include "tests/support/certificates.h"
#include <openssl/pem.h>
#include <string.h>

static const struct bytes key = { "a transport key", 15 },
			  other_key = { "another transport key", 21 };
static const struct bytes wrapped = { "wrapped domain keys", 19 };

static struct test_authority *authority;
static struct tls *a, *b;
static struct buf text, out;
static struct complaint complaint;
static struct enrol_request request, parsed;

static void set_up(void)
{
	authority = test_authority_create();
	a = test_authority_tls(authority, IDENTITY_NODE, "a");
	b = test_authority_tls(authority, IDENTITY_NODE, "b");
	buf_init(&text, ENROL_TEXT_SIZE_MAX);
	buf_init(&out, ENROL_TEXT_SIZE_MAX);
}

static void tear_down(void)
{
	buf_finish(&text);
	buf_finish(&out);
	tls_destroy(a);
	tls_destroy(b);
	test_authority_destroy(authority);
}

static void write_request(struct tls *signer, struct enrol_request wanted)
{
	request = wanted;
	enrol_request_set_key(&request, &key);
	buf_reset(&text);
	CU_ASSERT_EQUAL_FATAL(enrol_request_write(signer, &request, &text, &complaint), ERR_OK);
}

static void write_answer(struct tls *signer)
{
	enrol_request_set_key(&request, &key);
	buf_reset(&text);
	CU_ASSERT_EQUAL_FATAL(enrol_answer_write(signer, &request, &wrapped, &text, &complaint),
	                      ERR_OK);
}

static enum err read_request(void)
{
	return enrol_request_read(a, &(struct bytes){ text.data, text.size }, &parsed, &complaint);
}

static enum err read_answer(struct tls *verifier, const struct bytes *transport_key,
                            struct identity *signer)
{
	enrol_request_set_key(&request, transport_key);
	buf_reset(&out);
	return enrol_answer_read(verifier, &request, &(struct bytes){ text.data, text.size },
	                         signer, &out, &complaint);
}

static bool is_trusted_request_of_b(void)
{
	return strcmp(parsed.name, "b") == 0 && parsed.level == DOMAIN_TRUSTED &&
	       secret_equal(parsed.transport_key, parsed.transport_key_size, key.data, key.size);
}

/* Replaces the last occurrence of some bytes in the message by as many others. */
static void change_message(const char *from, const char *to)
{
	char *name = NULL, *header = NULL, *armoured = NULL;
	unsigned char *data = NULL, *found = NULL;
	long size = 0;
	BIO *in = BIO_new_mem_buf(text.data, (int)text.size), *changed = BIO_new(BIO_s_mem());
	CHECK_EQUAL(PEM_read_bio(in, &name, &header, &data, &size), 1);
	for (long i = 0; i + (long)strlen(from) <= size; i++)
		if (memcmp(data + i, from, strlen(from)) == 0)
			found = data + i;
	CU_ASSERT_PTR_NOT_NULL(found);
	for (size_t i = 0; found && to[i]; i++)
		found[i] = (unsigned char)to[i];
	CU_ASSERT(PEM_write_bio(changed, name, "", data, size) > 0);
	buf_reset(&text);
	size = BIO_get_mem_data(changed, &armoured);
	buf_add(&text, armoured, (size_t)size);
	OPENSSL_free(name);
	OPENSSL_free(header);
	OPENSSL_free(data);
	BIO_free(in);
	BIO_free(changed);
}

static void signed_request_has_the_name_of_its_certificate(void)
{
	write_request(b, (struct enrol_request){ .name = "other", .level = DOMAIN_TRUSTED });
	CU_ASSERT_PTR_NOT_NULL(
		memmem(text.data, text.size, "-----BEGIN CRATON ENROLMENT REQUEST-----", 40));
	CHECK_EQUAL(read_request(), ERR_OK);
	CU_ASSERT_TRUE(parsed.is_signed && is_trusted_request_of_b());
}

static void request_of_a_client_is_refused(void)
{
	struct tls *client = test_authority_tls(authority, IDENTITY_CLIENT, "web");
	write_request(client, (struct enrol_request){ .level = DOMAIN_TRUSTED });
	CHECK_EQUAL(read_request(), ERR_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "not a node certificate"));
	tls_destroy(client);
}

static void request_of_a_foreign_node_is_refused(void)
{
	struct test_authority *foreign = test_authority_create();
	struct tls *node = test_authority_tls(foreign, IDENTITY_NODE, "b");
	write_request(node, (struct enrol_request){ .level = DOMAIN_TRUSTED });
	CHECK_EQUAL(read_request(), ERR_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "authority"));
	tls_destroy(node);
	test_authority_destroy(foreign);
}

/* takes_pair is not signed: without it a token only gets less. */
static void changed_request_is_refused_or_unsigned_or_the_same(void)
{
	write_request(b, (struct enrol_request){ .level = DOMAIN_TRUSTED });
	for (size_t i = strcspn((const char *)text.data, "\n"); text.data[i] != '-'; i++) {
		uint8_t before = text.data[i];
		text.data[i] = before == 'A' ? 'B' : 'A';
		CU_ASSERT_TRUE(read_request() != ERR_OK || !parsed.is_signed ||
		               is_trusted_request_of_b());
		text.data[i] = before;
	}
	CHECK_EQUAL(read_request(), ERR_OK);
}

static void answer_is_valid_for_its_request_only(void)
{
	struct identity signer;
	write_answer(a);
	CHECK_EQUAL(read_answer(b, &other_key, &signer), ERR_REFUSED);
	CHECK_EQUAL(read_answer(b, &key, &signer), ERR_OK);
	CU_ASSERT_STRING_EQUAL(signer.name, "a");
	CU_ASSERT_TRUE(secret_equal(out.data, out.size, wrapped.data, wrapped.size));
	CHECK_EQUAL(read_request(), ERR_MALFORMED);
	change_message("wrapped", "swapped");
	CHECK_EQUAL(read_answer(b, &key, &signer), ERR_REFUSED);
}

static void unsigned_request_names_its_token(void)
{
	write_request(NULL, (struct enrol_request){ .name = "safe-1",
	                                            .label = "a \033label",
	                                            .serial = "0123456789abcdef",
	                                            .is_spare = true });
	CHECK_EQUAL(read_request(), ERR_OK);
	CU_ASSERT_STRING_EQUAL(parsed.name, "safe-1");
	CU_ASSERT_STRING_EQUAL(parsed.label, "a ?label");
	CU_ASSERT_STRING_EQUAL(parsed.serial, "0123456789abcdef");
	CU_ASSERT_TRUE(parsed.is_spare);
	CU_ASSERT_FALSE(parsed.is_signed);
}

static void lower_level_of_a_request_is_signed(void)
{
	write_request(b, (struct enrol_request){ .level = DOMAIN_USER });
	CHECK_EQUAL(read_request(), ERR_OK);
	CHECK_EQUAL(parsed.level, DOMAIN_USER);
	change_message("user", "uses");
	CHECK_EQUAL(read_request(), ERR_MALFORMED);
	change_message("\x42\004uses", "\x2a\004user"); /* the level becomes the token's label */
	CHECK_EQUAL(read_request(), ERR_REFUSED);
}

static void revealing_token_needs_consent_at_every_level(void)
{
	write_request(b, (struct enrol_request){ .level = DOMAIN_TRUSTED, .reveals_keys = true });
	CHECK_EQUAL(read_request(), ERR_OK);
	CHECK_EQUAL(parsed.level, DOMAIN_TRUSTED);
	for (enum domain_level own = DOMAIN_USER; own < DOMAIN_LEVEL_COUNT; own++) {
		CHECK_EQUAL(sponsor_confirm_level(&parsed, own, "", &complaint), ERR_REFUSED);
		CHECK_EQUAL(sponsor_confirm_level(&parsed, own, "adopted", &complaint),
		            ERR_REFUSED);
		CHECK_EQUAL(sponsor_confirm_level(&parsed, own, "revealing", &complaint), ERR_OK);
		CHECK_EQUAL(sponsor_confirm_level(&parsed, own, "user", &complaint), ERR_OK);
	}

	/* The level becomes the token's label. */
	change_message("\x42\011revealing", "\x2a\011revealing");
	CHECK_EQUAL(read_request(), ERR_REFUSED);

	parsed = (struct enrol_request){ .level = DOMAIN_USER };
	CHECK_EQUAL(sponsor_confirm_level(&parsed, DOMAIN_TRUSTED, "revealing", &complaint),
	            ERR_REFUSED);
}

static void node_refuses_an_unsigned_answer(void)
{
	struct identity signer;
	write_answer(NULL);
	CHECK_EQUAL(read_answer(b, &key, &signer), ERR_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "not signed"));
	CHECK_EQUAL(read_answer(NULL, &other_key, &signer), ERR_REFUSED);
	CHECK_EQUAL(read_answer(NULL, &key, &signer), ERR_OK);
	CU_ASSERT_STRING_EQUAL(signer.name, "");
}

static void other_text_is_malformed(void)
{
	static const char *const texts[] = {
		"",
		"hello",
		"-----BEGIN CRATON ENROLMENT REQUEST-----\n",
		("-----BEGIN CRATON ENROLMENT REQUEST-----\nAAAA\n"
		 "-----END CRATON ENROLMENT REQUEST-----\n"),
	};
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		CHECK_EQUAL(enrol_request_read(a, &(struct bytes){ texts[i], strlen(texts[i]) },
		                               &parsed, &complaint),
		            ERR_MALFORMED);
}

static void call_and_reply_without_their_last_byte_are_malformed(void)
{
	struct enrol_call call = { .id = 3 };
	struct enrol_reply reply = { .is_enrolled = true, .is_witness = true };
	buf_reset(&text);
	buf_reset(&out);
	enrol_call_write(&call, &text);
	enrol_reply_write(&reply, &out);
	for (size_t cut = 0; cut <= 1; cut++) {
		enum err wanted = cut ? ERR_MALFORMED : ERR_OK;
		CHECK_EQUAL(enrol_call_parse(&(struct bytes){ text.data, text.size - cut }, &call),
		            wanted);
		CHECK_EQUAL(enrol_reply_parse(&(struct bytes){ out.data, out.size - cut }, &reply),
		            wanted);
	}
}

static void host_that_asks_for_the_domain_keys_is_no_witness(void)
{
	struct enrol_reply reply = { .is_witness = true, .request = key };
	buf_reset(&text);
	enrol_reply_write(&reply, &text);
	CHECK_EQUAL(enrol_reply_parse(&(struct bytes){ text.data, text.size }, &reply), ERR_OK);
	CU_ASSERT_FALSE(reply.is_witness);
}

static void grant_cannot_add_a_line_to_the_settings(void)
{
	static const uint8_t secret[ENROL_SECRET_SIZE];
	struct enrol_grant grant = { .authority = key,
		                     .secret = { secret, sizeof secret },
		                     .host = "hsm-b" },
			   read;
	buf_reset(&text);
	enrol_grant_write(&grant, &text);
	CHECK_EQUAL(enrol_grant_parse(&(struct bytes){ text.data, text.size }, &read), ERR_OK);
	CU_ASSERT_STRING_EQUAL(read.host, "hsm-b");
	text.data[text.size - 2] = '\n';
	CHECK_EQUAL(enrol_grant_parse(&(struct bytes){ text.data, text.size }, &read),
	            ERR_MALFORMED);
}

TESTS_WITH("node: enrolment", set_up, tear_down,
           SAY(signed_request_has_the_name_of_its_certificate), SAY(request_of_a_client_is_refused),
           SAY(request_of_a_foreign_node_is_refused),
           SAY(changed_request_is_refused_or_unsigned_or_the_same),
           SAY(answer_is_valid_for_its_request_only), SAY(unsigned_request_names_its_token),
           SAY(lower_level_of_a_request_is_signed),
           SAY(revealing_token_needs_consent_at_every_level), SAY(node_refuses_an_unsigned_answer),
           SAY(other_text_is_malformed), SAY(call_and_reply_without_their_last_byte_are_malformed),
           SAY(host_that_asks_for_the_domain_keys_is_no_witness),
           SAY(grant_cannot_add_a_line_to_the_settings))
