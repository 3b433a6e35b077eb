/*
 * Shows the effects of `craton slot access` before the change is made, and looks for signs of a
 * mistake.
 */
#pragma once
#include "tools/cli/slot/access_plan.h"

/* The signs of a mistake in a change of an access list. */
struct access_doubts {
	/* A client that may be connected loses access or rights. */
	bool stops_client;

	/* Such a client loses its access altogether. */
	bool shuts_out_client;

	/* A name that is to be removed is not on the list, and the cluster does not know it. */
	bool removes_unknown;
};

/*
 * Prints who gains and who loses. Warns about each name that the cluster does not know, and each
 * connected client that loses. Adds all that to the result for --json. Facts that cannot be fetched
 * are left out, because taking access away must work while members are down.
 */
struct access_doubts access_review_plan(struct admin *admin, const Craton__SlotListReply *slots,
                                        const Craton__SlotInfo *slot,
                                        const struct access_plan *plan);
