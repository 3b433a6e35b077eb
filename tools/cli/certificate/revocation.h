/*
 * Works out what `craton certificate revoke` is to revoke, and how risky that is, so that the
 * command can ask for confirmation. These functions send no request.
 */
#pragma once
#include "tools/cli/certificate/inventory.h"

struct revocation_target {
	/* The certificate to revoke. If `has_key` is false, only its identity is set. */
	struct certificate_summary certificate;

	/* True to revoke one key, and false to revoke every certificate of the identity. */
	bool has_key;
};

/*
 * Resolves the command's operand `text` into `out`. The operand is an identity, IDENTITY/KEYHASH, a
 * certificate file, or a serial number or key hash from `inventory`. Returns ERR_NOT_FOUND if
 * nothing matches, and ERR_CONFIG if the operand is ambiguous or the file is unusable.
 */
enum err revocation_find_target(const struct certificate_inventory *inventory, const char *text,
                                const char *passphrase_file, struct revocation_target *out,
                                struct complaint *complaint);

enum revocation_risk {
	REVOCATION_ROUTINE,

	/* The revocation hits the certificate that the command itself uses. */
	REVOCATION_OF_SELF,

	/* No other valid certificate of an administrator is known to remain. */
	REVOCATION_OF_LAST_ADMIN,

	/*
	 * A member would lose its certificate. The command then revokes the member's whole
	 * identity.
	 */
	REVOCATION_OF_MEMBER,
};

/*
 * Returns the risk of revoking `target`. `own` is the certificate that the command uses, or NULL if
 * it uses none. `is_member` says whether the target's identity is that of a current member.
 */
enum revocation_risk revocation_assess(const struct certificate_inventory *inventory,
                                       const struct revocation_target *target,
                                       const struct certificate_summary *own, bool is_member,
                                       int64_t now_ms);
