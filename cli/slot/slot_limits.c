#include "cli/slot/slot_limits.h"
#include "base/text/quantity.h"
#include <inttypes.h>
#include <string.h>

/* "none" is 0. */
static bool parse_limit(const char *text, bool takes_unit, uint64_t *out)
{
	*out = 0;
	if (!takes_unit && text[strspn(text, "0123456789")])
		return strcmp(text, "none") == 0;
	return quantity_parse(QUANTITY_SIZE, text, out) ? *out > 0 : strcmp(text, "none") == 0;
}

enum err slot_limits_parse(const struct options *options, Craton__SlotSet *out, struct complaint *complaint)
{
	const char *login = options->require_login;
	if (!options->max_objects && !options->max_bytes && !login)
		return complain(complaint, ERR_CONFIG, "slot set: nothing to set; use --max-objects, --max-bytes or --require-login");
	if (options->max_objects && !parse_limit(options->max_objects, false, &out->objects_max))
		return complain(complaint, ERR_CONFIG, "--max-objects: write a number from 1 to 2^50, or none");
	if (options->max_bytes && !parse_limit(options->max_bytes, true, &out->bytes_max))
		return complain(complaint, ERR_CONFIG, "--max-bytes: write a size from 1 to 2^50 bytes, such as 50000, 64KiB, 10MiB or 1GiB, or none");
	if (login && strcmp(login, "yes") != 0 && strcmp(login, "no") != 0)
		return complain(complaint, ERR_CONFIG, "--require-login: write yes or no");
	out->sets_objects_max = options->max_objects != NULL;
	out->sets_bytes_max = options->max_bytes != NULL;
	out->sets_requires_login = login != NULL;
	out->requires_login = login && strcmp(login, "yes") == 0;
	return ERR_OK;
}

static void add_usage_cell(struct table *table, uint64_t used, uint64_t limit)
{
	if (limit)
		table_add(table, "%" PRIu64 "/%" PRIu64, used, limit);
	else
		table_add(table, "-");
}

void slot_limits_add_cells(struct table *table, const Craton__SlotInfo *slot)
{
	add_usage_cell(table, slot->objects, slot->objects_max);
	add_usage_cell(table, slot->bytes, slot->bytes_max);
	table_add(table, "%s", slot->requires_login ? "required" : "-");
}

void slot_limits_add_json(json_t *object, const Craton__SlotInfo *slot)
{
	if (slot->objects_max || slot->bytes_max) {
		json_put_unsigned(object, "objects", slot->objects);
		json_put_unsigned(object, "bytes", slot->bytes);
	}
	if (slot->objects_max)
		json_put_unsigned(object, "max_objects", slot->objects_max);
	if (slot->bytes_max)
		json_put_unsigned(object, "max_bytes", slot->bytes_max);
	if (slot->requires_login)
		json_put_bool(object, "require_login", true);
}
