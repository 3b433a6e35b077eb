/* A sound row that cannot be unpacked for lack of memory is not reported as damaged. */
#include "common/messages/unpacking.h"
#include "store/parts.h"
#include "store/slot/guesses.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"

static struct world world;

/* No memory is left for unpacking a message of this type. */
static const ProtobufCMessageDescriptor *starved_type;
static _Thread_local bool is_out_of_memory;

__typeof__(malloc) __real_malloc, __wrap_malloc;
void *__wrap_malloc(size_t size)
{
	return is_out_of_memory ? NULL : __real_malloc(size);
}

/* The default allocator is replaced, because the linker cannot wrap protobuf-c's own calls. */
__typeof__(protobuf_c_message_unpack) __real_protobuf_c_message_unpack,
	__wrap_protobuf_c_message_unpack;
ProtobufCMessage *__wrap_protobuf_c_message_unpack(const ProtobufCMessageDescriptor *type,
                                                   ProtobufCAllocator *allocator, size_t size,
                                                   const uint8_t *data)
{
	is_out_of_memory = type == starved_type;
	if (is_out_of_memory && !allocator)
		allocator = &unpack_wiping;

	ProtobufCMessage *message = __real_protobuf_c_message_unpack(type, allocator, size, data);
	is_out_of_memory = false;
	return message;
}

static void begin_starving(const ProtobufCMessageDescriptor *type)
{
	world_begin_with_slot(&world);
	CHECK_EQUAL(world_create(&world, object_make(1, 1, "key", CKO_SECRET_KEY, false)),
	            OUTCOME_DONE);
	world_reopen(&world); /* empties the cache of slots */
	starved_type = type;
}

static void end_starving(void)
{
	starved_type = NULL;
	world_end(&world);
}

static void object_without_memory_is_not_damaged(void)
{
	struct id id = id_of(1);
	Craton__Object *object = NULL;
	begin_starving(&craton__object__descriptor);
	CHECK_EQUAL(table_object_read(world.directory, 1, &id, &object), ERR_NO_MEMORY);
	end_starving();
}

static void slot_without_memory_is_not_damaged(void)
{
	struct slot_record slot;
	begin_starving(&craton__slot_state__descriptor);
	CHECK_EQUAL(table_slot_read(world.directory, 1, &slot), ERR_NO_MEMORY);
	end_starving();
}

static void guesses_without_memory_are_not_damaged(void)
{
	struct guesses guesses;
	begin_starving(&craton__guesses__descriptor);
	CHECK_EQUAL(guesses_unpack(&(struct bytes){ "", 0 }, &guesses), ERR_NO_MEMORY);
	end_starving();
}

TESTS("store: no memory", SAY(object_without_memory_is_not_damaged),
      SAY(slot_without_memory_is_not_damaged), SAY(guesses_without_memory_are_not_damaged))
