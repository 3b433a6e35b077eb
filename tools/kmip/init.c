/* craton-kmip init. Each certificate is self-signed, so there is no authority's key to guard. */
#include "common/base/config/config_edit.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/base/secret_text.h"
#include "common/base/terminal/prompt.h"
#include "common/base/text/json_result.h"
#include "common/base/text/shell_word.h"
#include "tools/kmip/kmip_private.h"
#include "tools/loader/loader.h"
#include "common/pki/authority.h"
#include "common/wire/client_config.h"
#include "common/wire/client_config_search.h"
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <openssl/x509v3.h>
#include <pwd.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define SERVICE_USER "craton-kmip"
#define PIN_SIZE_MAX 255
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"

/* As in file_write_owned. */
struct file_access {
	unsigned mode;
	uid_t user;
	gid_t group;
};
static const struct file_access public_access = { 0644, (uid_t)-1, (gid_t)-1 };

struct kmip_setup {
	const struct options *options;
	struct kmip_settings *settings;
	struct complaint *complaint;
	const char *client;
	struct path file, folder, key, certificate, combined; /* the last three are the client's */
	uid_t service_uid; /* 0 unless the files are for the packaged service */
	struct file_access server_access, client_access;
};

static bool is_ip_address(const char *name)
{
	return inet_pton(strchr(name, ':') ? AF_INET6 : AF_INET, name, &(struct in6_addr){ 0 }) ==
	       1;
}

static bool is_made_of(const char *text, const char *letters, size_t size_max)
{
	return *text && strlen(text) <= size_max && !text[strspn(text, letters)];
}

static enum err check_options(const struct options *options, struct complaint *complaint)
{
	if (options->listen && kmip_settings_parse_listen(options->listen, &(struct address){ 0 },
	                                                  complaint) != ERR_OK)
		return complain(complaint, ERR_USAGE, "--listen %s", complaint->text);
	if (options->keys && strcmp(options->keys, "readable") != 0 &&
	    strcmp(options->keys, "closed") != 0)
		return complain(complaint, ERR_USAGE, "--keys %s: write readable or closed",
		                options->keys);
	if (options->client && !is_made_of(options->client, NAME_LETTERS, ub_common_name))
		return complain(complaint, ERR_USAGE,
		                "--client %s: a name has at most 64 letters, digits, dashes and "
		                "underscores",
		                options->client);
	for (size_t i = 0; i < options->names.count; i++)
		if (!is_made_of(options->names.values[i], NAME_LETTERS ".", 253) &&
		    !is_ip_address(options->names.values[i]))
			return complain(
				complaint, ERR_USAGE,
				"--name %s: give one host name or IP address, without a port",
				options->names.values[i]);
	return ERR_OK;
}

/* The service's secrets stay root's, so that it cannot change them. Barbican demands mode 0400 of
 * its key. */
static enum err choose_owners(struct kmip_setup *setup)
{
	const char *name = setup->options->user;
	const struct passwd *user = getpwnam(SERVICE_USER);
	setup->service_uid = user && geteuid() == 0 && strcmp(setup->folder.text, KMIP_FOLDER) == 0
	                             ? user->pw_uid
	                             : 0;
	setup->server_access = setup->service_uid
	                               ? (struct file_access){ 0640, 0, user->pw_gid }
	                               : (struct file_access){ 0600, (uid_t)-1, (gid_t)-1 };
	if (name && !(user = getpwnam(name)))
		return complain(setup->complaint, ERR_CONFIG,
		                "--user %s: this host has no such user; install the database first",
		                name);
	if (name && geteuid() != 0 && user->pw_uid != geteuid())
		return complain(setup->complaint, ERR_CONFIG,
		                "--user %s: only root can give a file to another user", name);
	setup->client_access = (struct file_access){ 0400, name ? user->pw_uid : (uid_t)-1,
		                                     (gid_t)-1 };
	return ERR_OK;
}

