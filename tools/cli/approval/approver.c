/* craton approver add | list | remove | renew. */
#include "common/messages/bytes.h"
#include "tools/cli/approval/approval.h"
#include "tools/cli/credentials/records.h"
#include "tools/cli/print.h"
#include "common/status/approvers.h"
#include "common/status/render.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/peer_certificate.h"
#include <inttypes.h>
#include <openssl/x509.h>
#include <string.h>

/* ---- the list */

enum err approvals_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint)
{
	enum err err = admin_read(admin, REQUEST_FOR(approval_list, NULL), out, complaint);
	if (err != ERR_OK)
		return err;
	if (!status_are_approvals_well_formed((*out)->approvals))
		return complain(
			complaint, ERR_MALFORMED,
			"the node's list of approvers is damaged; compare the versions of craton "
			"and cratond");

	return ERR_OK;
}

const Craton__Approver *approver_find(const Craton__Approvals *approvals, struct bytes key)
{
	for (size_t i = 0; key.size == SHA256_SIZE && i < approvals->n_approvers; i++) {
		const Craton__Approver *approver = approvals->approvers[i];
		if (!approver->is_revoked &&
		    memcmp(approver->certificate->key.data, key.data, SHA256_SIZE) == 0)
			return approver;
	}
	return NULL;
}

static void print_approvers(const Craton__Approvals *approvals)
{
	static struct table table;
	table_init(&table, "APPROVER IDENTITY STATE KEY EXPIRES");
	for (size_t i = 0; i < approvals->n_approvers; i++) {
		const Craton__Approver *approver = approvals->approvers[i];
		table_add(&table, "%s", approver->name);
		table_add(&table, "%s", approver->certificate->identity);
		table_add(&table, "%s", approver_name_state(approver));
		table_add(&table, "%s",
		          hex_format(approver->certificate->key.data, SHA256_SIZE).text);
		if (approver->certificate->expires_ms)
			table_add(&table, "%s",
			          status_format_date(approver->certificate->expires_ms).text);
		else
			table_add(&table, "unknown");
	}
	table_print(&table, stdout);
	if (approvals->required)
		printf("An act needs %" PRIu32 " of their votes.\n", approvals->required);
	else
		printf("Approvals are off; `craton cluster set approvals N` switches them on.\n");
}

ADMIN_COMMAND(approver_list_run)(struct admin *admin, const struct options *options,
                                 struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = approvals_fetch(admin, &reply, complaint);
	if (err == ERR_OK && options->json)
		json_print(status_approvals_to_json(reply->approvals));
	else if (err == ERR_OK)
		print_approvers(reply->approvals);
	reply_free(reply);
	return err;
}

static void warn_if_few(const Craton__Approvals *approvals)
{
	size_t usable = approvers_count_usable(approvals);
	if (!approvals->required || usable > approvals->required)
		return;

	const char *danger = "If one of them loses a key, no act can pass; add another with "
			     "`craton approver add NAME --certificate FILE`";
	if (usable < approvals->required)
		danger = "No act can pass until the others in `craton approver list` get new "
			 "certificates for their keys, with `craton certificate issue admin:NAME "
			 "--csr FILE`";

	fflush(stdout);
	fprintf(stderr,
	        "craton: warning: an act needs %" PRIu32
	        " of the approvers' votes, and only %zu can vote. %s\n",
	        approvals->required, usable, danger);
}

void approvers_warn_if_few(struct admin *admin)
{
	Craton__Reply *reply = NULL;
	if (approvals_fetch(admin, &reply, NULL) == ERR_OK)
		warn_if_few(reply->approvals);
	reply_free(reply);
}

/* ---- changes */

/* `chain` is NULL for a removal. */
static enum err send_change(struct admin *admin, Craton__ApproverChange change, const char *name,
                            const pki_certificates *chain, struct complaint *complaint)
{
	const X509 *certificate = sk_X509_value(chain, 0);
	struct issuer_marks issuers = issuers_mark_chain(chain);
	Craton__CertificateInfo info = CRATON__CERTIFICATE_INFO__INIT;
	Craton__Approver approver = CRATON__APPROVER__INIT;
	Craton__ApproverSet body = CRATON__APPROVER_SET__INIT;
	struct certificate_summary summary = { .identity = "" };
	int size = certificate && certificate_summarise(certificate, &summary)
	                   ? i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &info.key_info.data)
	                   : 0;
	if (certificate && size <= 0)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	info.key_info.len = (size_t)size;
	info.identity = summary.identity;
	info.expires_ms = summary.expires_ms;
	info.issuers = (ProtobufCBinaryData){ issuers.size, issuers.bytes };
	approver.name = (char *)(uintptr_t)name; /* packing only reads it */
	approver.certificate = &info;
	body.approver = &approver;
	body.change = change;
	enum err err = admin_mutate_retrying(admin, REQUEST_FOR(approver_set, &body), NULL,
	                                     complaint);
	OPENSSL_free(info.key_info.data);
	return err;
}

