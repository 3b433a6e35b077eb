/* The requests that describe and list virtual slots, as far as the client may see them. */
#include "node/access.h"
#include "common/wire/product.h"
#include "node/health/health.h"
#include "node/login/guess.h"
#include "node/request/contact.h"
#include "node/request/derive_guard.h"
#include "store/object/destroyed.h"
#include "store/slot/pending_pin.h"
#include "store/slot/slot_access.h"
#include <stdlib.h>
#include <string.h>

#define DESTROYED_PAGE_MAX 1000 /* slots in one reply */

struct pin_flags {
	CK_FLAGS count_low, final_try, locked;
};

/* Reads the count of wrong PINs and the lockout of the calling client for `role`. With `of_all`,
 * which is for an administrator's list of slots, it reads the worst state of any client instead. */
static enum err state_of_pin(struct context *context, const struct slot_record *slot,
                             Craton__Role role, bool of_all, struct guess_state *out)
{
	struct node *node = context->node;
	struct guesses guesses;

	if (!of_all)
		return guess_state(node, &context->client->identity, slot->slot, role, out);

	enum err err = directory_guesses(node->directory, slot->slot, role, &guesses);
	if (err == ERR_OK)
		*out = guesses_worst(&guesses, clock_wall_ms());
	return err;
}

/* Returns the token flags for the state of one PIN. The PKCS#11 table "Token Information Flags"
 * sets COUNT_LOW "if an incorrect PIN has been entered at least once since the last successful
 * authentication", and FINAL_TRY "if supplying an incorrect PIN will cause it to become locked". */
static CK_FLAGS pin_flags(const struct guess_state *state, const struct pin_flags *flags)
{
	CK_FLAGS out = 0;
	if (state->failures > 0)
		out |= flags->count_low;
	if (state->is_final)
		out |= flags->final_try;
	if (state->is_locked)
		out |= flags->locked;
	return out;
}

static enum err token_flags(struct context *context, const struct slot_record *slot, bool of_all,
                            CK_FLAGS *out)
{
	static const struct pin_flags user = { CKF_USER_PIN_COUNT_LOW, CKF_USER_PIN_FINAL_TRY,
		                               CKF_USER_PIN_LOCKED };
	static const struct pin_flags so = { CKF_SO_PIN_COUNT_LOW, CKF_SO_PIN_FINAL_TRY,
		                             CKF_SO_PIN_LOCKED };
	struct guess_state state;
	enum err err = ERR_OK;
	*out = CKF_RNG | CKF_LOGIN_REQUIRED;
	if (pin_is_pending(&slot->so))
		*out |= CKF_TOKEN_INITIALIZED | CKF_SO_PIN_TO_BE_CHANGED;
	if (pin_is_pending(&slot->user))
		*out |= CKF_USER_PIN_TO_BE_CHANGED;

	if (pin_is_usable(&slot->so) &&
	    (err = state_of_pin(context, slot, CRATON__ROLE__ROLE_SO, of_all, &state)) == ERR_OK)
		*out |= CKF_TOKEN_INITIALIZED | pin_flags(&state, &so);
	if (err == ERR_OK && pin_is_usable(&slot->user) &&
	    (err = state_of_pin(context, slot, CRATON__ROLE__ROLE_USER, of_all, &state)) == ERR_OK)
		*out |= CKF_USER_PIN_INITIALIZED | pin_flags(&state, &user);
	return err;
}

/* Fills `info` from the slot's record. Returns false if memory runs out, or if `info` is NULL
 * because its own allocation has failed. */
static bool describe_slot(Craton__SlotInfo *info, const struct slot_record *slot, CK_FLAGS flags)
{
	if (!info)
		return false;

	info->slot = slot->slot;
	info->label = strdup(slot->label);
	info->serial = strdup(slot->serial);
	info->manufacturer = strdup(PRODUCT_MANUFACTURER);
	info->model = strdup(PRODUCT_NAME);
	info->token_flags = flags;
	info->pin_generation = slot->generation + 1;
	info->pin_size_min = PIN_SIZE_MIN;
	info->pin_size_max = PIN_SIZE_MAX;
	info->objects_max = slot->limits.objects_max;
	info->bytes_max = slot->limits.bytes_max;
	info->requires_login = slot->limits.requires_login;
	info->spares_session_objects = slot->limits.spares_session_objects;
	info->choices = slot->limits.choices;
	info->refuses_software_keys = slot->limits.refuses_software_keys;
	info->refuses_copying = slot->limits.refuses_copying;
	info->objects = slot->usage.objects;
	info->bytes = slot->usage.bytes;

	return info->label && info->serial && info->manufacturer && info->model;
}