static enum err save_file(const char *path, const void *data, size_t size,
                          struct file_access access, struct complaint *complaint)
{
	enum err err = file_write_owned(path, data, size, access.mode, access.user, access.group);
	return err == ERR_OK ? ERR_OK
	                     : complain(complaint, err, "%s: cannot be written: %s", path,
	                                strerror(errno));
}

/* ---- settings and PIN */

/* Returns NULL if the search of this process applies. The service cannot read root's home. */
static const char *find_service_settings(const struct kmip_setup *setup, struct path *installed)
{
	struct complaint ignored = { "" };
	if (!setup->service_uid || getenv("CRATON_CONF"))
		return NULL;

	if (config_find_installed(setup->service_uid, NULL, installed->text, &ignored) != ERR_OK)
		return CONFIG_SYSTEM_FILE;

	/* A folder that was made by hand has no mark, and does not displace the system's file. */
	struct path mark = path_join(path_parent(installed->text).text, CONFIG_DEFAULT_MARK);
	if (path_exists(mark) || path_is_absent(CONFIG_SYSTEM_FILE))
		return installed->text;
	return CONFIG_SYSTEM_FILE;
}

static enum err write_new_settings(const struct kmip_setup *setup)
{
	struct client_config config;
	struct path beside = path_join(setup->folder.text, "craton.conf");
	struct path installed;
	const char *usual = find_service_settings(setup, &installed);
	if (client_config_load(path_exists(beside) ? beside.text : usual, &config,
	                       setup->complaint) != ERR_OK)
		return complain(setup->complaint, ERR_CONFIG,
		                "%s. This host needs the files that `craton client add` writes: "
		                "run `craton client install FILE.tar --user " SERVICE_USER
		                " --no-server`",
		                setup->complaint->text);
	struct path text = path_format(
		"# See craton-kmip(8).\n[server]\nlisten = 127.0.0.1:5696\ncertificate = "
		"server.pem\nkey = server.key\n"
		"clients = clients.pem\ngroups = yes\n\n[slot]\nconf = %s\npin_file = pin\nkeys = "
	        "readable\n",
		path_exists(beside) ? "craton.conf" : path_absolute(config.file).text);
	client_config_release(&config);
	return save_file(setup->file.text, text.text, strlen(text.text), public_access,
	                 setup->complaint);
}

static enum err write_settings(const struct kmip_setup *setup)
{
	const char *file = setup->file.text;
	enum err err = path_is_absent(file) ? write_new_settings(setup) : ERR_OK;
	if (err == ERR_OK && setup->options->listen)
		err = config_set(file, "server", "listen", setup->options->listen, "certificate",
		                 setup->complaint);
	if (err == ERR_OK && setup->options->keys)
		err = config_set(file, "slot", "keys", setup->options->keys, "pin_file",
		                 setup->complaint);
	return err == ERR_OK ? kmip_settings_load(file, setup->settings, setup->complaint) : err;
}

static enum err try_login(const struct kmip_setup *setup, const struct secret *pin)
{
	struct service_settings library;
	CK_SLOT_ID slots[CLIENT_SLOTS_MAX] = { 0 };
	CK_SESSION_HANDLE session = CK_INVALID_HANDLE;
	enum err err = kmip_settings_open_library(setup->settings, &library, setup->complaint);
	if (err != ERR_OK)
		return err;
	CK_RV rv = library.p11->C_GetSlotList(CK_FALSE, slots, &(CK_ULONG){ CLIENT_SLOTS_MAX });
	if (rv == CKR_OK)
		rv = library.p11->C_OpenSession(slots[0], CKF_SERIAL_SESSION, NULL, NULL, &session);
	if (rv == CKR_OK)
		rv = library.p11->C_Login(session, CKU_USER, pin->data, pin->size);
	library.p11->C_Finalize(NULL);
	return key_explain(rv, setup->complaint, "cannot log in to the slot%s",
	                   secret_name_origin(pin).text);
}

