/* Writes and reads the two PEM texts of an enrolment, the request and the answer, with their
 * signatures (node/enrol/message.h). */
#include "node/enrol/enrol_private.h"
#include "common/base/revealing.h"
#include "node/enrol/enrolment.pb-c.h"
#include "common/messages/bytes.h"
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <string.h>

#define REQUEST_NAME "CRATON ENROLMENT REQUEST"
#define ANSWER_NAME "CRATON ENROLMENT ANSWER"
#define REQUEST_CONTEXT "craton enrolment request 1"
#define LEVEL_REQUEST_CONTEXT "craton enrolment request 2"
#define ANSWER_CONTEXT "craton enrolment answer 1"

/* The fields of protobuf-c are not const, but packing only reads them. */
static ProtobufCBinaryData make_field(struct bytes bytes)
{
	return (ProtobufCBinaryData){ bytes.size, (uint8_t *)(uintptr_t)bytes.data };
}

/* Copies a text and replaces unprintable characters, because the text comes from another host and
 * is shown on the operator's terminal. */
static void copy_printable(const char *from, char *to, size_t size)
{
	size_t i = 0;
	for (; from[i] && i + 1 < size; i++)
		to[i] = from[i] < ' ' || from[i] > '~' ? '?' : from[i];
	to[i] = '\0';
}

/* ---- PEM armour */

static bool write_armoured(const char *name, const ProtobufCMessage *message, struct buf *out)
{
	struct buf packed;
	char *text = NULL;
	buf_init(&packed, ENROL_TEXT_SIZE_MAX);

	BIO *memory = wire_pack_into(message, &packed) ? BIO_new(BIO_s_mem()) : NULL;
	bool is_written = memory &&
	                  PEM_write_bio(memory, name, "", packed.data, (long)packed.size) > 0;
	long size = is_written ? BIO_get_mem_data(memory, &text) : 0;
	buf_add(out, text, (size_t)size);

	BIO_free(memory);
	buf_finish(&packed);
	ERR_clear_error();
	return is_written && !out->failed;
}

/* Unpacks a message from PEM text with the label `name`. Returns NULL, with the reason in
 * `complaint`, on failure. */
static void *read_armoured(const char *name, const ProtobufCMessageDescriptor *descriptor,
                           const struct bytes *text, struct complaint *complaint)
{
	char *found = NULL, *header = NULL;
	unsigned char *data = NULL;
	long size = 0;
	ProtobufCMessage *message = NULL;

	BIO *memory = text->size <= ENROL_TEXT_SIZE_MAX
	                      ? BIO_new_mem_buf(text->data, (int)text->size)
	                      : NULL;
	if (!memory || PEM_read_bio(memory, &found, &header, &data, &size) != 1 ||
	    strcmp(found, name) != 0)
		complaint_set(complaint, "expected a message that begins with -----BEGIN %s-----",
		              name);
	else if (!(message = protobuf_c_message_unpack(descriptor, NULL, (size_t)size, data)))
		complaint_set(
			complaint,
			"the message is damaged; copy it again, from its BEGIN line to its END "
			"line");

	OPENSSL_free(found);
	OPENSSL_free(header);
	OPENSSL_free(data);
	BIO_free(memory);
	ERR_clear_error();
	return message;
}

/* ---- The request */

bool enrol_request_set_key(struct enrol_request *request, const struct bytes *transport_key)
{
	if (transport_key->size > sizeof request->transport_key)
		return false;
	if (transport_key->size)
		memcpy(request->transport_key, transport_key->data, transport_key->size);
	request->transport_key_size = transport_key->size;
	sha256(transport_key, 1, request->fingerprint);
	return true;
}

const char *enrol_request_name_level(const struct enrol_request *request)
{
	return request->reveals_keys ? REVEALING_NAME : domain_level_name(request->level);
}

bool enrol_request_needs_consent(const struct enrol_request *request, enum domain_level own)
{
	return request->reveals_keys || request->level < own;
}

void enrol_format_fingerprint(const struct enrol_request *request,
                              char text[ENROL_FINGERPRINT_TEXT_SIZE])
{
	for (size_t i = 0; i < SHA256_SIZE; i++)
		text += sprintf(text, "%s%02x", i && i % 4 == 0 ? " " : "",
		                request->fingerprint[i]);
}

