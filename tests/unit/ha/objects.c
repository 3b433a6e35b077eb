#include "ha/cache/objects.h"
#include "tests/check.h"
#include "common/wire/transport/call.h"
#include <malloc.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#undef pthread_mutex_unlock
int pthread_mutex_unlock(pthread_mutex_t *lock); /* ha/cache/objects.c calls the one below */

static struct id number(uint8_t n)
{
	return (struct id){ { n, 1, 2, 3, 4, 5, 6, 7, 8 } };
}

static CK_OBJECT_HANDLE learn_list(struct objects *objects, uint8_t n, struct attribute_list *list, uint64_t index)
{
	struct id id = number(n);
	Craton__ObjectBrief brief = CRATON__OBJECT_BRIEF__INIT;
	brief.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	brief.attributes = list->items;
	brief.n_attributes = list->count;
	CK_OBJECT_HANDLE handle = objects_learn(objects, &brief, index);
	attribute_list_finish(list);
	return handle;
}

static CK_OBJECT_HANDLE learn(struct objects *objects, uint8_t n, const char *label, uint64_t index)
{
	struct attribute_list list = { NULL, 0 };
	CHECK_EQUAL(attribute_list_set(&list, CKA_LABEL, label, strlen(label)), ERR_OK);
	return learn_list(objects, n, &list, index);
}

static CK_OBJECT_HANDLE learn_private(struct objects *objects, uint8_t n, uint64_t index)
{
	struct attribute_list list = { NULL, 0 };
	CHECK_EQUAL(attribute_list_set_bool(&list, CKA_PRIVATE, true), ERR_OK);
	return learn_list(objects, n, &list, index);
}

static Craton__Object *make_carried(uint8_t n, bool is_private)
{
	struct id id = number(n);
	struct attribute_list list = { NULL, 0 };
	Craton__Object *object = malloc(sizeof *object);
	craton__object__init(object);
	CHECK_EQUAL(attribute_list_set_bool(&list, CKA_PRIVATE, is_private), ERR_OK);
	object->id = (ProtobufCBinaryData){ ID_SIZE, malloc(ID_SIZE) };
	memcpy(object->id.data, id.bytes, ID_SIZE);
	object->attributes = list.items;
	object->n_attributes = list.count;
	return object;
}

static bool knows(struct objects *objects, CK_OBJECT_HANDLE handle)
{
	struct object *object = objects_look_up(objects, handle);
	object_release(object);
	return object != NULL;
}

static void object_found_again_keeps_its_handle(void)
{
	struct objects *objects = objects_create();
	CK_OBJECT_HANDLE one = learn(objects, 1, "one", 5), two = learn(objects, 2, "two", 5);
	CU_ASSERT(one != CK_INVALID_HANDLE && two != CK_INVALID_HANDLE && one != two);
	CU_ASSERT_EQUAL(learn(objects, 1, "one", 6), one);
	objects_destroy(objects);
}

static void looked_up_object_does_not_change(void)
{
	struct objects *objects = objects_create();
	CK_OBJECT_HANDLE handle = learn(objects, 1, "before", 5);
	struct object *held = objects_look_up(objects, handle);
	learn(objects, 1, "after", 6);
	struct object *now = objects_look_up(objects, handle);
	CU_ASSERT_EQUAL(attribute_list_get(&held->attributes, CKA_LABEL)->value.len, 6);
	CU_ASSERT_EQUAL(attribute_list_get(&now->attributes, CKA_LABEL)->value.len, 5);
	objects_forget(objects, handle);
	CU_ASSERT(!knows(objects, handle));
	CU_ASSERT_EQUAL(attribute_list_get(&now->attributes, CKA_LABEL)->value.len, 5);
	object_release(held);
	object_release(now);
	objects_destroy(objects);
}

static void reply_of_a_member_that_is_behind_changes_nothing(void)
{
	struct objects *objects = objects_create();
	CK_OBJECT_HANDLE handle = learn(objects, 1, "after", 6);
	CU_ASSERT_EQUAL(learn(objects, 1, "before", 5), handle);
	struct object *object = objects_look_up(objects, handle);
	CU_ASSERT_EQUAL(attribute_list_get(&object->attributes, CKA_LABEL)->value.len, 5);
	CU_ASSERT_EQUAL(object->index, 6);
	object_release(object);
	objects_destroy(objects);
}

