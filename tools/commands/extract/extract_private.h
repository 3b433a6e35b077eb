/* The parts of `cratond extract`, which turns the objects of one slot in a backup into ordinary
 * objects of a spare token, and then takes that token out of the domain. */
#pragma once
#include "backend/key/extract/placement.h"
#include "common/base/path.h"
#include "tools/commands/backup_check.h"
#include "tools/commands/commands_private.h"
#include "tools/commands/removal/removal.h"

#define EXTRACT_ADVICE_SPARE "enrol a token for the application with `craton spare create`"

/* One slot of a backup. */
struct backup_slot {
	/* The reader stays open for the backup's head. */
	struct backup_reader *reader;

	uint32_t id;
	char *label;

	Craton__Object **objects;
	size_t object_count;

	/* The spare tokens that the backup lists. */
	Craton__SpareToken **spares;
	size_t spare_count;
};

/* The state of the command. */
struct extraction {
	const struct options *options;
	const struct node_config *config;

	/* The backup, and the record beside the settings. Each is -1 unless it is open. */
	int backup_fd, log_fd;

	struct token *token;
	struct path token_label, token_serial;

	/* It is NULL if an earlier run has begun to remove the domain keys. */
	struct domain *domain;

	struct backup_slot slot;
	struct extract_journal journal;
	struct path journal_file;

	/* The objects by their outcome. */
	size_t placed, found, failed, resident;

	/* The private and secret keys that were placed or found, and how many passed a test. */
	size_t keys, proved;

	/* The token's private and secret keys that the slot lacks. */
	size_t other_keys;

	/* The dropped attributes that restrict nothing, which are reported together. */
	struct dropped_total {
		CK_ATTRIBUTE_TYPE type;
		size_t objects;
	} dropped[DROPPED_MAX];
	size_t dropped_count;

	struct removal_review review;

	/* True if the cluster is known not to list the token as a spare any more. */
	bool is_unregistered;

	bool is_confirmed, is_domain_removed;
	struct complaint complaint;
};

/* ---- The backup (extract_backup.c) */

/* Verifies the backup, and loads the slot that --slot names. Without task->domain the backup
 * is not verified, and its objects may only be counted. */
enum err extract_load_slot(struct extraction *task);

void extract_free_slot(struct backup_slot *slot);

/* Returns the backup's record of this token as a spare, or NULL. */
const Craton__SpareToken *extract_find_spare(const struct extraction *task);

/* ---- The refusal of a node's token (extract_guard.c). Both functions return ERR_REFUSED. */

/* Looks for a node's records in the token, and for a node's settings on this host that name it. */
enum err extract_check_token(struct extraction *task, CK_SESSION_HANDLE session);

/* Looks for a member of the loaded backup that has the name in the settings. */
enum err extract_check_members(struct extraction *task);

/* ---- Text and JSON (extract_report.c) */

/* Describes the backup, the slot and the token, and warns of the removal. */
void extract_print_plan(const struct extraction *task);

/* Counts the result, and prints it unless the object was placed as it is. */
void extract_report_object(struct extraction *task, const Craton__Object *object,
                           const struct placement_result *result);

void extract_print_totals(const struct extraction *task);

/* States whether the token still has the domain keys, and advises the next step. */
void extract_print_ending(const struct extraction *task);
