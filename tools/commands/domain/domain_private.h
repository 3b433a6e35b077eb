/* Shared by the commands on a token: cratond domain enroll and admit (domain_enrolment.c), and the
 * others (domain_command.c). */
#pragma once
#include "common/base/path.h"
#include "backend/domain/domain.h"
#include "backend/survey/question/question_answers.h"
#include "common/base/state/state_folder.h"
#include "tools/commands/domain/domain_command.h"
#include "node/config/config.h"
#include <stdio.h>

/* A field of CK_TOKEN_INFO without its padding, until the end of the statement. */
#define TOKEN_TEXT(field) \
	path_format("%.*s", (int)token_text_size(field, sizeof(field)), field).text

/* One command on the token of the settings. */
struct domain_invocation {
	const struct node_config *config;
	const struct domain_options *options;
	uid_t caller; /* from before the command became the service's user */
	struct state_folder *folder;
	int backup;   /* show: the file, open; -1: none */
	FILE *report; /* check: open; NULL: none */
	struct secret *pin, *so_pin, *cluster_secret;
	struct tls *tls;
	struct token_config token;
	/* create, enroll: at which the token is to hold the domain's keys; admit: at which it holds
	 * them */
	enum domain_level level;
	struct complaint complaint;
};

enum err domain_enroll(struct domain_invocation *task);
enum err domain_admit_other(struct domain_invocation *task);
/* ERR_CONFIG: the token can't be a member. */
enum err domain_check_token(struct domain_invocation *task);

/* Whether a backup is whole, genuine and of `domain`. `name` is the file's. ERR_CONFIG: it is of
 * another one; else as backup_reader_next. */
enum err domain_check_backup(struct domain *domain, int fd, const char *name,
                             struct complaint *complaint);
/* After that, with the token closed: says whether it opens each kind of key in the backup. Errors
 * as backup_trial_run. */
enum err domain_try_backup(struct domain_invocation *task, const CK_TOKEN_INFO *token);
/* None where `level` needs none. */
enum err domain_take_so_pin(struct domain_invocation *task);

/* The calls that `cratond domain check` reports: those that the token refuses or answers otherwise
 * than the standard, and, if its node runs, those that the node leaves to other members. */

/* Only call_notes is set. NULL without memory, which domain_calls_show accepts.
 * craton__status__free_unpacked. */
Craton__Status *domain_calls_find(const struct node_config *config,
                                  const struct question_answers *answers);
/* To stdout. */
void domain_calls_show(const Craton__Status *calls);