/* A member that is behind may return it after another has reported that it is gone. */
static void report_of_destruction_outlives_an_update(void)
{
	struct objects *objects = objects_create();
	CK_OBJECT_HANDLE handle = learn(objects, 1, "one", 5);
	struct object *object = objects_look_up(objects, handle);
	atomic_store(&object->gone_by, 9);
	object_release(object);
	CU_ASSERT_EQUAL(learn(objects, 1, "one", 7), handle);
	object = objects_look_up(objects, handle);
	CU_ASSERT_EQUAL(object->index, 7);
	CU_ASSERT_EQUAL(atomic_load(&object->gone_by), 9);
	object_release(object);
	objects_destroy(objects);
}

static void handle_is_never_given_to_another_object(void)
{
	struct objects *objects = objects_create();
	CK_OBJECT_HANDLE before = learn(objects, 1, "one", 5);
	objects_forget(objects, before);
	CU_ASSERT(learn(objects, 1, "one", 5) > before); /* destroyed and back under the same id: not the same object */
	objects_destroy(objects);
	objects = objects_create();
	CU_ASSERT(learn(objects, 2, "two", 5) > before + 1);
	objects_destroy(objects);
}

static CK_OBJECT_HANDLE learn_found(struct objects *objects, const struct objects_watch *watch, uint8_t n)
{
	struct id id = number(n);
	Craton__ObjectBrief brief = CRATON__OBJECT_BRIEF__INIT;
	brief.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	return objects_learn_found(objects, watch, &brief, 5);
}

/* A search that begins later may find the object again, because it may have been undeleted. */
static void destroyed_object_is_hidden_only_from_searches_under_way(void)
{
	struct objects *objects = objects_create();
	CK_OBJECT_HANDLE handle = learn(objects, 1, "one", 5);
	struct object *object = objects_look_up(objects, handle);
	struct objects_watch *first = objects_watch_begin(objects);
	struct objects_watch *second = objects_watch_begin(objects);
	objects_forget_destroyed(objects, object);
	object_release(object);
	struct objects_watch *later = objects_watch_begin(objects);
	CU_ASSERT(!knows(objects, handle));
	CU_ASSERT_EQUAL(learn_found(objects, second, 1), CK_INVALID_HANDLE);
	objects_watch_end(objects, second);
	CU_ASSERT_EQUAL(learn_found(objects, first, 1), CK_INVALID_HANDLE);
	CU_ASSERT_NOT_EQUAL(learn_found(objects, first, 2), CK_INVALID_HANDLE);
	objects_watch_end(objects, first);
	CU_ASSERT(learn_found(objects, later, 1) > handle);
	objects_watch_end(objects, later);
	objects_destroy(objects);
}

static void session_objects_end_with_their_session(void)
{
	struct objects *objects = objects_create();
	CK_OBJECT_HANDLE one = objects_carry(objects, 10, make_carried(1, false), 3);
	CK_OBJECT_HANDLE two = objects_carry(objects, 11, make_carried(2, false), 3);
	CK_OBJECT_HANDLE stored = learn(objects, 3, "stored", 3);
	objects_forget_session(objects, 10);
	CU_ASSERT(!knows(objects, one));
	CU_ASSERT(knows(objects, two));
	CU_ASSERT(knows(objects, stored));
	objects_destroy(objects);
}

static unsigned wiped;

static void count_and_free(void *user, void *at)
{
	(void)user;
	wiped++;
	free(at);
}

static void session_object_is_wiped_at_its_end(void)
{
	struct objects *objects = objects_create();
	ProtobufCAllocator before = unpack_wiping;
	objects_carry(objects, 10, make_carried(1, false), 3);
	unpack_wiping.free = count_and_free;
	objects_forget_session(objects, 10);
	unpack_wiping = before;
	CU_ASSERT(wiped > 0);
	objects_destroy(objects);
}

