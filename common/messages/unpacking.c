#include "common/messages/unpacking.h"
#include "common/base/secret.h"
#include "common/messages/envelope.h"
#include <malloc.h>
#include <stdlib.h>

/* Unpacking may take this many bytes of memory for each byte of a message. A list of boolean
 * attributes takes 8. */
#define UNFOLD_FACTOR 16
/* Bytes that a request may take beyond its packed size. The lists of a request are short. */
#define REQUEST_GROWTH_MAX (1u << 20)
#define UNFOLD_SIZE_MIN (256u << 10) /* bytes that every message may take in addition */

static void *allocate(void *context, size_t size)
{
	struct unpacking *unpacking = context;
	if (size > unpacking->left)
		return NULL;

	void *memory = malloc(size);
	if (memory)
		unpacking->left -= size;
	else
		unpacking->has_no_memory = true;
	return memory;
}

static void release(void *context, void *memory)
{
	(void)context;
	free(memory);
}

void unpacking_begin(struct unpacking *unpacking, size_t limit)
{
	*unpacking = (struct unpacking){ .allocator = { allocate, release, unpacking },
		                         .left = limit };
}

enum err unpacking_failure(const struct unpacking *unpacking)
{
	return unpacking->has_no_memory ? ERR_NO_MEMORY : ERR_MALFORMED;
}

static void wipe_and_free(void *user, void *at)
{
	(void)user;
	if (!at)
		return;
	secret_wipe(at, malloc_usable_size(at));
	free(at);
}

static ProtobufCMessage *unpack_within(const ProtobufCMessageDescriptor *descriptor,
                                       const void *data, size_t size, size_t memory_max)
{
	static const uint8_t nothing[1];
	struct unpacking unpacking;
	unpacking_begin(&unpacking, UNFOLD_SIZE_MIN + memory_max);
	unpacking.allocator.free = wipe_and_free;

	return envelope_unpack(descriptor, &unpacking.allocator, size, size ? data : nothing);
}

ProtobufCMessage *unpack(const ProtobufCMessageDescriptor *descriptor, const void *data,
                         size_t size)
{
	return unpack_within(descriptor, data, size, size * UNFOLD_FACTOR);
}

static void *plain_take(void *user, size_t size)
{
	(void)user;
	return malloc(size);
}

ProtobufCAllocator unpack_wiping = { .alloc = plain_take, .free = wipe_and_free };

Craton__Request *request_unpack(const void *data, size_t size)
{
	size_t growth = size * (UNFOLD_FACTOR - 1);
	if (growth > REQUEST_GROWTH_MAX)
		growth = REQUEST_GROWTH_MAX;

	return (Craton__Request *)unpack_within(&craton__request__descriptor, data, size,
	                                        size + growth);
}

Craton__Reply *reply_unpack(const void *data, size_t size)
{
	return (Craton__Reply *)unpack(&craton__reply__descriptor, data, size);
}

void request_free(Craton__Request *request)
{
	envelope_free((ProtobufCMessage *)request, &unpack_wiping);
}

void reply_free(Craton__Reply *reply)
{
	envelope_free((ProtobufCMessage *)reply, &unpack_wiping);
}
