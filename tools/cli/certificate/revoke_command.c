/* craton certificate revoke; record, which admits a new key under a name that was revoked; and
 * forget, which removes a thief's entries. */
#include "common/base/terminal/prompt.h"
#include "tools/cli/audit/selection.h"
#include "tools/cli/approval/approval.h"
#include "tools/cli/certificate/revocation.h"
#include "tools/cli/credentials/shared_keys.h"
#include "tools/cli/member/member.h"
#include "common/pki/certificate.h"
#include "common/wire/transport/identity.h"
#include <openssl/x509.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define QUESTION_SIZE 512
#define WAY_BACK "Root on a node's Unix socket can still administer the cluster."

struct certificate_task {
	const struct options *options;
	struct admin *admin;
	Craton__Reply *members; /* MemberListReply */
	struct certificate_inventory inventory;
};

typedef enum err certificate_work(struct certificate_task *task, struct complaint *complaint);

static enum err run_task(struct admin *admin, const struct options *options, certificate_work *work,
                         struct complaint *complaint)
{
	struct certificate_task task = { .options = options, .admin = admin };
	enum err err = admin_learn_members(admin, &task.members, complaint);
	if (err == ERR_OK)
		err = inventory_fetch(admin, &task.inventory, complaint);
	if (err == ERR_OK)
		err = work(&task, complaint);
	inventory_release(&task.inventory);
	reply_free(task.members);
	return err;
}

/* ---- revoke */

static bool has_member(const struct certificate_task *task, const struct identity *identity)
{
	const Craton__Member *member = identity->kind == IDENTITY_NODE
	                                       ? member_find(task->members->member_list,
	                                                     identity->name)
	                                       : NULL;
	return member && member->stage != CRATON__MEMBER_STAGE__MEMBER_REMOVED;
}

static enum err confirm_risk(enum revocation_risk risk, const char *identity,
                             struct complaint *complaint)
{
	static const char *const warnings[] = {
		[REVOCATION_OF_SELF] = "This command uses that certificate, and will be refused "
				       "with it from now on. " WAY_BACK,
		[REVOCATION_OF_LAST_ADMIN] = "The cluster knows no other valid certificate of an "
					     "administrator. " WAY_BACK,
		[REVOCATION_OF_MEMBER] = "This member stops, and all its certificates are refused. "
					 "It counts as failed until it is removed.",
	};
	char question[QUESTION_SIZE];
	fprintf(stderr, "%s\n", warnings[risk]);
	snprintf(question, sizeof question, "Revoke %s? (yes/no)", identity);
	return prompt_yes(question, complaint);
}

/* Only a node itself is certain that a key under its name is not the one it uses, so it gets the
 * revocation of one key first. Apart from that, the command does not rely on it. */
static enum err send_revocation(struct admin *admin, const struct identity *identity,
                                const Craton__CertificateInfo *target, struct complaint *complaint)
{
	if (identity->kind != IDENTITY_NODE)
		return records_revoke(admin, target, complaint);

	const struct client_member *node = admin_member(admin, identity->name, NULL);
	if (!target->key.len)
		admin_avoid_member(admin, identity->name);
	else if (node)
		admin->member = (size_t)(node - admin->config.members);

	enum err err = records_revoke(admin, target, complaint);

	/* The caller checks the result, through another member if one is in contact. */
	if (node == &admin->config.members[admin->member])
		admin->member = (admin->member + 1) % admin->config.member_count;
	return err;
}

static bool has_key_entry(const Craton__CertificateListReply *list, const char *identity)
{
	for (size_t i = 0; i < list->n_entries; i++)
		if (list->entries[i]->key.len && strcmp(list->entries[i]->identity, identity) == 0)
			return true;
	return false;
}

