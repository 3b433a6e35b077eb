/* `craton-kmip import` copies the objects of another KMIP server into the slot. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>

struct kmip_settings;
struct options;

/* The options that only `import` has. Each text is NULL if its option was not given. */
struct kmip_import_options {
	const char *from, *key, *passphrase_file, *authority, *server_name;
	const char *username, *password_file, *timeout, *count;
	bool old_tls, dry_run, skip_destroyed;
};

/* Performs the command, and prints its report. It loads kmip.conf into `settings`, which the caller
 * has zeroed. Returns ERR_OK only if the slot has every object, or would have it without
 * --dry-run. */
enum err kmip_import_run(const struct options *options, struct kmip_settings *settings,
                         struct complaint *complaint);
