/* An offer is a section [offer NAME] of cratond.conf. With it, root on a node lets one slot use
 * keys that are in the node's token already. A running node follows these sections as the file
 * changes. No request can add or alter an offer. */
#pragma once
#include "backend/token/key_source.h"
#include "common/cryptoki/uri/uri.h"
#include "node/node.h"

struct key_offer {
	/* The section's name, its PKCS#11 URI, and the serial number of its slot. */
	const struct node_offer *section;

	struct uri uri;

	/* The class, label and id that the URI names. */
	struct attribute_list match;
};

/* The offers of one reading of the file. A zeroed structure has none. */
struct key_offers {
	struct key_offer *list;
	size_t count;

	/* The settings that own the sections. */
	struct node_config *settings;
};

/* Reads the offers in the settings file at `path`. After ERR_OK the caller frees `out` with
 * offers_finish. The errors are those of node_config_load. */
enum err offers_read(const char *path, struct key_offers *out, struct complaint *complaint);

void offers_finish(struct key_offers *offers);

/* Returns true if `offer` covers the object with these `attributes` in `token`. No offer covers a
 * session object, an object other than a private or secret key, or a key that Craton has made for
 * itself, such as a domain key. */
bool offer_covers(const struct key_offer *offer, const CK_TOKEN_INFO *token,
                  const struct attribute_list *attributes);

/* Returns ERR_CONFIG if an offer with `uri` would ignore an attribute that does not match `token`.
 * Only the attributes of the token and of the object select keys. */
enum err offer_check_skipped(const struct uri *uri, const struct source_description *token,
                             struct complaint *complaint);

/* Returns true if the node's settings file has an offer now, or had one when the node started. Also
 * returns true if the file exists but cannot be read. Any thread may call this. */
bool offers_exist(const struct node *node);
