/* Declarations that the source files of the `cratond domain` commands share.
 * tools/commands/domain/domain_command.h explains these commands and their terms.
 * domain_enrolment.c has `enroll` and `admit`, domain_check.c has `check`, domain_show.c has
 * `show`, and domain_command.c has the others. */
#pragma once
#include "common/base/path.h"
#include "backend/domain/domain.h"
#include "backend/survey/question/question_answers.h"
#include "common/base/state/state_folder.h"
#include "common/token/choice.h"
#include "tools/commands/domain/domain_command.h"
#include "node/config/config.h"
#include <stdio.h>

/* Returns a text field of CK_TOKEN_INFO as a C string without its padding. The string is valid
 * until the end of the statement. */
#define TOKEN_TEXT(field) \
	path_format("%.*s", (int)token_text_size(field, sizeof(field)), field).text

/* The record that `cratond extract` keeps beside the settings of a spare token. */
#define EXTRACT_LOG_FILE "extract.log"

/* The state of one `cratond domain` command, which acts on the token that the settings name. */
struct domain_invocation {
	const struct node_config *config;
	const struct domain_options *options;

	/* The user who started the command, before it switched to the service's user. */
	uid_t caller;

	/* The lock on the node's state folder, which keeps the node from running. It is NULL for
	 * `check`, for `admit`, and for a spare token. */
	struct state_folder *folder;

	/* The descriptor of the backup file that `show` tests, or -1 if there is none. */
	int backup;

	/* The open file to which `check` writes its report, or NULL if there is none. */
	FILE *report;

	/* The token's user PIN, its SO PIN, and the cluster secret. Each is NULL until it is
	 * loaded, and is destroyed when the command ends. */
	struct secret *pin, *so_pin, *cluster_secret;

	/* The node's TLS credentials, or NULL if the command has not loaded them. */
	struct tls *tls;

	/* The settings for opening the token, including its user PIN. */
	struct token_config token;

	/* Storage for token.preferred_domain. */
	uint8_t domain_id[DOMAIN_ID_SIZE];

	/* The protection level of the domain keys. For `create` and `enroll` it is the level at
	 * which the token is to hold them. For `admit` it is the level at which the token holds
	 * them already. */
	enum domain_level level;

	/* The error message if the command fails. */
	struct complaint complaint;
};

/* Performs `cratond domain enroll`. Prints a request for the domain keys, waits for the answer, and
 * stores the keys in the token. */
enum err domain_enroll(struct domain_invocation *task);

/* Performs `cratond domain admit`. Reads another token's request, and prints an answer with the
 * domain keys wrapped for that token. */
enum err domain_admit_other(struct domain_invocation *task);

/* Performs `cratond domain check`. Tests what the token can do, and prints the results. Returns
 * ERR_CONFIG if the token is not fit to serve a node. */
enum err domain_check_token(struct domain_invocation *task);

/* Performs `cratond domain show`. `lack` is domain_adopt's reason why the keys fall short of level
 * trusted: empty if they do not, and NULL if it has not run. The function forks, so the process
 * must have no threads and no open token. */
enum err domain_show(struct domain_invocation *task, const char *lack);

/* Loads the token's user PIN. For a spare token, the terminal is the last source. */
enum err domain_load_pin(const struct node_config *config, const struct domain_options *options,
                         struct secret **out, struct complaint *complaint);

/* Tests whether the token can open each kind of key in the backup task->backup, and prints the
 * result. Call it after backup_verify has succeeded and the token is closed. For a spare
 * token, also prints the command that records the test in the cluster, with the serial number from
 * `token`. The errors are those of backup_trial_run. */
enum err domain_try_backup(struct domain_invocation *task, const CK_TOKEN_INFO *token);

/* Runs the program craton with `argv`, and with the descriptor `output` as its stdout. Returns its
 * exit status. */
int domain_run_craton(const char *const *argv, int output);

/* Loads the SO PIN into task->so_pin if task->level is DOMAIN_TRUSTED. Does nothing at the other
 * protection levels, which need no SO. */
enum err domain_take_so_pin(struct domain_invocation *task);

/* Collects the PKCS#11 calls that `cratond domain check` reports. These are the calls that the
 * token refuses or answers differently from the standard, according to `answers`. If the token's
 * node is running, the calls that it leaves to other members are added.
 *
 * Only the field call_notes of the result is set. The caller frees the result with
 * craton__status__free_unpacked. Returns NULL if memory runs out. */
Craton__Status *domain_calls_find(const struct node_config *config,
                                  const struct question_answers *answers);

/* Prints the result of domain_calls_find to stdout, one line for each note. Accepts NULL. */
void domain_calls_show(const Craton__Status *calls);
