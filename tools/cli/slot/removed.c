/* The list of removed slots, and craton slot undelete. */
#include "common/base/array.h"
#include "common/cryptoki/attribute/attributes.h"
#include "tools/cli/print.h"
#include "tools/cli/slot/slots.h"
#include "common/status/render.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* ---- the list */

static enum err take_page(struct removed_slots *slots, Craton__SlotListReply *page,
                          struct complaint *complaint)
{
	if (!ARRAY_RESERVE(slots->list, slots->count + page->n_destroyed + 1))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	for (size_t i = 0; i < page->n_destroyed; i++)
		slots->list[slots->count++] = page->destroyed[i];
	page->n_destroyed = 0;
	return ERR_OK;
}

static enum err fetch_pages(struct admin *admin, struct removed_slots *out,
                            struct complaint *complaint)
{
	Craton__SlotListRequest body = CRATON__SLOT_LIST_REQUEST__INIT;
	enum err err;
	body.wants_destroyed = true;
	do {
		body.destroyed_after = out->count ? out->list[out->count - 1]->number : 0;
		reply_free(out->reply);
		err = admin_read(admin, REQUEST_FOR(slot_list, &body), &out->reply, complaint);
		if (err == ERR_OK)
			err = take_page(out, out->reply->slot_list, complaint);
	} while (err == ERR_OK && out->reply->slot_list->has_more_destroyed);
	return err;
}

enum err removed_slots_run(struct admin *admin, const struct options *options,
                           removed_slots_action *act, struct complaint *complaint)
{
	struct removed_slots slots = { .count = 0 };
	enum err err = fetch_pages(admin, &slots, complaint);
	if (err == ERR_OK)
		err = act(admin, options, &slots, complaint);
	for (size_t i = 0; i < slots.count; i++)
		craton__destroyed__free_unpacked(slots.list[i], NULL);
	free(slots.list);
	reply_free(slots.reply);
	return err;
}

bool removed_slot_is_named(const Craton__Destroyed *slot, const char *name)
{
	return slot_is_named(slot->slot, slot->label, name);
}

static const char *name_cause(const Craton__Destroyed *slot)
{
	return slot->is_removed ? "removed" : "initialised";
}

/* A slot is kept beyond its grace period after a partition (store/object/partition.h). */
static void add_end(struct table *table, const Craton__Destroyed *slot)
{
	if (slot->expires_ms)
		table_add(table, "%s", status_format_time(slot->expires_ms).text);
	else
		table_add(table, "%s", *slot->used_by ? "held:used" : "held");
}

/* The first column is no number, so that a script does not take a row for that of a slot that
 * exists. */
void removed_slots_print(FILE *out, const struct removed_slots *slots, const char *name)
{
	struct table table;
	table_init(&table, "WAS SLOT LABEL OBJECTS AT KEPT-UNTIL NUMBER");
	for (size_t i = 0; i < slots->count; i++) {
		const Craton__Destroyed *slot = slots->list[i];
		if (name && !removed_slot_is_named(slot, name))
			continue;
		table_add(&table, "%s", name_cause(slot));
		table_add(&table, "%" PRIu32, slot->slot);
		table_add(&table, "%s", slot->label);
		table_add(&table, "%" PRIu64, slot->objects);
		table_add(&table, "%s", status_format_time(slot->destroyed_ms).text);
		add_end(&table, slot);
		table_add(&table, "%" PRIu64, slot->number);
	}
	table_print(&table, out);
}

json_t *removed_slots_to_json(const struct removed_slots *slots)
{
	json_t *array = json_array();
	for (size_t i = 0; i < slots->count; i++) {
		const Craton__Destroyed *slot = slots->list[i];
		json_t *object = json_append(array, json_object());
		json_put_unsigned(object, "slot", slot->slot);
		json_put_text(object, "label", slot->label);
		json_put_text(object, "was", name_cause(slot));
		json_put_unsigned(object, "objects", slot->objects);
		json_put_signed(object, "destroyed_ms", slot->destroyed_ms);
		json_put(object, "expires_ms",
		         slot->expires_ms ? json_integer(slot->expires_ms) : json_null());
		json_put_bool(object, "used_since", *slot->used_by);
		json_put_unsigned(object, "number", slot->number);
	}
	return array;
}

/* ---- craton slot undelete */

static bool has_number(const Craton__Destroyed *slot, const char *number)
{
	char text[24];
	snprintf(text, sizeof text, "%" PRIu64, slot->number);
	return strcmp(text, number) == 0;
}

