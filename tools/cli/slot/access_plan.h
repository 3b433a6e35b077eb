/*
 * The change that `craton slot access` is asked to make, and its effect on each client. These
 * functions send no request.
 */
#pragma once
#include "tools/cli/slot/slots.h"

/* The size of an entry with the longest name and rights. */
#define ACCESS_ENTRY_SIZE 80

struct access_entries {
	/* The pointers lead into `texts`. */
	char *list[WHO_MAX];

	char texts[WHO_MAX][ACCESS_ENTRY_SIZE];
	size_t count;
};

struct access_request {
	/* True for --allow. `added` is then the whole new list. */
	bool replaces;

	struct access_entries added, removed;
};

/* Parses --allow, or --add and --remove. Returns ERR_CONFIG for invalid or missing ones. */
enum err access_request_parse(const struct options *options, struct access_request *out,
                              struct complaint *complaint);

/* The rights of one name before and after the change. */
struct access_effect {
	char name[ACCESS_ENTRY_SIZE];
	enum rights before, after;
};

struct access_plan {
	/* Each name that the slot's list or the request has, once. Its rights may be unchanged. */
	struct access_effect effects[3 * WHO_MAX];

	size_t count;

	/* The effect on every other client. */
	struct access_effect others;

	/* True if the slot gets its first list, or if a name leaves the list. */
	bool drops_name;
};

/* Works out what `request` does to `slot`, which is one of `slots`. */
void access_plan_make(const struct access_request *request, const Craton__SlotListReply *slots,
                      const Craton__SlotInfo *slot, struct access_plan *out);

/* Returns the effect on `name`, which is plan->others if the plan does not have the name. */
const struct access_effect *access_plan_find(const struct access_plan *plan, const char *name);

/* Returns true if `name` is root or the daemon's user, who have all rights without an entry. */
bool access_is_own_user(const Craton__SlotListReply *slots, const char *name);
