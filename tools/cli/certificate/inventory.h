/*
 * The inventory lists all certificates that the cluster knows: those that the nodes present in TLS,
 * and those that were recorded or revoked. `craton certificate list`, `revoke` and `record` use it.
 */
#pragma once
#include "common/base/text/format.h"
#include "tools/cli/credentials/records.h"

/* One certificate of the inventory. A row whose certificate has no key is a revoked identity. */
struct inventory_row {
	const Craton__CertificateInfo *certificate;

	/* True if a node presents this certificate, or did so when it last connected. */
	bool is_shown;

	/* True if the nodes trust none of the authorities in the certificate's chain. */
	bool is_untrusted;

	/*
	 * The times at which the certificate was recorded and revoked, or 0 if it was not. For a
	 * certificate that a node presents, `revoked_ms` also covers a revocation of its identity.
	 */
	int64_t recorded_ms, revoked_ms;
};

struct certificate_inventory {
	/*
	 * The replies to the requests for the certificate list. The first has the cluster's
	 * records. Each other reply tells one member's own certificate, and may be NULL.
	 */
	Craton__Reply *replies[MEMBERS_MAX + 1];

	/* The certificate list in replies[0]. */
	const Craton__CertificateListReply *list;

	/* The certificates, sorted by identity and then by expiry. */
	struct inventory_row *rows;

	size_t count;
};

/*
 * Builds the inventory from the cluster's records and from the reply of each member of
 * admin->config. The caller calls inventory_release also after an error.
 */
enum err inventory_fetch(struct admin *admin, struct certificate_inventory *out,
                         struct complaint *complaint);

/* Sets the inventory's `list` and `rows` from its `replies`. Returns ERR_OK or ERR_NO_MEMORY. */
enum err inventory_merge(struct certificate_inventory *inventory);

void inventory_release(struct certificate_inventory *inventory);

/*
 * Returns the row of the certificate that the node with `identity`, such as "node:b", presents.
 * Returns NULL if that certificate is not known.
 */
const struct inventory_row *inventory_find_shown(const struct certificate_inventory *inventory,
                                                 const char *identity);

bool inventory_row_has_key(const struct inventory_row *row, const struct key_forms *key);

/* The number of hex digits of a key hash that the printed table shows. */
#define INVENTORY_KEY_DIGITS 16

/*
 * Finds the certificate whose serial number is `text`, or whose key hash begins with `text`. A key
 * hash needs at least 8 digits. Case, colons and a serial's leading zeros are ignored. Returns
 * ERR_NOT_FOUND if no certificate matches, and ERR_CONFIG if certificates of different keys match.
 */
enum err inventory_find_digits(const struct certificate_inventory *inventory, const char *text,
                               const struct inventory_row **out, struct complaint *complaint);

/* Returns the serial number in upper-case hex, as `openssl x509 -serial` prints it. */
struct hex_text inventory_format_serial(const Craton__CertificateInfo *certificate);

/* Returns the hash of the certificate's key in lower-case hex. */
struct hex_text inventory_format_key(const Craton__CertificateInfo *certificate);
