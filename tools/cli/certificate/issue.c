#include "tools/cli/certificate/issue.h"
#include "common/base/terminal/advice.h"
#include "common/base/write/draft.h"
#include "common/base/text/shell_word.h"
#include "common/base/terminal/prompt.h"
#include "common/base/text/quantity.h"
#include "tools/cli/approval/approval.h"
#include "tools/cli/credentials/records.h"
#include "common/pki/csr.h"
#include "common/messages/bytes.h"
#include "common/wire/transport/identity.h"
#include <errno.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SETTINGS_SIZE_MAX (1 << 20)

/* Options */

bool issue_ask(const char *question, const char *preset, char *answer, size_t size)
{
	char line[256];
	snprintf(line, sizeof line, *preset ? "%s [%s]:" : "%s%s:", question, preset);
	if (!isatty(STDIN_FILENO) || prompt_line(line, answer, size, NULL) != ERR_OK)
		return false;
	if (!*answer)
		snprintf(answer, size, "%s", preset);
	return true;
}

/* No shell has seen the answer, so "~/" is expanded here. */
static bool ask_for_output(const char *preset, char path[PATH_MAX])
{
	char answer[PATH_MAX];
	const char *home = getenv("HOME");
	if (!issue_ask("Archive or folder to write", preset, answer, sizeof answer))
		return false;
	bool is_below_home = home && strncmp(answer, "~/", 2) == 0;
	return snprintf(path, PATH_MAX, "%s%s", is_below_home ? home : "", answer + is_below_home) <
	       PATH_MAX;
}

static enum err choose_output(struct issuance *issuance, struct complaint *complaint)
{
	const struct options *options = issuance->options;
	char preset[OUTPUT_NAME_SIZE], answer[PATH_MAX];
	snprintf(preset, sizeof preset, "%s.tar", issuance->identity.name);
	if (!options->output && !ask_for_output(preset, answer))
		return complain(complaint, ERR_CONFIG,
		                "--output is missing; give an archive such as %s, or a folder",
		                preset);
	enum err err = output_init(&issuance->output, options->output ? options->output : answer,
	                           &issuance->identity, options->user, options->force, complaint);
	if (err == ERR_OK && issuance->output.form == OUTPUT_CERTIFICATE && !options->csr &&
	    !options->key && !options->certificate)
		return complain(complaint, ERR_CONFIG,
		                "--output %s has no place for a new key; add --csr FILE, or give "
		                "FILE.tar or a folder",
		                issuance->output.path);

	/* With --if-missing, the output may exist. issue_compose checks it again. */
	if (err != ERR_OK || options->if_missing)
		return err;
	return output_check(&issuance->output, complaint);
}

enum err issue_begin(struct issuance *issuance, const struct options *options,
                     const struct identity *identity, struct complaint *complaint)
{
	*issuance = (struct issuance){ .options = options,
		                       .identity = *identity,
		                       .config = &issuance->settings };
	buf_init(&issuance->trusted_text, PKI_CERTIFICATES_SIZE_MAX);
	buf_init(&issuance->chain_text, PKI_CERTIFICATES_SIZE_MAX);
	buf_init(&issuance->settings_text, SETTINGS_SIZE_MAX);
	if (options->csr && options->key)
		return complain(
			complaint, ERR_CONFIG,
			"--csr does not go with --key: with a request, the key stays on its host");
	enum err err = issue_parse_lifetime(options, &issuance->lifetime_s, complaint);
	if (err == ERR_OK)
		err = choose_output(issuance, complaint);
	if (err == ERR_OK)
		issue_read_previous(issuance);
	return err;
}

enum err issue_connect(struct issuance *issuance, enum command_view view,
                       struct complaint *complaint)
{
	enum err err = admin_conf_open(issuance->options->conf, IDENTITY_ADMIN, &issuance->admin,
	                               complaint);
	issuance->is_open = err == ERR_OK;
	if (issuance->is_open) {
		issuance->config = &issuance->admin.config;
		issuance->admin.needs_current = view == CURRENT_VIEW;
		err = admin_learn_members(&issuance->admin, &issuance->members, complaint);
		return err == ERR_OK
		               ? records_fetch(&issuance->admin, &issuance->records, complaint)
		               : err;
	}
	char path[PATH_MAX];
	struct complaint cause;
	if (client_config_load(admin_conf_find(issuance->options->conf, path), &issuance->settings,
	                       &cause) != ERR_OK)
		issuance->settings = (struct client_config){ .file = NULL };
	return err;
}