/* Any name can be revoked, so a misspelt one would pass unnoticed. */
static void warn_if_unknown(struct certificate_task *task, const char *identity)
{
	Craton__Reply *reply = NULL;
	if (!has_key_entry(task->inventory.list, identity) &&
	    records_fetch(task->admin, &reply, NULL) == ERR_OK &&
	    !has_key_entry(reply->certificate_list, identity))
		fprintf(stderr, "craton: no certificate of %s was recorded; check the spelling\n",
		        identity);
	reply_free(reply);
}

static void print_result(const Craton__CertificateInfo *target, const struct identity *identity,
                         enum revocation_risk risk)
{
	json_put_text(json_result(), "identity", target->identity);
	json_put(json_result(), "key_hash",
	         target->key.len ? json_from_text(inventory_format_key(target).text) : json_null());
	if (target->key.len)
		printf("Revoked the key %.*s of %s. No member in contact accepts a certificate for "
		       "it.\n",
		       INVENTORY_KEY_DIGITS, inventory_format_key(target).text, target->identity);
	else
		printf("Revoked %s. No member in contact accepts its certificates; the name works "
		       "again with a new key that is recorded from now on.\n",
		       target->identity);
	if (risk == REVOCATION_OF_MEMBER)
		printf("Now run: craton member remove %s\nIts host still has the cluster secret, a "
		       "copy of the directory, and a token with the domain keys.\n",
		       identity->name);
	else if (identity->kind == IDENTITY_NODE && target->key.len)
		printf("The node's later keys stay valid. If its host was captured, run: craton "
		       "certificate revoke node:%s\n",
		       identity->name);
	else if (identity->kind == IDENTITY_CLIENT)
		printf("If its host was captured, also change the PINs that it knew: craton slot "
		       "pin SLOT\n");
}

/* The revocation of a name has also revoked the keys that the cluster knew. Another request for
 * such a key would need an approval of its own. A node may also have only pretended to revoke its
 * key. */
static enum err revoke_key_if_unknown(struct admin *admin,
                                      const struct certificate_summary *certificate,
                                      struct complaint *complaint)
{
	Craton__CertificateInfo message = certificate_summary_message(certificate);
	Craton__Reply *reply = NULL;
	const Craton__CertificateListReply *list = records_fetch(admin, &reply, NULL) == ERR_OK
	                                                   ? reply->certificate_list
	                                                   : NULL;
	bool is_revoked = list && certificate_find_revocation(list->entries, list->n_entries, "",
	                                                      &certificate->forms) ==
	                                  CRATON__REVOCATION__REVOKED_KEY;
	reply_free(reply);
	enum err err = is_revoked ? ERR_OK : records_revoke(admin, &message, complaint);
	return err == ERR_OK ? err
	                     : complain(complaint, err,
	                                "this key of %s is not yet revoked under all names: %s",
	                                certificate->identity, complaint->text);
}

/* The host may have moved on to a successor long ago, which the operator may not know. A script is
 * not asked. */
static enum err confirm_successors(const struct certificate_task *task,
                                   const struct certificate_summary *certificate,
                                   struct complaint *complaint)
{
	const Craton__CertificateListReply *list = task->inventory.list;
	Craton__CertificateInfo message = certificate_summary_message(certificate),
				*target = &message;
	size_t count = certificate_select_renewals(list->renewals, list->n_renewals, &target, 1);
	json_t *successors = json_result_list("successors");
	for (size_t i = 0; i < count; i++) {
		const Craton__CertificateInfo *successor = list->renewals[i]->successor;
		printf("This also revokes its automatic successor %.*s of %s.\n",
		       INVENTORY_KEY_DIGITS, inventory_format_key(successor).text,
		       successor->identity);
		json_append(successors, json_from_text(inventory_format_key(successor).text));
	}
	fflush(stdout);
	return count && !task->options->yes && isatty(STDIN_FILENO)
	               ? prompt_yes("Revoke them all? (yes/no)", complaint)
	               : ERR_OK;
}

