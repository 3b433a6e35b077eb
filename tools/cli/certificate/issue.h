/* The steps that `craton client add` and `craton certificate issue` share, in their order. The
 * cluster is changed before the files are written, so a command that was interrupted can be
 * repeated as it is. */
#pragma once
#include "tools/cli/command.h"
#include "tools/cli/credentials/issue_output.h"
#include "common/pki/authority.h"

struct issuance {
	const struct options *options;
	struct identity identity;
	int64_t lifetime_s; /* 0: not given */
	struct issue_output output;

	struct admin admin;
	bool is_open;           /* `admin` is open */
	Craton__Reply *members; /* the cluster's list; NULL: no node answers */
	Craton__Reply *records; /* its certificates; NULL: no node gives them */
	/* the administrator's, if `admin` is not open; its file is NULL if there are none */
	struct client_config settings;
	const struct client_config *config; /* those of `admin`, or else `settings` */

	pki_certificates *trusted, *chain;
	struct pki_description description;
	EVP_PKEY *key; /* NULL: it stays with the holder */

	/* the settings in the output folder, if they use this identity's certificate; else its file
	 * is NULL */
	struct client_config previous;
	bool keeps_previous; /* they are still right, and stay */
	struct buf trusted_text, chain_text, settings_text, previous_text;
	struct secret *key_text;
};

/* Checks the options, and asks for a missing --output. issue_finish follows in any case. */
enum err issue_begin(struct issuance *issuance, const struct options *options,
                     const struct identity *identity, struct complaint *complaint);
/* Opens `admin`, and fetches the members and the records. The later steps also work after a
 * failure, without the cluster. */
enum err issue_connect(struct issuance *issuance, enum command_view view,
                       struct complaint *complaint);
/* Issues the certificate, or checks the given one. Without either, it writes a key and a request,
 * and fails with the next step. */
enum err issue_obtain_certificate(struct issuance *issuance, struct complaint *complaint);
/* Composes the files, and checks that they can be written. `slot` is for a client's settings, or
 * NULL. issue_write is left to the caller. */
enum err issue_compose(struct issuance *issuance, const Craton__SlotInfo *slot,
                       struct complaint *complaint);
/* Whether the identity was ever revoked; with approvals on, its record then needs them. Only after
 * issue_connect has succeeded. */
bool issue_is_name_revoked(const struct issuance *issuance);
/* Records the certificate in the cluster. Only after issue_connect has succeeded. If that waits for
 * approvals, a new key is kept in a hidden file beside the output: an approval holds for one key,
 * so the repeated command must bring the same. */
enum err issue_record(struct issuance *issuance, struct complaint *complaint);
/* Writes the output, and removes that hidden file. */
enum err issue_write(struct issuance *issuance, struct complaint *complaint);
/* Warns if the cluster keeps no records yet. Only after issue_connect has succeeded. */
void issue_warn_if_unrecorded(const struct issuance *issuance);
void issue_finish(struct issuance *issuance);
/* From --days or --lifetime; 0 without them. */
enum err issue_parse_lifetime(const struct options *options, int64_t *lifetime_s,
                              struct complaint *complaint);

/* issue_settings.c */

/* "craton.conf", "admin.conf" or "backup.conf"; NULL for a node. */
const char *issue_name_settings(enum identity_kind kind);
/* Sets `previous`. */
void issue_read_previous(struct issuance *issuance);
/* Adds the settings file to the output, unless the identity has none or `previous` is still
 * right. */
enum err issue_add_settings(struct issuance *issuance, const Craton__SlotInfo *slot,
                            struct complaint *complaint);

/* issue_advice.c */

/* Prints what was written, and what to do with it. */
void issue_print_advice(const struct issuance *issuance);

/* Asks on the terminal; an empty answer gives `preset`. False if standard input is no terminal. */
bool issue_ask(const char *question, const char *preset, char *answer, size_t size);
