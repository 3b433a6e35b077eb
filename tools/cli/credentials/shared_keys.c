#include "tools/cli/credentials/shared_keys.h"
#include "common/base/clock.h"
#include "common/wire/transport/peer_certificate.h"
#include <stdio.h>
#include <string.h>

static bool warn_of_key(const Craton__CertificateListReply *list,
                        const Craton__CertificateInfo *revoked)
{
	struct key_forms key = certificate_get_forms(revoked);
	int64_t now_ms = clock_wall_ms();
	bool has_warned = false;

	for (size_t i = 0; i < list->n_entries; i++) {
		const Craton__CertificateInfo *entry = list->entries[i];
		if (entry->revoked_ms || entry->expires_ms < now_ms ||
		    strcmp(entry->identity, revoked->identity) == 0)
			continue;

		struct key_forms forms = certificate_get_forms(entry);
		if (!key_forms_match(&key, &forms))
			continue;

		fprintf(stderr,
		        "craton: warning: %s has the same key as %s, so it is shut out too, until "
		        "it gets a certificate for a new key\n",
		        entry->identity, revoked->identity);
		has_warned = true;
	}
	return has_warned;
}

bool shared_keys_warn(const Craton__CertificateListReply *list,
                      const Craton__CertificateInfo *target)
{
	if (target->key.len)
		return warn_of_key(list, target);

	bool has_warned = false;
	for (size_t i = 0; i < list->n_entries; i++) {
		const Craton__CertificateInfo *entry = list->entries[i];
		if (!entry->revoked_ms && strcmp(entry->identity, target->identity) == 0)
			has_warned |= warn_of_key(list, entry);
	}
	return has_warned;
}
