/* No copy of a secret stays behind in the memory of a channel, of OpenSSL, or of a message, a
 * buffer or a list that was freed (docs/secrets.md). The test sees each block that the product's
 * code or OpenSSL frees. */
#include "common/base/secret.h"
#include "tests/unit/wire/pair.h"
#include "common/cryptoki/attribute/attributes.h"
#include "common/wire/transport/call.h"
#include "common/wire/transport/channel_private.h"
#include <malloc.h>
#include <openssl/crypto.h>
#include <stdatomic.h>
#include <sys/mman.h>

#define PIN "pin-7c41e09b5d2a"
#define PIN_SIZE (sizeof PIN - 1)
#define MESSAGE_SIZE_MAX (300u << 10) /* more than a channel keeps between frames */

static uint8_t pins[MESSAGE_SIZE_MAX]; /* the PIN, again and again */
static atomic_uint freed_with_pin;

static bool has_pin(const void *data, size_t size)
{
	return data && memmem(data, size, PIN, PIN_SIZE);
}

/* ---- the product's memory */

static _Atomic(const void *) watched; /* set to NULL when the block passes through __wrap_free */
static size_t locked_size, undumped_size;

void __real_free(void *block);
void __wrap_free(void *block);
int __real_munmap(void *pages, size_t size);
int __wrap_munmap(void *pages, size_t size);
int __wrap_mlock(const void *pages, size_t size);
int __wrap_madvise(void *pages, size_t size, int advice);

void __wrap_free(void *block)
{
	if (block == watched)
		watched = NULL;
	if (block)
		freed_with_pin += has_pin(block, malloc_usable_size(block));
	__real_free(block);
}

int __wrap_munmap(void *pages, size_t size)
{
	freed_with_pin += has_pin(pages, size);
	return __real_munmap(pages, size);
}

int __wrap_mlock(const void *pages, size_t size)
{
	(void)pages;
	locked_size = size;
	return 0;
}

int __wrap_madvise(void *pages, size_t size, int advice)
{
	(void)pages;
	undumped_size = advice == MADV_DONTDUMP ? size : 0;
	return 0;
}

/* ---- OpenSSL's memory */

struct block {
	struct block *next, **link;
	size_t size;
	max_align_t bytes[];
};

static struct block *blocks;
static pthread_mutex_t blocks_lock = PTHREAD_MUTEX_INITIALIZER;

static struct block *block_of(void *bytes)
{
	return (struct block *)((char *)bytes - offsetof(struct block, bytes));
}

static void *allocate_block(size_t size, const char *file, int line)
{
	(void)file, (void)line;
	struct block *block = calloc(1, sizeof *block + size);
	if (!block)
		return NULL;
	pthread_mutex_lock(&blocks_lock);
	*block = (struct block){ .next = blocks, .link = &blocks, .size = size };
	if (blocks)
		blocks->link = &block->next;
	blocks = block;
	pthread_mutex_unlock(&blocks_lock);
	return block->bytes;
}

static void free_block(void *bytes, const char *file, int line)
{
	(void)file, (void)line;
	if (!bytes)
		return;
	struct block *block = block_of(bytes);
	pthread_mutex_lock(&blocks_lock);
	*block->link = block->next;
	if (block->next)
		block->next->link = block->link;
	pthread_mutex_unlock(&blocks_lock);
	free(block);
}

static void *resize_block(void *bytes, size_t size, const char *file, int line)
{
	void *resized = allocate_block(size, file, line);
	if (resized && bytes) {
		memcpy(resized, bytes, size < block_of(bytes)->size ? size : block_of(bytes)->size);
		free_block(bytes, file, line);
	}
	return resized;
}

static unsigned count_openssl_blocks_with_pin(void)
{
	unsigned count = 0;
	for (const struct block *block = blocks; block; block = block->next)
		count += has_pin(block->bytes, block->size);
	return count;
}

/* ---- channels */

static void check_nothing_was_freed_with_the_pin(void)
{
	CU_ASSERT_EQUAL(atomic_exchange(&freed_with_pin, 0), 0);
}

static void check_channel_is_wiped(const struct channel *channel)
{
	CU_ASSERT_FALSE(has_pin(channel->inbox, sizeof channel->inbox));
	CU_ASSERT_FALSE(has_pin(channel->large.data, channel->large.capacity));
	CU_ASSERT_FALSE(has_pin(channel->outbox.data, channel->outbox.capacity));
}

static void check_pair_is_wiped(const struct pair *pair)
{
	check_channel_is_wiped(pair->a);
	check_channel_is_wiped(pair->b);
	CU_ASSERT_EQUAL(count_openssl_blocks_with_pin(), 0);
	check_nothing_was_freed_with_the_pin();
}

/* One thread sends and receives in turns, so that the frame may be larger than the socket's
 * buffer. */