/* Initialises `out` with the bytes that the signature covers. */
static void join_request_parts(const Craton__EnrolmentRequest *message, struct buf *out)
{
	const char *context = *message->level ? LEVEL_REQUEST_CONTEXT : REQUEST_CONTEXT;
	buf_init(out, 2 * ENROL_TEXT_SIZE_MAX);
	buf_add(out, context, strlen(context) + 1);
	buf_add(out, message->transport_key.data, message->transport_key.len);
	buf_add(out, message->level, strlen(message->level));
}

enum err enrol_request_write(struct tls *tls, const struct enrol_request *request, struct buf *out,
                             struct complaint *complaint)
{
	Craton__EnrolmentRequest message = CRATON__ENROLMENT_REQUEST__INIT;
	struct enrol_signature signature = { .value.size = 0 };
	struct buf covered, storage;

	message.transport_key =
		make_field((struct bytes){ request->transport_key, request->transport_key_size });
	if (enrol_request_needs_consent(request, DOMAIN_TRUSTED))
		message.level = wire_text(enrol_request_name_level(request));
	message.takes_pair = true;
	if (!tls) {
		message.name = wire_text(request->name);
		message.token_label = wire_text(request->label);
		message.token_serial = wire_text(request->serial);
		message.is_spare = request->is_spare;
	}

	join_request_parts(&message, &covered);
	buf_init(&storage, ENROL_TEXT_SIZE_MAX);
	bool is_written = !covered.failed &&
	                  (!tls || enrol_sign(tls, &(struct bytes){ covered.data, covered.size },
	                                      &storage, &signature));

	message.certificate = make_field(signature.certificate);
	message.intermediates = make_field(signature.intermediates);
	message.signature = make_field(signature.value);
	is_written = is_written && write_armoured(REQUEST_NAME, &message.base, out);

	buf_finish(&covered);
	buf_finish(&storage);
	return is_written ? ERR_OK
	                  : complain(complaint, ERR_IO,
	                             "the request cannot be signed or written; check [tls] "
	                             "certificate and key");
}

static enum err verify_request(struct tls *tls, const Craton__EnrolmentRequest *message,
                               struct enrol_request *out, struct complaint *complaint)
{
	const struct enrol_signature signature = { bytes_of_field(message->certificate),
		                                   bytes_of_field(message->intermediates),
		                                   bytes_of_field(message->signature) };
	struct buf covered;
	join_request_parts(message, &covered);

	enum err err = covered.failed
	                       ? complain(complaint, ERR_NO_MEMORY, "out of memory")
	                       : enrol_verify(tls, &(struct bytes){ covered.data, covered.size },
	                                      &signature, &out->signer, complaint);
	buf_finish(&covered);

	out->is_signed = err == ERR_OK;
	if (out->is_signed)
		memcpy(out->name, out->signer.identity.name, sizeof out->name);
	return err;
}

enum err enrol_request_read(struct tls *tls, const struct bytes *text, struct enrol_request *out,
                            struct complaint *complaint)
{
	Craton__EnrolmentRequest *message = read_armoured(
		REQUEST_NAME, &craton__enrolment_request__descriptor, text, complaint);
	enum err err = ERR_OK;
	if (!message)
		return ERR_MALFORMED;

	const struct bytes key = bytes_of_field(message->transport_key);
	*out = (struct enrol_request){ .is_spare = message->is_spare,
		                       .takes_pair = message->takes_pair,
		                       .level = DOMAIN_TRUSTED,
		                       .reveals_keys = strcmp(message->level, REVEALING_NAME) ==
		                                       0 };
	copy_printable(message->name, out->name, sizeof out->name);
	copy_printable(message->token_label, out->label, sizeof out->label);
	copy_printable(message->token_serial, out->serial, sizeof out->serial);

