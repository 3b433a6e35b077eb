/* A fake of the MariaDB plugin's master key, with versions, backups and restores. Wrapping leaves
 * the text as it is and appends a hash. */
#pragma once
#include "tools/mariadb/master_key.h"

struct fake_token {
	uint8_t oldest, newest;            /* the versions that exist */
	uint8_t first_saved, last_saved;   /* the versions in the latest backup */
	uint8_t first_before, last_before; /* the versions in the backup before it */
	/* for each number, how many versions with it were lost in a restore */
	uint8_t restores[256];
	uint32_t number_offset; /* added to the number of the newest version */
	bool is_outdated, hides_backups;
	bool garbles;
	size_t size_max; /* the longest text that it wraps */
};
extern struct fake_token token;

struct key_id make_master_id(uint8_t version);
void save_backup(void);
/* The cluster does not notice the loss, so only the next restore shows it. */
void lose_latest_backup(void);
void restore_backup(void);