static void handles_of_private_objects_end_with_the_login(void)
{
	struct objects *objects = objects_create();
	CK_OBJECT_HANDLE open = objects_carry(objects, 10, make_carried(1, false), 3), stored = learn(objects, 3, "stored", 3);
	CK_OBJECT_HANDLE closed = objects_carry(objects, 10, make_carried(2, true), 3), closed_stored = learn_private(objects, 4, 3);
	objects_forget_private(objects);
	CU_ASSERT(knows(objects, open));
	CU_ASSERT(knows(objects, stored));
	CU_ASSERT(!knows(objects, closed));
	CU_ASSERT(!knows(objects, closed_stored));
	CU_ASSERT(learn_private(objects, 4, 3) > closed_stored); /* found again after another login */
	objects_forget_all(objects);
	CU_ASSERT(!knows(objects, open));
	objects_destroy(objects);
}

static void changed_session_object_keeps_its_handle_and_is_shown_again(void)
{
	struct objects *objects = objects_create();
	CK_OBJECT_HANDLE handle = objects_carry(objects, 10, make_carried(1, false), 3);
	struct object *before = objects_look_up(objects, handle);
	before->shown = 7;
	CU_ASSERT_EQUAL(objects_carry_changed(objects, before, make_carried(1, true), 4), ERR_OK);
	CU_ASSERT_EQUAL(objects_carry_changed(objects, before, make_carried(1, false), 5), ERR_BUSY); /* that would undo the other change */
	struct object *after = objects_look_up(objects, handle);
	CU_ASSERT(after != before && object_is_private(after) && after->session == 10 && after->shown == 0);
	objects_forget_session(objects, 10);
	CU_ASSERT_EQUAL(objects_carry_changed(objects, after, make_carried(1, true), 5), ERR_BUSY); /* too late: its session has ended */
	CU_ASSERT(!knows(objects, handle));
	object_release(before);
	object_release(after);
	objects_destroy(objects);
}

static void session_objects_are_found_in_order_of_creation(void)
{
	struct objects *objects = objects_create();
	struct attribute_list all = { NULL, 0 };
	CK_OBJECT_HANDLE *handles;
	size_t count;
	for (uint8_t i = 1; i <= 100; i++)
		objects_carry(objects, 10, make_carried(i, false), 3);
	CU_ASSERT_EQUAL_FATAL(objects_find_carried(objects, &all, true, &handles, &count), ERR_OK);
	CU_ASSERT_EQUAL(count, 100);
	for (size_t i = 1; i < count; i++)
		CU_ASSERT(handles[i - 1] < handles[i]);
	free(handles);
	objects_destroy(objects);
}

static void session_objects_must_have_every_attribute_searched_for(void)
{
	struct objects *objects = objects_create();
	struct attribute_list all = { NULL, 0 }, closed = { NULL, 0 };
	CK_OBJECT_HANDLE *handles, one = objects_carry(objects, 10, make_carried(1, false), 3);
	size_t count;
	objects_carry(objects, 10, make_carried(2, true), 3);
	learn(objects, 3, "stored", 3);
	CHECK_EQUAL(attribute_list_set_bool(&closed, CKA_PRIVATE, true), ERR_OK);
	CU_ASSERT_EQUAL(objects_find_carried(objects, &all, true, &handles, &count), ERR_OK);
	CU_ASSERT_EQUAL(count, 2);
	free(handles);
	(void)objects_find_carried(objects, &all, false, &handles, &count);
	CU_ASSERT(count == 1 && handles[0] == one);
	free(handles);
	(void)objects_find_carried(objects, &closed, true, &handles, &count);
	CU_ASSERT_EQUAL(count, 1);
	free(handles);
	attribute_list_finish(&closed);
	objects_destroy(objects);
}

/* Adds an object as another thread would, as soon as the lock is free: ha/cache/objects.c is built to call this for pthread_mutex_unlock. */
static struct objects *disturbed;
static CK_OBJECT_HANDLE others;

int unlock_and_be_disturbed(pthread_mutex_t *lock)
{
	struct objects *objects = disturbed;
	int result = pthread_mutex_unlock(lock);
	disturbed = NULL;
	if (objects)
		others = learn(objects, 1, "one", 5);
	return result;
}

static void object_found_by_two_threads_has_one_handle(void)
{
	struct objects *objects = disturbed = objects_create();
	CK_OBJECT_HANDLE handle = learn(objects, 1, "one", 5);
	CU_ASSERT_NOT_EQUAL(others, CK_INVALID_HANDLE);
	CU_ASSERT_EQUAL(handle, others);
	objects_destroy(objects);
}

