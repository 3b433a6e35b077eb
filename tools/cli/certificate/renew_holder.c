/* Renews the certificate of one client, auditor, backup or approver, on its host. Each run takes
 * one step: it leaves a request, or installs the answer. */
#include "tools/cli/credentials/records.h"
#include "tools/cli/certificate/renew_private.h"
#include "tools/cli/certificate/timer_report.h"
#include "common/pki/renewal_request.h"
#include "common/status/render.h"
#include "common/messages/bytes.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/tls_texts.h"
#include "common/wire/transport/tls_trust.h"
#include <glob.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

struct holder_renewal {
	struct admin *admin;
	const struct holder_files *files;
	struct tls_credentials own;
	struct pki_description present;
	char name[IDENTITY_TEXT_SIZE];
	/* named after the present key, so that a key which was given by hand never inherits a
	 * successor */
	struct path next_file;
	EVP_PKEY *next_key;
	struct key_forms next_forms;
	pki_certificates *of_nodes; /* the authorities that the nodes trust */
	/* from the answer; `announced` is NULL unless the list is signed, and differs from ours */
	pki_certificates *chain, *announced;
	/* True if this process can replace the files. */
	bool is_ready;
	struct complaint *complaint;
};

static void report_state(const struct holder_renewal *holder, const pki_certificates *chain,
                         const char *state)
{
	json_t *object = json_append(json_result_list("certificates"), json_object());
	records_put_json(object, sk_X509_value(chain, 0));
	json_put_text(object, "conf", holder->admin->config.file);
	json_put_text(object, "renewal", state);
}

/* An approver's vote belongs to its key. So only its certificate changes, in one step. */
static bool keeps_key(const struct holder_renewal *holder)
{
	return holder->present.identity.kind == IDENTITY_ADMIN;
}

/* Returns the file of the key that the next certificate is for. */
static const char *locate_next_key(const struct holder_renewal *holder)
{
	return keeps_key(holder) ? holder->files->key.text : holder->next_file.text;
}

/* ---- installing */

/* The command goes on with the new files before they replace any, so a certificate that the nodes
 * refuse never reaches the application. */
static enum err try_files(const struct holder_renewal *holder)
{
	struct tls_texts texts = { .key = NULL };
	Craton__Reply *reply = NULL;
	buf_init(&texts.authority, PKI_CERTIFICATES_SIZE_MAX);
	buf_init(&texts.certificate, PKI_CERTIFICATES_SIZE_MAX);
	enum err err = pki_certificates_encode(holder->announced ? holder->announced
	                                                         : holder->own.authorities,
	                                       &texts.authority, holder->complaint);
	if (err == ERR_OK)
		err = pki_certificates_encode(holder->chain, &texts.certificate, holder->complaint);
	if (err == ERR_OK)
		err = tls_reload(holder->admin->tls, holder->files->authority.text,
		                 "the new certificate", locate_next_key(holder), &texts,
		                 holder->complaint);
	if (err == ERR_OK)
		err = admin_read_retrying(holder->admin, REQUEST_FOR_MEMBERS, &reply,
		                          holder->complaint);
	reply_free(reply);
	buf_finish(&texts.authority);
	buf_finish(&texts.certificate);
	return err == ERR_OK
	               ? ERR_OK
	               : complain(holder->complaint, err, "%s keeps its present certificate: %s",
	                          holder->name, holder->complaint->text);
}

/* Only an authority of the present certificate may name others, or move the holder to one. An
 * earlier one that is still trusted may have been stolen. */
