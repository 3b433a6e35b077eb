/* The target of `craton certificate revoke`, and the confirmation that it needs. Sends nothing. */
#pragma once
#include "tools/cli/certificate/inventory.h"

struct revocation_target {
	struct certificate_summary certificate; /* without has_key only the identity is set */
	bool has_key;
};

/* `text`: an identity, IDENTITY/KEYHASH, a certificate's file, or a serial or key hash of the
 * inventory. ERR_NOT_FOUND, ERR_CONFIG. */
enum err revocation_find_target(const struct certificate_inventory *inventory, const char *text,
                                const char *passphrase_file, struct revocation_target *out,
                                struct complaint *complaint);

enum revocation_risk {
	REVOCATION_ROUTINE,
	REVOCATION_OF_SELF,       /* the command uses this certificate */
	REVOCATION_OF_LAST_ADMIN, /* no other valid certificate of an administrator is known */
	/* a member loses its certificate; the target is then its whole identity */
	REVOCATION_OF_MEMBER,
};

/* `own`: the command's certificate; NULL: it has none. `is_member`: the target's identity is that
 * of a present member. */
enum revocation_risk revocation_assess(const struct certificate_inventory *inventory,
                                       const struct revocation_target *target,
                                       const struct certificate_summary *own, bool is_member,
                                       int64_t now_ms);
