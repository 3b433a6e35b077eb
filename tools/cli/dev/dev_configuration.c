/* The files of a dev cluster that its programs read. */
#include "common/pki/pair_files.h"
#include "common/base/id.h"
#include "common/base/path.h"
#include "common/base/secret.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/dev/dev.h"
#include "tools/cli/dev/dev_resident.h"
#include "common/pki/authority.h"
#include "common/wire/transport/tls.h"
#include "common/cryptoki/mechanism/disclosure.h"
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

#define SECRET_SIZE 32 /* bytes; written as hex digits */
#define PIN_DIGITS 16

const char *dev_node_environment(const struct dev *dev, const struct dev_node *node)
{
	static char pair[DEV_PATH_MAX + 128];
	if (dev_has_nss(node))
		return DEV_NSS_ENVIRONMENT;
	/* Another module may be one around SoftHSM, which then gets a folder for each node
	 * too, unless the environment says where its tokens are. */
	if (!dev->is_softhsm && getenv("SOFTHSM2_CONF"))
		return NULL;
	snprintf(pair, sizeof pair, "SOFTHSM2_CONF=%s", dev_path(dev, node, "softhsm2.conf"));
	return pair;
}

static enum err make_folder(const char *path, struct complaint *complaint)
{
	enum err err = file_make_folder(path, 0700);
	return err == ERR_OK
	               ? ERR_OK
	               : complain(complaint, err, "%s cannot be made (%s)", path, err_name(err));
}

static struct authority_files locate_authority(const struct dev *dev)
{
	struct authority_files files;
	snprintf(files.folder, sizeof files.folder, "%s", dev_path(dev, NULL, "authority"));
	snprintf(files.certificates, sizeof files.certificates, "%s",
	         dev_path(dev, NULL, "authority/certificate.pem"));
	snprintf(files.key, sizeof files.key, "%s", dev_path(dev, NULL, "authority/key.pem"));
	return files;
}

/* Always with a new key: an earlier one of that name may have been revoked. */
static enum err issue_files(const struct dev *dev, const char *uri, const char *certificate_file,
                            const char *key_file, struct complaint *complaint)
{
	struct authority_files files = locate_authority(dev);
	struct authority authority;
	struct identity identity;
	if (!identity_parse(&identity, uri, strlen(uri)))
		return complain(complaint, ERR_CONFIG, "%s is not an identity", uri);
	enum err err = authority_open(&files, NULL, &authority, complaint);
	if (err != ERR_OK)
		return err;

	EVP_PKEY *key = NULL;
	pki_certificates *chain = NULL;
	err = pki_key_create(&key, complaint);
	if (err == ERR_OK)
		err = authority_issue(&authority, &identity, key, AUTHORITY_DAYS * INT64_C(86400),
		                      &chain, complaint);

	const struct pki_pair pair = { certificate_file,
		                       key_file,
		                       chain,
		                       key,
		                       FILE_ACCESS(0644, FILE_TRY_OWNER),
		                       FILE_ACCESS(0600, FILE_TRY_OWNER) };
	if (err == ERR_OK)
		err = pki_pair_save(&pair, complaint);

	pki_certificates_free(chain);
	EVP_PKEY_free(key);
	authority_close(&authority);
	return err;
}

/* NAME.pem and NAME.key in the folder `certificates`. */
static enum err issue(const struct dev *dev, const char *uri, const char *name,
                      struct complaint *complaint)
{
	struct path stem = path_format("%s/certificates/%s", dev->dir, name);
	return issue_files(dev, uri, path_format("%s.pem", stem.text).text,
	                   path_format("%s.key", stem.text).text, complaint);
}

static enum err write_secret(const char *path, const char *text, size_t size,
                             struct complaint *complaint)
{
	enum err err = file_write(path, text, size, 0600);
	return err == ERR_OK
	               ? ERR_OK
	               : complain(complaint, err, "%s cannot be written (%s)", path, err_name(err));
}

static enum err make_pin(const char *path, struct complaint *complaint)
{
	uint8_t random[PIN_DIGITS];
	char text[PIN_DIGITS + 1];
	for (size_t i = 0; i < PIN_DIGITS;) {
		random_bytes(random, 1);
		if (random[0] < 250) /* so that each digit is as likely */
			text[i++] = (char)('0' + random[0] % 10);
	}
	text[PIN_DIGITS] = '\n';
	enum err err = write_secret(path, text, sizeof text, complaint);
	secret_wipe(text, sizeof text);
	secret_wipe(random, sizeof random);
	return err;
}