static const Craton__Destroyed *choose_slot(const struct removed_slots *slots,
                                            const struct options *options,
                                            struct complaint *complaint)
{
	const Craton__Destroyed *found = NULL;
	size_t count = 0;
	for (size_t i = 0; i < slots->count; i++) {
		if (removed_slot_is_named(slots->list[i], options->operand) &&
		    (!options->number || has_number(slots->list[i], options->number))) {
			found = slots->list[i];
			count++;
		}
	}
	if (count == 1)
		return found;
	if (count) {
		removed_slots_print(stderr, slots, options->operand);
		complaint_set(complaint,
		              "%s names %zu slots that can be undeleted; choose one with --number",
		              options->operand, count);
	} else {
		complaint_set(
			complaint,
			"no removed slot %s is kept%s; `craton slot list` shows those that are, "
			"`craton status` the grace period",
			options->operand, options->number ? " under that number" : "");
	}
	return NULL;
}

static enum err refuse_used_id(const Craton__Destroyed *slot, const Craton__SlotInfo *user,
                               struct complaint *complaint)
{
	return complain(complaint, ERR_REFUSED,
	                "slot %" PRIu32 " is in use as \"%s\", and its earlier keys can come back "
	                "only in its place. Run `craton slot remove %" PRIu32
	                "` (%s), then `craton slot undelete %" PRIu32 " --number %" PRIu64 "`",
	                slot->slot, user->label, slot->slot,
	                user->keep_destroyed_ms
	                        ? "its present keys are then kept in their turn"
	                        : "its present keys are then lost, because keep-destroyed is off",
	                slot->slot, slot->number);
}

/* The nodes decide. This check keeps approvers from voting for a request that must fail. */
static enum err check_label(const Craton__SlotListReply *present, const char *label,
                            struct complaint *complaint)
{
	for (size_t i = 0; *label && i < present->n_list; i++)
		if (strcmp(present->list[i]->label, label) == 0)
			return complain(complaint, ERR_REFUSED,
			                "nothing was undeleted: slot %" PRIu32
			                " has the label %s; choose a new one with --label",
			                present->list[i]->slot, label);
	return ERR_OK;
}

/* `cratond domain replace` leaves the PINs of a removed slot pending. */
static void print_pins(uint32_t id, const Craton__SlotInfo *info)
{
	if (!info) {
		printf("Its PINs could not be checked; `craton slot list` shows them.\n");
		return;
	}

	bool is_so_pending = info->token_flags & CKF_SO_PIN_TO_BE_CHANGED;
	bool is_user_pending = info->token_flags & CKF_USER_PIN_TO_BE_CHANGED;
	if (is_so_pending)
		printf("Its SO PIN is pending, because the domain keys were replaced. As root on a "
		       "node with a token, run `craton slot reset-so-pin %" PRIu32 "`.\n",
		       id);

	if (is_user_pending)
		printf("Its user PIN is pending, so no application can log in. Set it with `craton "
		       "slot pin %" PRIu32 " --reset`, which needs the SO PIN.\n",
		       id);
	else if (!(info->token_flags & CKF_USER_PIN_INITIALIZED))
		printf("It has no user PIN. Set one with `craton slot pin %" PRIu32 " --reset`.\n",
		       id);
	else
		printf("It has its %s. Applications must log in again.\n",
		       is_so_pending ? "user PIN" : "PINs");
}

static void print_result(const Craton__Destroyed *slot, struct admin *admin)
{
	Craton__Reply *reply = NULL;
	char who[4096];
	printf("Slot %" PRIu32 " is back with %" PRIu64 " object%s.\n", slot->slot, slot->objects,
	       slot->objects == 1 ? "" : "s");
	slot_put_result(admin, slot->slot);
	const Craton__SlotInfo *info = slots_fetch(admin, &reply, NULL) == ERR_OK
	                                       ? slot_with_id(reply->slot_list, slot->slot)
	                                       : NULL;
	print_pins(slot->slot, info);
	if (info) {
		who_print(info, who, sizeof who);
		printf("Label: %s\nAccess: %s\n", info->label, who);
	}
	reply_free(reply);
}

static enum err undelete_slot(struct admin *admin, const struct options *options,
                              const struct removed_slots *slots, struct complaint *complaint)
{
	Craton__Undelete body = CRATON__UNDELETE__INIT;
	const Craton__Destroyed *slot = choose_slot(slots, options, complaint);
	if (!slot)
		return ERR_NOT_FOUND;
	const Craton__SlotInfo *user = slot_with_id(slots->reply->slot_list, slot->slot);
	if (user)
		return refuse_used_id(slot, user, complaint);

	const char *label = options->label && *options->label ? options->label : slot->label;
	enum err err = check_label(slots->reply->slot_list, label, complaint);
	if (err != ERR_OK)
		return err;

	uint64_t number = slot->number;
	body.slot = slot->slot;
	body.is_slot = true;
	body.numbers = &number;
	body.n_numbers = 1;
	if (options->label)
		body.label = (char *)(uintptr_t)options->label;
	err = admin_mutate_retrying(admin, REQUEST_FOR(undelete, &body), NULL, complaint);
	if (err == ERR_OK)
		print_result(slot, admin);
	return err;
}

ADMIN_COMMAND(slot_undelete_run)(struct admin *admin, const struct options *options,
                                 struct complaint *complaint)
{
	return removed_slots_run(admin, options, undelete_slot, complaint);
}