/* A revocation is the answer to a theft, so it goes on if the status cannot be read. */
static void warn_of_sole_keys(struct admin *admin, const char *member)
{
	Craton__Reply *reply = NULL;
	if (admin_read(admin, REQUEST_FOR(status, NULL), &reply, NULL) == ERR_OK)
		member_warn_of_sole_keys(reply->status, member, MEMBER_IS_EXCLUDED);
	reply_free(reply);
}

static enum err revoke_certificate(struct certificate_task *task, struct complaint *complaint)
{
	struct revocation_target target;
	struct certificate_summary own;
	struct identity identity;
	enum err err = revocation_find_target(&task->inventory, task->options->operand,
	                                      task->options->passphrase_file, &target, complaint);
	if (err != ERR_OK)
		return err;
	if (!identity_parse_short(&identity, target.certificate.identity))
		return complain(complaint, ERR_MALFORMED,
		                "the cluster lists this certificate without an identity; compare "
		                "the versions of craton and cratond");
	enum revocation_risk risk =
		revocation_assess(&task->inventory, &target,
	                          certificate_summarise_own(task->admin->tls, &own) ? &own : NULL,
	                          has_member(task, &identity), clock_wall_ms());
	if (risk == REVOCATION_OF_MEMBER)
		warn_of_sole_keys(task->admin, identity.name);
	if (risk != REVOCATION_ROUTINE && !task->options->yes &&
	    (err = confirm_risk(risk, target.certificate.identity, complaint)) != ERR_OK)
		return err;
	if (target.has_key &&
	    (err = confirm_successors(task, &target.certificate, complaint)) != ERR_OK)
		return err;
	Craton__CertificateInfo message = certificate_summary_message(&target.certificate),
				whole = CRATON__CERTIFICATE_INFO__INIT;
	whole.identity = message.identity;
	const Craton__CertificateInfo *sent = target.has_key && risk != REVOCATION_OF_MEMBER
	                                              ? &message
	                                              : &whole;
	if (shared_keys_warn(task->inventory.list, sent) && !task->options->yes &&
	    isatty(STDIN_FILENO))
		err = prompt_yes("Revoke them all? (yes/no)", complaint);
	if (err != ERR_OK)
		return err;

	err = send_revocation(task->admin, &identity, sent, complaint);
	if (err == ERR_OK && target.has_key && identity.kind == IDENTITY_NODE)
		err = revoke_key_if_unknown(task->admin, &target.certificate, complaint);
	if (err == ERR_OK && identity.kind == IDENTITY_ADMIN)
		approvers_warn_if_few(task->admin);
	if (err != ERR_OK)
		return err;
	print_result(sent, &identity, risk);
	if (!target.has_key && risk != REVOCATION_OF_MEMBER)
		warn_if_unknown(task, whole.identity);
	return ERR_OK;
}

ADMIN_COMMAND(certificate_revoke_run)(struct admin *admin, const struct options *options,
                                      struct complaint *complaint)
{
	struct identity identity;
	if (identity_parse_short(&identity, options->operand) && identity.kind == IDENTITY_NODE)
		admin_avoid_member(admin, identity.name);

	return run_task(admin, options, revoke_certificate, complaint);
}

/* ---- record */

/* The cluster refuses only the revoked keys that it knew. */
static enum err confirm_if_earlier(const struct certificate_task *task,
                                   const struct pki_description *description, const char *identity,
                                   struct complaint *complaint)
{
	const Craton__CertificateListReply *list = task->inventory.list;
	if (task->options->yes ||
	    certificate_find_revocation(list->entries, list->n_entries, identity,
	                                &description->key) != CRATON__REVOCATION__REVOKED_IDENTITY)
		return ERR_OK;
	for (size_t i = 0; i < list->n_entries; i++) {
		const Craton__CertificateInfo *entry = list->entries[i];
		if (entry->key.len || strcmp(entry->identity, identity) != 0 ||
		    entry->revoked_ms / 1000 <= description->not_before_s)
			continue;
		fprintf(stderr,
		        "%s is dated before %s was revoked, so it may be one of the revoked "
		        "certificates.\n",
		        task->options->operand, identity);
		return prompt_yes("Is its key a new one? (yes/no)", complaint);
	}
	return ERR_OK;
}