/* One cluster secret, in each node's own folder as on machines of their own. */
static enum err make_cluster_secret(const struct dev *dev, struct complaint *complaint)
{
	uint8_t bytes[SECRET_SIZE];
	char text[2 * SECRET_SIZE + 2];
	enum err err = ERR_OK;
	random_bytes(bytes, sizeof bytes);
	hex_write(text, bytes, sizeof bytes);
	text[2 * SECRET_SIZE] = '\n';
	for (size_t i = 0; err == ERR_OK && i < dev->node_count; i++)
		err = write_secret(dev_path(dev, &dev->nodes[i], "cluster.secret"), text,
		                   2 * SECRET_SIZE + 1, complaint);
	secret_wipe(text, sizeof text);
	secret_wipe(bytes, sizeof bytes);
	return err;
}

/* STEM.pin and STEM.so-pin. */
static enum err make_pins(const char *stem, struct complaint *complaint)
{
	enum err err = make_pin(path_format("%s.pin", stem).text, complaint);
	return err == ERR_OK ? make_pin(path_format("%s.so-pin", stem).text, complaint) : err;
}

enum err dev_make_token_files(const char *folder, bool is_softhsm, struct complaint *complaint)
{
	struct path tokens = path_join(folder, "tokens");
	enum err err = make_folder(tokens.text, complaint);
	if (err == ERR_OK)
		err = make_pins(path_join(folder, "token").text, complaint);
	if (err != ERR_OK || !is_softhsm)
		return err;

	struct buf text = DEV_EMPTY_TEXT;
	buf_add_format(&text,
	               "directories.tokendir = %s\nobjectstore.backend = file\nlog.level = ERROR\n"
	               "slots.removable = false\n",
	               tokens.text);
	buf_add_format(&text, SOFTHSM_NO_COPYING_LINE "\n");
	return dev_save_text(&text, path_join(folder, "softhsm2.conf").text, 0600, complaint);
}

static void add_token_settings(struct buf *text, const struct dev *dev, const struct dev_node *node)
{
	const char *environment = dev_node_environment(dev, node);
	buf_add_format(text,
	               "[token]\nmodule = %s\nuri = pkcs11:token=craton-%s\npin_file = token.pin\n",
	               dev_has_nss(node) ? dev->nss_module : dev->module, node->name);
	if (dev_has_nss(node))
		dev_add_nss_settings(text, dev, node);
	buf_add_format(text, "# SoftHSM cannot seal these; a node for production has them in its "
	                     "memory only if you say so.\n"
	                     "node_generated = ed25519, ed448, x25519, x448\n\n");
	if (environment)
		buf_add_format(text, "[environment %.*s]\nvalue = %s\n\n",
		               (int)strcspn(environment, "="), environment,
		               strchr(environment, '=') + 1);
}

static enum err write_node(const struct dev *dev, const struct dev_node *node,
                           struct complaint *complaint)
{
	struct buf text = DEV_EMPTY_TEXT;
	buf_add_format(&text,
	               "# Node %s of a cluster made by `craton dev start`; see cratond.conf(5).\n",
	               node->name);
	buf_add_format(&text, "[node]\n");
	if (node->origin == DEV_FOUNDER)
		buf_add_format(&text, "id = %d\n", (int)(node - dev->nodes) + 1);
	buf_add_format(&text, "name = %s\nstate = state\n%s\n", node->name,
	               node->is_witness ? "witness = yes\n" : "");
	buf_add_format(&text, "[raft]\nlisten = 127.0.0.1:%d\nsecret_file = cluster.secret\n\n",
	               (int)node->peer_port);
	for (size_t i = 0; node->origin == DEV_FOUNDER && i < dev->node_count; i++)
		buf_add_format(&text, "[founder %s]\nid = %d\naddress = 127.0.0.1:%d\n\n",
		               dev->nodes[i].name, (int)i + 1, (int)dev->nodes[i].peer_port);
	buf_add_format(&text, "[tls]\nauthority = ../authority/certificate.pem\ncertificate = "
	                      "certificate.pem\nkey = key.pem\n\n");
	if (!node->is_witness)
		add_token_settings(&text, dev, node);
	if (dev_has_second_token(dev, node))
		dev_resident_add_settings(&text, dev, node);
	buf_add_format(&text, "[listen]\nunix = socket\ntls = 127.0.0.1:%d\n",
	               (int)node->client_port);
	return dev_save_text(&text, dev_path(dev, node, "cratond.conf"), 0600, complaint);
}

