/* Asks the operator for input. The functions use the controlling terminal (/dev/tty), so they also
 * work when stdin or stdout is redirected. */
#pragma once
#include "common/base/err.h"
#include "common/base/secret.h"

/* Asks for a secret, with the terminal's echo turned off. A signal that ends or stops the process
 * turns the echo on again. The caller frees *out with secret_destroy. Only one thread at a time may
 * call this function.
 *
 * Returns ERR_CONFIG if there is no terminal, or if the secret has fewer than `size_min` or more
 * than `size_max` bytes. */
enum err prompt_secret(const char *question, size_t size_min, size_t size_max, struct secret **out,
                       struct complaint *complaint);

/* Asks the operator to choose a secret. Works like prompt_secret, but asks twice, and returns
 * ERR_REFUSED if the two entries differ. */
enum err prompt_new_secret(const char *question, size_t size_min, size_t size_max,
                           struct secret **out, struct complaint *complaint);

/* Asks for confirmation. Returns ERR_OK if the answer is exactly "yes", ERR_REFUSED for any other
 * answer, and ERR_CONFIG if there is no terminal. */
enum err prompt_yes(const char *question, struct complaint *complaint);

/* Asks for one line, and stores it in `out` without the newline. A line that does not fit into
 * `size` bytes is cut. Returns ERR_CONFIG if there is no terminal. */
enum err prompt_line(const char *question, char *out, size_t size, struct complaint *complaint);

/* Describes a new token that is to receive a copy of the domain keys (the keys that all tokens of
 * the cluster share to wrap the stored keys), but would protect them less well than the token that
 * exports them. docs/protection.md explains the protection levels. */
struct lower_level {
	/* The name of the new node, or of the spare token (kept offline for recovery), that is to
	 * receive a copy of the cluster's shared wrapping keys. */
	const char *applicant;

	/* The name of the receiving token's protection level, such as "user". The level says how
	 * well that token would keep the cluster's shared wrapping keys secret. */
	const char *level;

	/* The name of the exporting token's protection level, such as "trusted". The level says how
	 * well that token keeps the cluster's shared wrapping keys secret. */
	const char *giver;
};

/* Obtains the operator's consent to copy the domain keys (the keys that all tokens of the cluster
 * share to wrap the stored keys) to a token that would protect them less well than the exporting
 * token does. `lower` names the protection levels of both tokens. `accepted` is the value of
 * --accept-level. If it is NULL, the operator is asked at the terminal. A token that reveals keys
 * (common/base/revealing.h) always needs consent, for which "user" counts too.
 *
 * Returns ERR_REFUSED if `accepted` names another level or the operator declines, and ERR_CONFIG
 * if there is no terminal. The error message names the risk and the option. */
enum err accept_level_confirm(const char *accepted, const struct lower_level *lower,
                              struct complaint *complaint);
