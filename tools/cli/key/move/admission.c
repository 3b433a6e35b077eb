/* Finds the refusals that are known before a key leaves its token. A trial copy cannot show them,
 * because a slot's limits do not apply to session objects. */
#include "common/wire/access_list.h"
#include "tools/cli/key/move/move_private.h"
#include "tools/cli/slot/slots.h"

/* The least that a slot adds to a stored attribute, to an object, and to a key, in bytes. */
#define ATTRIBUTE_OVERHEAD 4
#define OBJECT_OVERHEAD 20
#define SEAL_OVERHEAD 48

enum err move_fetch_limits(struct move *move)
{
	const struct module_settings *settings = &move->target->settings;
	if (move->target->is_other)
		settings = move->source->settings.other;
	if (!settings)
		return ERR_OK;

	/* A request changes only the client's view of the members. */
	struct admin *client = (struct admin *)(uintptr_t)&settings->client;
	Craton__Reply *reply = NULL;
	client->needs_current = true;
	enum err err = slots_fetch(client, &reply, move->complaint);
	if (err != ERR_OK)
		return err;

	CK_SLOT_ID id = move->target->is_other ? settings->slot : move->target->slot;
	const Craton__SlotInfo *slot = slot_with_id(reply->slot_list, id);
	if (slot)
		move->limits = (struct move_limits){
			.is_read_only = slot->own_rights == RIGHTS_SIGN ||
			                slot->own_rights == RIGHTS_USE,
			.refuses_keys = slot->refuses_software_keys,
			.objects_max = slot->objects_max,
			.bytes_max = slot->bytes_max,
			.objects = slot->objects,
			.bytes = slot->bytes,
		};
	else
		err = key_explain(CKR_SLOT_ID_INVALID, move->complaint,
		                  "the limits of slot %lu cannot be read", id);

	reply_free(reply);
	return err;
}

bool move_may_send_keys(const struct move *move)
{
	return !move->limits.is_read_only && !move->limits.refuses_keys && move->refusal == CKR_OK;
}

const char *move_explain_staying(const struct move_object *key)
{
	if (!portable_is_wrapped(&key->attributes))
		return NULL;
	if (key->is_resident)
		return "it is a resident key, so it cannot leave its token";
	if (!key->is_extractable)
		return "it is not extractable, so it cannot leave its token";
	if (key->needs_trusted_key)
		return "it has CKA_WRAP_WITH_TRUSTED, so only a key that its SO trusts can wrap it";
	return NULL;
}

/* Returns a lower bound, so that no move is refused that would fit. The private parts of an RSA key
 * take about 4.5 times the size of its modulus. */
static uint64_t estimate_size(const struct attribute_list *object)
{
	uint64_t size = OBJECT_OVERHEAD;
	for (size_t i = 0; i < object->count; i++)
		size += ATTRIBUTE_OVERHEAD + object->items[i]->value.len;

	if (portable_is_wrapped(object))
		size += SEAL_OVERHEAD + attribute_list_ulong(object, CKA_VALUE_LEN, 0) +
		        4 * attribute_list_bytes(object, CKA_MODULUS).size;
	return size;
}

static bool is_leaving(const struct move_object *object)
{
	return object->outcome == MOVE_PENDING && !move_explain_staying(object);
}

static bool exceeds_quota(const struct move_limits *limits, uint64_t count, uint64_t size)
{
	return (limits->objects_max && limits->objects + count > limits->objects_max) ||
	       (limits->bytes_max && limits->bytes + size > limits->bytes_max);
}

void move_predict_refusal(struct move *move)
{
	uint64_t count = 0, size = 0;
	bool has_key = false;
	if (move->key && !is_leaving(move->key) && !move_object_has_arrived(move->key))
		return;

	for (size_t i = 0; i < move->objects.count; i++) {
		const struct move_object *object = &move->objects.list[i];
		if (is_leaving(object)) {
			count++;
			size += estimate_size(&object->attributes);
			has_key |= portable_is_wrapped(&object->attributes);
		}
	}

	if (count && move->limits.is_read_only)
		move->refusal = CKR_SESSION_READ_ONLY;
	else if (has_key && move->limits.refuses_keys)
		move->refusal = CKR_TOKEN_WRITE_PROTECTED;
	else if (count && exceeds_quota(&move->limits, count, size))
		move->refusal = CKR_DEVICE_MEMORY;
}

enum err move_admit_pending(struct move *move)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < move->objects.count; i++) {
		struct move_object *object = &move->objects.list[i];
		const char *reason = move_explain_staying(object);
		if (reason && object->outcome == MOVE_PENDING)
			err = move_leave_object(move, object, MOVE_STAYS, reason);
	}
	if (err != ERR_OK)
		return err;

	move_predict_refusal(move);
	if (move->refusal == CKR_DEVICE_MEMORY)
		return complain(
			move->complaint, ERR_REFUSED,
			"nothing was moved into the slot \"%s\": the slot's quota has no space "
			"for all missing objects. `craton slot list` shows its use, and `craton "
			"slot set` raises it",
			move->target->slot_label);
	return key_explain(move->refusal, move->complaint, "nothing was moved into the slot \"%s\"",
	                   move->target->slot_label);
}
