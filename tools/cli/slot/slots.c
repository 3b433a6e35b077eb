/* craton slot list, and finding a slot by its name. */
#include "tools/cli/slot/slots.h"
#include "tools/cli/print.h"
#include "common/cryptoki/cryptoki.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum err who_parse(const char *text, struct who *who, struct complaint *complaint)
{
	*who = (struct who){ .is_open = text && strcmp(text, "everyone") == 0 };
	if (who->is_open)
		return ERR_OK;

	bool is_closed = !text || strcmp(text, "none") == 0;
	char *rest = who->copy = strdup(is_closed ? ACCESS_LIST_NONE : text);
	if (!rest)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	for (char *name; (name = strsep(&rest, ","));) {
		if (who->count == WHO_MAX)
			return complain(complaint, ERR_CONFIG, "--allow: more than %d names",
			                WHO_MAX);
		if (strchr(name, '=') && access_entry_get_rights(name) == RIGHTS_NONE)
			return complain(complaint, ERR_CONFIG,
			                "--allow \"%s\": the rights after = are all, use or sign",
			                name);
		if (strncmp(name, "everyone=", strlen("everyone=")) == 0)
			return complain(complaint, ERR_CONFIG,
			                "--allow %s: an open slot gives every client all rights; "
			                "name the clients instead",
			                name);
		who->names[who->count++] = name;
	}
	return ERR_OK;
}

bool slots_find_unix_member(const struct admin *admin, size_t *first)
{
	for (*first = 0; *first < admin->config.member_count; ++*first)
		if (admin->config.members[*first].address.is_unix)
			return true;
	return false;
}

enum err slots_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint)
{
	return admin_read(admin, REQUEST_FOR(slot_list, NULL), out, complaint);
}

const Craton__SlotInfo *slot_with_id(const Craton__SlotListReply *list, uint64_t id)
{
	for (size_t i = 0; i < list->n_list; i++)
		if (list->list[i]->slot == id)
			return list->list[i];
	return NULL;
}

struct complaint slot_explain_software_refusal(uint32_t id)
{
	struct complaint out;
	complaint_set(
		&out,
		"slot %" PRIu32 " refuses software keys: it stores no new private or secret key. "
		"An administrator attaches a key of the members' tokens with `craton key attach`, "
		"or runs `craton slot set %" PRIu32 " --software-keys allow`",
		id, id);
	return out;
}

bool slot_fetch_software_refusal(struct admin *admin, uint32_t id)
{
	Craton__Reply *reply = NULL;
	if (slots_fetch(admin, &reply, NULL) != ERR_OK)
		return false;

	const Craton__SlotInfo *slot = slot_with_id(reply->slot_list, id);
	bool refuses = slot && slot->refuses_software_keys;
	reply_free(reply);
	return refuses;
}

bool slot_is_named(uint32_t slot, const char *label, const char *name)
{
	char id[16];
	snprintf(id, sizeof id, "%" PRIu32, slot);
	return strcmp(strspn(name, "0123456789") == strlen(name) ? id : label, name) == 0;
}

const Craton__SlotInfo *slot_named(const Craton__SlotListReply *list, const char *name,
                                   struct complaint *complaint)
{
	const Craton__SlotInfo *found = NULL;
	for (size_t i = 0; i < list->n_list; i++) {
		if (!slot_is_named(list->list[i]->slot, list->list[i]->label, name))
			continue;
		if (found) {
			complaint_set(
				complaint,
				"several slots have the label %s; use the id that `craton slot "
				"list` shows",
				name);
			return NULL;
		}
		found = list->list[i];
	}
	if (!found)
		complaint_set(complaint, "there is no slot %s; `craton slot list` shows all", name);
	return found;
}

bool slot_lists(const Craton__SlotInfo *slot, const char *identity)
{
	for (size_t i = 0; i < slot->n_allowed; i++)
		if (strcmp(slot->allowed[i], identity) == 0)
			return true;
	return false;
}

static enum rights get_listed_rights(const Craton__SlotInfo *slot, size_t index)
{
	return index < slot->n_rights ? (enum rights)slot->rights[index] : RIGHTS_ALL;
}

enum rights slot_get_rights(const Craton__SlotInfo *slot, const char *entry)
{
	size_t size = access_entry_get_name_size(entry);
	for (size_t i = 0; i < slot->n_allowed; i++)
		if (strlen(slot->allowed[i]) == size && memcmp(slot->allowed[i], entry, size) == 0)
			return get_listed_rights(slot, i);
	return slot->n_allowed ? RIGHTS_NONE : RIGHTS_ALL;
}

void who_print(const Craton__SlotInfo *slot, char *text, size_t size)
{
	bool is_closed = slot->n_allowed == 1 && strcmp(slot->allowed[0], ACCESS_LIST_NONE) == 0;
	size_t used = (size_t)snprintf(text, size, "%s",
	                               is_closed         ? "none"
	                               : slot->n_allowed ? ""
	                                                 : "everyone");
	for (size_t i = 0; !is_closed && i < slot->n_allowed && used < size; i++) {
		bool has_all = get_listed_rights(slot, i) == RIGHTS_ALL;
		used += (size_t)snprintf(text + used, size - used, "%s%s%s%s", i ? "," : "",
		                         slot->allowed[i], has_all ? "" : "=",
		                         has_all ? "" : rights_name(get_listed_rights(slot, i)));
	}
	if (used >= size)
		memcpy(text + size - sizeof "...", "...", sizeof "...");
}

static void add_usage_cell(struct table *table, uint64_t used, uint64_t limit)
{
	if (limit)
		table_add(table, "%" PRIu64 "/%" PRIu64, used, limit);
	else
		table_add(table, "-");
}