static bool pass_bytes(struct pair *pair, struct frame *frame)
{
	short events;
	CU_ASSERT_EQUAL_FATAL(channel_send_on(pair->a, &events), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(channel_receive_frame(pair->b, FRAME_SIZE_MAX, 0, frame, &events),
	                      ERR_OK);
	return !events;
}

static void check_frames_are_wiped(struct pair *pair)
{
	static const size_t sizes[] = { PIN_SIZE, INBOX_SIZE - 16, INBOX_SIZE + 1, 100u << 10,
		                        MESSAGE_SIZE_MAX };
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		struct frame frame;
		Craton__Login login = CRATON__LOGIN__INIT;
		login.pin = (ProtobufCBinaryData){ sizes[i], pins };
		CU_ASSERT_EQUAL_FATAL(channel_pack(pair->a, FRAME_REQUEST, &login.base), ERR_OK);
		AWAIT("the whole frame", pass_bytes(pair, &frame));
		CU_ASSERT_TRUE(has_pin(frame.data, frame.size));
		channel_release_frame(pair->b);
		check_pair_is_wiped(pair);
	}
	pair_close(pair);
	check_nothing_was_freed_with_the_pin();
}

static void frames_over_a_unix_socket_are_wiped_on_both_ends(void)
{
	struct pair pair;
	pair_open_unix(&pair);
	check_frames_are_wiped(&pair);
}

static void frames_over_tls_are_wiped_on_both_ends_and_in_openssl(void)
{
	struct pair pair;
	pair_open_tls(&pair);
	check_frames_are_wiped(&pair);
}

static void send_pins(struct channel *channel, size_t size)
{
	CU_ASSERT_EQUAL_FATAL(
		channel_send(channel, FRAME_REQUEST, pins, size, deadline_in(PATIENCE_MS)), ERR_OK);
}

/* The second frame begins at the end of the inbox and is moved to its start. */
static void frame_that_was_moved_within_the_inbox_is_wiped(void)
{
	struct pair pair;
	pair_open_unix(&pair);
	send_pins(pair.a, INBOX_SIZE - 500);
	send_pins(pair.a, 1000);
	for (int i = 0; i < 2; i++) {
		struct frame frame;
		CU_ASSERT_EQUAL_FATAL(channel_await_frame(pair.b, FRAME_SIZE_MAX,
		                                          deadline_in(PATIENCE_MS), PATIENCE_MS,
		                                          &frame),
		                      ERR_OK);
		channel_release_frame(pair.b);
	}
	check_pair_is_wiped(&pair);
	pair_close(&pair);
}

static void closing_wipes_frames_that_were_not_released_or_sent(void)
{
	static const size_t sizes[] = { PIN_SIZE, 2 * INBOX_SIZE };
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		struct pair pair;
		struct frame frame;
		Craton__Login login = CRATON__LOGIN__INIT;
		login.pin = (ProtobufCBinaryData){ sizes[i], pins };
		pair_open_unix(&pair);
		CU_ASSERT_EQUAL_FATAL(channel_pack(pair.a, FRAME_REQUEST, &login.base), ERR_OK);
		AWAIT("the whole frame", pass_bytes(&pair, &frame));
		CU_ASSERT_EQUAL(channel_pack(pair.a, FRAME_REQUEST, &login.base), ERR_OK);
		pair_close(&pair);
		check_nothing_was_freed_with_the_pin();
	}
}

static void frame_that_could_not_be_sent_is_wiped(void)
{
	struct pair pair;
	pair_open_unix(&pair);
	channel_interrupt(pair.a);
	CU_ASSERT_EQUAL(
		channel_send(pair.a, FRAME_REQUEST, pins, PIN_SIZE, deadline_in(PATIENCE_MS)),
		ERR_CLOSED);
	check_pair_is_wiped(&pair);
	pair_close(&pair);
}

/* ---- messages */

