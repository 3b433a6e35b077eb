/* Whether craton.conf or a file of its [tls] has changed. No descriptor is opened, so the application may close all of them at any time. */
#pragma once
#include "wire/client_config.h"
#include <sys/types.h>
#include <time.h>

#define STAMPED_FILES 4

/* Of a file; all zeros: there is none, or it can't be looked at. */
struct stamp {
	ino_t inode;
	off_t size;
	struct timespec changed; /* its contents, owner or mode */
};
struct stamps {
	struct stamp of[STAMPED_FILES];
};

/* Paths of `config` may be NULL. */
struct stamps stamps_take(const struct client_config *config);
/* A file that is gone does not count: an application that has given up its rights may not see it any more. */
bool stamps_differ(const struct stamps *before, const struct stamps *now);
