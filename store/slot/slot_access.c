/* A slot's access list: the clients and users that may see the slot, and their rights. */
#include "store/slot/slot_access.h"
#include "store/released_levels.h"
#include <stdlib.h>
#include <string.h>

_Static_assert(SLOT_ACCESS_NAME_MAX == ACCESS_ENTRY_NAME_MAX,
               "a slot's row has room for each name");

bool slot_access_name_ok(const char *name)
{
	return access_entry_is_valid(name);
}

static int compare_names(const char *a, const char *b)
{
	size_t a_size = access_entry_get_name_size(a);
	size_t b_size = access_entry_get_name_size(b);
	int order = memcmp(a, b, a_size < b_size ? a_size : b_size);
	return order ? order : (a_size > b_size) - (a_size < b_size);
}

static int by_name(const void *a, const void *b)
{
	return compare_names(*(char *const *)a, *(char *const *)b);
}

/* Returns the list's entry for `name`, with its rights, or NULL if the list does not have the name.
 */
static const char *find_entry(const struct slot_access *access, const char *name)
{
	if (!access->count)
		return NULL;

	char *const *found = bsearch(&name, access->allowed, access->count, sizeof *access->allowed,
	                             by_name);
	return found ? *found : NULL;
}

static void drop_repeated(struct slot_access *access)
{
	size_t kept = 0;
	for (size_t i = 0; i < access->count; i++)
		if (kept && !strcmp(access->allowed[kept - 1], access->allowed[i]))
			free(access->allowed[i]);
		else
			access->allowed[kept++] = access->allowed[i];
	access->count = kept;
}

enum err slot_access_copy(struct slot_access *out, char *const *names, size_t count)
{
	*out = (struct slot_access){ NULL, 0 };
	for (size_t i = 0; i < count; i++)
		if (!slot_access_name_ok(names[i]))
			return ERR_MALFORMED;
	if (count > SLOT_ACCESS_MAX)
		return ERR_MALFORMED;

	if (count) {
		out->allowed = calloc(count, sizeof *out->allowed);
		if (!out->allowed)
			return ERR_NO_MEMORY;
	}
	for (size_t i = 0; i < count; i++) {
		out->allowed[i] = strdup(names[i]);
		if (!out->allowed[i]) {
			slot_access_finish(out);
			return ERR_NO_MEMORY;
		}
		out->count = i + 1;
	}

	if (count)
		qsort(out->allowed, out->count, sizeof *out->allowed, by_name);

	/* A name may be repeated, but not with different rights. */
	for (size_t i = 1; i < count; i++)
		if (compare_names(out->allowed[i - 1], out->allowed[i]) == 0 &&
		    strcmp(out->allowed[i - 1], out->allowed[i]) != 0) {
			slot_access_finish(out);
			return ERR_MALFORMED;
		}

	drop_repeated(out);
	return ERR_OK;
}

bool slot_access_has(const struct slot_access *access, const char *name)
{
	return find_entry(access, name) != NULL;
}

enum rights slot_access_get_rights(const struct slot_access *access, const char *name)
{
	const char *entry = find_entry(access, name);
	if (!entry)
		return access->count ? RIGHTS_NONE : RIGHTS_ALL;

	enum rights rights = access_entry_get_rights(entry);
	return rights == RIGHTS_NONE ? RIGHTS_ALL : rights;
}

bool slot_access_is_raised(const struct slot_access *before, const struct slot_access *after)
{
	for (size_t i = 0; i < after->count; i++) {
		const char *entry = after->allowed[i];
		if (compare_names(entry, ACCESS_LIST_NONE) != 0 &&
		    slot_access_get_rights(after, entry) > slot_access_get_rights(before, entry))
			return true;
	}

	return before->count && !after->count;
}

bool slot_access_drops_name(const struct slot_access *before, const struct slot_access *after)
{
	bool is_closed = after->count && !before->count;
	for (size_t i = 0; after->count && i < before->count; i++)
		is_closed |= !slot_access_has(after, before->allowed[i]);
	return is_closed;
}

/* Returns true if one of the `entries` is for `name`. Unlike in find_entry, they need not be
 * sorted. */
static bool has_name(char *const *entries, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (compare_names(entries[i], name) == 0)
			return true;
	return false;
}

enum rights access_change_get_rights(const struct access_change *change,
                                     const struct slot_access *access, const char *name)
{
	const Craton__Event *event = change->event;
	enum rights rights = slot_access_get_rights(access, name);
	bool is_own = compare_names(name, "user:root") == 0 ||
	              has_name(event->own_users, event->n_own_users, name);
	return rights == RIGHTS_NONE && is_own ? RIGHTS_ALL : rights;
}

bool access_change_lifts_limit(const struct access_change *change)
{
	for (size_t i = 0; i < change->before->count; i++) {
		const char *entry = change->before->allowed[i];
		if (slot_access_get_rights(change->before, entry) == RIGHTS_ALL ||
		    slot_access_has(change->after, entry))
			continue;

		if (access_change_get_rights(change, change->after, entry) == RIGHTS_ALL)
			return true;
		if (!change->event->n_own_users && strncmp(entry, "user:", strlen("user:")) == 0)
			return true;
	}
	return false;
}

/* Converts an access list entry from an event to the form that is stored. In an event, a bare name
 * (one without rights) means that the name keeps the rights that it has in `before`. In the stored
 * list, a bare name means all rights. */
