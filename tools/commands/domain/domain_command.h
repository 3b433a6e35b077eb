/* cratond domain check | create | adopt | enroll | admit | show: what is done once to a token, a
 * node's or a spare one. admit also works beside the running daemon. */
#pragma once
#include "common/base/text/json_result.h"
#include "backend/domain/level.h"
#include "node/config/so_pin.h"

struct domain_options {
	struct so_pin_source *so_pin;
	/* enroll: the settings of a token that this host reaches, too, and that gives the keys;
	 * NULL: a message brings them */
	const char *from;
	/* with its user PIN; NULL: as its settings say, or asked for on the terminal */
	const char *from_pin_file;
	const char *from_so_pin_file; /* with its SO PIN; NULL: asked for on the terminal */
	/* if `from` names a cluster: the node that gives the keys; NULL: any */
	const char *through;
	/* admit: of the new token's transport key; NULL: asked for on the terminal where it is
	 * needed */
	const char *fingerprint;
	const char *pin_file; /* admit: the user PIN is read there; NULL: as the settings say */
	/* admit: the user PIN is read there, for a program that starts the command; -1: it is that
	 * of the settings */
	int pin_fd;
	/* create, enroll: at which the token is to hold the keys; trusted or user */
	enum domain_level level;
	/* admit: of a token that protects the keys less; NULL: asked for on the terminal where it
	 * is needed */
	const char *accept_level;
	const char *backup; /* show: a file that the token should open; NULL: none */
	const char *report; /* check: the file for the token's answers; NULL: none */
	bool is_json;       /* check: for programs */
	/* enroll: waits for the cluster without a limit, also if stdin is /dev/null */
	bool is_waiting;
	bool is_paired; /* enroll: started by domain_pair_run, which stands for the answer */
};

/* domain enroll --from: connects a process that enrolls with one that admits. A spare token's PINs
 * may be given in config->token_pin and so_pin->held. Returns the exit status. */
int domain_pair_run(struct node_config *config, const struct domain_options *options);
/* Runs `craton spare add` with the settings of `from`. Returns its exit status. */
int domain_pair_register(const char *name, const CK_TOKEN_INFO *token,
                         const struct domain_options *options);

/* `verb` as on the command line; `config` was read by node_config_load_token. Talks on stdin,
 * stdout and stderr; returns the exit status. */
int domain_command(struct node_config *config, const char *verb,
                   const struct domain_options *options);
