/* Any bytes as a request and as a reply: the envelope accepts, and gives, the same as protobuf-c. */
#include "wire/transport/envelope.h"
#include "tests/fuzz/fuzz.h"
#include "wire/encoding/bytes.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

static void check_equal(const ProtobufCMessage *message, const ProtobufCMessage *reference)
{
	ProtobufCBinaryData ours;
	ProtobufCBinaryData theirs;
	if (!wire_pack(message, &ours) || !wire_pack(reference, &theirs))
		abort();
	assert(ours.len == theirs.len && memcmp(ours.data, theirs.data, ours.len) == 0);
	free(ours.data);
	free(theirs.data);
}

static void check_packing(const ProtobufCMessage *message)
{
	struct envelope envelope;
	envelope_init(&envelope, message);
	size_t size = envelope.size;
	uint8_t *packed = malloc(size ? size : 1);
	assert(packed);
	envelope_pack(&envelope, packed);
	ProtobufCMessage *back = protobuf_c_message_unpack(message->descriptor, NULL, size, packed);
	assert(back);
	check_equal(back, message);
	envelope_free(back, NULL);
	free(packed);
}

static void check_unpacking(const ProtobufCMessageDescriptor *type, const uint8_t *data, size_t size)
{
	ProtobufCMessage *reference = protobuf_c_message_unpack(type, NULL, size, data);
	ProtobufCMessage *message = envelope_unpack(type, NULL, size, data);
	assert(!message == !reference);
	if (message) {
		check_equal(message, reference);
		check_packing(message);
	}
	protobuf_c_message_free_unpacked(reference, NULL);
	envelope_free(message, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_unpacking(&craton__request__descriptor, data, size);
	check_unpacking(&craton__reply__descriptor, data, size);
	return 0;
}