/* A file that the service cannot read is noticed now. */
static enum err try_login_as_service(const struct kmip_setup *setup, const struct secret *pin)
{
	gid_t own_group = getegid(), group = setup->server_access.group;
	bool is_service = initgroups(SERVICE_USER, group) == 0 && setegid(group) == 0 &&
	                  seteuid(setup->service_uid) == 0;
	enum err err = is_service ? try_login(setup, pin) : ERR_IO;
	if (seteuid(0) != 0 || setegid(own_group) != 0 || !is_service)
		return complain(setup->complaint, ERR_IO,
		                "cannot act as the user " SERVICE_USER ": %s", strerror(errno));
	if (err == ERR_CONFIG)
		complain(setup->complaint, err,
		         "%s. The user " SERVICE_USER
		         " must be able to read the slot's files: chown its key for the cluster to "
		         "that user, or use `craton client add --user " SERVICE_USER "`",
		         setup->complaint->text);
	return err;
}

/* The PIN is saved only after the slot has accepted it. */
static enum err check_and_save_pin(const struct kmip_setup *setup)
{
	const char *file = setup->settings->pin_file;
	bool is_new = file && path_is_absent(file);
	struct secret *pin = NULL;
	enum err err = secret_text_load(is_new ? NULL : file, "CRATON_PIN", "pin", 1, PIN_SIZE_MAX,
	                                &pin, setup->complaint);
	if (err == ERR_NOT_FOUND && (err = prompt_secret("User PIN of the slot", 1, PIN_SIZE_MAX,
	                                                 &pin, setup->complaint)) != ERR_OK)
		complain(setup->complaint, err,
		         "the slot's PIN is needed; type it on a terminal, or set CRATON_PIN");
	if (err == ERR_OK)
		err = setup->service_uid ? try_login_as_service(setup, pin) : try_login(setup, pin);
	if (err == ERR_OK && is_new)
		err = save_file(file, pin->data, pin->size, setup->server_access, setup->complaint);
	secret_destroy(pin);
	return err;
}

/* ---- TLS files */

/* The key is written first, so a certificate without its key is never the result of a kill. */
static enum err complete_pair(const char *key_file, const char *certificate_file,
                              const struct self_signed *wanted, struct file_access access,
                              pki_certificates **out, struct complaint *complaint)
{
	EVP_PKEY *key = NULL;
	bool is_new = path_is_absent(certificate_file);
	enum err err = is_new ? pki_key_load_or_create(key_file, &key, complaint)
	                      : pki_key_load(key_file, NULL, &key, complaint);
	if (err == ERR_OK && is_new &&
	    (chown(key_file, access.user, access.group) != 0 || chmod(key_file, access.mode) != 0))
		err = complain(complaint, ERR_IO, "%s: its owner cannot be set: %s", key_file,
		               strerror(errno));
	if (err == ERR_OK && is_new)
		err = pki_save_self_signed(key, wanted, certificate_file, complaint);
	if (err == ERR_OK)
		err = pki_certificates_read(certificate_file, out, complaint);
	if (err == ERR_NOT_FOUND || (err == ERR_OK && !pki_chain_has_key(*out, key)))
		err = complain(complaint, ERR_CONFIG,
		               "%s: its key is not in %s; restore the key, or remove the "
		               "certificate and repeat the command",
		               certificate_file, key_file);
	EVP_PKEY_free(key);
	return err;
}

