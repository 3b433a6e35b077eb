/* Bounds the memory of all requests together. A small request with a small reply uses no pool, and
 * never waits. Any other one waits for a grant before it takes the memory, and then continues where
 * it was. So no request fails, and no change is repeated. But a connection is closed if its client
 * stalls a large message while others wait. */
#pragma once
#include "tools/kmip/service/service_private.h"

/* The size up to which a reply needs no grant. The last batch item may add one object to it. */
#define MEMORY_SMALL_REPLY_SIZE (64 << 10)

/* Initialises the service's pools. */
void memory_init_pools(struct service *service);

/* Waits until the reply may grow by `size` bytes. A wait drops the result of the connection's last
 * Locate. Returns REASON_RETRY if the connection has ended. */
enum reason memory_expect_reply(struct batch_item *call, size_t size);

/* Works like object_search, for a search that can find any number of objects. On success, there is
 * memory for a reply that names them all. */
enum reason memory_search_objects(struct batch_item *call, const CK_ATTRIBUTE *filter, size_t count,
                                  struct key_handles *out);

/* Drops the result of the connection's last Locate, and gives all its memory back. */
void memory_release_all(struct service_session *session);