static enum err record_certificate(struct certificate_task *task, struct complaint *complaint)
{
	const char *path = task->options->operand;
	pki_certificates *chain = NULL;
	struct pki_description description;
	char identity[IDENTITY_TEXT_SIZE];
	enum err err = pki_certificates_load(path, task->options->passphrase_file, &chain,
	                                     complaint);
	if (err == ERR_OK)
		err = pki_chain_describe(chain, path, &description, complaint);
	if (err == ERR_OK) {
		records_put_json(json_result(), sk_X509_value(chain, 0));
		identity_format_short(&description.identity, identity);
		err = confirm_if_earlier(task, &description, identity, complaint);
	}
	if (err == ERR_OK)
		err = records_add(task->admin, chain, complaint);
	if (err == ERR_OK)
		printf("Recorded the certificate of %s with serial %s.\n", identity,
		       description.serial);
	pki_certificates_free(chain);
	return err;
}

ADMIN_COMMAND(certificate_record_run)(struct admin *admin, const struct options *options,
                                      struct complaint *complaint)
{
	return run_task(admin, options, record_certificate, complaint);
}

/* ---- forget */

static enum err send_forget(struct certificate_task *task, Craton__CertificateForget *forget,
                            struct complaint *complaint)
{
	const Craton__CertificateListReply *list = task->inventory.list;
	size_t records = 0, revocations = 0;
	char question[QUESTION_SIZE];
	for (size_t i = 0; i < list->n_entries; i++)
		if (certificate_is_to_forget(list->entries[i], forget))
			++*(list->entries[i]->revoked_ms ? &revocations : &records);
	json_put_unsigned(json_result(), "records", records);
	json_put_unsigned(json_result(), "revocations", revocations);
	snprintf(question, sizeof question,
	         "Forget %zu records, and undo %zu revocations? (yes/no)", records, revocations);
	enum err err = task->options->yes ? ERR_OK : prompt_yes(question, complaint);
	if (err == ERR_OK)
		err = admin_mutate_retrying(task->admin, REQUEST_FOR(certificate_forget, forget),
		                            NULL, complaint);
	if (err == ERR_OK)
		printf("Forgot %zu records and %zu revocations. Entries left: %zu.\n", records,
		       revocations, list->n_entries - records - revocations);
	return err;
}

static enum err forget_entries(struct certificate_task *task, struct complaint *complaint)
{
	const struct options *options = task->options;
	Craton__CertificateForget forget = CRATON__CERTIFICATE_FORGET__INIT;
	struct revocation_target author = { .has_key = false };
	forget.until_ms = INT64_MAX;
	enum err err = selection_parse_time("since", options->since, &forget.since_ms, complaint);
	if (err == ERR_OK)
		err = selection_parse_time("until", options->until, &forget.until_ms, complaint);
	if (err == ERR_OK && options->operand)
		err = revocation_find_target(&task->inventory, options->operand,
		                             options->passphrase_file, &author, complaint);
	if (err == ERR_OK &&
	    !(options->since && (options->operand ? author.has_key : options->until != NULL)))
		return complain(complaint, ERR_CONFIG,
		                "give --since, and either --until or the stolen certificate's "
		                "file, serial or key hash");
	Craton__CertificateInfo message = certificate_summary_message(&author.certificate);
	forget.author = author.has_key ? &message : NULL;
	return err == ERR_OK ? send_forget(task, &forget, complaint) : err;
}

ADMIN_COMMAND(certificate_forget_run)(struct admin *admin, const struct options *options,
                                      struct complaint *complaint)
{
	return run_task(admin, options, forget_entries, complaint);
}