static enum err check_answer(struct holder_renewal *holder, const Craton__RenewalAnswer *answer)
{
	struct authority_change change = renewal_describe_answer(holder->name, answer);
	bool is_signed = authority_change_is_signed(&change, bytes_of_field(answer->signature),
	                                            holder->own.chain);
	if (!is_signed && !tls_trust_covers(holder->own.chain, holder->chain))
		return complain(holder->complaint, ERR_REFUSED,
		                "%s keeps its present certificate: the new one is from another "
		                "authority, and the present one has not "
		                "signed that change; ask an administrator for new files",
		                holder->name);
	if (is_signed &&
	    pki_certificates_parse(change.added.data, change.added.size, "", &holder->announced,
	                           NULL) == ERR_OK &&
	    authority_list_has_all(holder->announced, holder->own.authorities) &&
	    authority_list_has_all(holder->own.authorities, holder->announced)) {
		pki_certificates_free(holder->announced);
		holder->announced = NULL;
	}
	return ERR_OK;
}

/* The cluster learns of the use now, or else in the next run. */
static enum err install_answer(struct holder_renewal *holder, const Craton__RenewalAnswer *answer)
{
	const struct holder_files *files = holder->files;
	const EVP_PKEY *key = holder->next_key;
	if (keeps_key(holder) && !file_is_same_place(files->certificate.text, files->key.text))
		key = NULL;

	enum err err = check_answer(holder, answer);
	if (err == ERR_OK)
		err = try_files(holder);
	if (err == ERR_OK && holder->announced)
		err = renew_replace_files(files->authority.text, holder->announced, NULL, NULL,
		                          holder->complaint);
	if (err == ERR_OK)
		err = renew_replace_files(files->certificate.text, holder->chain, files->key.text,
		                          key, holder->complaint);
	if (err != ERR_OK)
		return err;
	unlink(holder->next_file.text);
	/* A request that is not withdrawn expires. */
	(void)admin_mutate(holder->admin, REQUEST_FOR(renewal_request, NULL), NULL, NULL);
	renew_print_line(holder->chain);
	report_state(holder, holder->chain, "renewed");
	return ERR_OK;
}

/* ---- requesting */

static enum err send_request(const struct holder_renewal *holder)
{
	Craton__RenewalRequest *request = NULL;
	enum err err = renewal_request_create(&holder->own, &holder->present.identity,
	                                      holder->next_key, &request, holder->complaint);
	if (err == ERR_OK)
		err = admin_mutate_retrying(holder->admin, REQUEST_FOR(renewal_request, request),
		                            NULL, holder->complaint);
	craton__renewal_request__free_unpacked(request, NULL);
	return err;
}

/* An answer that has waited until it expired, or until its authority was withdrawn, is requested
 * again. */
static bool read_answer(struct holder_renewal *holder, const Craton__RenewalAnswer *answer)
{
	return answer &&
	       pki_certificates_parse(answer->chain, strlen(answer->chain), "", &holder->chain,
	                              NULL) == ERR_OK &&
	       tls_trust_covers(holder->of_nodes, holder->chain) &&
	       ASN1_TIME_cmp_time_t(X509_get0_notAfter(sk_X509_value(holder->chain, 0)),
	                            time(NULL)) > 0;
}

static enum err take_step(struct holder_renewal *holder, const Craton__Renewal *renewal)
{
	if (renewal && renewal->is_contested)
		return complain(holder->complaint, ERR_REFUSED, RENEWAL_CONTESTED_FORMAT,
		                holder->name);

	if (file_check_leftover(holder->next_file.text, holder->complaint) != ERR_OK)
		return ERR_CONFIG;

	enum err err = pki_key_load(locate_next_key(holder), NULL, &holder->next_key,
	                            holder->complaint);
	if (err == ERR_NOT_FOUND && (err = pki_key_create_like(holder->own.key, &holder->next_key,
	                                                       holder->complaint)) == ERR_OK)
		err = pki_key_save(holder->next_key, holder->next_file.text, holder->complaint);
	if (err != ERR_OK || !pki_key_get_forms(holder->next_key, &holder->next_forms))
		return err != ERR_OK ? err
		                     : complain(holder->complaint, ERR_NO_MEMORY, "out of memory");
	bool is_ours = renewal && renewal->holder && renewal->successor &&
	               renewal->successor->key.len == SHA256_SIZE &&
	               key_forms_has(&holder->next_forms, renewal->successor->key.data);
	if (is_ours && read_answer(holder, renewal->answer))
		return install_answer(holder, renewal->answer);
	bool is_waiting = is_ours && renewal->request &&
	                  renewal->holder->expires_ms / 1000 >= holder->present.not_after_s;
	if (!is_waiting && (err = send_request(holder)) != ERR_OK)
		return err;
	printf("%s expires on %s; its request waits for `craton certificate renew --due` on the "
	       "authority's machine\n",
	       holder->name, status_format_date(holder->present.not_after_s * 1000).text);
	report_state(holder, holder->own.chain, "requested");
	return ERR_OK;
}

