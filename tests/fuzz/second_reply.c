/* The bytes that a second token's child process sends on a channel, read as each kind of reply. */
#include "backend/second/channel.h"
#include "backend/second/protocol.h"
#include "common/base/array.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define CHANNEL_COUNT 4
#define IV_SIZE 12

static void require_that(bool holds)
{
	if (!holds)
		abort();
}

static void read_as_step(struct cursor reply)
{
	struct child_step step;
	if (child_read_step(&reply, &step) != ERR_OK)
		return;
	require_that(!strpbrk(step.complaint.text, "\n\033"));

	struct source_description description;
	size_t sessions = CHANNEL_COUNT;
	if (child_read_description(reply, &description, &sessions) != ERR_OK)
		return;

	require_that(sessions >= 1 && sessions <= CHANNEL_COUNT);
	require_that(description.mechanism_count <= MECHANISMS_MAX);
	free(description.mechanisms);
}

static void read_as_attributes(struct cursor body)
{
	static const CK_ATTRIBUTE_TYPE types[] = {
		CKA_CLASS,        CKA_LABEL, CKA_SIGN, CKA_START_DATE, CKA_ALLOWED_MECHANISMS,
		CKA_WRAP_TEMPLATE
	};
	struct attribute_list list = { NULL, 0 };

	if (child_read_attributes(body, types, COUNT(types), &list) == ERR_OK) {
		for (size_t i = 0; i < COUNT(types); i++)
			attribute_list_remove(&list, types[i]);
	}
	require_that(list.count == 0);
	attribute_list_finish(&list);
}

static void read_as_output(struct cursor body)
{
	uint8_t iv[IV_SIZE + 1] = { 0 }, ciphertext[32] = { 0 };
	CK_GCM_PARAMS parameter = { .pIv = iv, .ulIvLen = IV_SIZE, .ulTagBits = 128 };
	CK_MECHANISM mechanism = { CKM_AES_GCM, &parameter, sizeof parameter };
	const struct source_operation operation = {
		.kind = CRATON__CRYPT_KIND__DECRYPT,
		.mechanism = &mechanism,
		.data = { ciphertext, sizeof ciphertext },
	};

	struct buf out;
	buf_init(&out, CHILD_REPLY_SIZE_MAX);
	(void)child_read_output(body, &operation, &out);
	require_that(out.size <= sizeof ciphertext && iv[IV_SIZE] == 0);
	buf_finish(&out);
}

static void read_as_call(struct cursor reply)
{
	struct child_status status;
	if (child_read_status(&reply, &status) != ERR_OK)
		return;

	CK_OBJECT_HANDLE *handles;
	size_t count;
	if (child_read_handles(reply, &handles, &count) == ERR_OK) {
		require_that(count * sizeof *handles == reply.size);
		free(handles);
	}

	read_as_attributes(reply);
	read_as_output(reply);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	int ends[2];
	require_that(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
	send(ends[1], data, size, MSG_DONTWAIT);
	close(ends[1]);

	struct buf reply;
	buf_init(&reply, CHILD_REPLY_SIZE_MAX);
	if (token_channel_receive(&(struct token_channel){ .fd = ends[0] }, &reply) == ERR_OK) {
		read_as_step(cursor_over(reply.data, reply.size));
		read_as_call(cursor_over(reply.data, reply.size));
	}

	buf_finish(&reply);
	close(ends[0]);
	return 0;
}
