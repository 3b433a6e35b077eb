/* Prints the settings with which a database or an appliance connects to the server. */
#include "common/base/text/json_result.h"
#include "common/base/text/shell_word.h"
#include "tools/kmip/setup/advice.h"
#include "tools/kmip/setup/setup_private.h"
#include <string.h>
#include <unistd.h>

/* Puts `escape` before each of the `special` characters in `text`. */
static struct path escape_text(const char *text, const char *special, char escape)
{
	struct path out = { "" };
	for (size_t size = 0; *text && size + 2 < sizeof out.text; text++) {
		if (strchr(special, *text))
			out.text[size++] = escape;
		out.text[size++] = *text;
	}
	return out;
}

static struct path quote_sql(const char *text)
{
	return path_format("'%s'", escape_text(text, "'", '\'').text);
}

static struct path quote_json(const char *text)
{
	return path_format("\"%s\"", escape_text(text, "\"\\", '\\').text);
}

/* YAML and ceph.conf take a usual path without quotes. */
static struct path quote_unusual(const char *text)
{
	return text[strspn(text, NAME_LETTERS "/")] ? quote_json(text) : path_format("%s", text);
}

static void print_fetching_clients(const struct kmip_setup *setup, const struct address *address,
                                   const char *endpoint)
{
	const char *certificate = setup->certificate.text, *key = setup->key.text;
	const char *ca = setup->settings->certificate_file;
	printf("pg_tde:\n"
	       "  SELECT pg_tde_add_global_key_provider_kmip('craton', '%s', %d, "
	       "kmip_cert_path => %s,\n"
	       "    kmip_key_path => %s, kmip_ca_path => %s);\n",
	       address->host, address->port, quote_sql(certificate).text, quote_sql(key).text,
	       quote_sql(ca).text);

	printf("Percona MySQL, in component_keyring_kmip.cnf:\n"
	       "  { \"server_addr\": \"%s\", \"server_port\": \"%d\", \"client_ca\": %s,\n"
	       "    \"client_key\": %s, \"server_ca\": %s }\n",
	       address->host, address->port, quote_json(certificate).text, quote_json(key).text,
	       quote_json(ca).text);

	printf("MongoDB, in mongod.conf:\n"
	       "  security:\n"
	       "    enableEncryption: true\n"
	       "    kmip:\n"
	       "      serverName: \"%s\"\n"
	       "      port: %d\n"
	       "      clientCertificateFile: %s\n"
	       "      serverCAFile: %s\n",
	       address->host, address->port, quote_unusual(setup->combined.text).text,
	       quote_unusual(ca).text);

	printf("Ceph, in ceph.conf:\n"
	       "  rgw_crypt_s3_kms_backend = kmip\n"
	       "  rgw_crypt_kmip_addr = %s\n"
	       "  rgw_crypt_kmip_client_cert = %s\n"
	       "  rgw_crypt_kmip_client_key = %s\n"
	       "  rgw_crypt_kmip_ca_path = %s\n\n",
	       endpoint, quote_unusual(certificate).text, quote_unusual(key).text,
	       quote_unusual(ca).text);
}

static void print_delegating_clients(const struct kmip_setup *setup, const struct address *address,
                                     const char *endpoint)
{
	const char *certificate = setup->certificate.text, *key = setup->key.text;
	const char *ca = setup->settings->certificate_file;
	printf("EDB, with --variant=pykmip --key-uid=ID, in pykmip.conf:\n"
	       "  [client]\n"
	       "  host = %s\n"
	       "  port = %d\n"
	       "  certfile = %s\n"
	       "  keyfile = %s\n"
	       "  ca_certs = %s\n",
	       address->host, address->port, escape_text(certificate, "%", '%').text,
	       escape_text(key, "%", '%').text, escape_text(ca, "%", '%').text);

	printf("OpenBao:\n"
	       "  seal \"kmip\" {\n"
	       "    endpoint = \"%s\"\n"
	       "    client_cert = %s\n"
	       "    client_key = %s\n"
	       "    ca_cert = %s\n"
	       "    kms_key_id = \"ID\"\n"
	       "  }\n",
	       endpoint, quote_json(certificate).text, quote_json(key).text, quote_json(ca).text);

	printf("Field encryption with libmongocrypt 1.10 or later:\n"
	       "  KMS provider: { \"kmip\": { \"endpoint\": \"%s\" } }\n"
	       "  master key:   { \"delegated\": true }\n"
	       "  TLS options:  { \"tlsCertificateKeyFile\": %s, \"tlsCAFile\": %s }\n\n",
	       endpoint, quote_json(setup->combined.text).text, quote_json(ca).text);

	struct path words = path_format("create NAME");
	if (setup->settings->has_groups)
		words = path_format("create NAME --group %s",
		                    shell_word_quote(setup->entry->client.group).text);
	printf("ID is the output of: %s\n", kmip_advise_command(setup->file.text, words.text).text);
}

static void print_connection(const struct kmip_setup *setup, const struct address *address)
{
	char endpoint[ADDRESS_TEXT_SIZE];
	address_text(address, endpoint);
	if (!*setup->key.text) {
		printf("Have the client connect to %s, and trust %s\n", endpoint,
		       setup->settings->certificate_file);
		return;
	}

	json_put_text(json_result(), "certificate_file", setup->certificate.text);
	json_put_text(json_result(), "key_file", setup->key.text);
	json_put_text(json_result(), "combined_file", setup->combined.text);
	if (setup->settings->closes_keys)
		print_delegating_clients(setup, address, endpoint);
	else
		print_fetching_clients(setup, address, endpoint);

	if (!setup->options->user && !setup->options->renew && geteuid() == 0)
		printf("To give the client's key to the database, "
		       "repeat this command with --user USER.\n");
}

static void print_group(const struct kmip_setup *setup)
{
	const struct service_client *client = &setup->entry->client;
	bool shares_group = false;
	for (size_t i = 0; i < setup->clients.count; i++) {
		const struct client_entry *other = &setup->clients.entries[i];
		shares_group |= other->certificate &&
		                strcmp(other->client.name, client->name) != 0 &&
		                strcmp(other->client.group, client->group) == 0;
	}

	printf("The client \"%s\" is in the group \"%s\"%s.\n", client->name, client->group,
	       shares_group ? ", and shares its objects with the other members" : "");
	if (!setup->settings->has_groups)
		printf("[server] groups is off, so each client sees all objects.\n");
}

void kmip_setup_print_client(const struct kmip_setup *setup)
{
	struct address address = kmip_setup_find_address(setup);
	json_put_text(json_result(), "host", address.host);
	json_put_unsigned(json_result(), "port", address.port);
	json_put_text(json_result(), "ca_file", setup->settings->certificate_file);
	if (setup->entry) {
		json_put_text(json_result(), "name", setup->entry->client.name);
		json_put_text(json_result(), "group", setup->entry->client.group);
		json_put(json_result(), "fingerprint",
		         json_from_bytes(setup->entry->fingerprint, SHA256_SIZE));
		print_connection(setup, &address);
		print_group(setup);
	}

	if (setup->settings->closes_keys)
		printf("The keys are closed. Do not connect a client that fetches its key (Get),\n"
		       "as most databases and appliances do: "
		       "it could not open its data at its next start.\n");
}
