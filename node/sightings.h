/* A *sighting* records that one host has used one certificate on this node, and when its renewal
 * timer last ran. The findings about expiry (common/status/expiry.h) and `craton checkup` rest on
 * them. They are not replicated, so they cost neither log entries nor audit records.
 *
 * The client table (node/client_table.h) owns the sightings, and saves them in its file. Any thread
 * may call these functions. All accept NULL for the table and for a sighting. */
#pragma once
#include "common/base/routine.h"
#include "common/messages/craton.pb-c.h"

/* The most sightings in all. A further one replaces the one that was unused for the longest time.
 */
#define SIGHTINGS_MAX 8192

/* The most sightings of one certificate, so that one client cannot push out the others. */
#define SIGHTINGS_OF_CERTIFICATE_MAX 16

struct peer_certificate;
struct sighting;
struct sightings;

/* Creates an empty table, which wakes `saver` after a change that should be saved soon. Returns
 * NULL if memory runs out. */
struct sightings *sightings_create(struct routine *saver);

void sightings_destroy(struct sightings *table);

/* Records a connection from `origin` (HOST:PORT) that has named `installation` in its Hello. The
 * result is valid until sightings_disconnect. It is NULL if all places have open connections. */
struct sighting *sightings_connect(struct sightings *table, const struct peer_certificate *peer,
                                   uint64_t installation, const char *origin);

void sightings_disconnect(struct sightings *table, struct sighting *sighting);

/* Records a request. An open connection alone is no use: an idle library keeps its old connections,
 * and loads its new files with the next call. The function takes no lock. */
void sighting_note_request(struct sighting *sighting);

/* Records the run of a timer. The run of the authority's timer counts only if `is_admin`. */
void sightings_note_timer(struct sightings *table, struct sighting *sighting,
                          const Craton__TimerRun *run, bool is_admin);

/* Returns true once after each connection, disconnection or run of a timer. */
bool sightings_take_change(struct sightings *table);

/* Returns all sightings and the last run of the authority's timer, or NULL if memory runs out. The
 * caller frees the message. */
Craton__Upkeep *sightings_export(struct sightings *table);

/* Fills an empty table from a message of sightings_export, which may be NULL or damaged. */
void sightings_import(struct sightings *table, const Craton__Upkeep *saved);

/* Appends a copy of `facts` to out->sightings. Returns false if memory runs out. */
bool sightings_append_copy(Craton__Upkeep *out, const Craton__Sighting *facts);
