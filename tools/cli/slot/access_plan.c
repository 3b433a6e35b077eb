#include "tools/cli/slot/access_plan.h"
#include <stdlib.h>
#include <string.h>

/* Returns the entry with the same name as `entry`, or NULL. */
static const char *find_namesake(const struct access_entries *entries, const char *entry)
{
	size_t size = access_entry_get_name_size(entry);
	for (size_t i = 0; i < entries->count; i++) {
		const char *other = entries->list[i];
		if (access_entry_get_name_size(other) == size && memcmp(other, entry, size) == 0)
			return other;
	}
	return NULL;
}

/* ---- the options */

static enum err add_entry(const char *option, const char *entry, struct access_entries *entries,
                          struct complaint *complaint)
{
	if (!access_entry_is_valid(entry))
		return complain(complaint, ERR_CONFIG,
		                "%s \"%s\": write client:NAME or user:NAME, optionally with =all, "
		                "=use or =sign",
		                option, entry);

	const char *namesake = find_namesake(entries, entry);
	if (namesake && strcmp(namesake, entry) == 0)
		return ERR_OK;
	if (namesake)
		return complain(complaint, ERR_CONFIG, "%s has both %s and %s; give one of them",
		                option, namesake, entry);
	if (entries->count == WHO_MAX)
		return complain(complaint, ERR_CONFIG, "%s: more than %d names", option, WHO_MAX);

	char *text = entries->texts[entries->count];
	snprintf(text, ACCESS_ENTRY_SIZE, "%s", entry);
	entries->list[entries->count++] = text;
	return ERR_OK;
}

static enum err parse_values(const char *option, const struct option_list *values,
                             struct access_entries *entries, struct complaint *complaint)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < values->count; i++) {
		char *copy = strdup(values->values[i]);
		if (!copy)
			return complain(complaint, ERR_NO_MEMORY, "out of memory");

		for (char *rest = copy; err == ERR_OK && rest;)
			err = add_entry(option, strsep(&rest, ","), entries, complaint);
		free(copy);
	}
	return err;
}

static enum err parse_whole_list(const char *text, struct access_entries *entries,
                                 struct complaint *complaint)
{
	struct who who;
	enum err err = who_parse(text, &who, complaint);
	for (size_t i = 0; err == ERR_OK && i < who.count; i++)
		err = add_entry("--allow", who.names[i], entries, complaint);

	free(who.copy);
	return err;
}

static enum err check_removed(const struct access_request *request, struct complaint *complaint)
{
	for (size_t i = 0; i < request->removed.count; i++) {
		const char *entry = request->removed.list[i];
		if (access_entry_get_rights(entry) != RIGHTS_NONE)
			return complain(complaint, ERR_CONFIG,
			                "--remove %s: give the name alone; --add changes rights",
			                entry);
		if (find_namesake(&request->added, entry))
			return complain(complaint, ERR_CONFIG,
			                "both --add and --remove name %s; give one of them", entry);
	}
	return ERR_OK;
}

enum err access_request_parse(const struct options *options, struct access_request *out,
                              struct complaint *complaint)
{
	bool edits = options->add.count || options->remove.count;
	*out = (struct access_request){ .replaces = options->allow != NULL };
	if (edits == out->replaces)
		return complain(complaint, ERR_CONFIG,
		                "slot access: give either --add client:NAME and --remove "
		                "client:NAME, or --allow with the whole list");
	if (out->replaces)
		return parse_whole_list(options->allow, &out->added, complaint);

	enum err err = parse_values("--add", &options->add, &out->added, complaint);
	if (err == ERR_OK)
		err = parse_values("--remove", &options->remove, &out->removed, complaint);
	return err == ERR_OK ? check_removed(out, complaint) : err;
}

/* ---- the effects */

bool access_is_own_user(const Craton__SlotListReply *slots, const char *name)
{
	for (size_t i = 0; i < slots->n_own_users; i++)
		if (strcmp(slots->own_users[i], name) == 0)
			return true;
	return strcmp(name, "user:root") == 0;
}

const struct access_effect *access_plan_find(const struct access_plan *plan, const char *name)
{
	for (size_t i = 0; i < plan->count; i++)
		if (strcmp(plan->effects[i].name, name) == 0)
			return &plan->effects[i];
	return &plan->others;
}

static void add_names(struct access_plan *plan, char *const *entries, size_t count)
{
	for (size_t i = 0; i < count && i < WHO_MAX; i++) {
		char *name = plan->effects[plan->count].name;
		int size = (int)access_entry_get_name_size(entries[i]);
		snprintf(name, ACCESS_ENTRY_SIZE, "%.*s", size, entries[i]);

		if (strcmp(name, ACCESS_LIST_NONE) != 0 &&
		    access_plan_find(plan, name) == &plan->others)
			plan->count++;
	}
}

static enum rights predict_rights(const struct access_request *request, const char *name,
                                  enum rights before)
{
	const char *entry = find_namesake(&request->added, name);
	if (entry && access_entry_get_rights(entry) != RIGHTS_NONE)
		return access_entry_get_rights(entry);
	if (entry)
		return before == RIGHTS_NONE ? RIGHTS_ALL : before;

	if (request->replaces)
		return request->added.count ? RIGHTS_NONE : RIGHTS_ALL;
	return find_namesake(&request->removed, name) ? RIGHTS_NONE : before;
}

static void judge_effect(const struct access_request *request, const Craton__SlotInfo *slot,
                         struct access_plan *plan, struct access_effect *effect)
{
	effect->before = slot_get_rights(slot, effect->name);
	effect->after = predict_rights(request, effect->name, effect->before);
	if (effect->before != RIGHTS_NONE && effect->after == RIGHTS_NONE)
		plan->drops_name = true;
}

void access_plan_make(const struct access_request *request, const Craton__SlotListReply *slots,
                      const Craton__SlotInfo *slot, struct access_plan *out)
{
	*out = (struct access_plan){ .others.name = "everyone" };
	add_names(out, slot->allowed, slot->n_allowed);
	add_names(out, request->added.list, request->added.count);
	add_names(out, request->removed.list, request->removed.count);
	judge_effect(request, slot, out, &out->others);

	for (size_t i = 0; i < out->count; i++) {
		struct access_effect *effect = &out->effects[i];
		judge_effect(request, slot, out, effect);

		bool is_own = access_is_own_user(slots, effect->name);
		if (is_own && effect->before == RIGHTS_NONE)
			effect->before = RIGHTS_ALL;
		if (is_own && effect->after == RIGHTS_NONE)
			effect->after = RIGHTS_ALL;
	}

	/* The nodes take the placeholder of an empty list for a name. */
	if (request->replaces && slot_lists(slot, ACCESS_LIST_NONE) &&
	    predict_rights(request, ACCESS_LIST_NONE, RIGHTS_ALL) == RIGHTS_NONE)
		out->drops_name = true;
}
