/* The request and the answer of an enrolment: as text (first byte even), or as a message without its armour, which a fuzzer cannot
 * guess (odd). */
#include "node/enrol/message.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/certificates.h"
#include <openssl/pem.h>

static struct tls *create_tls(void)
{
	struct test_authority *authority = test_authority_create();
	struct tls *tls = test_authority_tls(authority, IDENTITY_NODE, "a");
	test_authority_destroy(authority);
	return tls;
}

static void read_both(struct tls *tls, const struct bytes *text)
{
	struct enrol_request request;
	struct complaint complaint;
	struct identity signer;
	struct buf out;
	buf_init(&out, ENROL_TEXT_SIZE_MAX);
	(void)enrol_request_read(tls, text, &request, &complaint);
	enrol_request_set_key(&request, &(struct bytes){ "key", 3 });
	(void)enrol_answer_read(tls, &request, text, &signer, &out, &complaint);
	buf_finish(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct tls *tls;
	if (!tls)
		tls = create_tls();
	if (size == 0)
		return 0;
	if (data[0] % 2 == 0) {
		read_both(tls, &(struct bytes){ data + 1, size - 1 });
		return 0;
	}
	BIO *memory = BIO_new(BIO_s_mem());
	char *text = NULL;
	PEM_write_bio(memory, data[0] % 4 == 1 ? "CRATON ENROLMENT REQUEST" : "CRATON ENROLMENT ANSWER", "", data + 1, (long)size - 1);
	long text_size = BIO_get_mem_data(memory, &text);
	read_both(tls, &(struct bytes){ text, (size_t)text_size });
	BIO_free(memory);
	return 0;
}
