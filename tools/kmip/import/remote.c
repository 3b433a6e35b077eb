#include "tools/kmip/import/remote.h"
#include "common/base/escape.h"
#include "tools/kmip/service/service_private.h"
#include <inttypes.h>
#include <string.h>

/* The Credential Type "Username and Password". */
#define CREDENTIAL_PASSWORD 1

/* The Result Reason "Authentication Not Successful". */
#define AUTHENTICATION_FAILED 3

struct remote_text remote_escape_text(struct bytes text)
{
	struct remote_text out = { "" };
	if (text.size)
		escape_prefix(out.text, sizeof out.text, text.data, text.size);

	return out;
}

/* ---- requests */

static void write_credential(const struct kmip_remote *remote, struct buf *out)
{
	size_t authentication = ttlv_begin(out, TAG_AUTHENTICATION);
	size_t credential = ttlv_begin(out, TAG_CREDENTIAL);
	ttlv_add_number(out, TAG_CREDENTIAL_TYPE, TTLV_ENUMERATION, CREDENTIAL_PASSWORD);

	size_t value = ttlv_begin(out, TAG_CREDENTIAL_VALUE);
	ttlv_add_text(out, TAG_USERNAME, remote->username);
	if (remote->password)
		ttlv_add_bytes(out, TAG_PASSWORD, TTLV_TEXT,
		               (struct bytes){ remote->password->data, remote->password->size });

	ttlv_end(out, value);
	ttlv_end(out, credential);
	ttlv_end(out, authentication);
}

static void write_request(const struct kmip_remote *remote, enum operation_number operation,
                          const struct buf *payload, struct buf *out)
{
	size_t message = ttlv_begin(out, TAG_REQUEST_MESSAGE);
	size_t header = ttlv_begin(out, TAG_REQUEST_HEADER);
	operation_write_version(out, remote->minor);
	if (remote->username)
		write_credential(remote, out);
	ttlv_add_number(out, TAG_BATCH_COUNT, TTLV_INTEGER, 1);
	ttlv_end(out, header);

	size_t item = ttlv_begin(out, TAG_BATCH_ITEM);
	ttlv_add_number(out, TAG_OPERATION, TTLV_ENUMERATION, operation);
	ttlv_add_bytes(out, TAG_REQUEST_PAYLOAD, TTLV_STRUCTURE, ttlv_view_buffer(payload).value);
	ttlv_end(out, item);

	ttlv_end(out, message);
	out->failed |= payload->failed;
}

/* ---- replies */

/* A refused credential ends the work, because further requests could lock the account. */
static enum err read_refusal(struct kmip_remote *remote, struct ttlv item)
{
	struct remote_text message = remote_escape_text(ttlv_find(item, TAG_RESULT_MESSAGE).value);
	remote->reason = ttlv_find_number(item, TAG_RESULT_REASON, REASON_GENERAL_FAILURE);
	if (remote->reason == AUTHENTICATION_FAILED)
		return complain(&remote->failure, ERR_CONFIG,
		                "the server does not accept this client: \"%s\"; check "
		                "--certificate, --username and --password-file",
		                message.text);

	return complain(&remote->failure, ERR_REFUSED, "%s (Result Reason %" PRId64 ")",
	                message.text, remote->reason);
}

static enum err read_reply(struct kmip_remote *remote, enum operation_number operation)
{
	struct ttlv message;
	if (!ttlv_parse(ttlv_view_buffer(&remote->reply).value, &message) ||
	    message.tag != TAG_RESPONSE_MESSAGE || ttlv_count(message, TAG_BATCH_ITEM) != 1)
		return complain(&remote->failure, ERR_MALFORMED, "the reply is not valid KMIP");

	struct ttlv item = ttlv_find(message, TAG_BATCH_ITEM);
	int64_t status = ttlv_find_number(item, TAG_RESULT_STATUS, -1);
	remote->version = ttlv_find(ttlv_find(message, TAG_RESPONSE_HEADER), TAG_VERSION);
	if (status > 0)
		return read_refusal(remote, item);

