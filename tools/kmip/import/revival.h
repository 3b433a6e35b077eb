/* Keeps a repeated `craton-kmip import` from bringing a destroyed object back unnoticed. */
#pragma once
#include "tools/kmip/import/copy.h"

struct options;

struct kmip_revivals {
	/* A JSON object, used as a set. Its keys are the identifiers of the objects that were
	 * destroyed in the slot, and that the source still has. The caller creates and releases it.
	 */
	json_t *ids;

	/* True if the options or the operator leave these objects out. */
	bool are_skipped;
};

/* Fills `out` from the identifiers of an inventory. It names each such object on stderr, and asks
 * on a terminal. Without one they are skipped, unless --yes is given. Returns an error if the
 * slot's destroyed objects cannot be listed. */
enum err kmip_revivals_find(struct kmip_copier *copier, const struct options *options, json_t *ids,
                            struct kmip_revivals *out, struct complaint *complaint);