/* The certificate */

/* The file with which the administrator has reached the nodes is known to be the cluster's. A
 * folder may be another cluster's. */
static enum err read_trusted(struct issuance *issuance, const struct authority_files *files,
                             struct complaint *complaint)
{
	const char *path = issuance->config->authority_file;
	if (files && (!path || !issuance->members))
		path = files->certificates;
	return path ? pki_certificates_read(path, &issuance->trusted, complaint) : ERR_NOT_FOUND;
}

/* The key of a request that an earlier run has handed out. */
static void adopt_pending_key(struct issuance *issuance)
{
	struct path path = output_locate(&issuance->output, issuance->output.stem, ".key");
	if (pki_key_load(path.text, issuance->options->passphrase_file, &issuance->key, NULL) !=
	            ERR_OK ||
	    pki_chain_has_key(issuance->chain, issuance->key))
		return;
	EVP_PKEY_free(issuance->key);
	issuance->key = NULL;
}

static enum err take_certificate(struct issuance *issuance, const EVP_PKEY *public_key,
                                 struct complaint *complaint)
{
	const struct options *options = issuance->options;
	enum err err = pki_certificates_load(options->certificate, options->passphrase_file,
	                                     &issuance->chain, complaint);
	if (err == ERR_OK)
		err = pki_chain_verify(issuance->chain, issuance->trusted, &issuance->identity,
		                       options->certificate, complaint);
	if (err == ERR_OK && public_key && !pki_chain_has_key(issuance->chain, public_key))
		return complain(complaint, ERR_CONFIG,
		                "%s: the certificate is not for the key in %s",
		                options->certificate, options->key ? options->key : options->csr);
	if (err == ERR_OK && !public_key)
		adopt_pending_key(issuance);
	return err;
}

static Craton__Revocation find_revocation(const struct issuance *issuance,
                                          const struct key_forms *key)
{
	char identity[IDENTITY_TEXT_SIZE];
	const Craton__CertificateListReply *list = issuance->records->certificate_list;
	identity_format_short(&issuance->identity, identity);
	return certificate_find_revocation(list->entries, list->n_entries, identity, key);
}

/* Under a revoked identity the cluster may not know the earlier key. The certificate beside a key
 * shows that it is not that of a pending request. */
static bool is_key_revoked(const struct issuance *issuance)
{
	struct key_forms key;
	pki_certificates *earlier = NULL;
	bool is_known = issuance->records && pki_key_get_forms(issuance->key, &key);
	Craton__Revocation revocation = is_known ? find_revocation(issuance, &key)
	                                         : CRATON__REVOCATION__NOT_REVOKED;
	if (revocation != CRATON__REVOCATION__REVOKED_IDENTITY)
		return revocation == CRATON__REVOCATION__REVOKED_KEY;
	struct path path = output_locate(&issuance->output, issuance->output.stem, ".pem");
	bool is_earlier = pki_certificates_read(path.text, &earlier, NULL) == ERR_OK &&
	                  pki_chain_has_key(earlier, issuance->key);
	pki_certificates_free(earlier);
	return is_earlier;
}

static enum err write_request(struct issuance *issuance, const char *key_path,
                              const char *request_path, struct complaint *complaint)
{
	struct buf request;
	buf_init(&request, PKI_CSR_SIZE_MAX);
	enum err err = output_make_folder(&issuance->output, complaint);
	if (err == ERR_OK && !issuance->key)
		err = output_check_owner(&issuance->output, key_path, complaint);
	if (err == ERR_OK && !issuance->key)
		err = pki_key_load_or_create(key_path, &issuance->key, complaint);
	if (err == ERR_OK && is_key_revoked(issuance))
		err = complain(complaint, ERR_REFUSED,
		               "%s: this key is revoked; %s, and repeat the command",
		               issuance->options->key ? issuance->options->key : key_path,
		               issuance->options->key ? "leave out --key" : "delete the file");
	if (err == ERR_OK)
		err = pki_csr_create(issuance->key, &issuance->identity, &request, complaint);
	if (err == ERR_OK && file_write(request_path, request.data, request.size, 0644) != ERR_OK)
		err = file_report(request_path, complaint);
	buf_finish(&request);
	return err;
}