static void put_limits(json_t *object, const Craton__SlotInfo *slot)
{
	if (slot->objects_max || slot->bytes_max) {
		json_put_unsigned(object, "objects", slot->objects);
		json_put_unsigned(object, "bytes", slot->bytes);
	}
	if (slot->objects_max)
		json_put_unsigned(object, "max_objects", slot->objects_max);
	if (slot->bytes_max)
		json_put_unsigned(object, "max_bytes", slot->bytes_max);
	if (slot->requires_login)
		json_put_bool(object, "require_login", true);
	if (slot->spares_session_objects)
		json_put_text(object, "login_for", "token-objects");
	if (slot->refuses_software_keys)
		json_put_text(object, "software_keys", "refuse");
	if (slot->refuses_copying)
		json_put_text(object, "copying_mechanisms", "refuse");
}

static void put_rights(json_t *object, const Craton__SlotInfo *slot)
{
	json_t *rights = json_put(object, "rights", json_object());
	for (size_t i = 0; i < slot->n_allowed; i++)
		if (strcmp(slot->allowed[i], ACCESS_LIST_NONE) != 0)
			json_put_text(rights, slot->allowed[i],
			              rights_name(get_listed_rights(slot, i)));
}

static const char *describe_user_pin(uint64_t flags)
{
	if (flags & CKF_USER_PIN_TO_BE_CHANGED)
		return "pending";
	if (flags & CKF_USER_PIN_LOCKED)
		return "locked";
	return flags & CKF_USER_PIN_INITIALIZED ? "set" : "not set";
}

static const char *describe_login(const Craton__SlotInfo *slot)
{
	if (!slot->requires_login)
		return "-";
	return slot->spares_session_objects ? "token-objects" : "required";
}

static void print_slots(FILE *out, const Craton__SlotListReply *list)
{
	static struct table table;
	bool has_limits = false;
	for (size_t i = 0; i < list->n_list; i++)
		has_limits |= list->list[i]->objects_max || list->list[i]->bytes_max ||
		              list->list[i]->requires_login;
	table_init(&table, has_limits ? "SLOT LABEL SERIAL MODEL PIN ACCESS OBJECTS BYTES LOGIN"
	                              : "SLOT LABEL SERIAL MODEL PIN ACCESS");
	for (size_t i = 0; i < list->n_list; i++) {
		const Craton__SlotInfo *slot = list->list[i];
		char who[TABLE_CELL_SIZE];
		who_print(slot, who, sizeof who);
		table_add(&table, "%" PRIu32, slot->slot);
		table_add(&table, "%s", slot->label);
		table_add(&table, "%s", slot->serial);
		table_add(&table, "%s", slot->model);
		table_add(&table, "%s", describe_user_pin(slot->token_flags));
		table_add(&table, "%s", who);
		if (has_limits) {
			add_usage_cell(&table, slot->objects, slot->objects_max);
			add_usage_cell(&table, slot->bytes, slot->bytes_max);
			table_add(&table, "%s", describe_login(slot));
		}
		if (slot->refuses_software_keys)
			table_add_rare(&table, "SOFTWARE-KEYS", "refused");
		if (slot->refuses_copying)
			table_add_rare(&table, "COPYING", "refused");
		if (slot->token_flags & CKF_SO_PIN_TO_BE_CHANGED)
			table_add_rare(&table, "SO-PIN", "pending");
	}
	table_print(&table, out);
}

static void put_slot(json_t *object, const Craton__SlotInfo *slot)
{
	json_put_unsigned(object, "slot", slot->slot);
	json_put_text(object, "label", slot->label);
	json_put_text(object, "serial", slot->serial);
	json_put_text(object, "model", slot->model);
	json_put_unsigned(object, "flags", slot->token_flags);
	json_put(object, "allowed", json_from_texts(slot->allowed, slot->n_allowed));
	put_rights(object, slot);
	put_limits(object, slot);

	if (slot->token_flags & CKF_SO_PIN_TO_BE_CHANGED)
		json_put_bool(object, "so_pin_pending", true);
	if (slot->token_flags & CKF_USER_PIN_TO_BE_CHANGED)
		json_put_bool(object, "user_pin_pending", true);
}

json_t *slots_to_json(const Craton__SlotListReply *list)
{
	json_t *document = json_object(), *slots = json_put(document, "slots", json_array());
	for (size_t i = 0; i < list->n_list; i++)
		put_slot(json_append(slots, json_object()), list->list[i]);
	return document;
}

void slot_put_result(struct admin *admin, uint32_t id)
{
	Craton__Reply *reply = NULL;
	json_put_unsigned(json_result(), "slot", id);
	const Craton__SlotInfo *slot = json_result_is_wanted() &&
	                                               slots_fetch(admin, &reply, NULL) == ERR_OK
	                                       ? slot_with_id(reply->slot_list, id)
	                                       : NULL;
	if (slot)
		put_slot(json_result(), slot);
	reply_free(reply);
}

static enum err print_list(struct admin *admin, const struct options *options,
                           const struct removed_slots *slots, struct complaint *complaint)
{
	(void)admin, (void)complaint;
	if (options->json) {
		json_t *document = slots_to_json(slots->reply->slot_list);
		if (slots->count)
			json_put(document, "destroyed", removed_slots_to_json(slots));
		json_print(document);
		return ERR_OK;
	}
	print_slots(stdout, slots->reply->slot_list);
	if (!slots->count)
		return ERR_OK;
	printf("\n`craton slot undelete` can bring these back:\n");
	removed_slots_print(stdout, slots, NULL);
	return ERR_OK;
}

ADMIN_COMMAND(slot_list_run)(struct admin *admin, const struct options *options,
                             struct complaint *complaint)
{
	return removed_slots_run(admin, options, print_list, complaint);
}
