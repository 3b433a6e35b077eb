/* The addresses of a member's host. A name is looked up by a thread that ends with the name
 * server's answer, so that a slow name server delays no call that another member can serve. The
 * last result is used while a new one is looked up. Safe from many threads. */
#pragma once
#include "common/wire/transport/socket.h"

struct names;

/* Looks nothing up yet. Without may_start_threads, names_resolve itself waits for the name server.
 * NULL without memory. */
struct names *names_create(const struct address *address, bool may_start_threads);
/* A look-up that is under way goes on, and its thread ends with it: the module stays loaded
 * (`nodelete`). Accepts NULL. */
void names_destroy(struct names *names);
/* Both functions below return ERR_CLOSED from now on, and names_fd is readable. */
void names_interrupt(struct names *names);

/* The addresses that are known; starts a look-up if they are old. ERR_OK without addresses: poll
 * names_fd for POLLIN, then call names_result. ERR_NOT_FOUND: the name server knows no such host.
 * ERR_IO: no descriptor is left. */
enum err names_resolve(struct names *names, struct resolved *out);
/* The same without starting a look-up. */
enum err names_result(struct names *names, struct resolved *out);
int names_fd(struct names *names);
/* This address has worked: it comes first from now on, also after a look-up. */
void names_prefer(struct names *names, const struct place *place);

/* The addresses that a parent process has looked up, for a forked worker that cannot: in a chroot
 * it has no hosts file and no name server. Safe from many threads. */

/* Notes the result of a look-up for children of this process. The last 64 hosts are kept. */
void names_keep_result(const struct address *address, const struct resolved *found);
/* False: no ancestor has looked this address up. */
bool names_find_inherited(const struct address *address, struct resolved *out);
