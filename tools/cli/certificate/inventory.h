/* All certificates that the cluster knows, for `craton certificate list`, `revoke` and `record`:
 * those that the nodes show, and the recorded and revoked ones. */
#pragma once
#include "common/base/text/format.h"
#include "tools/cli/credentials/records.h"

/* A certificate, or with no key a revoked identity. */
struct inventory_row {
	const Craton__CertificateInfo *certificate;
	bool is_shown;     /* a node shows it now, or did when it last connected */
	bool is_untrusted; /* the nodes trust none of the authorities above it */
	/* 0: it is not; revoked_ms also covers a revocation of its identity */
	int64_t recorded_ms, revoked_ms;
};

struct certificate_inventory {
	/* the first has the entries; the others are of single members, and may be NULL */
	Craton__Reply *replies[MEMBERS_MAX + 1];
	const Craton__CertificateListReply *list; /* the list in the first reply */
	struct inventory_row *rows;               /* by identity, then by expiry */
	size_t count;
};

/* Asks every member of admin->config. Release `out` in any case. */
enum err inventory_fetch(struct admin *admin, struct certificate_inventory *out,
                         struct complaint *complaint);
/* Makes `list` and `rows` from `replies`. ERR_NO_MEMORY. */
enum err inventory_merge(struct certificate_inventory *inventory);
void inventory_release(struct certificate_inventory *inventory);

/* The certificate that a node shows, such as "node:b"; NULL if it is not known. */
const struct inventory_row *inventory_find_shown(const struct certificate_inventory *inventory,
                                                 const char *identity);
bool inventory_row_has_key(const struct inventory_row *row, const struct key_forms *key);

#define INVENTORY_KEY_DIGITS 16 /* digits of a key hash in the table */
/* Finds the one certificate with this serial, or whose key hash begins with these 8 or more digits.
 * Case, colons and a serial's leading zeros do not matter. ERR_NOT_FOUND; ERR_CONFIG: certificates
 * of several keys fit. */
enum err inventory_find_digits(const struct certificate_inventory *inventory, const char *text,
                               const struct inventory_row **out, struct complaint *complaint);

/* A serial in upper case, as `openssl x509 -serial` prints it, and a key hash in lower case. */
struct hex_text inventory_format_serial(const Craton__CertificateInfo *certificate);
struct hex_text inventory_format_key(const Craton__CertificateInfo *certificate);
