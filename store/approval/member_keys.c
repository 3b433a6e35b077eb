#include "store/approval/member_keys.h"
#include "common/messages/bytes.h"
#include "common/messages/unpacking.h"
#include "store/parts.h"

static ProtobufCBinaryData view_forms(struct key_forms *forms)
{
	return (ProtobufCBinaryData){ forms->count * SHA256_SIZE, (uint8_t *)forms->hashes };
}

bool member_keys_pack(const struct member_keys *keys, struct buf *out)
{
	struct member_keys copy = *keys;
	Craton__MemberKeys message = CRATON__MEMBER_KEYS__INIT;
	message.present = view_forms(&copy.present);
	message.next = view_forms(&copy.next);
	return wire_pack_into(&message.base, out);
}

static void add_forms(struct key_forms *forms, ProtobufCBinaryData hashes)
{
	for (size_t i = 0; i < hashes.len / SHA256_SIZE; i++)
		key_forms_add(forms, hashes.data + i * SHA256_SIZE);
}

/* Unpacks the hashes of the TLS keys that a member has published, and adds them to `out`. A
 * malformed `value` adds none and is no error, because every node gets that same result. A lack of
 * memory affects only this node, so it returns ERR_NO_MEMORY. */
static enum err unpack_keys(const struct buf *value, struct member_keys *out)
{
	struct unpacking unpacking;
	unpacking_begin(&unpacking, SIZE_MAX);
	Craton__MemberKeys *message = craton__member_keys__unpack(&unpacking.allocator, value->size,
	                                                          value->data);
	if (!message)
		return unpacking_failure(&unpacking) == ERR_NO_MEMORY ? ERR_NO_MEMORY : ERR_OK;

	add_forms(&out->present, message->present);
	add_forms(&out->next, message->next);
	craton__member_keys__free_unpacked(message, NULL);
	return ERR_OK;
}

enum err member_keys_load(struct database *database, uint64_t id, struct member_keys *out)
{
	struct setting_name name = setting_name_member(SETTING_MEMBER_KEYS, id);
	struct buf value;
	*out = (struct member_keys){ .present.count = 0 };

	buf_init(&value, SETTING_SIZE_MAX);
	enum err err = setting_read(database, name.text, &value);
	if (err == ERR_OK)
		err = unpack_keys(&value, out);

	buf_finish(&value);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err member_keys_read(struct directory *directory, uint64_t id, struct member_keys *out)
{
	struct database *reader = NULL;
	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = member_keys_load(reader, id, out);

	readers_return(directory->readers, reader);
	return err;
}

bool member_keys_has(const struct member_keys *keys, const uint8_t hash[SHA256_SIZE])
{
	return key_forms_has(&keys->present, hash) || key_forms_has(&keys->next, hash);
}
