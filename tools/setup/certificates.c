/* The node's key and certificate, and for init the cluster secret and the authority's folder.
 * Certificates come from the cluster's own authority, or from a company's PKI. Every file that
 * exists is kept. */
#include "common/pki/pair_files.h"
#include "common/cryptoki/uri/uri.h"
#include "common/base/id.h"
#include "common/base/text/format.h"
#include "tools/setup/setup_private.h"
#include "common/base/text/shell_word.h"
#include "common/pki/authority_change.h"
#include "common/pki/csr.h"
#include "common/pki/outside_key.h"
#include "common/token/choice.h"
#include <errno.h>
#include <glob.h>
#include <openssl/evp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The files of one identity. */
struct holder {
	struct identity identity;
	struct path certificate, key, request;
};

static struct holder locate_holder(const char *folder, enum identity_kind kind, const char *name)
{
	struct path stem = path_format("%s/%s-%s", folder, kind == IDENTITY_NODE ? "node" : "admin",
	                               name);
	struct holder holder = { { .kind = kind },
		                 path_format("%s.pem", stem.text),
		                 path_format("%s.key", stem.text),
		                 path_format("%s.csr", stem.text) };
	memcpy(holder.identity.name, name, strlen(name) + 1);
	return holder;
}

static struct holder locate_node(const struct setup *setup)
{
	return locate_holder(setup->folder.text, IDENTITY_NODE, setup->name);
}

static struct holder locate_admin(const struct setup *setup)
{
	return locate_holder(setup->authority_files.folder, IDENTITY_ADMIN, setup->admin);
}

static struct path locate_in_authority(const struct setup *setup, const char *name)
{
	return path_format("%s/%s", setup->authority_files.folder, name);
}

/* ---- checks */

bool setup_is_same_list(const pki_certificates *list, const char *file)
{
	pki_certificates *other = NULL;
	bool is_same = list && pki_certificates_read(file, &other, NULL) == ERR_OK &&
	               authority_list_has_all(list, other) && authority_list_has_all(other, list);
	pki_certificates_free(other);
	return is_same;
}

static enum err choose_admin(struct setup *setup)
{
	const struct passwd *user = getpwuid(getuid());
	const char *given = setup->options->admin, *caller = getenv("SUDO_USER");
	if (given && !setup_is_name(given))
		return complain(
			&setup->complaint, ERR_CONFIG,
			"--admin %.100s: a name has 1 to %d letters, digits, '-', '_' or '.'",
			given, IDENTITY_NAME_MAX);
	caller = caller ? caller : user ? user->pw_name : "";
	snprintf(setup->admin, sizeof setup->admin, "%.*s", IDENTITY_NAME_MAX,
	         given                   ? given
	         : setup_is_name(caller) ? caller
	                                 : "admin");
	return ERR_OK;
}

enum err setup_locate_authority(struct setup *setup)
{
	const char *variable = getenv("CRATON_AUTHORITY"),
		   *named = setup->options->authority ? setup->options->authority : variable;
	struct path folder = path_absolute(named ? named : "");
	if (!setup->is_init && !setup->is_moving)
		return ERR_OK;
	enum err err = named && *named ? ERR_OK
	                               : authority_default_folder(folder.text, &setup->complaint);
	if (err == ERR_OK &&
	    strncmp(path_format("%s/", folder.text).text, setup_file(setup, "").text,
	            strlen(setup->folder.text) + 1) == 0)
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s is in the node's folder; keep the authority apart with another "
		                "--authority",
		                folder.text);
	return err == ERR_OK
	               ? authority_locate(folder.text, &setup->authority_files, &setup->complaint)
	               : err;
}

/* Whether init or make-certificates has set up a cluster from the folder. */
static bool has_cluster(const struct setup *setup)
{
	glob_t found = { 0 };
	bool has_nodes = !setup->options->authority &&
	                 glob(locate_in_authority(setup, "node-*.pem").text, GLOB_NOESCAPE, NULL,
	                      &found) == 0;
	globfree(&found);
	return has_nodes || path_exists(locate_in_authority(setup, "admin.conf")) ||
	       path_exists(locate_in_authority(setup, "cluster.secret"));
}

/* The node's copy of authority.pem is written before admin.conf, and so shows that the folder is
 * that of this set-up. */
