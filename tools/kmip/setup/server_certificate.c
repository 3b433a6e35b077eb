/* The certificate that the server presents to its KMIP clients. */
#include "common/base/crypto/asn1_string.h"
#include "common/base/file.h"
#include "common/base/id.h"
#include "common/base/text/json_result.h"
#include "common/pki/host_name.h"
#include "tools/kmip/cipher_suites.h"
#include "tools/kmip/setup/advice.h"
#include "tools/kmip/setup/setup_private.h"
#include <arpa/inet.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#define LOOPBACK_NAMES "localhost 127.0.0.1 ::1"
#define NAMES_SIZE_MAX (1 << 16)

/* ---- names */

/* Returns the names of --name, then the listening address, and then NULL. */
static const char *get_needed_name(const struct kmip_setup *setup, size_t index)
{
	const struct option_list *given = &setup->options->names;
	const struct address *listen = &setup->settings->listen;
	if (index < given->count)
		return given->values[index];
	return index == given->count && !address_is_wildcard(listen) ? listen->host : NULL;
}

/* Returns NULL if the certificate is missing, or has no subjectAltName. */
static GENERAL_NAMES *read_present_names(const struct kmip_setup *setup)
{
	pki_certificates *chain = NULL;
	struct complaint ignored;
	GENERAL_NAMES *names = NULL;
	if (pki_certificates_read(setup->settings->certificate_file, &chain, &ignored) == ERR_OK)
		names = X509_get_ext_d2i(sk_X509_value(chain, 0), NID_subject_alt_name, NULL, NULL);
	pki_certificates_free(chain);
	return names;
}

/* Returns false unless `name` is a host name or an IP address. */
static bool decode_host(const GENERAL_NAME *name, struct address *out)
{
	int type = 0;
	const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &type);
	if (type != GEN_DNS && type != GEN_IPADD)
		return false;

	struct bytes contents = asn1_string_get_bytes(value);
	const char *data = contents.data;
	int size = (int)contents.size;
	if (type == GEN_IPADD)
		return (size == 4 || size == 16) &&
		       inet_ntop(size == 4 ? AF_INET : AF_INET6, data, out->host, sizeof out->host);

	snprintf(out->host, sizeof out->host, "%.*s", size, data);
	return size > 0 && strspn(out->host, NAME_LETTERS "*") == (size_t)size;
}

static void add_name(struct buf *list, const char *name)
{
	struct path item = path_format("%s:%s,", kmip_is_ip_address(name) ? "IP" : "DNS", name);
	if (!list->size || !memmem(list->data, list->size, item.text, strlen(item.text)))
		buf_add_format(list, "%s", item.text);
}

/* Writes the subjectAltName of a new certificate, which keeps the names of the present one. */
static enum err list_names(const struct kmip_setup *setup, struct buf *list)
{
	GENERAL_NAMES *present = read_present_names(setup);
	struct address address;
	buf_add_format(list, "DNS:localhost,IP:127.0.0.1,IP:::1,");
	for (int i = 0; i < sk_GENERAL_NAME_num(present); i++)
		if (decode_host(sk_GENERAL_NAME_value(present, i), &address))
			add_name(list, address.host);
	GENERAL_NAMES_free(present);

	for (size_t i = 0; get_needed_name(setup, i); i++)
		add_name(list, get_needed_name(setup, i));
	if (list->failed)
		return complain(setup->complaint, ERR_TOO_BIG, "%s: has too many names",
		                setup->settings->certificate_file);

	list->data[list->size - 1] = '\0';
	return ERR_OK;
}

struct address kmip_setup_find_address(const struct kmip_setup *setup)
{
	struct address address = setup->settings->listen;
	if (!address_is_wildcard(&address))
		return address;

	/* A generated key is for a database on this host, unless the command names the host. */
	const char *given = get_needed_name(setup, 0);
	GENERAL_NAMES *names = given || *setup->key.text ? NULL : read_present_names(setup);
	bool is_found = false;
	for (int i = 0; !is_found && i < sk_GENERAL_NAME_num(names); i++)
		is_found = decode_host(sk_GENERAL_NAME_value(names, i), &address) &&
		           !command_lists(LOOPBACK_NAMES, address.host) && *address.host != '*';
	GENERAL_NAMES_free(names);

	if (!is_found)
		snprintf(address.host, sizeof address.host, "%s", given ? given : "127.0.0.1");
	return address;
}

/* ---- the files */

