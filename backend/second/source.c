/* Implements the key source interface (key_source.h) for the second token. Each search, reading or
 * operation is one request to the child process. */
#include "backend/second/channel.h"
#include "backend/second/protocol.h"
#include "backend/second/second_private.h"
#include "backend/token/answer.h"
#include "backend/token/pool/share.h"
#include "common/messages/bytes.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct child_call {
	struct second_token *token;
	uint64_t generation;
	struct buf request, reply;

	/* The part of the reply that follows the status. */
	struct cursor body;
};

const char *second_describe_failure(enum err err)
{
	if (err == ERR_TIMEOUT)
		return "a call into the second token hangs; check the device, or raise "
		       "answer_limit in [resident] if it is only slow";
	if (err == ERR_MALFORMED)
		return "the second token's process has sent a malformed reply; check its module";
	if (err == ERR_NO_MEMORY)
		return "no memory for a call into the second token";
	return "the second token's process has ended; check the device and its module";
}

struct complaint second_describe_code(CK_RV rv)
{
	struct complaint why;
	complaint_set(&why, "the second token has failed: %s; check the device",
	              answer_describe(rv).text);
	return why;
}

static struct child_call begin_call(struct key_source *source, uint64_t generation,
                                    enum child_request kind)
{
	struct child_call call = { .token = (struct second_token *)source,
		                   .generation = generation };
	buf_init(&call.request, CHILD_REQUEST_SIZE_MAX);
	buf_init(&call.reply, CHILD_REPLY_SIZE_MAX);
	buf_add_u8(&call.request, (uint8_t)kind);
	return call;
}

static void finish_call(struct child_call *call)
{
	buf_finish(&call->request);
	buf_finish(&call->reply);
}

/* Takes the token out of service, so that a new child process is started. Returns the code for the
 * failed call. */
static CK_RV abandon_child(const struct child_call *call, const char *why)
{
	second_token_restart(call->token, call->generation, why);
	return CKR_TOKEN_NOT_PRESENT;
}

static CK_RV read_status(struct child_call *call)
{
	struct child_status status;
	call->body = cursor_over(call->reply.data, call->reply.size);
	if (child_read_status(&call->body, &status) != ERR_OK)
		return abandon_child(call, second_describe_failure(ERR_MALFORMED));

	if (status.health == CHILD_HEALTHY)
		return status.rv;
	if (status.health == CHILD_OUTDATED) {
		second_token_reload(
			call->token, call->generation,
			"the second token's store has changed, and is being read again");
		return CKR_TOKEN_NOT_PRESENT;
	}

	return abandon_child(call, second_describe_code(status.rv).text);
}

static CK_RV call_child(struct child_call *call, enum channel_priority priority)
{
	struct channel_loan loan;
	CK_RV rv = channel_pool_borrow(&call->token->pool, call->generation, priority, &loan);
	if (rv != CKR_OK)
		return rv;

	const struct token_channel channel = { loan.fd, channel_pool_keep_waiting, &loan };
	enum err err = token_channel_call(&channel, &call->request, &call->reply);
	if (err == ERR_OK)
		rv = read_status(call);
	else
		rv = abandon_child(call, second_describe_failure(err));

	channel_pool_return(&loan);
	return rv;
}

/* Sends the call's request and waits for the reply. The call may queue behind other calls inside
 * the token as well as in the node, so its whole duration is treated as time in a queue. During
 * that time the client gets heartbeats, and the request's deadline is extended. */
static CK_RV perform_call(struct child_call *call, enum channel_priority priority)
{
	if (call->request.failed)
		return CKR_HOST_MEMORY;

	int64_t begun_ms = share_begin_wait(&call->token->pool.progress);
	CK_RV rv = call_child(call, priority);
	share_end_wait(begun_ms);
	return rv;
}

/* Returns the call's result, given the result `err` of parsing the reply's body. A malformed body
 * also restarts the child process. */
static CK_RV accept_body(const struct child_call *call, enum err err)
{
	if (err == ERR_MALFORMED)
		return abandon_child(call, second_describe_failure(err));
	return err == ERR_OK ? CKR_OK : CKR_HOST_MEMORY;
}

