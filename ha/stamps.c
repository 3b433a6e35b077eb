#include "ha/stamps.h"

struct stamps stamps_take(const struct client_config *config)
{
	return (struct stamps){ { file_stamp_take(config->file), file_stamp_take(config->authority_file), file_stamp_take(config->certificate_file),
		                  file_stamp_take(config->key_file) } };
}

bool stamps_differ(const struct stamps *before, const struct stamps *now)
{
	for (size_t i = 0; i < STAMPED_FILES; i++)
		if (now->of[i].inode && !file_stamp_equal(&before->of[i], &now->of[i]))
			return true;
	return false;
}