static enum err check_authority_folder(struct setup *setup)
{
	const struct authority_files *files = &setup->authority_files;
	struct path copy = setup_file(setup, "authority.pem");
	pki_certificates *trusted = NULL;
	/* `trusted` stays NULL. */
	(void)pki_certificates_read(files->certificates, &trusted, &(struct complaint){ "" });
	bool is_copied = setup_is_same_list(trusted, copy.text);
	bool contradicts = setup->company && path_exists(path_format("%s", files->certificates)) &&
	                   !setup_is_same_list(setup->company, files->certificates);
	pki_certificates_free(trusted);
	if (contradicts || (has_cluster(setup) && !(setup->is_resumed && is_copied) &&
	                    !setup->options->is_settings_only))
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s holds the authority of another cluster, and was not changed. "
		                "To add this host to that cluster, "
		                "use `cratond join`; for a new cluster, move that folder away or "
		                "name another with --authority",
		                files->folder);
	if (!setup->company && !is_copied && path_exists(copy))
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s is not the authority in %s; name the folder of that authority "
		                "with --authority, or remove %s",
		                copy.text, files->folder, setup->folder.text);
	return ERR_OK;
}

static enum err read_company(struct setup *setup)
{
	const struct setup_options *options = setup->options;
	struct path copy = setup_file(setup, "authority.pem"),
		    listed = path_format("%s", setup->authority_files.certificates);
	bool lacks_key = setup->is_init && path_exists(listed) &&
	                 !path_exists(path_format("%s", setup->authority_files.key));
	if (!options->authority_file && !options->certificate && !options->admin_certificate &&
	    !lacks_key && !path_exists(locate_node(setup).request))
		return ERR_OK;
	const char *file = options->authority_file ? options->authority_file
	                   : path_exists(copy)     ? copy.text
	                   : path_exists(listed)   ? listed.text
	                                           : NULL;
	if (!file)
		return complain(&setup->complaint, ERR_CONFIG,
		                "the authority of the certificate is not known; give "
		                "--authority-file FILE");
	return pki_certificates_load(file, options->passphrase_file, &setup->company,
	                             &setup->complaint);
}

static enum err read_given(struct setup *setup, struct holder holder, const char *file,
                           const char *key, struct given_certificate *out)
{
	const char *option = holder.identity.kind == IDENTITY_NODE ? "--" : "--admin-";
	if (!file)
		return key ? complain(&setup->complaint, ERR_CONFIG, "%skey needs %scertificate",
		                      option, option)
		           : ERR_OK;
	if (!key && !path_exists(holder.key))
		return complain(&setup->complaint, ERR_CONFIG,
		                "the key of %s is not known; give %skey FILE", file, option);
	key = key ? key : holder.key.text;
	enum err err = out->chain ? ERR_OK
	                          : pki_certificates_load(file, setup->options->passphrase_file,
	                                                  &out->chain, &setup->complaint);
	if (err == ERR_OK)
		err = pki_chain_verify(out->chain, setup->company, &holder.identity, file,
		                       &setup->complaint);
	if (err == ERR_OK)
		err = pki_key_load(key, setup->options->passphrase_file, &out->key,
		                   &setup->complaint);
	if (err == ERR_OK && !pki_chain_has_key(out->chain, out->key))
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s is not a certificate for the key %s; give the one that was "
		                "issued for it",
		                file, key);
	return err;
}

/* Without --admin, a given certificate names the administrator. It is read only once, since it may
 * come from a pipe. */
static enum err read_given_admin(struct setup *setup)
{
	const struct setup_options *options = setup->options;
	const char *file = options->admin_certificate;
	struct pki_description description;
	enum err err = file ? pki_certificates_load(file, options->passphrase_file,
	                                            &setup->given_admin.chain, &setup->complaint)
	                    : ERR_OK;
	if (err != ERR_OK)
		return err;
	if (file && !options->admin &&
	    pki_chain_describe(setup->given_admin.chain, file, &description, NULL) == ERR_OK)
		memcpy(setup->admin, description.identity.name, sizeof setup->admin);
	return read_given(setup, locate_admin(setup), options->admin_certificate,
	                  options->admin_key, &setup->given_admin);
}