/* The nodes' newest authority is only a hint to ask early. The authority decides whether it
 * signs. */
static bool is_due(const struct holder_renewal *holder)
{
	pki_certificates *newest = sk_X509_new_null();
	bool is_changing = newest &&
	                   sk_X509_push(newest, sk_X509_value(holder->of_nodes,
	                                                      sk_X509_num(holder->of_nodes) - 1)) &&
	                   !tls_trust_covers(newest, holder->own.chain);
	sk_X509_free(newest);
	return is_changing || clock_wall_ms() / 1000 >= renewal_find_due_s(&holder->present);
}

static void remove_other_next_keys(const struct holder_renewal *holder)
{
	glob_t found = { .gl_pathc = 0 };
	glob(path_format("%s.next-????????????????", holder->files->key.text).text, GLOB_NOESCAPE,
	     NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		const char *path = found.gl_pathv[i];
		const char *hash = path + strlen(path) - 16;
		if (strspn(hash, "0123456789abcdef") == 16 &&
		    strcmp(path, holder->next_file.text) != 0)
			unlink(path);
	}
	globfree(&found);
}

/* A renewal that this host has not requested is contested at once, long before the certificate is
 * due. */
static enum err run_holder(struct holder_renewal *holder)
{
	Craton__Reply *reply = NULL;
	identity_format_short(&holder->present.identity, holder->name);
	holder->next_file =
		path_format("%s.next-%.16s", holder->files->key.text,
	                    hex_format(holder->present.key.hashes[0], SHA256_SIZE).text);
	remove_other_next_keys(holder);
	enum err err = admin_mutate_retrying(holder->admin, REQUEST_FOR(renewal_request, NULL),
	                                     &reply, holder->complaint);
	const Craton__RenewalState *state = err == ERR_OK ? reply->renewal_state : NULL;
	if (state)
		err = pki_certificates_parse(state->authorities, strlen(state->authorities),
		                             "the node's authorities", &holder->of_nodes,
		                             holder->complaint);
	if (state && err == ERR_OK && (state->renewal || is_due(holder))) {
		err = take_step(holder, state->renewal);
	} else if (err == ERR_OK) {
		printf("%s is due for renewal on %s\n", holder->name,
		       status_format_date(renewal_find_due_s(&holder->present) * 1000).text);
		report_state(holder, holder->own.chain, "not-due");
	}
	reply_free(reply);
	return err;
}

enum err renew_holder(struct admin *admin, const struct options *options,
                      const struct holder_files *files, struct complaint *complaint)
{
	struct holder_renewal holder = { .admin = admin, .files = files, .complaint = complaint };
	holder.is_ready = renew_check_holder_ready(files);

	enum err err = tls_get_credentials(admin->tls, &holder.own)
	                       ? pki_chain_describe(holder.own.chain, files->certificate.text,
	                                            &holder.present, complaint)
	                       : complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK)
		err = run_holder(&holder);
	if (err == ERR_OK && holder.is_ready)
		timer_report_holder(admin);
	if (err == ERR_OK)
		err = renew_require_ready(options, holder.is_ready, complaint);

	pki_certificates_free(holder.of_nodes);
	pki_certificates_free(holder.chain);
	pki_certificates_free(holder.announced);
	EVP_PKEY_free(holder.next_key);
	tls_release_credentials(&holder.own);
	return err;
}
