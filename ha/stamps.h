/* Whether craton.conf or a file of its [tls] has changed. No descriptor is opened, so the application may close all of them at any time. */
#pragma once
#include "base/file_stamp.h"
#include "wire/client_config.h"

#define STAMPED_FILES 4

struct stamps {
	struct file_stamp of[STAMPED_FILES];
};

/* Paths of `config` may be NULL. */
struct stamps stamps_take(const struct client_config *config);
/* A file that is gone does not count: an application that has given up its rights may not see it any more. */
bool stamps_differ(const struct stamps *before, const struct stamps *now);
