/* The domains that a cluster had before `cratond domain replace` gave it the present one. Each has
 * a setting of its own (SETTING_FORMER_DOMAIN), so snapshots and backups include the list. */
#pragma once
#include "store/directory.h"

struct former_domain {
	uint8_t id[SHA256_SIZE];

	/* The wall clock time of the replacement. */
	int64_t replaced_ms;

	/* The position of the last log entry in the state that was converted. */
	uint64_t era, term, index;

	/* The era that began with the replacement. */
	uint64_t next_era;
};

/* A list of former domains, oldest first. An empty list is all zero. */
struct former_domains {
	struct former_domain *list;
	size_t count;
};

/* Reads the list of `directory`. Any thread may call this. The caller frees `out` with
 * former_domains_finish, also after an error. */
enum err directory_former_domains(struct directory *directory, struct former_domains *out);

/* Reads only the newest entry. `out` is all zero if the domain was never replaced. */
enum err directory_last_former_domain(struct directory *directory, struct former_domain *out);

/* Returns true if `value` is valid for a setting with the prefix SETTING_FORMER_DOMAIN. */
bool former_domain_is_well_formed(const struct bytes *value);

/* Adds the setting `name` to `domains` if it describes a former domain, and ignores any other
 * setting. To read the list of a backup, call this for each BackupSetting. Returns ERR_MALFORMED or
 * ERR_NO_MEMORY on failure. */
enum err former_domains_add_setting(struct former_domains *domains, const char *name,
                                    const struct bytes *value);

/* Returns the entry of the domain `id`, or NULL if the list has none. */
const struct former_domain *former_domains_find(const struct former_domains *domains,
                                                const uint8_t id[SHA256_SIZE]);

void former_domains_finish(struct former_domains *domains);

/* Stores `domain` in the list. It must be called inside the transaction of a conversion. */
enum err table_former_domain_add(struct directory *directory, const struct former_domain *domain);
