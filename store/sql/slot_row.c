/* A slot as bytes, both ways. */
#include "store/parts.h"
#include "common/messages/bytes.h"
#include <string.h>

static void pin_to_state(const struct pin_record *pin, Craton__PinState *state)
{
	craton__pin_state__init(state);
	state->salt = (ProtobufCBinaryData){ sizeof pin->salt, (uint8_t *)(uintptr_t)pin->salt };
	state->mac = (ProtobufCBinaryData){ sizeof pin->mac, (uint8_t *)(uintptr_t)pin->mac };
	state->failures = pin->failures;
}

static bool pin_from_state(const Craton__PinState *state, struct pin_record *pin)
{
	if (!state)
		return true;
	if (state->salt.len != sizeof pin->salt || state->mac.len != sizeof pin->mac)
		return false;
	pin->is_set = true;
	pin->failures = state->failures;
	memcpy(pin->salt, state->salt.data, sizeof pin->salt);
	memcpy(pin->mac, state->mac.data, sizeof pin->mac);
	return true;
}

enum err slot_pack(const struct slot_record *slot, const struct slot_access *access, struct buf *out)
{
	Craton__PinState so, user;
	Craton__SlotState state;
	craton__slot_state__init(&state);
	pin_to_state(&slot->so, &so);
	pin_to_state(&slot->user, &user);
	state.slot = slot->slot;
	state.label = (char *)(uintptr_t)slot->label;
	state.serial = (char *)(uintptr_t)slot->serial;
	state.generation = slot->generation;
	state.life = slot->life;
	state.undeleted_index = slot->undeleted_index;
	state.so = slot->so.is_set ? &so : NULL;
	state.user = slot->user.is_set ? &user : NULL;
	state.allowed = access->allowed;
	state.n_allowed = access->count;
	state.so_logins = slot->so_logins != slot->generation ? slot->so_logins : 0;
	state.user_logins = slot->user_logins != slot->generation ? slot->user_logins : 0;
	state.objects_max = slot->limits.objects_max;
	state.bytes_max = slot->limits.bytes_max;
	state.requires_login = slot->limits.requires_login;
	state.refuses_software_keys = slot->limits.refuses_software_keys;
	state.refuses_copying = slot->limits.refuses_copying;
	state.spares_session_objects = slot->limits.spares_session_objects;
	state.choices = slot->limits.choices;
	state.objects = slot->usage.objects;
	state.bytes = slot->usage.bytes;
	return wire_pack_into(&state.base, out) ? ERR_OK : ERR_NO_MEMORY;
}

bool slot_unpack(const void *body, size_t size, struct slot_record *out, struct slot_access *access)
{
	Craton__SlotState *state = craton__slot_state__unpack(NULL, size, body);
	memset(out, 0, sizeof *out);
	if (access)
		*access = (struct slot_access){ NULL, 0 };
	bool ok = state && strlen(state->label) < sizeof out->label && strlen(state->serial) < sizeof out->serial
	          && pin_from_state(state->so, &out->so) && pin_from_state(state->user, &out->user)
	          && (!access || slot_access_copy(access, state->allowed, state->n_allowed) == ERR_OK);
	if (ok) {
		out->slot = state->slot;
		strcpy(out->label, state->label);
		strcpy(out->serial, state->serial);
		out->generation = state->generation;
		out->life = state->life;
		out->undeleted_index = state->undeleted_index;
		out->limits = (struct slot_limits){ state->objects_max, state->bytes_max, state->requires_login, state->refuses_software_keys,
		                                    state->refuses_copying, state->spares_session_objects, state->choices };
		out->usage = (struct slot_usage){ state->objects, state->bytes };
		out->so_logins = state->so_logins ? state->so_logins : state->generation;
		out->user_logins = state->user_logins ? state->user_logins : state->generation;
	}
	craton__slot_state__free_unpacked(state, NULL);
	return ok;
}

bool slot_unpack_row(sqlite3_stmt *statement, struct slot_record *out, struct slot_access *access)
{
	struct bytes body = column_bytes(statement, 0);
	return slot_unpack(body.data, body.size, out, access);
}