enum err setup_check_certificates(struct setup *setup)
{
	const struct setup_options *options = setup->options;
	enum err err = setup_locate_authority(setup);
	if (err == ERR_OK)
		err = read_company(setup);
	if (err == ERR_OK)
		err = read_given(setup, locate_node(setup), options->certificate, options->key,
		                 &setup->given_node);
	if (err != ERR_OK || !setup->is_init)
		return err;
	err = choose_admin(setup);
	if (err == ERR_OK)
		err = read_given_admin(setup);
	if (err == ERR_OK)
		err = check_authority_folder(setup);
	if (err == ERR_OK && !setup->company &&
	    path_exists(path_format("%s", setup->authority_files.certificates)))
		err = authority_open(&setup->authority_files, options->passphrase_file,
		                     &setup->authority, &setup->complaint);
	return err;
}

/* The authority refuses a token with domain keys, but the node's token has none yet. */
enum err setup_check_authority_token(struct setup *setup)
{
	if (!setup->authority.token)
		return ERR_OK;

	const struct uri_target target = { .token = outside_key_get_info(setup->authority.token) };
	struct uri uri;
	bool is_same = uri_parse(setup->uri, URI_SYNTAX_SETTING, &uri, NULL) == ERR_OK &&
	               !uri_compare(&uri, &target);
	return is_same ? complain(&setup->complaint, ERR_CONFIG,
	                          "%s fits the token that has the authority's key, which no node "
	                          "may use; name another with %stoken",
	                          uri_redact(setup->uri).text, setup_get_option_prefix(setup))
	               : ERR_OK;
}

/* ---- the files of an identity */

static enum err write_request(struct setup *setup, const struct holder *holder, EVP_PKEY *key)
{
	struct buf text;
	buf_init(&text, PKI_CSR_SIZE_MAX);
	enum err err = pki_csr_create(key, &holder->identity, &text, &setup->complaint);
	if (err == ERR_OK)
		err = setup_write(setup, holder->request, text.data, text.size, 0644, false);
	buf_finish(&text);
	return err;
}

/* A node that joins without a company's PKI gets only a key: the cluster sends its certificate. */
static enum err write_own(struct setup *setup, const struct holder *holder)
{
	EVP_PKEY *key = NULL;
	if (setup->authority.key)
		return authority_issue_files(&setup->authority, &holder->identity, 0,
		                             holder->certificate.text, holder->key.text,
		                             &setup->complaint);
	enum err err = pki_key_load_or_create(holder->key.text, &key, &setup->complaint);
	if (err == ERR_OK && setup->company && !path_exists(holder->request))
		err = write_request(setup, holder, key);
	EVP_PKEY_free(key);
	return err;
}

static enum err write_holder(struct setup *setup, const struct holder *holder,
                             const struct given_certificate *given)
{
	if (!given->chain)
		return path_exists(holder->certificate) ? ERR_OK : write_own(setup, holder);

	uid_t owner = holder->identity.kind == IDENTITY_NODE ? setup->uid : (uid_t)-1;
	const struct pki_pair pair = {
		.certificate_file = holder->certificate.text,
		.key_file = holder->key.text,
		.chain = given->chain,
		.key = given->key,
		.certificate_access = FILE_ACCESS(0644, FILE_TRY_OWNER),
		.key_access = { 0600, owner, (gid_t)-1, FILE_SET_OWNER },
	};
	enum err err = pki_pair_save(&pair, &setup->complaint);
	if (err == ERR_OK)
		unlink(holder->request.text);
	return err;
}

/* ---- init */

static enum err write_cluster_secret(struct setup *setup)
{
	struct path file = setup_file(setup, "cluster.secret");
	uint8_t bytes[32];
	char text[2 * sizeof bytes + 1];
	random_bytes(bytes, sizeof bytes);
	hex_write(text, bytes, sizeof bytes);
	text[sizeof text - 1] = '\n';
	enum err err = path_exists(file) ? ERR_OK
	                                 : setup_write(setup, file, text, sizeof text, 0600,
	                                               setup->config.secret_file != NULL);
	secret_wipe(bytes, sizeof bytes);
	secret_wipe(text, sizeof text);
	return err;
}

static enum err create_own_authority(struct setup *setup)
{
	const struct authority_files *files = &setup->authority_files;
	const char *passphrase_file = setup->options->passphrase_file;
	enum err err = authority_create(files, passphrase_file, &setup->authority,
	                                &setup->complaint);
	if (err == ERR_OK && passphrase_file && !setup->authority.is_protected)
		fprintf(stderr, "cratond: " AUTHORITY_UNENCRYPTED_FORMAT "\n",
		        shell_word_quote(files->folder).text);