typedef enum err pair_action(const struct kmip_setup *setup, struct kmip_tls_pair *pair);

/* The subject is unique, because a client with OpenSSL tries only one trusted certificate for each
 * subject. It must be able to trust two servers, or an old and a new certificate. */
static enum err act_on_pair(const struct kmip_setup *setup, pair_action *action)
{
	char subject[64];
	uint32_t suffix;
	random_bytes(&suffix, sizeof suffix);
	snprintf(subject, sizeof subject, "craton-kmip server %08x", suffix);

	struct buf names = { .size_max = NAMES_SIZE_MAX };
	enum err err = list_names(setup, &names);
	struct kmip_tls_pair pair = {
		.key_file = setup->settings->key_file,
		.certificate_file = setup->settings->certificate_file,
		.wanted = { subject, "serverAuth", (const char *)names.data },
		.access = setup->server_access,
		.renewal = kmip_advise_command(setup->file.text, "renew"),
	};
	if (err == ERR_OK)
		err = action(setup, &pair);
	if (err == ERR_OK && setup->settings->cipher_suites == KMIP_SUITES_LEGACY &&
	    !EVP_PKEY_is_a(pair.key, "RSA"))
		fprintf(stderr,
		        "craton-kmip: warning: the RSA cipher suites need an RSA certificate; "
		        "run `%s --key-type rsa`\n",
		        pair.renewal.text);

	kmip_tls_pair_finish(&pair);
	buf_finish(&names);
	return err;
}

static enum err complete_pair(const struct kmip_setup *setup, struct kmip_tls_pair *pair)
{
	enum err err = kmip_tls_pair_complete(setup, pair);
	for (size_t i = 0; err == ERR_OK && get_needed_name(setup, i); i++) {
		const char *name = get_needed_name(setup, i);
		if (!pki_certificate_has_host(sk_X509_value(pair->chain, 0), name))
			err = complain(setup->complaint, ERR_CONFIG,
			               "%s lacks the name %s; run `%s --name %s`, and give the "
			               "clients the new file",
			               pair->certificate_file, name, pair->renewal.text, name);
	}
	return err;
}

enum err kmip_setup_make_server_files(struct kmip_setup *setup)
{
	return act_on_pair(setup, complete_pair);
}

/* ---- craton-kmip renew */

/* Release 0.5.0 kept a linked file as a second link to the same target. */
static bool is_own_old_copy(const char *path)
{
	return file_is_same_place(path_format("%s.old", path).text, path);
}

static enum err replace_pair(const struct kmip_setup *setup, struct kmip_tls_pair *pair)
{
	if (strcmp(pair->key_file, pair->certificate_file) == 0)
		return complain(
			setup->complaint, ERR_CONFIG,
			"%s: [server] key and certificate are one file; name two files first",
			setup->file.text);

	/* After a killed run, the files do not match, and the copies of that run must stay. */
	bool keeps_old = kmip_tls_files_match(pair->key_file, pair->certificate_file);
	enum err err = kmip_tls_pair_prepare(setup, pair);
	if (err == ERR_OK && keeps_old)
		err = file_keep_old(pair->key_file, setup->complaint);
	if (err == ERR_OK && (keeps_old || is_own_old_copy(pair->certificate_file)))
		err = file_keep_old(pair->certificate_file, setup->complaint);
	if (err == ERR_OK)
		err = kmip_tls_pair_install(setup, pair, true);
	if (err != ERR_OK)
		return err;

	json_put_text(json_result(), "ca_file", pair->certificate_file);
	printf("The server has a new key and a new self-signed certificate: %s\n",
	       pair->certificate_file);
	if (keeps_old)
		printf("The former files are kept, with the ending .old.\n");
	printf("A client that reads this very file cannot connect until the server restarts.\n");
	printf("Have each other client trust the new certificate, and then restart the server%s\n",
	       setup->service_uid ? ": systemctl restart craton-kmip" : ".");
	return ERR_OK;
}

static enum err renew_server_files(struct kmip_setup *setup)
{
	return act_on_pair(setup, replace_pair);
}

enum err kmip_run_renew(const struct options *options, struct kmip_settings *settings,
                        struct complaint *complaint)
{
	static kmip_setup_step *const steps[] = { kmip_setup_load_settings, kmip_setup_lock_folder,
		                                  renew_server_files, NULL };
	struct kmip_setup setup = { options, settings, complaint, .name = NULL };
	return kmip_setup_run(&setup, steps);
}
