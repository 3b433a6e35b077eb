/* A ticket is the proof of a login, which the library sends with later requests. Release 0.1.0
 * issued tickets under a key derived from the cluster secret, so that secret is enough to forge
 * them. A cluster that was founded by release 0.1.0 accepts such old tickets until an administrator
 * runs `craton cluster end-old-logins`. This state is stored in the directory's settings, and is
 * therefore part of every backup. */
#pragma once
#include "store/directory.h"

/* The value that the setting SETTING_OLD_TICKETS gets when the cluster stops accepting the login
 * tickets (proofs of a login) of release 0.1.0. */
#define OLD_TICKETS_REFUSED "refuse"

/* Returns true if the cluster still accepts login tickets in the format of release 0.1.0. A ticket
 * is the proof of a login that the library sends with its requests. Returns false if the settings
 * cannot be read. Any thread may call this. */
bool directory_has_old_tickets(struct directory *directory);