static uint64_t get_generation(struct key_source *source)
{
	return ((struct second_token *)source)->pool.generation;
}

static CK_RV copy_description(const struct source_description *description,
                              struct source_description *out)
{
	size_t count = description->mechanism_count;
	struct mechanism *mechanisms = calloc(count + 1, sizeof *mechanisms);
	if (!mechanisms)
		return CKR_HOST_MEMORY;

	memcpy(mechanisms, description->mechanisms, count * sizeof *mechanisms);
	*out = *description;
	out->mechanisms = mechanisms;
	return CKR_OK;
}

static CK_RV describe_token(struct key_source *source, uint64_t generation,
                            struct source_description *out)
{
	struct second_token *token = (struct second_token *)source;
	*out = (struct source_description){ .mechanisms = NULL };

	pthread_mutex_lock(&token->lock);
	CK_RV rv = channel_pool_check(&token->pool, generation);
	if (rv == CKR_OK)
		rv = copy_description(&token->description, out);
	pthread_mutex_unlock(&token->lock);
	return rv;
}

static CK_RV find_objects(struct key_source *source, uint64_t generation,
                          const struct attribute_list *match, CK_OBJECT_HANDLE **out, size_t *count)
{
	struct child_call call = begin_call(source, generation, CHILD_FIND);
	child_write_attributes(match, &call.request);

	*out = NULL;
	*count = 0;
	CK_RV rv = perform_call(&call, CHANNEL_FOR_LOOKUP);
	if (rv == CKR_OK)
		rv = accept_body(&call, child_read_handles(call.body, out, count));

	finish_call(&call);
	return rv;
}

static CK_RV read_attributes(struct key_source *source, struct source_object object,
                             const CK_ATTRIBUTE_TYPE *types, size_t count,
                             struct attribute_list *out)
{
	assert(count <= KEY_SOURCE_TYPES_MAX);
	struct child_call call = begin_call(source, object.generation, CHILD_READ);
	buf_add_u64(&call.request, object.handle);
	for (size_t i = 0; i < count; i++)
		buf_add_u64(&call.request, types[i]);

	CK_RV rv = perform_call(&call, CHANNEL_FOR_LOOKUP);
	if (rv == CKR_OK)
		rv = accept_body(&call, child_read_attributes(call.body, types, count, out));

	finish_call(&call);
	return rv;
}

static CK_RV use_key(struct key_source *source, struct source_object key,
                     const struct source_operation *operation, struct buf *out)
{
	if (operation->data.size > KEY_SOURCE_INPUT_SIZE_MAX) {
		bool is_ciphertext = operation->kind == CRATON__CRYPT_KIND__DECRYPT;
		return is_ciphertext ? CKR_ENCRYPTED_DATA_LEN_RANGE : CKR_DATA_LEN_RANGE;
	}

	struct child_call call = begin_call(source, key.generation, CHILD_OPERATE);
	call.reply.size_max += operation->data.size;
	buf_add_u64(&call.request, key.handle);
	buf_add_u8(&call.request, (uint8_t)operation->kind);
	buf_add_block(&call.request, operation->data.data, operation->data.size);
	buf_add_block(&call.request, operation->signature.data, operation->signature.size);
	wire_pack_into(&operation->wire->base, &call.request);

	CK_RV rv = perform_call(&call, CHANNEL_FOR_OPERATION);
	if (rv == CKR_OK)
		rv = accept_body(&call, child_read_output(call.body, operation, out));

	finish_call(&call);
	return rv;
}

const struct key_source_ops second_source_ops = {
	.get_generation = get_generation,
	.describe = describe_token,
	.find = find_objects,
	.read = read_attributes,
	.operate = use_key,
};

void second_token_check(struct second_token *token, enum second_check check)
{
	struct child_call call = begin_call(&token->source, token->pool.generation, CHILD_CHECK);
	buf_add_u8(&call.request, (uint8_t)check);
	perform_call(&call, CHANNEL_FOR_LOOKUP);
	finish_call(&call);
}
