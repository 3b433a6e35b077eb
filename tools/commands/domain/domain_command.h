/* The commands `cratond domain check`, `create`, `adopt`, `enroll`, `admit`, `renew` and `show`.
 * Each acts on one token, which is a node's token or a spare token.
 *
 * A "domain" is the set of tokens that hold the same domain keys, under which all other keys are
 * wrapped. A new token asks for these keys with `enroll`. A token that has them answers with
 * `admit`, which wraps them under the new token's temporary RSA key, the "transport key". `admit`
 * and `check` also work while the token's node is running. */
#pragma once
#include "common/base/text/json_result.h"
#include "backend/domain/level.h"
#include "node/config/so_pin.h"

struct domain_options {
	/* The source of the token's SO PIN. */
	struct so_pin_source *so_pin;

	/* The settings file, from `enroll --from`, of the token or cluster that supplies the domain
	 * keys. This host must be able to reach it. If this is NULL, the keys arrive in a
	 * message. */
	const char *from;

	/* The file with the user PIN of the token that `from` names. If this is NULL, the PIN comes
	 * from that token's settings or from the terminal. */
	const char *from_pin_file;

	/* The file with the SO PIN of the token that `from` names, or NULL to ask on the
	 * terminal. */
	const char *from_so_pin_file;

	/* The node that is to supply the domain keys if `from` names a cluster, or NULL for any
	 * node. */
	const char *through;

	/* The fingerprint that `admit` expects the new token's transport key to have. If this is
	 * NULL and a fingerprint is needed, the command asks on the terminal. */
	const char *fingerprint;

	/* The file from which `admit` reads the token's user PIN, or NULL to get the PIN as the
	 * settings say. */
	const char *pin_file;

	/* The descriptor from which `admit` reads the token's user PIN when another program starts
	 * the command, or -1. It takes precedence over `pin_file`. */
	int pin_fd;

	/* The protection level at which `create` and `enroll` store the domain keys in the token.
	 * It is DOMAIN_TRUSTED or DOMAIN_USER. */
	enum domain_level level;

	/* The beginning of the id of the domain to use, from --domain, or NULL. */
	const char *domain;

	/* The name of a lower protection level that `admit` accepts for the new token. If this is
	 * NULL and the new token protects the keys less, the command asks on the terminal. */
	const char *accept_level;

	/* The backup file that `show` tests the token against, or NULL for none. */
	const char *backup;

	/* The file to which `check` writes its report of the token's answers, or NULL for none. */
	const char *report;

	/* True if `check` prints its result as JSON. */
	bool is_json;

	/* True for --new-domain. `enroll` then accepts a token that has domains. It keeps their
	 * protection level unless `has_level`, which is true if --level was given. */
	bool is_new_domain, has_level;

	/* True for --wait. `enroll` then waits for the cluster without a time limit, even if stdin
	 * is /dev/null. */
	bool is_waiting;

	/* True if domain_pair_run has started this `enroll`. The request then needs no signature,
	 * because that function connects it directly to the side that supplies the keys. For
	 * `admit`, `craton dev` sets it. A signed request then needs no fingerprint, because it
	 * comes through a pipe from a process that the same command has started. */
	bool is_paired;
};

/* Runs `cratond domain enroll --from`, and returns the exit status. Starts one process that enrolls
 * the token of `config` and another that supplies the domain keys from options->from, and connects
 * them by a socket. The caller may pass a spare token's PINs in config->token_pin and
 * options->so_pin->held. */
int domain_pair_run(struct node_config *config, const struct domain_options *options);

/* Registers `token` as the cluster's spare token `name`, by running `craton spare add` with the
 * settings file options->from. Returns the exit status of that command. */
int domain_pair_register(const char *name, const CK_TOKEN_INFO *token,
                         const struct domain_options *options);

/* Tests that the spare token of `config` opens a new backup of the cluster of options->from, and
 * records the result there. The user PIN is config->token_pin. Returns an exit status. After a
 * failure the token stays enrolled. If the module crashes, the token with this `serial` loses its
 * earlier check. The function forks, so the process must have no threads. */
int domain_check_spare(const struct node_config *config, const char *serial,
                       const struct domain_options *options);

/* Makes the cluster of options->from forget that the spare token `name` has ever passed its check.
 * Prints a warning if that fails. */
void domain_withdraw_spare_check(const char *name, const char *serial,
                                 const struct domain_options *options);

/* Runs `cratond domain VERB`, and returns the exit status. `verb` is the word from the command
 * line, such as "create". `config` must have been read by node_config_load_token. The command uses
 * stdin, stdout and stderr. */
int domain_command(struct node_config *config, const char *verb,
                   const struct domain_options *options);

/* Tests whether `token` would reveal closed keys if it got the domain keys at `level`, and reports
 * that on stderr. The level user promises nothing else, and is not tested. The conditions and the
 * errors are those of disclosure_trial_run_apart (backend/survey/disclosure_trial.h). */
[[nodiscard]] enum err domain_find_disclosure(const struct node_config *config,
                                              const struct token_config *token,
                                              enum domain_level level, bool *reveals_keys,
                                              struct complaint *complaint);

/* Prints a warning if `token` seals no key pairs. The conditions and the errors are those of
 * pair_trial_run_apart (backend/survey/pair_trial.h). */
enum err domain_warn_of_pairs(const struct node_config *config, const struct token_config *token,
                              struct complaint *complaint);
