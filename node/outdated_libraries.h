/* The open connections of libraries that are older than the previous release. The node still serves
 * them, but they are not supported, so its status names them. Any thread may call these functions.
 */
#pragma once
#include "common/messages/craton.pb-c.h"

/* The most libraries that a status names. */
constexpr size_t OUTDATED_LIBRARIES_MAX = 16;

struct outdated_library;

/* A list that is all zero is empty. */
struct outdated_libraries {
	struct outdated_library *first;
};

/* Records a connection of `client` if `hello` comes from such a library. Returns nullptr otherwise,
 * and if memory runs out. The connection passes the result to outdated_libraries_disconnect. */
struct outdated_library *outdated_libraries_connect(struct outdated_libraries *list,
                                                    const char *client, const Craton__Hello *hello);

/* Forgets and frees `library`, which may be nullptr. */
void outdated_libraries_disconnect(struct outdated_libraries *list,
                                   struct outdated_library *library);

/* Fills out->outdated_libraries, with one entry for all connections of one client, program and
 * version. Returns false if memory runs out. */
bool outdated_libraries_describe(const struct outdated_libraries *list, Craton__Status *out);