static enum err make_server_files(const struct kmip_setup *setup)
{
	const struct kmip_settings *settings = setup->settings;
	const struct option_list *given = &setup->options->names;
	size_t count = given->count + !address_is_wildcard(&settings->listen);
	pki_certificates *chain = NULL;
	char list[(OPTION_LIST_MAX + 2) * ADDRESS_TEXT_SIZE] = "DNS:localhost,IP:127.0.0.1,IP:::1";
	for (size_t i = 0; i < count; i++) {
		const char *name = i < given->count ? given->values[i] : settings->listen.host;
		if (!command_lists("localhost 127.0.0.1 ::1", name))
			snprintf(list + strlen(list), sizeof list - strlen(list), ",%s:%s",
			         is_ip_address(name) ? "IP" : "DNS", name);
	}
	struct self_signed wanted = { "craton-kmip server", "serverAuth", list };
	enum err err = complete_pair(settings->key_file, settings->certificate_file, &wanted,
	                             setup->server_access, &chain, setup->complaint);
	for (size_t i = 0; err == ERR_OK && i < count; i++) {
		const char *name = i < given->count ? given->values[i] : settings->listen.host;
		if (X509_check_ip_asc(sk_X509_value(chain, 0), name, 0) != 1 &&
		    X509_check_host(sk_X509_value(chain, 0), name, 0, 0, NULL) != 1)
			err = complain(setup->complaint, ERR_CONFIG,
			               "%s lacks the name %s; remove it, repeat the command with "
			               "all names, and give the clients "
			               "the new file",
			               settings->certificate_file, name);
	}
	pki_certificates_free(chain);
	return err;
}

/* Writes the text of `source`, which may be absent, and then the client's name and certificate. */
static enum err append_certificate(const struct kmip_setup *setup, const pki_certificates *chain,
                                   const char *source, const char *target,
                                   struct file_access access)
{
	struct buf text = { .size_max = PKI_CERTIFICATES_SIZE_MAX };
	enum err err = file_read(source, &text);
	bool is_text = err == ERR_NOT_FOUND ||
	               (err == ERR_OK && !(text.size && memchr(text.data, 0, text.size)));
	buf_add_format(&text, "%s# %s\n", text.size ? "\n" : "", setup->client);
	err = is_text ? pki_certificates_encode(chain, &text, setup->complaint)
	              : complain(setup->complaint, ERR_CONFIG, "%s: cannot be read as PEM text",
	                         source);
	if (err == ERR_OK)
		err = save_file(target, text.data, text.size, access, setup->complaint);
	buf_finish(&text);
	return err;
}

static enum err make_client_files(const struct kmip_setup *setup)
{
	const char *key = setup->key.text, *clients = setup->settings->clients_file;
	pki_certificates *chain = NULL, *listed = NULL;
	struct stat status = { 0 };
	struct self_signed wanted = { setup->client, "clientAuth", NULL };
	enum err err = complete_pair(key, setup->certificate.text, &wanted, setup->client_access,
	                             &chain, setup->complaint);
	if (err == ERR_OK &&
	    (lchown(key, setup->client_access.user, (gid_t)-1) != 0 || stat(key, &status) != 0))
		err = complain(setup->complaint, ERR_IO, "%s: its owner cannot be set: %s", key,
		               strerror(errno));
	if (err == ERR_OK)
		err = append_certificate(setup, chain, key, setup->combined.text,
		                         (struct file_access){ status.st_mode & ACCESSPERMS,
		                                               status.st_uid, status.st_gid });
	pki_certificates_read(clients, &listed, &(struct complaint){ "" });
	if (err == ERR_OK && !pki_certificates_contain(listed, sk_X509_value(chain, 0)))
		err = append_certificate(setup, chain, clients, clients, public_access);
	pki_certificates_free(listed);
	pki_certificates_free(chain);
	return err;
}

/* ---- the command */