/* An approver whose certificate the nodes refuse could not vote. */
static enum err check_chain(struct admin *admin, pki_certificates *chain,
                            const struct identity *expected, const char *path,
                            struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	pki_certificates *authorities = NULL;
	enum err err = admin_read(admin, REQUEST_FOR(tls_show, NULL), &reply, complaint);
	if (err == ERR_OK)
		err = pki_certificates_parse(reply->tls_state->authorities,
		                             strlen(reply->tls_state->authorities),
		                             "the node's authorities", &authorities, complaint);
	if (err == ERR_OK)
		err = pki_chain_verify(chain, authorities, expected, path, complaint);
	pki_certificates_free(authorities);
	reply_free(reply);
	return err;
}

static bool is_approver_already(struct admin *admin, const char *name, const X509 *certificate)
{
	Craton__Reply *reply = NULL;
	struct certificate_summary summary;
	if (!certificate_summarise(certificate, &summary) ||
	    approvals_fetch(admin, &reply, NULL) != ERR_OK)
		return false;

	const Craton__Approver *approver = approver_find(
		reply->approvals, (struct bytes){ summary.forms.hashes[0], SHA256_SIZE });
	bool is_known = approver && strcmp(approver->name, name) == 0;
	reply_free(reply);
	return is_known;
}

ADMIN_COMMAND(approver_add_run)(struct admin *admin, const struct options *options,
                                struct complaint *complaint)
{
	pki_certificates *chain = NULL;
	if (!options->certificate)
		return complain(complaint, ERR_CONFIG,
		                "approver add: --certificate FILE is missing; give the certificate "
		                "of an administrator");
	enum err err = pki_certificates_load_public(options->certificate, &chain, complaint);
	if (err == ERR_OK)
		err = check_chain(admin, chain, &(struct identity){ .kind = IDENTITY_ADMIN },
		                  options->certificate, complaint);

	bool is_kept = err == ERR_OK && options->if_missing &&
	               is_approver_already(admin, options->operand, sk_X509_value(chain, 0));
	if (err == ERR_OK && !is_kept)
		err = send_change(admin, CRATON__APPROVER_CHANGE__APPROVER_ADD, options->operand,
		                  chain, complaint);
	if (err == ERR_OK) {
		records_put_json(json_result(), sk_X509_value(chain, 0));
		json_put_text(json_result(), "name", options->operand);
		json_put_bool(json_result(), "changed", !is_kept);
		printf("%s is an approver%s.\n", options->operand, is_kept ? " already" : "");
	}
	pki_certificates_free(chain);
	return err;
}

ADMIN_COMMAND(approver_remove_run)(struct admin *admin, const struct options *options,
                                   struct complaint *complaint)
{
	enum err err = send_change(admin, CRATON__APPROVER_CHANGE__APPROVER_REMOVE,
	                           options->operand, NULL, complaint);
	json_put_text(json_result(), "name", options->operand);
	if (err != ERR_OK)
		return err;

	printf("%s is no approver any more. That has revoked no certificate; `craton "
	       "certificate revoke` does.\n",
	       options->operand);
	approvers_warn_if_few(admin);
	return ERR_OK;
}

/* ---- the standing of a key */

static struct key_standing find_standing(const Craton__Approvals *approvals, EVP_PKEY *key,
                                         size_t member_count)
{
	struct key_standing standing = { .is_approver = false };
	struct key_forms forms;
	if (!pki_key_get_forms(key, &forms))
		return standing;

	struct bytes hash = { forms.hashes[0], SHA256_SIZE };
	standing.is_approver = approver_find(approvals, hash) != NULL;
	if (standing.is_approver)
		return standing;

	for (size_t i = 0; i < approvals->n_acts; i++) {
		const Craton__Act *act = approvals->acts[i];
		bool is_finished = member_count && act->n_done_by >= member_count;
		bool has_asked = bytes_equal(bytes_of_field(act->asker->key), hash);
		if (!is_finished && has_asked)
			standing.act_at_stake = act->id;
	}
	return standing;
}

enum err approver_check_key(struct admin *admin, EVP_PKEY *key, size_t member_count,
                            struct key_standing *out, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	*out = (struct key_standing){ .is_approver = false };
	enum err err = approvals_fetch(admin, &reply, complaint);
	if (err == ERR_OK)
		*out = find_standing(reply->approvals, key, member_count);
	reply_free(reply);
	return err;
}

enum err approver_check_timer(struct admin *admin, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	struct certificate_summary own;
	if (!certificate_summarise_own(admin->tls, &own))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err = approvals_fetch(admin, &reply, complaint);
	if (err == ERR_OK &&
	    !approver_find(reply->approvals, (struct bytes){ own.forms.hashes[0], SHA256_SIZE }))
		err = complain(complaint, ERR_NOT_FOUND,
		               "%s is an administrator's file, and its key is not an approver's; "
		               "use `craton certificate renew`, or name a client's file with -c",
		               admin->config.file);

	reply_free(reply);
	return err;
}

/* ---- new keys */

/* Moves the vote of the approver with whose key the command is connected to the key of `successor`.
 */