/* Adds the slot's access list to `info`, which only administrators get. The message takes over the
 * entries, and `access` is left empty. */
static enum err tell_access(Craton__SlotInfo *info, struct slot_access *access)
{
	if (access->count && !(info->rights = calloc(access->count, sizeof *info->rights)))
		return ERR_NO_MEMORY;
	for (size_t i = 0; i < access->count; i++) {
		char *entry = access->allowed[i];
		info->rights[info->n_rights++] = slot_access_get_rights(access, entry);
		entry[access_entry_get_name_size(entry)] = '\0';
	}

	info->allowed = access->allowed;
	info->n_allowed = access->count;
	*access = (struct slot_access){ NULL, 0 };
	return ERR_OK;
}

CK_RV answer_slot_info(struct context *context)
{
	struct slot_record slot;
	if (context->request->slot_info && context->request->slot_info->is_barrier) {
		/* The client wants a current log index, so a majority must confirm it. This node's
		 * lease is not enough. The creation of an object does not wait for a disconnected
		 * node, so such a node can miss an entry while its lease is still valid. */
		if (!contact_confirm(context))
			return CKR_FUNCTION_FAILED;
		context->reply->may_be_stale = false;
	}

	enum err err = directory_slot(context->node->directory, context->request->slot, &slot);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? CKR_SLOT_ID_INVALID
		                            : context_fail_err(context, err, "reading the slot");

	CK_FLAGS flags, slot_flags = 0;
	err = token_flags(context, &slot, false, &flags);
	if (err == ERR_OK && context->request->slot_info &&
	    context->request->slot_info->wants_slot_flags)
		err = hardware_read_slot_flags(context->node, &slot, &slot_flags);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the slot");

	Craton__SlotInfo *info = REPLY_BODY(context->reply, SLOT_INFO, slot_info);
	if (!describe_slot(info, &slot, flags))
		return CKR_HOST_MEMORY;
	info->slot_flags = slot_flags;
	info->own_rights = context->client->rights;
	return CKR_OK;
}

/* Returns the number of clients on the access list. The calling client, `name`, is counted even if
 * it has no entry. Some clients have access without one, such as root on this node. */
static uint32_t count_clients(const struct slot_access *access, const char *name)
{
	return (uint32_t)access->count - slot_access_has(access, ACCESS_LIST_NONE) +
	       !slot_access_has(access, name);
}

/* Returns true if the list should include each slot's CKF_HW_SLOT. `craton checkup` needs that, and
 * is recognised by `wants_exposed_keys`. A witness has no token, so it reports no flags. */
static bool wants_slot_flags(const struct context *context)
{
	const Craton__SlotListRequest *request = context->request->slot_list;
	return request && request->wants_exposed_keys && context->client->may_administer &&
	       !context->node->config->is_witness;
}

/* Appends `slot` to the reply's list, if this client may know that the slot exists. */
static CK_RV list_slot(struct context *context, const struct slot_record *slot)
{
	const struct client *client = context->client;
	Craton__SlotListReply *body = context->reply->slot_list;
	struct slot_access access;
	char name[ACCESS_NAME_SIZE];
	enum err err = directory_slot_access(context->node->directory, slot->slot, &access);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? CKR_OK
		                            : context_fail_err(context, err, "reading the slots");

	access_name(&client->identity, name);
	if (client->may_administer || client->identity.kind == IDENTITY_AUDITOR ||
	    access_sees(&client->identity, name, &access)) {
		CK_FLAGS flags;
		err = token_flags(context, slot, client->may_administer, &flags);
		Craton__SlotInfo *info = err == ERR_OK ? MESSAGE_APPEND(body, list) : NULL;
		if (err == ERR_OK && !describe_slot(info, slot, flags))
			err = ERR_NO_MEMORY;
		if (err == ERR_OK) {
			info->own_rights = access_get_rights(&client->identity, name, &access);
			info->is_open = access.count == 0;
			info->client_count = count_clients(&access, name);
		}

		if (err == ERR_OK && client->may_administer)
			err = tell_access(info, &access);
		if (err == ERR_OK && wants_slot_flags(context)) {
			err = hardware_read_slot_flags(context->node, slot, &flags);
			info->slot_flags = flags;
		}
	}

	slot_access_finish(&access);
	return context_fail_err(context, err, "reading the slots");
}

