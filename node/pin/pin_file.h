/* The file from which the node's next start takes the token's PIN. */
#pragma once
#include "base/id.h"
#include "node/config/config.h"
#include <limits.h>

struct pin_file {
	enum {
		PIN_FILE_NONE,       /* the PIN is in a variable, or in a credential from elsewhere */
		PIN_FILE_SETTING,    /* [token] pin_file */
		PIN_FILE_CREDENTIAL, /* the packaged unit's token.pin: the service gets a copy when it starts, and may not read the file */
	} kind;
	char path[PATH_MAX];
};

void pin_file_find(const struct node_config *config, struct pin_file *out);
/* Identifies a version of a file without reading it; renaming keeps it. Zero: there is no such file. */
struct id pin_file_stamp(const char *path);