static void object_with_malformed_id_is_refused(void)
{
	struct objects *objects = objects_create();
	Craton__ObjectBrief brief = CRATON__OBJECT_BRIEF__INIT;
	CU_ASSERT_EQUAL(objects_learn(objects, &brief, 1), CK_INVALID_HANDLE);
	Craton__Object *carried = malloc(sizeof *carried);
	craton__object__init(carried);
	CU_ASSERT_EQUAL(objects_carry(objects, 1, carried, 1), CK_INVALID_HANDLE);
	objects_destroy(objects);
}

#define FOUND 100000

static void learn_key(struct objects *objects, uint32_t number, Craton__ObjectBrief *brief)
{
	struct id id = { { 0 } };
	for (size_t i = 0; i < 4; i++)
		id.bytes[i] = (uint8_t)(number >> 8 * i);
	brief->id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	CU_ASSERT_NOT_EQUAL_FATAL(objects_learn(objects, brief, 1), CK_INVALID_HANDLE);
}

/* Under a sanitizer, which has an allocator of its own, mallinfo2 sees nothing. */
static void found_object_takes_at_most_256_bytes(void)
{
	struct attribute_list list = { NULL, 0 };
	Craton__ObjectBrief brief = CRATON__OBJECT_BRIEF__INIT;
	struct objects *objects = objects_create();
	for (CK_ATTRIBUTE_TYPE type = CKA_ENCRYPT; type <= CKA_DERIVE; type++)
		CHECK_EQUAL(attribute_list_set_bool(&list, type, true), ERR_OK);
	brief.attributes = list.items;
	brief.n_attributes = list.count;
	struct mallinfo2 before = mallinfo2();
	for (uint32_t i = 0; i < FOUND; i++)
		learn_key(objects, i, &brief);
	struct mallinfo2 after = mallinfo2();
	size_t each = (after.uordblks + after.hblkhd - before.uordblks - before.hblkhd) / FOUND;
	CU_ASSERT(each <= 256);
	if (each > 256)
		fprintf(stderr, "bytes of each object: %zu\n", each);
	objects_destroy(objects);
	attribute_list_finish(&list);
}

static struct iv_counters *carry_aes_key(struct objects *objects, uint8_t n, const char *wrapped)
{
	Craton__Object *carried = make_carried(n, false);
	struct attribute_list list = { carried->attributes, carried->n_attributes };
	CHECK_EQUAL(attribute_list_set_ulong(&list, CKA_KEY_TYPE, CKK_AES), ERR_OK);
	carried->attributes = list.items;
	carried->n_attributes = list.count;
	carried->sealed = malloc(sizeof *carried->sealed);
	craton__sealed__init(carried->sealed);
	carried->sealed->wrapped = (ProtobufCBinaryData){ strlen(wrapped), (uint8_t *)strdup(wrapped) };

	struct object *object = objects_look_up(objects, objects_carry(objects, 10, carried, 3));
	struct iv_counters *counters = object->brief->iv_counters;
	object_release(object);
	return counters;
}

static void session_keys_with_one_seal_share_their_iv_counters(void)
{
	struct objects *objects = objects_create();
	struct iv_counters *counters = carry_aes_key(objects, 1, "one value");
	CU_ASSERT_PTR_EQUAL(carry_aes_key(objects, 2, "one value"), counters);
	CU_ASSERT(carry_aes_key(objects, 3, "another value") != counters);
	objects_destroy(objects);
}

TESTS("ha objects", SAY(session_keys_with_one_seal_share_their_iv_counters),
	SAY(object_found_again_keeps_its_handle), SAY(object_found_by_two_threads_has_one_handle), SAY(looked_up_object_does_not_change),
	SAY(reply_of_a_member_that_is_behind_changes_nothing), SAY(report_of_destruction_outlives_an_update),
	SAY(handle_is_never_given_to_another_object), SAY(session_objects_end_with_their_session),
	SAY(session_object_is_wiped_at_its_end), SAY(handles_of_private_objects_end_with_the_login), SAY(session_objects_are_found_in_order_of_creation), SAY(changed_session_object_keeps_its_handle_and_is_shown_again),
	SAY(session_objects_must_have_every_attribute_searched_for), SAY(object_with_malformed_id_is_refused),
	SAY(destroyed_object_is_hidden_only_from_searches_under_way), SAY(found_object_takes_at_most_256_bytes))