/* The file of --csr comes from another host, and may hold more than the request that was verified.
 * Its maker has chosen the names in it, and a company's PKI may demand some of them. */
static enum err copy_request(struct issuance *issuance, const char *text, const char *path,
                             struct complaint *complaint)
{
	if (!text)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (pki_csr_names_other(text, strlen(text), &issuance->identity))
		return complain(
			complaint, ERR_REFUSED,
			"%s asks for another identity than this command names, and a PKI may "
			"copy that; check its host, and have a new request made",
			issuance->options->csr);

	enum err err = output_make_folder(&issuance->output, complaint);
	if (err == ERR_OK && file_write(path, text, strlen(text), 0644) != ERR_OK)
		return file_report(path, complaint);

	if (err == ERR_OK && !pki_csr_is_for(text, strlen(text), &issuance->identity))
		fprintf(stderr,
		        "craton: warning: %s has other names or extensions than Craton would ask "
		        "for, and a PKI may copy them; read them first: openssl req -noout -text "
		        "-in %s\n",
		        issuance->options->csr, shell_word_quote(path).text);
	return err;
}

static enum err hand_out_request(struct issuance *issuance, const char *given_text,
                                 struct complaint *complaint)
{
	char identity[IDENTITY_TEXT_SIZE];
	const struct issue_output *output = &issuance->output;
	bool is_given = issuance->options->csr != NULL;
	struct path request = output_locate(output, output->stem,
	                                    is_given ? ".checked.csr" : ".csr");
	identity_text(&issuance->identity, identity);

	enum err err;
	if (is_given)
		err = copy_request(issuance, given_text, request.text, complaint);
	else
		err = write_request(issuance, output_locate(output, output->stem, ".key").text,
		                    request.text, complaint);
	if (err != ERR_OK)
		return err;

	bool is_node = issuance->identity.kind == IDENTITY_NODE;
	complaint_set(
		complaint,
		"no authority's key was found; name its folder with --authority DIR. With a "
		"company's PKI, have %s signed with subjectAltName = URI:%s and extendedKeyUsage "
		"= %s, and repeat this command with --certificate FILE",
		request.text, identity, is_node ? "serverAuth, clientAuth" : "clientAuth");

	char settings[PATH_MAX];
	if (!admin_conf_find(issuance->options->conf, settings) && !getenv("CRATON_CONF"))
		complaint_set(complaint, "%s. %s", complaint->text, advice_find_settings());
	return ERR_NOT_YET;
}

static struct path locate_waiting_key(const struct issuance *issuance)
{
	return path_format("%s/.%s.waiting.key", issuance->output.folder, issuance->output.stem);
}

/* The key that issue_record has kept, or a new one. Another user's file would make that user the
 * client. */
static enum err obtain_key(struct issuance *issuance, struct complaint *complaint)
{
	struct path path = locate_waiting_key(issuance);
	struct stat file;
	if (lstat(path.text, &file) == 0 && file.st_uid == geteuid() &&
	    pki_key_load(path.text, NULL, &issuance->key, NULL) == ERR_OK &&
	    !is_key_revoked(issuance))
		return ERR_OK;
	EVP_PKEY_free(issuance->key);
	issuance->key = NULL;
	return pki_key_create(&issuance->key, complaint);
}

static enum err sign_certificate(struct issuance *issuance, const struct authority_files *files,
                                 EVP_PKEY *public_key, struct complaint *complaint)
{
	struct authority authority;
	struct complaint cause;
	enum err err = authority_open(files, issuance->options->passphrase_file, &authority,
	                              complaint);
	if (err == ERR_OK && !public_key)
		err = obtain_key(issuance, complaint);
	if (err == ERR_OK)
		err = authority_issue(&authority, &issuance->identity,
		                      public_key ? public_key : issuance->key, issuance->lifetime_s,
		                      &issuance->chain, complaint);
	authority_close(&authority);
	if (err == ERR_OK && pki_chain_verify(issuance->chain, issuance->trusted,
	                                      &issuance->identity, "", &cause) != ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "the authority in %s is not among those of this cluster in %s; "
		                "name the right folder with --authority DIR",
		                files->folder, issuance->config->authority_file);
	return err;
}