	if (!enrol_request_set_key(out, &key))
		err = complain(complaint, ERR_MALFORMED,
		               "the request's transport key is longer than %d bytes",
		               ENROL_TRANSPORT_KEY_SIZE_MAX);
	else if (*message->level && !out->reveals_keys &&
	         !domain_level_parse(message->level, &out->level))
		err = complain(complaint, ERR_MALFORMED,
		               "the request is for a protection level that this version does not "
		               "know: upgrade this node first");
	else if (tls && message->certificate.len)
		err = verify_request(tls, message, out, complaint);

	craton__enrolment_request__free_unpacked(message, NULL);
	return err;
}

/* ---- The answer */

/* Initialises `out` with the bytes that the signature covers. */
static void join_answer_parts(const Craton__EnrolmentAnswer *message, struct buf *out)
{
	buf_init(out, 2 * ENROL_TEXT_SIZE_MAX);
	buf_add(out, ANSWER_CONTEXT, sizeof ANSWER_CONTEXT);
	buf_add(out, message->request.data, message->request.len);
	buf_add(out, message->wrapped.data, message->wrapped.len);
}

enum err enrol_answer_write(struct tls *tls, const struct enrol_request *request,
                            const struct bytes *wrapped, struct buf *out,
                            struct complaint *complaint)
{
	Craton__EnrolmentAnswer message = CRATON__ENROLMENT_ANSWER__INIT;
	struct enrol_signature signature = { .value.size = 0 };
	struct buf covered, storage;

	message.wrapped = make_field(*wrapped);
	message.request = make_field((struct bytes){ request->fingerprint, SHA256_SIZE });

	join_answer_parts(&message, &covered);
	buf_init(&storage, ENROL_TEXT_SIZE_MAX);
	bool is_written = !covered.failed &&
	                  (!tls || enrol_sign(tls, &(struct bytes){ covered.data, covered.size },
	                                      &storage, &signature));

	message.certificate = make_field(signature.certificate);
	message.intermediates = make_field(signature.intermediates);
	message.signature = make_field(signature.value);
	is_written = is_written && write_armoured(ANSWER_NAME, &message.base, out);

	buf_finish(&covered);
	buf_finish(&storage);
	return is_written ? ERR_OK
	                  : complain(complaint, ERR_IO,
	                             "the answer cannot be signed or written; check [tls] "
	                             "certificate and key");
}

static enum err verify_answer(struct tls *tls, const Craton__EnrolmentAnswer *message,
                              struct identity *out, struct complaint *complaint)
{
	const struct enrol_signature signature = { bytes_of_field(message->certificate),
		                                   bytes_of_field(message->intermediates),
		                                   bytes_of_field(message->signature) };
	struct pki_description signer;
	struct buf covered;
	if (!signature.certificate.size)
		return complain(complaint, ERR_REFUSED,
		                "the answer is not signed by a node of the cluster: its settings "
		                "have no [tls]. If both tokens can be reached from "
		                "this host, use --from FILE");

	join_answer_parts(message, &covered);
	enum err err = covered.failed
	                       ? complain(complaint, ERR_NO_MEMORY, "out of memory")
	                       : enrol_verify(tls, &(struct bytes){ covered.data, covered.size },
	                                      &signature, &signer, complaint);
	buf_finish(&covered);

	if (err == ERR_OK)
		*out = signer.identity;
	return err;
}

enum err enrol_answer_read(struct tls *tls, const struct enrol_request *request,
                           const struct bytes *text, struct identity *signer, struct buf *out,
                           struct complaint *complaint)
{
	Craton__EnrolmentAnswer *message =
		read_armoured(ANSWER_NAME, &craton__enrolment_answer__descriptor, text, complaint);
	enum err err = ERR_OK;
	*signer = (struct identity){ .kind = IDENTITY_NODE };
	if (!message)
		return ERR_MALFORMED;

	if (!secret_equal(message->request.data, message->request.len, request->fingerprint,
	                  SHA256_SIZE))
		err = complain(complaint, ERR_REFUSED,
		               "this answers another request; an answer is valid only for the run "
		               "of `domain enroll` that printed the request");
	else if (tls)
		err = verify_answer(tls, message, signer, complaint);
	if (err == ERR_OK)
		buf_add(out, message->wrapped.data, message->wrapped.len);

	craton__enrolment_answer__free_unpacked(message, NULL);
	return err;
}
