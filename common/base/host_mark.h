/* Short hashes by which programs recognise a host, without telling its name. A mark is only a
 * claim. It serves findings and advice, and never decides about access. */
#pragma once
#include <stdint.h>

/* Returns a mark that all programs on this host share. A container counts as a host of its own. */
uint64_t host_mark_machine(void);

/* Returns the mark of an *installation*, which is the folder of `certificate_file` on this host. It
 * stays the same when the files in that folder are replaced, or the host gets another address. */
uint64_t host_mark_installation(const char *certificate_file);