/* craton.conf for applications and admin.conf for the command differ in the certificate, and in a
 * witness. */
static enum err write_client(const struct dev *dev, const char *name, const char *identity,
                             int transport, struct complaint *complaint)
{
	struct buf text = DEV_EMPTY_TEXT;
	buf_add_format(&text, "# A cluster made by `craton dev start`; see craton.conf(5).\n");
	if (transport == DEV_TLS)
		buf_add_format(&text,
		               "[tls]\nauthority = %s\ncertificate = %s/certificates/%s.pem\nkey = "
		               "%s/certificates/%s.key\n\n",
		               dev_path(dev, NULL, "authority/certificate.pem"), dev->dir, identity,
		               dev->dir, identity);
	for (size_t i = 0; i < dev->node_count; i++) {
		const struct dev_node *node = &dev->nodes[i];
		if (node->is_witness && strcmp(identity, "admin") != 0)
			continue;
		if (transport == DEV_TLS)
			buf_add_format(&text, "[member %s]\naddress = 127.0.0.1:%d\n\n", node->name,
			               (int)node->client_port);
		else
			buf_add_format(&text, "[member %s]\naddress = unix:%s\n\n", node->name,
			               dev_path(dev, node, "socket"));
	}
	return dev_save_text(&text, dev_path(dev, NULL, name), 0600, complaint);
}

/* A value for a shell, whatever is in it. */
static void print_quoted(struct buf *out, const char *name, const char *value)
{
	buf_add_format(out, "export %s='", name);
	for (; *value; value++)
		buf_add_format(out, "%s", *value == '\'' ? "'\\''" : (char[]){ *value, '\0' });
	buf_add_format(out, "'\n");
}

static enum err print_secret(struct buf *out, const char *name, const char *path,
                             struct complaint *complaint)
{
	struct secret *secret = NULL;
	enum err err = secret_load(path, NULL, NULL, 1, PIN_DIGITS, &secret, complaint);
	if (err == ERR_OK)
		buf_add_format(out, "export %s='%.*s'\n", name, (int)secret->size,
		               (const char *)secret->data);
	secret_destroy(secret);
	return err;
}

enum err dev_write_environment(const struct dev *dev, const struct dev_programs *programs,
                               struct complaint *complaint)
{
	struct buf text = DEV_EMPTY_TEXT;
	buf_add_format(&text, "# For a shell: . %s\n",
	               shell_word_quote(dev_path(dev, NULL, "env")).text);
	print_quoted(&text, "CRATON_CONF", dev_path(dev, NULL, "craton.conf"));
	print_quoted(&text, "CRATON_ADMIN_CONF", dev_path(dev, NULL, "admin.conf"));
	print_quoted(&text, "CRATON_MODULE", programs->module);
	print_quoted(&text, "CRATON_SLOT_LABEL", DEV_SLOT_LABEL);
	if (dev->kmip.client_port) {
		print_quoted(&text, "CRATON_KMIP_PORT",
		             path_format("%d", (int)dev->kmip.client_port).text);
		print_quoted(&text, "CRATON_KMIP_CA", dev_path(dev, &dev->kmip, "server.pem"));
		print_quoted(&text, "CRATON_KMIP_CERTIFICATE",
		             dev_path(dev, &dev->kmip, "clients/db.pem"));
		print_quoted(&text, "CRATON_KMIP_KEY", dev_path(dev, &dev->kmip, "clients/db.key"));
	}
	enum err err = print_secret(&text, "CRATON_PIN", dev_path(dev, NULL, "slot.pin"),
	                            complaint);
	if (err == ERR_OK)
		err = print_secret(&text, "CRATON_SO_PIN", dev_path(dev, NULL, "slot.so-pin"),
		                   complaint);
	if (err == ERR_OK) /* by which cratond knows that it is no token's PIN */
		err = print_secret(&text, "CRATON_SLOT_SO_PIN", dev_path(dev, NULL, "slot.so-pin"),
		                   complaint);
	enum err saved = dev_save_text(&text, dev_path(dev, NULL, "env"), 0600, complaint);
	return err == ERR_OK ? saved : err;
}

