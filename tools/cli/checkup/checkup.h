/* Judges whether a cluster is ready for production. The judging is pure: command.c collects the
 * facts and prints the lines. */
#pragma once
#include "common/status/view.h"

enum checkup_level {
	CHECKUP_OK,

	/* An optional protection is missing. The cluster is still ready. */
	CHECKUP_WARNING,

	/* The facts are missing or may be outdated, so the cluster does not count as ready. */
	CHECKUP_UNKNOWN,

	CHECKUP_ERROR,
	CHECKUP_LEVEL_COUNT
};

/* The texts are not escaped. Commands in them stand in `backticks`. */
struct checkup_line {
	/* The name of the check, such as "backup". Scripts rely on it. */
	const char *check;

	enum checkup_level level;
	const char *text;

	/* The remedy is empty only at CHECKUP_OK. */
	const char *remedy;
};

struct checkup_facts {
	const struct cluster_view *view;

	/* The reply of each member of the view, in the same order. An item is NULL if the member
	 * did not reply. */
	const Craton__Upkeep *const *upkeep;

	/* The current list of slots, or NULL. */
	const Craton__SlotListReply *slots;

	/* The mark of this host (common/base/host_mark.h). */
	uint64_t host;

	/* The path of the authority's key on this host, or NULL if it was not found. */
	const char *local_key;

	/* The path of a token's SO PIN in the authority's folder, or NULL if none was found. */
	const char *left_so_pin;
};

/* Receives one line, which is valid only during the call. */
typedef void checkup_visitor(void *context, const struct checkup_line *line);

/* Calls `visit` at least once for each check. Returns true if the cluster is ready. */
bool checkup_judge(const struct checkup_facts *facts, checkup_visitor *visit, void *context);