static CK_RV list_slots(struct context *context, const struct slot_record *slots, size_t count)
{
	CK_RV rv = REPLY_BODY(context->reply, SLOT_LIST, slot_list) ? CKR_OK : CKR_HOST_MEMORY;
	for (size_t i = 0; rv == CKR_OK && i < count; i++)
		rv = list_slot(context, &slots[i]);
	return rv;
}

/* Appends a removed slot that can still be undeleted to the reply, without its PINs. Returns
 * ERR_TOO_BIG if the page is full, which ends the iteration. */
static enum err list_destroyed(void *context, const Craton__Destroyed *destroyed)
{
	Craton__SlotListReply *body = context;
	body->has_more_destroyed = body->n_destroyed == DESTROYED_PAGE_MAX;
	if (body->has_more_destroyed)
		return ERR_TOO_BIG;

	Craton__Destroyed *item = MESSAGE_APPEND(body, destroyed);
	if (!item)
		return ERR_NO_MEMORY;

	item->number = destroyed->number;
	item->slot = destroyed->slot;
	item->destroyed_ms = destroyed->destroyed_ms;
	item->expires_ms = destroyed->expires_ms;
	item->objects = destroyed->objects;
	item->is_removed = destroyed->is_removed;
	item->label = strdup(destroyed->label);
	item->used_by = strdup(destroyed->used_by);
	return item->label && item->used_by ? ERR_OK : ERR_NO_MEMORY;
}

/* Adds the grace period for destroyed objects, and the removed slots if an administrator asks. */
static CK_RV add_grace(struct context *context, Craton__SlotListReply *body)
{
	const Craton__SlotListRequest *request = context->request->slot_list;
	struct directory *directory = context->node->directory;
	uint64_t period_ms;
	enum err err = directory_grace_period(directory, &period_ms);
	for (size_t i = 0; i < body->n_list; i++)
		body->list[i]->keep_destroyed_ms = period_ms;

	if (err == ERR_OK && request && request->wants_destroyed && context->client->may_administer)
		err = directory_destroyed_slots(directory, request->destroyed_after, list_destroyed,
		                                body);
	return body->has_more_destroyed
	               ? CKR_OK
	               : context_fail_err(context, err, "reading the removed slots");
}

static CK_RV add_own_users(Craton__SlotListReply *body)
{
	struct own_users users;
	access_name_own_users(&users);

	for (size_t i = 0; i < OWN_USERS_MAX; i++)
		if (!message_append_text(&body->own_users, &body->n_own_users, users.names[i]))
			return CKR_HOST_MEMORY;
	return CKR_OK;
}

static CK_RV add_exposed_keys(struct context *context, Craton__SlotListReply *body)
{
	const Craton__SlotListRequest *request = context->request->slot_list;
	if (!request || !request->wants_exposed_keys || !context->client->may_administer)
		return CKR_OK;

	enum err err = derive_guard_count_exposed(context->node, body);
	return context_fail_err(context, err, "counting the keys that derive");
}

CK_RV answer_slot_list(struct context *context)
{
	struct slot_record *slots = NULL;
	size_t count = 0;
	enum err err = directory_slots(context->node->directory, &slots, &count);
	CK_RV rv = err == ERR_OK ? list_slots(context, slots, count)
	                         : context_fail_err(context, err, "reading the slots");
	free(slots);

	if (rv == CKR_OK && context->client->may_administer)
		rv = add_own_users(context->reply->slot_list);
	if (rv == CKR_OK)
		rv = add_exposed_keys(context, context->reply->slot_list);
	return rv == CKR_OK ? add_grace(context, context->reply->slot_list) : rv;
}
