/* A master key's period (common/cryptoki/key/key_period.h), as the commands parse, store and show
 * it.
 */
#pragma once
#include "common/cryptoki/key/key_period.h"
#include "tools/cli/key/module/session.h"
#include "tools/cli/key/period/plan.h"

/* Parses the value of --rotate-after. "never" gives 0. Returns ERR_CONFIG for a wrong text. */
enum err period_parse(const char *text, uint64_t *period_s, struct complaint *complaint);

/* Reads the period that one version stores. It is 0 if there is none, or KEY_PERIOD_REFUSED. */
CK_RV period_read(const struct key_session *session, CK_OBJECT_HANDLE version, uint64_t *period_s);

/* Stores `period_s` in one version, unless it has that value already. */
CK_RV period_write(const struct key_session *session, CK_OBJECT_HANDLE version, uint64_t period_s);

/* Reads a node's judgement of a version. All fields are 0 unless the version wraps and has a
 * period, and after an error. */
CK_RV period_read_schedule(const struct key_session *session, CK_OBJECT_HANDLE version,
                           struct key_schedule *out);

/* Gives the master key `name` this period, also while another command rotates it. A key that has
 * the period already stays unchanged. `period_s` may be KEY_PERIOD_REFUSED. */
enum err period_store(const struct key_session *session, const char *name, uint64_t period_s,
                      struct complaint *complaint);

struct period_text {
	char text[96];
};

/* Returns a period such as "90d". */
struct period_text period_format(uint64_t period_s);

/* Returns words such as "every 90d, next at 2027-03-31T19:40Z". */
struct period_text period_describe(const struct key_schedule *schedule);

/* Adds the fields rotate_after_s, rotation_due and rotation_due_ms to `object`. */
void period_put_json(json_t *object, const struct key_schedule *schedule);

/* Writes an obstacle to the rotation of the key `name`, with its remedy. */
void period_explain_obstacle(enum due_verdict obstacle, const char *name, struct complaint *out);

/* Warns on stderr if a timer will not rotate the key, or needs --escrow for it. */
void period_warn_of_obstacle(const char *name, const struct key_versions *versions);