static void request_is_wiped_in_the_channel_and_when_it_is_freed(void)
{
	struct pair pair;
	Craton__Login login = CRATON__LOGIN__INIT;
	Craton__Request sent = CRATON__REQUEST__INIT, *received = NULL;
	login.pin = (ProtobufCBinaryData){ 4 * PIN_SIZE, pins };
	sent.body_case = CRATON__REQUEST__BODY_LOGIN;
	sent.login = &login;
	pair_open_unix(&pair);
	CU_ASSERT_EQUAL(call_send_request(pair.a, &sent), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(call_receive(pair.b, FRAME_SIZE_MAX, deadline_in(PATIENCE_MS),
	                                   PATIENCE_MS, &received),
	                      ERR_OK);
	watched = received->login->pin.data;
	request_free(received);
	CU_ASSERT_PTR_NULL(watched);
	check_pair_is_wiped(&pair);
	pair_close(&pair);
}

static void reply_is_wiped_in_the_channel_and_when_it_is_freed(void)
{
	struct pair pair;
	Craton__CryptReply crypt = CRATON__CRYPT_REPLY__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply sent = CRATON__REPLY__INIT, *received = NULL;
	crypt.data = (ProtobufCBinaryData){ 4 * PIN_SIZE, pins };
	sent.body_case = CRATON__REPLY__BODY_CRYPT;
	sent.crypt = &crypt;
	pair_open_unix(&pair);
	CU_ASSERT_EQUAL(call_answer(pair.b, &sent, deadline_in(PATIENCE_MS)), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(call(pair.a, &request, PATIENCE_MS, DEADLINE_NEVER, &received),
	                      ERR_OK);
	watched = received->crypt->data.data;
	reply_free(received);
	CU_ASSERT_PTR_NULL(watched);
	check_pair_is_wiped(&pair);
	pair_close(&pair);
}

static void malformed_request_is_wiped(void)
{
	/* A ticket, then a slot_info whose bytes are no message. */
	static const char packed[] = "\x22\x10" PIN "\x5a\x01\xff";
	struct pair pair;
	Craton__Request *received = NULL;
	pair_open_unix(&pair);
	CU_ASSERT_EQUAL(channel_send(pair.a, FRAME_REQUEST, packed, sizeof packed - 1,
	                             deadline_in(PATIENCE_MS)),
	                ERR_OK);
	CU_ASSERT_EQUAL(call_receive(pair.b, FRAME_SIZE_MAX, deadline_in(PATIENCE_MS), PATIENCE_MS,
	                             &received),
	                ERR_MALFORMED);
	check_pair_is_wiped(&pair);
	pair_close(&pair);
}

/* ---- buffers, lists and secrets */

static void buffer_is_wiped_when_it_grows_shrinks_and_ends(void)
{
	struct buf buf;
	buf_init(&buf, sizeof pins);
	buf_add(&buf, pins, 4 * PIN_SIZE);
	watched = buf.data;
	buf_add(&buf, pins, 100 * PIN_SIZE);
	CU_ASSERT_PTR_NULL(watched);
	buf_consume(&buf, buf.size - 1);
	CU_ASSERT_FALSE(has_pin(buf.data, buf.capacity));
	buf_add(&buf, pins, PIN_SIZE);
	buf_finish(&buf);
	check_nothing_was_freed_with_the_pin();
}

static void attribute_is_wiped_when_it_is_replaced_removed_or_freed(void)
{
	struct attribute_list list = { 0 };
	CU_ASSERT_EQUAL(attribute_list_set(&list, CKA_VALUE, pins, PIN_SIZE), ERR_OK);
	CU_ASSERT_EQUAL(attribute_list_set(&list, CKA_VALUE, pins, 2 * PIN_SIZE), ERR_OK);
	CU_ASSERT_EQUAL(attribute_list_set(&list, CKA_PRIME_1, pins, PIN_SIZE), ERR_OK);
	attribute_list_remove(&list, CKA_PRIME_1);
	watched = attribute_list_get(&list, CKA_VALUE)->value.data;
	attribute_list_finish(&list);
	CU_ASSERT_PTR_NULL(watched);
	check_nothing_was_freed_with_the_pin();
}

static void secret_is_locked_kept_from_core_dumps_and_wiped(void)
{
	locked_size = undumped_size = 0;
	struct secret *secret = secret_create(pins, 10000);
	CU_ASSERT_TRUE(locked_size >= 10000);
	CU_ASSERT_EQUAL(undumped_size, locked_size);
	secret_destroy(secret);
	check_nothing_was_freed_with_the_pin();
}

static void observe_openssl(void)
{
	CU_ASSERT_TRUE_FATAL(CRYPTO_set_mem_functions(allocate_block, resize_block, free_block));
	for (size_t i = 0; i < sizeof pins; i++)
		pins[i] = (uint8_t)PIN[i % PIN_SIZE];
}

TESTS_WITH("wire: wiping", observe_openssl, NULL,
           SAY(frames_over_a_unix_socket_are_wiped_on_both_ends),
           SAY(frames_over_tls_are_wiped_on_both_ends_and_in_openssl),
           SAY(frame_that_was_moved_within_the_inbox_is_wiped),
           SAY(closing_wipes_frames_that_were_not_released_or_sent),
           SAY(frame_that_could_not_be_sent_is_wiped),
           SAY(request_is_wiped_in_the_channel_and_when_it_is_freed),
           SAY(reply_is_wiped_in_the_channel_and_when_it_is_freed), SAY(malformed_request_is_wiped),
           SAY(buffer_is_wiped_when_it_grows_shrinks_and_ends),
           SAY(attribute_is_wiped_when_it_is_replaced_removed_or_freed),
           SAY(secret_is_locked_kept_from_core_dumps_and_wiped))
