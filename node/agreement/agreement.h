/* One slot, one answer. Each member publishes its token's answers to the survey, and the cluster
 * records one meaning for each question (meanings.h). A member serves a call only if its token
 * gives that meaning (judge.h).
 *
 * One thread writes the records. Requests do not depend on it: they are judged by the directory as
 * it is and by the token's own answers, so a node that starts alone, or with another token, judges
 * as the others would. Nothing here calls the token. */
#pragma once
#include "node/agreement/judge.h"
#include "node/node.h"
#include "store/events.pb-c.h"

struct agreement;

/* once the directory is open; NULL without memory */
struct agreement *agreement_create(struct node *node);
/* once consensus has started; false: there is no thread */
bool agreement_start(struct agreement *agreement);
/* before consensus stops. Accepts NULL, as the next two */
void agreement_stop(struct agreement *agreement);
void agreement_destroy(struct agreement *agreement);
/* A setting changed, or the token serves. The next request is judged by the new state. Any thread;
 * waits for nothing. */
void agreement_wake(struct agreement *agreement);

/* The next four are for requests while the token serves. */

/* True if this member is known to serve every call as it is named. One atomic load. */
bool agreement_is_direct(const struct agreement *agreement);
/* ERR_NO_MEMORY, or the directory cannot be read. */
enum err agreement_route(struct agreement *agreement, const struct route_call *call,
                         struct route *out);
/* Whether a member serves this use of the mechanism by a translation. */
bool agreement_translates(struct agreement *agreement, CK_MECHANISM_TYPE mechanism, CK_FLAGS use);
/* Takes the members' mechanisms, sorted by type, and returns the slot's: with translated uses, and
 * without those that no member serves. NULL without memory. free(). */
Craton__MechanismInfo *agreement_list_served(struct agreement *agreement,
                                             Craton__MechanismInfo *offered, size_t *count);

/* Fills status->call_notes. */
enum err agreement_describe(struct agreement *agreement, Craton__Status *status);

/* Writes view->meanings, unless the record has changed since the view was read. ERR_OK in both
 * cases: the record is to be read again. `since`: the applied index from before the view was read.
 * `source`: NULL unless an administrator chooses. */
enum err agreement_write_meanings(struct node *node, struct agreement_view *view, uint64_t since,
                                  Craton__EventSource *source, deadline_ms deadline);