static enum err resolve_entry(const struct slot_access *before, char **entry)
{
	enum rights rights = access_entry_get_rights(*entry);
	const char *present = rights == RIGHTS_NONE ? find_entry(before, *entry) : NULL;

	if (rights == RIGHTS_ALL)
		(*entry)[access_entry_get_name_size(*entry)] = '\0';
	if (!present)
		return ERR_OK;

	/* An entry that names no rights keeps the rights that it had before. */
	free(*entry);
	*entry = strdup(present);
	return *entry ? ERR_OK : ERR_NO_MEMORY;
}

enum err slot_access_replace(const struct slot_access *before, char *const *entries, size_t count,
                             struct slot_access *out)
{
	enum err err = slot_access_copy(out, entries, count);
	for (size_t i = 0; err == ERR_OK && i < out->count; i++)
		err = resolve_entry(before, &out->allowed[i]);

	if (err != ERR_OK)
		slot_access_finish(out);
	return err;
}

static bool has_lists(const Craton__SlotAccessEdit *edit)
{
	return !*edit->name && (edit->n_added || edit->n_removed);
}

bool slot_access_edit_is_valid(const Craton__SlotAccessEdit *edit)
{
	if (!has_lists(edit))
		return slot_access_name_ok(edit->name);
	if (edit->n_added > SLOT_ACCESS_MAX || edit->n_removed > SLOT_ACCESS_MAX)
		return false;

	for (size_t i = 0; i < edit->n_added; i++)
		if (!slot_access_name_ok(edit->added[i]) ||
		    has_name(edit->added, i, edit->added[i]))
			return false;

	for (size_t i = 0; i < edit->n_removed; i++)
		if (!slot_access_name_ok(edit->removed[i]) ||
		    has_name(edit->added, edit->n_added, edit->removed[i]))
			return false;
	return true;
}

uint32_t slot_access_edit_get_level(const Craton__SlotAccessEdit *edit)
{
	if (has_lists(edit))
		return ACCESS_LOSS_LEVEL;
	return access_list_names_rights(&edit->name, 1) ? RIGHTS_LEVEL : ACCESS_EDIT_LEVEL;
}

struct edit_lists slot_access_edit_get_lists(const Craton__SlotAccessEdit *edit)
{
	if (has_lists(edit))
		return (struct edit_lists){ edit->added, edit->removed, edit->n_added,
			                    edit->n_removed };
	if (edit->is_removed)
		return (struct edit_lists){ .removed = &edit->name, .removed_count = 1 };
	return (struct edit_lists){ .added = &edit->name, .added_count = 1 };
}

/* Returns true if `edit` can be applied to a slot that has no access list, and so is open to all
 * clients. An edit never gives such a slot a list. So it cannot be applied if it limits a client's
 * rights, or has a list of names to remove. */
static bool fits_open_slot(const Craton__SlotAccessEdit *edit)
{
	struct edit_lists lists = slot_access_edit_get_lists(edit);
	for (size_t i = 0; i < lists.added_count; i++) {
		enum rights rights = access_entry_get_rights(lists.added[i]);
		if (rights != RIGHTS_NONE && rights != RIGHTS_ALL)
			return false;
	}
	return !has_lists(edit) || !edit->n_removed;
}

/* Fills `out` with the entries of the edited list, and returns their number. The strings are
 * borrowed. If no name is left, the list gets the placeholder ACCESS_LIST_NONE, because an empty
 * list would admit every client. */
static size_t edit_entries(const struct slot_access *before, const Craton__SlotAccessEdit *edit,
                           char *out[2 * SLOT_ACCESS_MAX])
{
	static char none[] = ACCESS_LIST_NONE;
	struct edit_lists lists = slot_access_edit_get_lists(edit);
	size_t count = 0;

	for (size_t i = 0; i < before->count; i++) {
		char *entry = before->allowed[i];
		bool is_edited = has_name(lists.added, lists.added_count, entry) ||
		                 has_name(lists.removed, lists.removed_count, entry);
		if (!is_edited && compare_names(entry, none) != 0)
			out[count++] = entry;
	}

	for (size_t i = 0; i < lists.added_count; i++)
		out[count++] = lists.added[i];
	if (!count)
		out[count++] = none;
	return count;
}

enum err slot_access_edit(const struct slot_access *before, const Craton__SlotAccessEdit *edit,
                          struct slot_access *out)
{
	char *entries[2 * SLOT_ACCESS_MAX];
	*out = (struct slot_access){ NULL, 0 };
	if (!slot_access_edit_is_valid(edit))
		return ERR_MALFORMED;
	if (!before->count)
		return fits_open_slot(edit) ? ERR_OK : ERR_REFUSED;

	size_t count = edit_entries(before, edit, entries);
	if (count > SLOT_ACCESS_MAX)
		return ERR_TOO_BIG;

	return slot_access_replace(before, entries, count, out);
}

enum err slot_access_apply(const struct slot_access *before, const Craton__Event *event,
                           struct slot_access *out)
{
	if (event->change_case == CRATON__EVENT__CHANGE_SLOT_ACCESS_EDITED)
		return slot_access_edit(before, event->slot_access_edited, out);

	const Craton__SlotAccessSet *set = event->slot_access_set;
	return slot_access_replace(before, set->allowed, set->n_allowed, out);
}

void slot_access_finish(struct slot_access *access)
{
	for (size_t i = 0; i < access->count; i++)
		free(access->allowed[i]);
	free(access->allowed);
	*access = (struct slot_access){ NULL, 0 };
}