static void print_client_settings(const struct kmip_setup *setup, const struct address *address)
{
	const char *host = address->host, *certificate = setup->certificate.text,
		   *key = setup->key.text, *ca = setup->settings->certificate_file;
	char text[ADDRESS_TEXT_SIZE];
	address_text(address, text);
	printf("pg_tde:\n  SELECT pg_tde_add_global_key_provider_kmip('craton', '%s', %d, "
	       "kmip_cert_path => '%s',\n"
	       "    kmip_key_path => '%s', kmip_ca_path => '%s');\n",
	       host, address->port, certificate, key, ca);
	printf("Percona MySQL, in component_keyring_kmip.cnf:\n  { \"server_addr\": \"%s\", "
	       "\"server_port\": \"%d\", \"client_ca\": \"%s\",\n"
	       "    \"client_key\": \"%s\", \"server_ca\": \"%s\" }\n",
	       host, address->port, certificate, key, ca);
	printf("MongoDB, in mongod.conf:\n  security:\n    enableEncryption: true\n    kmip:\n     "
	       " serverName: \"%s\"\n      port: %d\n"
	       "      clientCertificateFile: %s\n      serverCAFile: %s\n",
	       host, address->port, setup->combined.text, ca);
	printf("Ceph, in ceph.conf:\n  rgw_crypt_s3_kms_backend = kmip\n  rgw_crypt_kmip_addr = "
	       "%s\n  rgw_crypt_kmip_client_cert = %s\n"
	       "  rgw_crypt_kmip_client_key = %s\n  rgw_crypt_kmip_ca_path = %s\n\n",
	       text, certificate, key, ca);
}

static void print_result(const struct kmip_setup *setup)
{
	const struct options *options = setup->options;
	struct address address = setup->settings->listen;
	if (address_is_wildcard(&address))
		snprintf(address.host, sizeof address.host, "%s",
		         options->names.count ? options->names.values[0] : "127.0.0.1");
	json_put_text(json_result(), "host", address.host);
	json_put_unsigned(json_result(), "port", address.port);
	json_put_text(json_result(), "ca_file", setup->settings->certificate_file);
	json_put_text(json_result(), "certificate_file", setup->certificate.text);
	json_put_text(json_result(), "key_file", setup->key.text);
	json_put_text(json_result(), "combined_file", setup->combined.text);
	print_client_settings(setup, &address);
	if (!options->user && geteuid() == 0)
		printf("To give the client's key to the database, repeat this command with --user "
		       "USER.\n");
	if (setup->service_uid)
		printf("Start the server with: systemctl enable --now craton-kmip\n");
	else
		printf("Start the server with: craton-kmip -c %s\n",
		       shell_word_quote(setup->file.text).text);
}

enum err kmip_init(const struct options *options, struct kmip_settings *settings,
                   struct complaint *complaint)
{
	struct kmip_setup setup = { options, settings, complaint,
		                    options->client ? options->client : "db",
		                    .file = path_absolute(options->conf) };
	setup.folder = path_parent(setup.file.text);
	setup.key = path_format("%s/clients/%s.key", setup.folder.text, setup.client);
	setup.certificate = path_format("%s/clients/%s.pem", setup.folder.text, setup.client);
	setup.combined = path_format("%s/clients/%s.combined.pem", setup.folder.text, setup.client);
	enum err err = check_options(options, complaint);
	if (err != ERR_OK || (err = choose_owners(&setup)) != ERR_OK)
		return err;
	umask(022);
	int folder = file_make_folder(path_parent(setup.key.text).text, 0755) == ERR_OK
	                     ? open(setup.folder.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
	                     : -1;
	if (folder < 0)
		return complain(
			complaint, ERR_IO,
			"%s: cannot be written: %s; run this as root, or name another file with -c",
			setup.folder.text, strerror(errno));
	flock(folder, LOCK_EX); /* two commands at once must not mix their keys */
	static enum err (*const steps[])(const struct kmip_setup *) = {
		write_settings, check_and_save_pin, make_server_files, make_client_files
	};
	for (size_t i = 0; err == ERR_OK && i < sizeof steps / sizeof *steps; i++)
		err = steps[i](&setup);
	if (err == ERR_OK)
		print_result(&setup);
	close(folder);
	return err;
}
