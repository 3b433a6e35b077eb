/*
 * The steps of issuing a certificate, which `craton client add` and `craton certificate issue`
 * share. They are declared in the order in which they run. The cluster is changed before the files
 * are written, so an interrupted command can be repeated unchanged.
 */
#pragma once
#include "tools/cli/command.h"
#include "tools/cli/credentials/issue_output.h"
#include "tools/cli/credentials/lifetime.h"
#include "common/pki/authority.h"

/* The state of a command that issues one certificate. */
struct issuance {
	const struct options *options;

	struct identity identity;

	/* The requested lifetime of the certificate in seconds, or 0 if no option gives it. */
	int64_t lifetime_s;

	struct issue_output output;

	struct admin admin;

	/* True if `admin` is open. */
	bool is_open;

	/* The reply with the cluster's members, or NULL if no node has answered. */
	Craton__Reply *members;

	/* The reply with the cluster's recorded certificates, or NULL if no node has sent it. */
	Craton__Reply *records;

	/*
	 * The administrator's settings, read only if `admin` could not be opened. Their `file` is
	 * NULL if none were read.
	 */
	struct client_config settings;

	/*
	 * The administrator's settings in use. This points to admin.config, or else to `settings`.
	 */
	const struct client_config *config;

	/* The authorities that the cluster trusts, and the new certificate with its chain. */
	pki_certificates *trusted, *chain;

	struct pki_description description;

	/* The certificate's private key, or NULL if only the certificate's holder has it. */
	EVP_PKEY *key;

	/*
	 * The settings file that is already in the output folder, if it uses this identity's
	 * certificate. Otherwise its `file` is NULL.
	 */
	struct client_config previous;

	/*
	 * True if the settings in `previous` are still correct, so that their file is not replaced.
	 */
	bool keeps_previous;

	/* True if issue_find_existing has found a certificate, so that none is issued. */
	bool is_kept;

	/*
	 * The contents of the output files: the authorities, the certificate chain, and the new
	 * settings.
	 */
	struct buf trusted_text, chain_text, settings_text;

	struct secret *key_text;
};

/*
 * Initialises `issuance` and checks the options. If --output is missing, it asks for it on the
 * terminal. The caller calls issue_finish also after an error.
 */
enum err issue_begin(struct issuance *issuance, const struct options *options,
                     const struct identity *identity, struct complaint *complaint);

/*
 * Opens issuance->admin, and fetches the cluster's members and recorded certificates. If this
 * fails, the certificate can still be issued and written without the cluster.
 */
enum err issue_connect(struct issuance *issuance, enum command_view view,
                       struct complaint *complaint);

/*
 * For --if-missing, sets and reports issuance->is_kept if the output has a certificate of the
 * identity that is valid, is not revoked, and is for the key that the options name. In place of an
 * archive that is gone, the cluster's record of such a certificate counts.
 */
enum err issue_find_existing(struct issuance *issuance, struct complaint *complaint);

/*
 * Sets issuance->chain, by signing a certificate with the authority's key or by checking the one
 * from --certificate. If there is neither, it writes a key and a signing request, unless the
 * options give them. It then returns ERR_NOT_YET, with a complaint that tells the user the next
 * step.
 */
enum err issue_obtain_certificate(struct issuance *issuance, struct complaint *complaint);

/*
 * Builds the output files in memory and checks that they can be written. The caller writes them
 * later with issue_write. `slot` is the slot to name in a client's settings, or NULL.
 */
enum err issue_compose(struct issuance *issuance, const Craton__SlotInfo *slot,
                       struct complaint *complaint);

/*
 * Returns true if the identity was ever revoked. While approvals are on, recording a certificate
 * for such an identity needs the approvers' votes. Call it only after issue_connect has succeeded.
 */
bool issue_is_name_revoked(const struct issuance *issuance);

/*
 * Records the certificate in the cluster. Call it only after issue_connect has succeeded.
 *
 * If the record has to wait for approvals, this returns ERR_REFUSED and saves a newly generated key
 * in a hidden file beside the output. An approval is valid for one key, so the repeated command
 * must use the same key.
 */
enum err issue_record(struct issuance *issuance, struct complaint *complaint);

/* Writes the output files, and removes the hidden key file that issue_record may have saved. */
enum err issue_write(struct issuance *issuance, struct complaint *complaint);

void issue_finish(struct issuance *issuance);

/* issue_settings.c */

/*
 * Returns the name of the settings file for this kind of identity: "craton.conf", "admin.conf",
 * "backup.conf" or "auditor.conf". Returns NULL for a node.
 */
const char *issue_name_settings(enum identity_kind kind);

/*
 * Reads the settings file in the output folder into issuance->previous, if that file exists and
 * uses this identity's certificate.
 */
void issue_read_previous(struct issuance *issuance);

/*
 * Adds a settings file to the output. It adds none for a node, if the file in issuance->previous is
 * still correct, or if no member's address is known and no node has answered. `slot` is the slot to
 * name in the settings, or NULL.
 */
enum err issue_add_settings(struct issuance *issuance, const Craton__SlotInfo *slot,
                            struct complaint *complaint);

/* issue_advice.c */

/* Prints which files were written, and the commands that put them to use. */
void issue_print_advice(const struct issuance *issuance);

/*
 * Asks `question` on the terminal, and writes the reply to `answer`. An empty reply gives `preset`.
 * Returns false if standard input is not a terminal or cannot be read.
 */
bool issue_ask(const char *question, const char *preset, char *answer, size_t size);