/* `public_key` is NULL if neither --csr nor --key was given. `request` is that of --csr. */
static enum err obtain_for_key(struct issuance *issuance, EVP_PKEY *public_key, const char *request,
                               struct complaint *complaint)
{
	const struct options *options = issuance->options;
	struct authority_files files;
	enum err err = authority_find(options->authority, issuance->config->file, &files,
	                              complaint);
	bool has_folder = err == ERR_OK;
	if (!has_folder && err != ERR_NOT_FOUND)
		return err;
	if (!options->certificate && (!has_folder || path_is_absent(files.key)))
		return hand_out_request(issuance, request, complaint);
	err = read_trusted(issuance, has_folder ? &files : NULL, complaint);
	if (err != ERR_OK)
		return err;
	return options->certificate ? take_certificate(issuance, public_key, complaint)
	                            : sign_certificate(issuance, &files, public_key, complaint);
}

enum err issue_obtain_certificate(struct issuance *issuance, struct complaint *complaint)
{
	const struct options *options = issuance->options;
	EVP_PKEY *requested = NULL;
	char *request = NULL;
	enum err err = options->csr ? pki_csr_read(options->csr, &requested, &request, complaint)
	                            : ERR_OK;
	if (options->key && (err = pki_key_load(options->key, options->passphrase_file,
	                                        &issuance->key, complaint)) == ERR_OK)
		err = pki_key_check(issuance->key, options->key, complaint);
	if (err == ERR_OK)
		err = obtain_for_key(issuance, requested ? requested : issuance->key, request,
		                     complaint);
	free(request);
	EVP_PKEY_free(requested);
	return err == ERR_OK ? pki_chain_describe(issuance->chain, issuance->output.stem,
	                                          &issuance->description, complaint)
	                     : err;
}

/* The files */

/* The settings come last: once they exist, so does everything that they name. */
static enum err compose_files(struct issuance *issuance, const Craton__SlotInfo *slot,
                              struct complaint *complaint)
{
	struct issue_output *output = &issuance->output;
	enum err err = pki_certificates_encode(issuance->chain, &issuance->chain_text, complaint);
	output_add(output, output->stem, ".pem", OUTPUT_ROLE_CERTIFICATE,
	           bytes_of_buf(&issuance->chain_text));
	if (err != ERR_OK || output->form == OUTPUT_CERTIFICATE)
		return err;
	if (issuance->key &&
	    (err = pki_key_encode(issuance->key, &issuance->key_text, complaint)) == ERR_OK)
		output_add(output, output->stem, ".key", OUTPUT_ROLE_KEY,
		           (struct bytes){ issuance->key_text->data, issuance->key_text->size });
	if (err == ERR_OK)
		err = pki_certificates_encode(issuance->trusted, &issuance->trusted_text,
		                              complaint);
	output_add(output, "authority", ".pem", OUTPUT_ROLE_AUTHORITY,
	           bytes_of_buf(&issuance->trusted_text));
	return err == ERR_OK ? issue_add_settings(issuance, slot, complaint) : err;
}

enum err issue_compose(struct issuance *issuance, const Craton__SlotInfo *slot,
                       struct complaint *complaint)
{
	enum err err = compose_files(issuance, slot, complaint);
	if (err == ERR_OK)
		err = output_check(&issuance->output, complaint);

	/* A full disk must not leave access, or the record of a certificate that no host has. */
	if (err == ERR_OK && issuance->members)
		err = output_check_space(&issuance->output, complaint);
	return err;
}

bool issue_is_name_revoked(const struct issuance *issuance)
{
	return find_revocation(issuance, &(struct key_forms){ .count = 0 }) ==
	       CRATON__REVOCATION__REVOKED_IDENTITY;
}

