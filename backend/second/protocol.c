#include "backend/second/protocol.h"
#include "common/base/escape.h"
#include "common/cryptoki/mechanism/mechanism.h"
#include <stdlib.h>
#include <string.h>

struct bytes child_read_block(struct cursor *message)
{
	struct bytes block;
	block.data = cursor_block(message, &block.size);
	return block;
}

/* Copies the rest of the message, which is an array, into aligned memory. */
static void *copy_rest(struct cursor message)
{
	void *copy = malloc(message.size + 1);
	if (copy && message.size)
		memcpy(copy, message.data, message.size);
	return copy;
}

void child_write_step(const struct child_step *step, struct buf *out)
{
	buf_add_u8(out, (uint8_t)step->err);
	buf_add_u8(out, (uint8_t)step->login);
	buf_add_block(out, step->complaint.text, strlen(step->complaint.text));
}

enum err child_read_step(struct cursor *reply, struct child_step *out)
{
	uint8_t err = cursor_u8(reply);
	uint8_t login = cursor_u8(reply);
	struct bytes text = child_read_block(reply);
	if (reply->failed || err > ERR_USAGE || login > LOGIN_OUTCOME_REFUSED)
		return ERR_MALFORMED;

	out->err = (enum err)err;
	out->login = (enum login_outcome)login;
	escape_prefix(out->complaint.text, sizeof out->complaint.text, text.data, text.size);
	return ERR_OK;
}

void child_write_status(struct child_status status, struct buf *out)
{
	buf_add_u8(out, (uint8_t)status.health);
	buf_add_u64(out, status.rv);
}

enum err child_read_status(struct cursor *reply, struct child_status *out)
{
	uint8_t health = cursor_u8(reply);
	uint64_t rv = cursor_u64(reply);
	if (reply->failed || health > CHILD_OUTDATED || rv != (CK_RV)rv)
		return ERR_MALFORMED;

	*out = (struct child_status){ (enum child_health)health, (CK_RV)rv };
	return ERR_OK;
}

void child_write_description(const struct source_description *description, size_t sessions,
                             struct buf *out)
{
	buf_add_u32(out, (uint32_t)sessions);
	buf_add_u8(out, (uint8_t)(description->is_hardware | description->has_random << 1));
	buf_add(out, &description->info, sizeof description->info);
	buf_add(out, &description->place, sizeof description->place);
	buf_add(out, description->mechanisms,
	        description->mechanism_count * sizeof(struct mechanism));
}

static bool are_sorted(const struct mechanism *mechanisms, size_t count)
{
	for (size_t i = 1; i < count; i++) {
		if (mechanisms[i - 1].type > mechanisms[i].type)
			return false;
	}
	return true;
}

enum err child_read_description(struct cursor message, struct source_description *out,
                                size_t *sessions)
{
	size_t opened = cursor_u32(&message);
	uint8_t flags = cursor_u8(&message);
	const uint8_t *info = cursor_bytes(&message, sizeof out->info);
	const uint8_t *place = cursor_bytes(&message, sizeof out->place);
	if (message.failed || opened == 0 || opened > *sessions)
		return ERR_MALFORMED;

	size_t count = message.size / sizeof(struct mechanism);
	if (message.size % sizeof(struct mechanism) || count > MECHANISMS_MAX)
		return ERR_MALFORMED;

	struct mechanism *mechanisms = copy_rest(message);
	if (!mechanisms)
		return ERR_NO_MEMORY;
	if (!are_sorted(mechanisms, count)) {
		free(mechanisms);
		return ERR_MALFORMED;
	}

	memcpy(&out->info, info, sizeof out->info);
	memcpy(&out->place, place, sizeof out->place);
	out->is_hardware = flags & 1;
	out->has_random = flags & 2;
	out->mechanisms = mechanisms;
	out->mechanism_count = count;
	*sessions = opened;
	return ERR_OK;
}

void child_write_handles(const CK_OBJECT_HANDLE *handles, size_t count, struct buf *out)
{
	buf_add(out, handles, count * sizeof *handles);
}

enum err child_read_handles(struct cursor message, CK_OBJECT_HANDLE **out, size_t *count)
{
	size_t found = message.size / sizeof **out;
	if (message.size % sizeof **out || found > KEY_SOURCE_FOUND_MAX)
		return ERR_MALFORMED;

	*out = copy_rest(message);
	if (!*out)
		return ERR_NO_MEMORY;

	*count = found;
	return ERR_OK;
}

void child_write_attributes(const struct attribute_list *list, struct buf *out)
{
	for (size_t i = 0; i < list->count; i++) {
		buf_add_u64(out, list->items[i]->type);
		buf_add_block(out, list->items[i]->value.data, list->items[i]->value.len);
	}
}

static bool is_listed(CK_ATTRIBUTE_TYPE type, const CK_ATTRIBUTE_TYPE *types, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (types[i] == type)
			return true;
	}
	return false;
}

static enum err read_attribute(struct cursor *message, const CK_ATTRIBUTE_TYPE *types, size_t count,
                               struct attribute_list *out)
{
	CK_ATTRIBUTE_TYPE type = (CK_ATTRIBUTE_TYPE)cursor_u64(message);
	struct bytes value = child_read_block(message);
	if (message->failed || attribute_list_get(out, type))
		return ERR_MALFORMED;
	if (types && (!is_listed(type, types, count) || value.size > KEY_SOURCE_VALUE_SIZE_MAX))
		return ERR_MALFORMED;

	/* attribute_list_set rejects a value that does not have the form which its type demands. */
	return attribute_list_set(out, type, value.data, value.size);
}

enum err child_read_attributes(struct cursor message, const CK_ATTRIBUTE_TYPE *types, size_t count,
                               struct attribute_list *out)
{
	while (message.size) {
		enum err err = read_attribute(&message, types, count, out);
		if (err != ERR_OK) {
			attribute_list_finish(out);
			return err == ERR_NO_MEMORY ? err : ERR_MALFORMED;
		}
	}
	return ERR_OK;
}

void child_write_output(struct bytes output, struct bytes iv, struct buf *out)
{
	buf_add_block(out, output.data, output.size);
	buf_add_block(out, iv.data, iv.size);
}

enum err child_read_output(struct cursor message, const struct source_operation *operation,
                           struct buf *out)
{
	struct bytes output = child_read_block(&message);
	struct bytes iv = child_read_block(&message);
	if (message.failed || message.size)
		return ERR_MALFORMED;
	if (operation->kind == CRATON__CRYPT_KIND__DECRYPT && output.size > operation->data.size)
		return ERR_MALFORMED;

	if (iv.size) {
		struct iv_place place = mechanism_iv(operation->mechanism);
		if (iv.size != place.size)
			return ERR_MALFORMED;
		memcpy(place.at, iv.data, iv.size);
	}

	if (operation->kind == CRATON__CRYPT_KIND__VERIFY)
		return output.size ? ERR_MALFORMED : ERR_OK;

	buf_add(out, output.data, output.size);
	return out->failed ? ERR_NO_MEMORY : ERR_OK;
}