static enum err move_vote(struct admin *admin, const pki_certificates *successor,
                          struct complaint *complaint)
{
	struct certificate_summary present, next;
	if (!certificate_summarise_own(admin->tls, &present) ||
	    !certificate_summarise(sk_X509_value(successor, 0), &next))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err = send_change(admin, CRATON__APPROVER_CHANGE__APPROVER_RENEW, "", successor,
	                           complaint);
	if (err != ERR_OK || key_forms_match(&present.forms, &next.forms))
		return err;

	fflush(stdout);
	fprintf(stderr,
	        "craton: the vote of %s has moved to the new key %.16s. The key %.16s has lost it, "
	        "and so has every copy of %s. Save a backup of the cluster, and keep the old key "
	        "as long as any earlier backup, whose restore gives it the vote again\n",
	        present.identity, hex_format(next.forms.hashes[0], SHA256_SIZE).text,
	        hex_format(present.forms.hashes[0], SHA256_SIZE).text, admin->config.key_file);
	return ERR_OK;
}

/* Only its key shows that the certificate is the approver's own: the authority can issue this name
 * to any key. */
static enum err check_successor(struct admin *admin, const struct options *options,
                                pki_certificates *chain, struct complaint *complaint)
{
	EVP_PKEY *key = NULL;
	enum err err = pki_key_load(options->key, options->passphrase_file, &key, complaint);
	if (err == ERR_OK && !pki_chain_has_key(chain, key))
		err = complain(complaint, ERR_CONFIG,
		               "%s: the certificate is not for the key in %s", options->certificate,
		               options->key);
	EVP_PKEY_free(key);
	return err == ERR_OK ? check_chain(admin, chain, tls_identity(admin->tls),
	                                   options->certificate, complaint)
	                     : err;
}

ADMIN_COMMAND(approver_renew_run)(struct admin *admin, const struct options *options,
                                  struct complaint *complaint)
{
	pki_certificates *chain = NULL;
	if (!options->certificate || !options->key)
		return complain(complaint, ERR_CONFIG,
		                "approver renew: give the new certificate with --certificate FILE, "
		                "and its key with --key FILE");
	if (!admin->tls)
		return complain(complaint, ERR_CONFIG,
		                "%s has no certificate; -c FILE selects the settings with the "
		                "approver's present one",
		                admin->config.file);
	enum err err = pki_certificates_load(options->certificate, options->passphrase_file, &chain,
	                                     complaint);
	if (err == ERR_OK)
		err = check_successor(admin, options, chain, complaint);
	if (err == ERR_OK)
		err = move_vote(admin, chain, complaint);
	if (err == ERR_OK)
		records_put_json(json_result(), sk_X509_value(chain, 0));
	if (err == ERR_OK)
		printf("From now on only the new key votes. Put the new files in place of %s and "
		       "%s.\n",
		       admin->config.certificate_file, admin->config.key_file);
	pki_certificates_free(chain);
	return err;
}

static bool is_own_key(const struct issuance *issuance, const EVP_PKEY *key)
{
	const char *file = issuance->config->key_file;
	EVP_PKEY *own = NULL;
	bool is_own = file && pki_key_load(file, NULL, &own, NULL) == ERR_OK &&
	              EVP_PKEY_eq(key, own) == 1;
	EVP_PKEY_free(own);
	return is_own;
}

static void warn_of_new_key(const Craton__Approvals *approvals, const struct identity *identity)
{
	char text[IDENTITY_TEXT_SIZE];
	identity_format_short(identity, text);
	for (size_t i = 0; i < approvals->n_approvers; i++)
		if (strcmp(approvals->approvers[i]->certificate->identity, text) == 0)
			fprintf(stderr,
			        "craton: warning: %s is an approver, but this new key has no vote; "
			        "the approver moves it with `craton approver renew`\n",
			        text);
}

void approver_keep_key(struct issuance *issuance, enum err cluster_err)
{
	const struct options *options = issuance->options;
	struct path path = output_locate(&issuance->output, issuance->output.stem, ".key");
	Craton__Reply *reply = NULL;
	EVP_PKEY *key = NULL;
	if (issuance->identity.kind != IDENTITY_ADMIN || options->key || options->csr ||
	    options->certificate)
		return;
	enum err err = cluster_err == ERR_OK ? approvals_fetch(&issuance->admin, &reply, NULL)
	                                     : cluster_err;
	bool has_key = issuance->output.form == OUTPUT_FOLDER && options->force &&
	               pki_key_load(path.text, NULL, &key, NULL) == ERR_OK;

	struct key_standing standing = { .is_approver = false };
	if (has_key && err == ERR_OK)
		standing = find_standing(reply->approvals, key, 0);
	else if (has_key)
		standing.is_approver = err != ERR_REFUSED && is_own_key(issuance, key);

	if (standing.is_approver || standing.act_at_stake) {
		fprintf(stderr, "craton: the key %s stays, because %s\n", path.text,
		        standing.is_approver
		                ? "it may be an approver's; `craton approver renew` moves a vote"
		                : "its act waits; `craton certificate renew` replaces it "
		                  "afterwards");
		issuance->key = key;
		key = NULL;
	} else if (err == ERR_OK) {
		warn_of_new_key(reply->approvals, &issuance->identity);
	}
	EVP_PKEY_free(key);
	reply_free(reply);
}