enum err issue_record(struct issuance *issuance, struct complaint *complaint)
{
	const struct options *options = issuance->options;
	enum err err = records_add(&issuance->admin, issuance->chain, complaint);
	if (err != ERR_REFUSED || !issuance->admin.codes.waiting_act || !issuance->key ||
	    options->key || options->certificate)
		return err;
	enum err kept = output_make_folder(&issuance->output, complaint);
	if (kept == ERR_OK)
		kept = pki_key_save(issuance->key, locate_waiting_key(issuance).text, complaint);
	return kept == ERR_OK ? err : kept;
}

enum err issue_write(struct issuance *issuance, struct complaint *complaint)
{
	enum err err = output_write(&issuance->output, issuance->chain, issuance->key, complaint);
	if (err == ERR_OK)
		unlink(locate_waiting_key(issuance).text);
	return err;
}

void issue_finish(struct issuance *issuance)
{
	reply_free(issuance->members);
	reply_free(issuance->records);
	admin_warn_if_stale(&issuance->admin);
	admin_close(&issuance->admin);
	client_config_release(&issuance->settings);
	client_config_release(&issuance->previous);
	pki_certificates_free(issuance->trusted);
	pki_certificates_free(issuance->chain);
	EVP_PKEY_free(issuance->key);
	secret_destroy(issuance->key_text);
	buf_finish(&issuance->trusted_text);
	buf_finish(&issuance->chain_text);
	buf_finish(&issuance->settings_text);
}

/* craton certificate issue */

static enum err parse_identity(const char *operand, struct identity *identity,
                               struct complaint *complaint)
{
	char answer[2 * IDENTITY_TEXT_SIZE] = "";
	if (!operand)
		issue_ask("Identity (node:NAME, client:NAME, admin:NAME, backup:NAME or "
		          "auditor:NAME)",
		          "", answer, sizeof answer);
	const char *text = operand ? operand : answer;
	if (identity_parse_short(identity, text) || identity_parse(identity, text, strlen(text)))
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "\"%s\" is no identity; write node:NAME, client:NAME, admin:NAME, "
	                "backup:NAME or auditor:NAME, where NAME has "
	                "at most %d letters, digits, dots, dashes and underscores",
	                text, IDENTITY_NAME_MAX);
}

/* Expired certificates lock out the administrator, or so many nodes that no majority is left. So
 * this command must not depend on the cluster. */
static enum err issue_with_or_without_cluster(struct issuance *issuance,
                                              struct complaint *complaint)
{
	struct complaint cause = { "" };
	enum err cluster_err = issue_connect(issuance, ANY_VIEW, &cause);
	if (cluster_err != ERR_OK && issuance->options->conf && !issuance->config->file)
		return complain(complaint, cluster_err, "%s", cause.text);

	enum err err = issue_find_existing(issuance, complaint);
	json_put_bool(json_result(), "changed", !issuance->is_kept);
	if (err != ERR_OK || issuance->is_kept)
		return err;

	approver_keep_key(issuance, cluster_err);
	err = issue_obtain_certificate(issuance, complaint);
	if (err == ERR_OK)
		err = issue_compose(issuance, NULL, complaint);
	if (err == ERR_OK && cluster_err == ERR_OK &&
	    (cluster_err = issue_record(issuance, &cause)) != ERR_OK &&
	    !retry_is_transient(cluster_err))
		return complain(complaint, cluster_err, "%s", cause.text);
	if (err == ERR_OK)
		err = issue_write(issuance, complaint);
	json_put_bool(json_result(), "recorded", cluster_err == ERR_OK);
	if (err == ERR_OK && cluster_err != ERR_OK)
		fprintf(stderr,
		        "craton: the certificate is not recorded in the cluster: %s\n"
		        "craton: when a majority runs, run `craton certificate record FILE`. Under "
		        "a name that was revoked, it is refused until then.\n",
		        cause.text);
	return err;
}

COMMAND(certificate_issue_run)(const struct options *options, struct complaint *complaint)
{
	struct identity identity;
	struct issuance issuance;
	if (parse_identity(options->operand, &identity, complaint) != ERR_OK)
		return ERR_CONFIG;
	enum err err = issue_begin(&issuance, options, &identity, complaint);
	if (err == ERR_OK)
		err = issue_with_or_without_cluster(&issuance, complaint);
	if (err == ERR_OK && !issuance.is_kept)
		issue_print_advice(&issuance);
	issue_finish(&issuance);
	return err;
}
