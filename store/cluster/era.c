/* Reads the cluster's era, the number that changes with each restore or recovery. No log entry
 * changes it. Only a command on a stopped node does, or the installation of a snapshot. */
#include "store/parts.h"
#include "store/transfer/refounding.h"

#define ERA_TEXT_SIZE 20 /* the digits of the greatest uint64_t */

enum err era_read(struct database *database, uint64_t *era)
{
	struct buf text;
	*era = 0;

	buf_init(&text, ERA_TEXT_SIZE);
	enum err err = setting_read(database, SETTING_ERA, &text);
	if (err == ERR_OK && !setting_parse_decimal(&(struct bytes){ text.data, text.size }, era))
		err = ERR_DAMAGED;

	buf_finish(&text);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err directory_take_era(struct directory *directory)
{
	uint64_t era;
	enum err err = era_read(&directory->writer, &era);
	if (err == ERR_OK)
		atomic_store(&directory->open_era, era);
	return err;
}

uint64_t directory_era(struct directory *directory)
{
	return atomic_load(&directory->open_era);
}

/* Returns the next value of a counter whose present value is `last`. The result is above the era,
 * which is the log index at which the cluster was last restored or recovered. That index is above
 * all earlier ones, and no counter ever exceeds the log index. So the result cannot repeat a value
 * that was given out before the restore. */
uint64_t era_next_number(const struct directory *directory, uint64_t last)
{
	uint64_t era = directory->level >= NUMBERS_LEVEL ? atomic_load(&directory->open_era) : 0;
	return (last > era ? last : era) + 1;
}