	struct ttlv payload = ttlv_find(item, TAG_RESPONSE_PAYLOAD);
	if (status < 0 || ttlv_find_number(item, TAG_OPERATION, operation) != operation ||
	    (payload.type && payload.type != TTLV_STRUCTURE))
		return complain(&remote->failure, ERR_MALFORMED,
		                "the reply does not match the request");

	remote->payload = payload;

	return ERR_OK;
}

/* ---- calls */

void remote_finish(struct kmip_remote *remote)
{
	buf_finish(&remote->reply);
	remote->version = remote->payload = (struct ttlv){ .type = TTLV_NONE };
	remote->reason = 0;
}

enum err remote_call(struct kmip_remote *remote, enum operation_number operation,
                     struct buf *payload)
{
	struct buf request = { .size_max = REMOTE_REQUEST_SIZE_MAX };
	write_request(remote, operation, payload, &request);
	buf_finish(payload);

	remote_finish(remote);
	buf_init(&remote->reply, REMOTE_REPLY_SIZE_MAX);

	enum err err;
	if (request.failed)
		err = complain(&remote->failure, ERR_NO_MEMORY, "out of memory");
	else
		err = remote->exchange(remote->context, ttlv_view_buffer(&request).value,
		                       &remote->reply, &remote->failure);
	buf_finish(&request);

	return err == ERR_OK ? read_reply(remote, operation) : err;
}

enum err remote_call_on(struct kmip_remote *remote, enum operation_number operation, const char *id,
                        const struct buf *fields)
{
	struct buf payload = { .size_max = REMOTE_REQUEST_SIZE_MAX };
	ttlv_add_text(&payload, TAG_UNIQUE_IDENTIFIER, id);
	if (fields) {
		buf_add(&payload, fields->data, fields->size);
		payload.failed |= fields->failed;
	}

	enum err err = remote_call(remote, operation, &payload);
	struct ttlv named = ttlv_find(remote->payload, TAG_UNIQUE_IDENTIFIER);
	if (!named.type || ttlv_is_equal(named, (struct ttlv){ 0, TTLV_TEXT, { id, strlen(id) } }))
		return err;

	remote->payload = (struct ttlv){ .type = TTLV_NONE };

	return complain(&remote->failure, ERR_MALFORMED, "the reply is about the object \"%s\"",
	                remote_escape_text(named.value).text);
}

bool remote_is_lost(enum err err)
{
	return err != ERR_OK && err != ERR_REFUSED && err != ERR_MALFORMED && err != ERR_CLOSED;
}

/* ---- versions */

/* Returns x for the Protocol Version 1.x, or -1 if this client does not speak that version. */
static int read_minor(struct ttlv version)
{
	int64_t minor = ttlv_find_number(version, TAG_VERSION_MINOR, -1);
	if (ttlv_find_number(version, TAG_VERSION_MAJOR, 0) != 1 || minor < 0 ||
	    minor > VERSION_MINOR_MAX)
		return -1;

	return (int)minor;
}

/* Sets *out to the best version that the reply offers, or to -1. */
static enum err discover_version(struct kmip_remote *remote, int *out)
{
	struct buf payload = { .size_max = REMOTE_REQUEST_SIZE_MAX };
	for (int minor = VERSION_MINOR_MAX; minor >= 0; minor--)
		operation_write_version(&payload, minor);
	enum err err = remote_call(remote, OPERATION_DISCOVER_VERSIONS, &payload);

	*out = -1;
	TTLV_FOR_EACH (version, remote->payload)
		if (read_minor(version) > *out)
			*out = read_minor(version);

	/* A server without this operation shows its version in the reply's header. */
	if (remote->reason == REASON_OPERATION_NOT_SUPPORTED)
		*out = read_minor(remote->version);

	return err;
}

/* Some servers refuse a request in a later version than theirs, or close the connection. KMIP 1.0
 * has no DiscoverVersions, so it is assumed when all later versions have failed. */
enum err remote_negotiate(struct kmip_remote *remote)
{
	for (remote->minor = VERSION_MINOR_MAX; remote->minor > 0; remote->minor--) {
		int offered;
		enum err err = discover_version(remote, &offered);
		if (remote_is_lost(err))
			return err;

		if (offered >= 0) {
			remote->minor = offered;
			break;
		}
	}

	return ERR_OK;
}
