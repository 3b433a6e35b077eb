/* The settings of `craton cluster set`, which hold for all nodes. One table describes them all.
 *
 * In the code a setting's value is a number: a duration in ms, a size in bytes, a count, or the
 * index of one of two words. The directory stores the value as text, such as "7d" or "refuse"
 * (common/base/text/quantity.h). */
#pragma once
#include "common/base/err.h"
#include "common/base/text/quantity.h"
#include <stddef.h>

#define QUANTITY_OFF "off" /* The text of a duration, size or count of 0. */

/* The value of keep-destroyed that a new cluster stores. It is not the row's `preset`, because old
 * log entries must be replayed with the period off. */
#define KEEP_DESTROYED_DEFAULT "7d"

/* The rows of cluster_settings, in the order in which `craton cluster show` prints them. */
enum cluster_setting_id {
	SETTING_MINORITY,
	SETTING_READS,
	SETTING_KEEP_DESTROYED,
	SETTING_AUDIT_RETENTION,
	SETTING_AUDIT_SIZE,
	SETTING_APPROVALS,
	SETTING_APPROVALS_WAIT,
	SETTING_LAYOUT,
	CLUSTER_SETTING_COUNT
};

/* The values of SETTING_MINORITY. They say whether a member that is out of contact with the
 * majority still uses the keys that it knows. */
enum minority { MINORITY_SERVE, MINORITY_REFUSE };

/* The values of SETTING_READS. A reply reflects either the changes that the calling process has
 * seen, or every change that the cluster has completed. */
enum reads { READS_SESSION, READS_LINEARIZABLE };

/* The values of SETTING_LAYOUT. A standalone server has all its nodes on one host on purpose. The
 * value changes only how `craton status` and `craton checkup` judge the cluster. */
enum cluster_layout { LAYOUT_CLUSTER, LAYOUT_STANDALONE };

/* Says which changes of a setting need several administrators' votes, in a cluster that requires
 * such votes (approvals.h): every change, only a lower value, or none. A row of cluster_settings
 * that names no rule gets the strictest one. */
enum setting_votes { VOTES_TO_CHANGE, VOTES_TO_LOWER, VOTES_NEVER };

struct cluster_setting {
	const char *name;
	enum setting_votes votes;

	/* The default value, which holds while none is stored. A duration, size or count whose
	 * default is 0 also accepts the value "off". */
	uint64_t preset;

	/* The words for the values 0 and 1. They are NULL if the setting is a duration, a size or a
	 * count. */
	const char *words[2];

	/* A quantity's unit, and its lowest and highest value apart from "off". */
	enum quantity_kind kind;
	uint64_t min, max;
};

extern const struct cluster_setting cluster_settings[CLUSTER_SETTING_COUNT];

/* Finds the row of the setting `name`. Returns false if there is no such setting. */
bool cluster_setting_find(const char *name, enum cluster_setting_id *out);

/* Converts `text` to a value. Returns false unless the text is one of the two words that the
 * setting allows, or a duration, size or count within the setting's limits. */
bool cluster_setting_parse(const struct cluster_setting *setting, const char *text, uint64_t *out);

/* Works like cluster_setting_parse, for a text that a user has typed. For an invalid text it
 * returns ERR_CONFIG, and `complaint` names the valid values. */
enum err cluster_setting_check(const struct cluster_setting *setting, const char *text,
                               uint64_t *out, struct complaint *complaint);

/* Converts a setting's stored bytes, which have no terminator, to its value. Returns the setting's
 * default value if they are not a valid value. */
uint64_t cluster_setting_decode(const struct cluster_setting *setting, const void *data,
                                size_t size);

/* Writes a valid value as the text that is stored and shown, and returns `out`. */
const char *cluster_setting_format(const struct cluster_setting *setting, uint64_t value,
                                   char out[QUANTITY_TEXT_SIZE]);

struct database;
struct directory;

/* Reads a setting's value through the caller's database connection. The result is the setting's
 * default if no value or an invalid one is stored. It is also the default after an error of the
 * database. */
enum err cluster_setting_read(struct database *database, enum cluster_setting_id id, uint64_t *out);

/* Works like cluster_setting_read, but borrows a connection from the directory, so any thread may
 * call it. */
enum err directory_cluster_setting(struct directory *directory, enum cluster_setting_id id,
                                   uint64_t *out);