	/* Before a restore, the operator usually wants the old authority, and may have mistyped its
	 * folder. */
	if (err == ERR_OK && setup->options->is_settings_only)
		fprintf(stderr,
		        "cratond: %s held no authority, so a new one was made there; the "
		        "certificates of an earlier cluster's clients will be refused\n",
		        shell_word_quote(files->folder).text);
	return err;
}

static enum err create_authority(struct setup *setup)
{
	const struct authority_files *files = &setup->authority_files;
	if (!setup->company)
		return setup->authority.key ? ERR_OK : create_own_authority(setup);
	if (file_make_folder(files->folder, 0700) != ERR_OK)
		return complain(&setup->complaint, ERR_IO, "%s: cannot be created: %s",
		                files->folder, file_strerror(errno));
	return path_exists(path_format("%s", files->certificates))
	               ? ERR_OK
	               : pki_certificates_save(setup->company, files->certificates,
	                                       &setup->complaint);
}

/* Without an administrator's certificate, the node's socket gives root and the node's user the same
 * rights. */
static enum err write_admin_conf(struct setup *setup, bool has_certificate)
{
	const char *name = setup->name, *admin = setup->admin;
	struct path head = path_format(
		"# The settings of the command craton; see craton.conf(5).\n[member %s]\naddress",
		name);
	struct path text =
		path_format("%s = %s\n", head.text,
	                    setup_quote(path_format("unix:%s", setup->config.unix_path).text).text);
	if (has_certificate)
		text = path_format("%s = %s\n\n[tls]\nauthority = authority.pem\ncertificate = "
		                   "admin-%s.pem\nkey = admin-%s.key\n",
		                   head.text, setup->config.client_address, admin, admin);
	return setup_write(setup, locate_in_authority(setup, "admin.conf"), text.text,
	                   strlen(text.text), 0600, false);
}

static enum err write_admin(struct setup *setup)
{
	struct holder admin = locate_admin(setup);
	enum err err = setup->is_founder ? setup_write_note(setup, NOTE_AUTHORITY,
	                                                    setup->authority_files.folder)
	                                 : ERR_OK;
	if (err != ERR_OK || (setup->options->is_settings_only &&
	                      path_exists(locate_in_authority(setup, "admin.conf"))))
		return err;
	err = write_holder(setup, &admin, &setup->given_admin);
	return err == ERR_OK ? write_admin_conf(setup, path_exists(admin.certificate)) : err;
}

/* ---- */

static enum err ask_for_certificates(struct setup *setup)
{
	struct holder node = locate_node(setup), admin = locate_admin(setup);
	fprintf(stderr,
	        "Have your PKI sign this request, with the URI craton:node:%s, for TLS servers and "
	        "clients:\n    %s\n",
	        setup->name, node.request.text);
	if (setup->is_init && path_exists(admin.request))
		fprintf(stderr,
		        "For `craton` on another machine, also this one, with the URI "
		        "craton:admin:%s, for TLS clients (--admin-certificate FILE):\n    %s\n",
		        setup->admin, admin.request.text);
	return complain(&setup->complaint, ERR_BUSY,
	                "%s needs its certificate; run this command again with --certificate FILE",
	                setup->name);
}

enum err setup_write_certificates(struct setup *setup)
{
	struct holder node = locate_node(setup);
	enum err err = setup->is_init ? create_authority(setup) : ERR_OK;
	const pki_certificates *trusted = setup->company ? setup->company
	                                                 : setup->authority.trusted;
	if (err == ERR_OK && trusted)
		err = pki_certificates_save(trusted, setup_file(setup, "authority.pem").text,
		                            &setup->complaint);
	if (err == ERR_OK)
		err = write_holder(setup, &node, &setup->given_node);
	if (err == ERR_OK && file_chown(node.key.text, setup->uid, setup->gid) != 0)
		err = complain(&setup->complaint, ERR_IO,
		               "%s: cannot be given to the node's user: %s", node.key.text,
		               file_strerror(errno));
	if (err == ERR_OK && setup->is_init)
		err = write_cluster_secret(setup);
	if (err == ERR_OK && setup->is_init)
		err = write_admin(setup);
	return err == ERR_OK && setup->company && !path_exists(node.certificate)
	               ? ask_for_certificates(setup)
	               : err;
}
