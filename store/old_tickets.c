#include "store/old_tickets.h"
#include "store/parts.h"

static bool is_unset(struct directory *directory, const char *name)
{
	struct buf value;
	buf_init(&value, SETTING_SIZE_MAX);
	enum err err = directory_setting(directory, name, &value);
	buf_finish(&value);
	return err == ERR_NOT_FOUND;
}

bool directory_has_old_tickets(struct directory *directory)
{
	return is_unset(directory, SETTING_FOUNDED) && is_unset(directory, SETTING_OLD_TICKETS);
}
