/*
 * `craton doctor` checks everything between an application and its slot: the settings, the
 * certificates, the members, the slot and the PIN. Each check adds findings (findings.h).
 */
#pragma once
#include "tools/cli/command.h"
#include "tools/exam/exam.h"
#include "common/status/findings.h"
#include "common/wire/client_config_search.h"

/*
 * The most addresses that are examined. A member may have two, one in craton.conf and another in
 * the cluster's list.
 */
#define EXAMS_MAX ((size_t)2 * MEMBERS_MAX)

struct doctor {
	/* The name of the user who runs the command, or the user id if it has no name. */
	char user[64];

	struct client_config config;
	struct tls *tls;

	/* The results of examining each member, one for each address that was tried. */
	struct member_exam exams[EXAMS_MAX];

	size_t exam_count;

	/* The newest list of members that any member has sent, or NULL if none has. */
	const Craton__MemberListReply *members;

	/* The application's slot, or NULL if it was not found. It points into one of `exams`. */
	const Craton__SlotInfo *slot;

	struct findings findings;

	/* True if the checks that were run show that the application can use existing keys. */
	bool is_usable;

	/*
	 * True if no reachable node is in contact with a majority, so that no key can be changed.
	 */
	bool lacks_majority;

	/* The results for config.clients, in the same order. There are none if a file is faulty. */
	struct doctor *further[CLIENT_SLOTS_MAX];

	size_t further_count;

	/* True for one of the results in `further`. */
	bool is_further;
};

/*
 * Runs the checks of the settings, the cluster and the slot. If `conf` is NULL, it uses the
 * craton.conf that the library would find. If `pin` is NULL, it does not try to log in. Returns a
 * result for doctor_destroy, or NULL if memory runs out.
 *
 * The further clients that the file lists are checked too, but never get the PIN.
 */
struct doctor *doctor_examine(const char *conf, const struct secret *pin);

void doctor_destroy(struct doctor *doctor);

/* Prints the findings, and a summary of whether applications can use the slot. */
void doctor_print(FILE *out, const struct doctor *doctor);

json_t *doctor_to_json(const struct doctor *doctor);

/* Returns true if any finding is an error, including those of further clients. */
bool doctor_has_errors(const struct doctor *doctor);

/* Returns true if this user could use `client`, but `config` neither is nor lists its file. */
bool doctor_is_other_client(const struct client_config *config,
                            const struct installed_client *client);

/* The following checks run in this order. Each adds its results to doctor->findings. */

/*
 * Checks craton.conf and its TLS files, and loads them into doctor->config and doctor->tls. Returns
 * false if C_Initialize would fail with them.
 */
bool doctor_check_settings(struct doctor *doctor, const char *conf);

/*
 * Adds findings about the members, the majority, the clocks and the versions. It only evaluates
 * doctor->exams, and sends no request.
 */
void doctor_check_cluster(struct doctor *doctor);

/* Adds findings about the slot and its user PIN. If `pin` is not NULL, it tries one login. */
void doctor_check_slot(struct doctor *doctor, const struct secret *pin);

/*
 * Warns if two secret keys have the same label, because Java cannot open such a slot. It needs a
 * usable slot, and either an administrator's settings or options->pin. doctor_examine does not run
 * this check.
 */
void doctor_check_labels(struct doctor *doctor, const struct options *options);
