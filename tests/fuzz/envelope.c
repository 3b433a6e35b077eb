/* Any bytes as a request and as a reply: the envelope accepts, and gives, the same as
 * protobuf-c. */
#include "common/messages/envelope.h"
#include "tests/fuzz/fuzz.h"
#include "common/messages/bytes.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

static ProtobufCBinaryData pack_by_protobuf_c(const ProtobufCMessage *message)
{
	ProtobufCBinaryData packed;
	if (!wire_pack(message, &packed))
		abort();
	return packed;
}

/* Both are NULL, or they are equal. Frees both. */
static void check_equal(ProtobufCMessage *message, ProtobufCMessage *reference)
{
	assert(!message == !reference);
	if (!message || !reference)
		return;
	ProtobufCBinaryData ours = pack_by_protobuf_c(message);
	ProtobufCBinaryData theirs = pack_by_protobuf_c(reference);
	assert(ours.len == theirs.len && memcmp(ours.data, theirs.data, ours.len) == 0);
	free(ours.data);
	free(theirs.data);
	envelope_free(message, NULL);
	protobuf_c_message_free_unpacked(reference, NULL);
}

/* protobuf-c keeps an unknown field of number 0 if its tag is too long, and then refuses its own
 * bytes. */
static void check_packing(const ProtobufCMessage *message)
{
	const ProtobufCMessageDescriptor *type = message->descriptor;
	ProtobufCBinaryData theirs = pack_by_protobuf_c(message);
	struct message_envelope envelope;
	envelope_init(&envelope, message);
	uint8_t *ours = malloc(envelope.size ? envelope.size : 1);
	assert(ours && envelope.size == theirs.len);
	envelope_pack(&envelope, ours);
	check_equal(protobuf_c_message_unpack(type, NULL, envelope.size, ours),
	            protobuf_c_message_unpack(type, NULL, theirs.len, theirs.data));
	free(ours);
	free(theirs.data);
}

static void check_unpacking(const ProtobufCMessageDescriptor *type, const uint8_t *data,
                            size_t size)
{
	ProtobufCMessage *message = envelope_unpack(type, NULL, size, data);
	if (message)
		check_packing(message);
	check_equal(message, protobuf_c_message_unpack(type, NULL, size, data));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_unpacking(&craton__request__descriptor, data, size);
	check_unpacking(&craton__reply__descriptor, data, size);
	return 0;
}