static enum err write_p11_kit(const struct dev *dev, const struct dev_programs *programs,
                              struct complaint *complaint)
{
	struct buf text = DEV_EMPTY_TEXT;
	buf_add_format(&text,
	               "# Copy to ~/.config/pkcs11/modules/ and set CRATON_CONF.\nmodule: %s\n",
	               programs->module);
	return dev_save_text(&text, dev_path(dev, NULL, "craton.module"), 0644, complaint);
}

enum err dev_make_client(const struct dev *dev, const char *client, struct complaint *complaint)
{
	struct identity identity;
	struct path uri = path_format("craton:client:%s", client),
		    name = path_format("client-%s", client);
	if (!identity_parse(&identity, uri.text, strlen(uri.text)))
		return complain(
			complaint, ERR_CONFIG,
			"%s: a name has at most %d letters, digits, dots, dashes and underscores",
			client, IDENTITY_NAME_MAX);
	json_put_text(json_result(), "name", client);
	json_put_text(json_result(), "settings_file",
	              dev_path(dev, NULL, path_format("certificates/%s.conf", name.text).text));
	enum err err = issue(dev, uri.text, name.text, complaint);
	return err == ERR_OK
	               ? write_client(dev, path_format("certificates/%s.conf", name.text).text,
	                              name.text, DEV_TLS, complaint)
	               : err;
}

enum err dev_write_clients(const struct dev *dev, struct complaint *complaint)
{
	enum err err = write_client(dev, "craton.conf", "client", dev->transport, complaint);
	return err == ERR_OK ? write_client(dev, "admin.conf", "admin", dev->transport, complaint)
	                     : err;
}

enum err dev_make_node(const struct dev *dev, const struct dev_node *node,
                       struct complaint *complaint)
{
	struct path uri = path_format("craton:node:%s", node->name);
	enum err err = make_folder(dev_path(dev, node, "state"), complaint);
	if (err == ERR_OK)
		err = issue_files(dev, uri.text, dev_path(dev, node, "certificate.pem"),
		                  dev_path(dev, node, "key.pem"), complaint);
	if (err == ERR_OK)
		err = write_node(dev, node, complaint);
	if (err != ERR_OK || node->is_witness)
		return err;
	err = dev_make_token_files(dev_path(dev, NULL, node->name), !dev_has_nss(node), complaint);
	if (err == ERR_OK && dev_has_second_token(dev, node))
		err = dev_resident_make_files(dev, node, complaint);
	return err == ERR_OK ? dev_make_token(dev, node, complaint) : err;
}

/* The authority, and the certificates of the application and the administrator. */
static enum err make_certificates(const struct dev *dev, struct complaint *complaint)
{
	struct authority authority;
	struct authority_files files = locate_authority(dev);
	enum err err = authority_create(&files, NULL, &authority, complaint);
	authority_close(&authority);
	if (err == ERR_OK)
		err = make_folder(dev_path(dev, NULL, "certificates"), complaint);
	if (err == ERR_OK)
		err = issue(dev, "craton:client:app", "client", complaint);
	return err == ERR_OK ? issue(dev, "craton:admin:dev", "admin", complaint) : err;
}

enum err dev_make_files(const struct dev *dev, const struct dev_programs *programs,
                        struct complaint *complaint)
{
	enum err err = make_certificates(dev, complaint);
	if (err == ERR_OK)
		err = make_pins(dev_path(dev, NULL, "slot"), complaint);
	if (err == ERR_OK)
		err = dev_write_clients(dev, complaint);
	if (err == ERR_OK)
		err = dev_write_environment(dev, programs, complaint);
	if (err == ERR_OK)
		err = write_p11_kit(dev, programs, complaint);
	/* One after the other: with a module whose tokens share a place, two could choose the same
	 * slot. */
	for (size_t i = 0; err == ERR_OK && i < dev->node_count; i++)
		err = dev_make_node(dev, &dev->nodes[i], complaint);
	return err == ERR_OK ? make_cluster_secret(dev, complaint) : err;
}
