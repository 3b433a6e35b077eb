/* Checks the rules that involve several settings, or that the table of keys cannot express. Also
 * parses the values that are written as text, such as addresses. */
#include "node/config/config.h"
#include "backend/key/held.h"
#include "common/wire/transport/socket.h"
#include "node/config/offer_uri.h"
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The number of hex digits in the serial of a slot. */
#define SERIAL_DIGITS 16

#define WRONG(complaint, ...) complain(complaint, ERR_CONFIG, __VA_ARGS__)

bool node_config_is_name(const char *name)
{
	char text[IDENTITY_TEXT_SIZE];
	struct identity identity;
	int size = snprintf(text, sizeof text, "craton:node:%s", name);
	return size > 0 && (size_t)size < sizeof text &&
	       identity_parse(&identity, text, (size_t)size);
}

static enum err check_name(const struct node_config *config, const char *what, const char *name,
                           struct complaint *complaint)
{
	if (node_config_is_name(name))
		return ERR_OK;
	return WRONG(complaint,
	             "%s: \"%s\" is not a valid name; use 1 to %d letters, digits, '-', '_' or '.'",
	             node_config_locate(config, "%s", what).text, name, IDENTITY_NAME_MAX);
}

static enum err parse_host_port(const struct node_config *config, const char *what,
                                const char *text, uint16_t port, struct address *out,
                                struct complaint *complaint)
{
	struct complaint why = { "" };
	if (address_parse_given(out, text, port, &why) != ERR_OK)
		return WRONG(complaint, "%s: %s", node_config_locate(config, "%s", what).text,
		             why.text);
	if (out->is_unix)
		return WRONG(complaint, "%s: \"%s\" is a Unix socket; write host:port",
		             node_config_locate(config, "%s", what).text, text);
	return ERR_OK;
}

static enum err check_founder(struct node_config *config, size_t i, struct complaint *complaint)
{
	struct node_founder *founder = &config->founders[i];
	char what[IDENTITY_NAME_MAX + 32];
	enum err err = check_name(config, "[founder]", founder->name, complaint);
	if (err != ERR_OK)
		return err;

	snprintf(what, sizeof what, "[founder %s] address", founder->name);
	if ((err = parse_host_port(config, what, founder->address_text, RAFT_PORT,
	                           &founder->address, complaint)) != ERR_OK)
		return err;

	for (size_t j = 0; j < i; j++)
		if (config->founders[j].id == founder->id)
			return WRONG(complaint,
			             "%s: [founder %s] and [founder %s] have the same id; give "
			             "each node its own",
			             config->file, config->founders[j].name, founder->name);

	if (config->id && (founder->id == config->id) != (strcmp(founder->name, config->name) == 0))
		return WRONG(complaint,
		             "%s=%lld does not agree with [node] id=%lld name=%s; make both say "
		             "the same",
		             node_config_locate(config, "[founder %s] id", founder->name).text,
		             (long long)founder->id, (long long)config->id, config->name);
	return ERR_OK;
}

/* Checks each [founder] section. If there are any, one of them must name this node, because only a
 * founder may start the cluster. */
static enum err check_founders(struct node_config *config, struct complaint *complaint)
{
	bool found = config->founder_count == 0;
	for (size_t i = 0; i < config->founder_count; i++) {
		enum err err = check_founder(config, i, complaint);
		if (err != ERR_OK)
			return err;
		found = found || strcmp(config->founders[i].name, config->name) == 0;
	}

	if (!found)
		return WRONG(complaint,
		             "%s: no [founder %s] section; add it, or remove all founders on a "
		             "node that joins later",
		             config->file, config->name);
	return ERR_OK;
}

static enum err check_raft(struct node_config *config, struct complaint *complaint)
{
	enum err err = parse_host_port(config, "[raft] listen", config->raft_listen_text, RAFT_PORT,
	                               &config->raft_listen, complaint);
	if (err != ERR_OK)
		return err;

	if (config->heartbeat_ms * 2 > config->election_ms)
		return WRONG(complaint,
		             "%s=%lldms is too long for election=%lldms; make it half or less",
		             node_config_locate(config, "[raft] heartbeat").text,
		             (long long)config->heartbeat_ms, (long long)config->election_ms);

	if (!config->contact_ms)
		config->contact_ms = config->election_ms;
	if (config->contact_ms < config->heartbeat_ms * 2 ||
	    config->contact_ms > config->election_ms)
		return WRONG(complaint,
		             "%s=%lldms is not between twice the heartbeat and election=%lldms; "
		             "leave it out, or choose one that is",
		             node_config_locate(config, "[raft] contact").text,
		             (long long)config->contact_ms, (long long)config->election_ms);

	return check_founders(config, complaint);
}

static enum err check_mode(struct node_config *config, struct complaint *complaint)
{
	char *end;
	unsigned long mode = strtoul(config->unix_mode_text, &end, 8);
	if (*end || end == config->unix_mode_text || mode > 0777)
		return WRONG(complaint,
		             "%s: \"%s\" is not a file mode; write it in octal, for example 0660",
		             node_config_locate(config, "[listen] unix_mode").text,
		             config->unix_mode_text);

	config->unix_mode = (unsigned)mode;
	return ERR_OK;
}

static enum err check_users(struct node_config *config, struct complaint *complaint)
{
	if (!config->users_text)
		return ERR_OK;

	char *rest = config->visitor_names = strdup(config->users_text);
	config->visitors = calloc(LISTEN_USERS_MAX, sizeof *config->visitors);
	if (!rest || !config->visitors)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	for (char *word; (word = strsep(&rest, ", \t"));) {
		if (!*word)
			continue;
		if (strcmp(word, "*") == 0) {
			config->admits_all_users = true;
			continue;
		}
		if (config->visitor_count == LISTEN_USERS_MAX)
			return WRONG(
				complaint,
				"%s: more than %d names; make a group of them and write @GROUP",
				node_config_locate(config, "[listen] users").text,
				LISTEN_USERS_MAX);

		struct node_visitor *visitor = &config->visitors[config->visitor_count++];
		visitor->is_group = *word == '@';
		visitor->name = word + visitor->is_group;
		visitor->id = -1;
	}
	return ERR_OK;
}

static enum err check_unix(struct node_config *config, struct complaint *complaint)
{
	size_t size = strlen(config->unix_path);
	if (size > 107) /* the size of sun_path, without its final NUL */
		return WRONG(complaint,
		             "%s: the path is longer than 107 bytes; choose a shorter one",
		             node_config_locate(config, "[listen] unix").text);

	config->listens_unix = true;
	config->unix_listen.is_unix = true;
	memcpy(config->unix_listen.host, config->unix_path, size + 1);
	enum err err = check_mode(config, complaint);
	return err == ERR_OK ? check_users(config, complaint) : err;
}

static enum err check_advertised(struct node_config *config, struct complaint *complaint)
{
	struct address advertised = config->tls_listen;
	enum err err = ERR_OK;
	if (config->advertise_text && !config->listens_tls)
		return WRONG(
			complaint,
			"%s: has no effect without [listen] tls; set that too, or remove this line",
			node_config_locate(config, "[listen] advertise").text);

	if (config->advertise_text)
		err = parse_host_port(config, "[listen] advertise", config->advertise_text,
		                      config->tls_listen.port, &advertised, complaint);
	if (err != ERR_OK)
		return err;

	bool is_reachable = advertised.port && !address_is_wildcard(&advertised);
	if (config->advertise_text && !is_reachable)
		return WRONG(complaint,
		             "%s: \"%s\" is not an address that applications can connect to; write "
		             "the host's name or address, and a port",
		             node_config_locate(config, "[listen] advertise").text,
		             config->advertise_text);

	if (config->listens_tls && is_reachable)
		address_text(&advertised, config->client_address);
	return ERR_OK;
}

static enum err check_listen(struct node_config *config, struct complaint *complaint)
{
	enum err err = ERR_OK;
	if (!config->unix_path && !config->tls_listen_text)
		return WRONG(complaint,
		             "%s: [listen] has neither unix nor tls, so no application could "
		             "connect; set one of them",
		             config->file);

	if (config->unix_path)
		err = check_unix(config, complaint);
	if (err == ERR_OK && config->tls_listen_text) {
		config->listens_tls = true;
		err = parse_host_port(config, "[listen] tls", config->tls_listen_text, CLIENT_PORT,
		                      &config->tls_listen, complaint);
	}
	return err == ERR_OK ? check_advertised(config, complaint) : err;
}

/* Parses [http] listen. A port without a host means that port on the loopback address. */
static enum err check_http(struct node_config *config, struct complaint *complaint)
{
	const char *text = config->http_listen_text ? config->http_listen_text : HTTP_LISTEN_PRESET,
		   *port = text + (*text == ':');
	char on_loopback[32];

	config->listens_http = strcasecmp(text, "off") != 0 && strcasecmp(text, "no") != 0;
	if (!config->listens_http)
		return ERR_OK;

	snprintf(on_loopback, sizeof on_loopback, "127.0.0.1:%.16s", port);
	if (address_parse_given(&config->http_listen,
	                        port[strspn(port, "0123456789")] ? text : on_loopback, HTTP_PORT,
	                        NULL) == ERR_OK &&
	    !config->http_listen.is_unix)
		return ERR_OK;

	return WRONG(complaint,
	             "%s: \"%.100s\" is not an address; write host:port like " HTTP_LISTEN_PRESET
	             ", a port alone, or off",
	             node_config_locate(config, "[http] listen").text, text);
}

/* Parses a mechanism's number. Returns 0 if `text` is no such number. */
static CK_MECHANISM_TYPE parse_mechanism(const char *text)
{
	char *end;
	errno = 0;
	unsigned long type = strtoul(text, &end, 0);
	return !isdigit((unsigned char)*text) || *end || errno || type > UINT32_MAX ? 0 : type;
}

/* Checks a section [mechanism NAME], which declares that a mechanism's parameter is plain bytes,
 * and records the mechanism. Only a vendor's mechanism may be declared, because PKCS#11 already
 * defines the parameters of the standard ones. */
static enum err check_mechanism(struct node_config *config, const char *name,
                                struct complaint *complaint)
{
	struct survey_settings *wishes = &config->wishes;
	CK_MECHANISM_TYPE type = parse_mechanism(name);
	if (type < CKM_VENDOR_DEFINED)
		return WRONG(complaint,
		             "%s: [mechanism %s]: is not a vendor-defined mechanism; write its "
		             "number, from 0x80000000, for example 0x80000001",
		             config->file, name);

	wishes->bytes[wishes->bytes_count++] = type;
	return ERR_OK;
}

static enum err check_wrap_mechanism(struct node_config *config, struct complaint *complaint)
{
	config->wrap_mechanism = parse_mechanism(config->wrap_mechanism_text);
	if (config->wrap_mechanism)
		return ERR_OK;
	return WRONG(complaint,
	             "%s: \"%s\" is not a mechanism number; write for example 0x80000001",
	             node_config_locate(config, "[token] wrap_mechanism").text,
	             config->wrap_mechanism_text);
}

static enum err check_node_generated(struct node_config *config, struct complaint *complaint)
{
	char *copy = strdup(config->node_generated_text), *rest = copy;
	enum err err = copy ? ERR_OK : ERR_NO_MEMORY;
	for (char *word; err == ERR_OK && (word = strsep(&rest, ", \t"));) {
		unsigned kind = held_named(word);
		if (*word && (!kind || strcasecmp(word, held_name(kind)) != 0))
			err = WRONG(complaint,
			            "%s: \"%s\" is not a supported key type; write some of "
			            "ed25519, ed448, x25519, x448, ml-dsa, ml-kem, slh-dsa",
			            node_config_locate(config, "[token] node_generated").text,
			            word);
		config->wishes.node_generated |= kind;
	}

	free(copy);
	return err;
}

static enum err check_token(struct node_config *config, struct complaint *complaint)
{
	enum err err = config->node_generated_text ? check_node_generated(config, complaint)
	                                           : ERR_OK;
	if (err == ERR_OK && config->wrap_mechanism_text)
		err = check_wrap_mechanism(config, complaint);
	for (size_t i = 0; err == ERR_OK && i < config->mechanism_count; i++)
		err = check_mechanism(config, config->mechanisms[i].name, complaint);
	return err;
}

static enum err check_second_token(const struct node_config *config, struct complaint *complaint)
{
	const struct node_second_token *token = &config->resident;
	bool is_named = token->module || token->uri || token->pin_file || token->entry_point ||
	                token->init_arguments || token->variable_count;
	const char *missing = NULL;

	if (!token->module)
		missing = "module";
	else if (!token->uri)
		missing = "uri";

	if (!is_named || !missing)
		return ERR_OK;
	return WRONG(complaint, "%s: [resident] %s: missing; a second token needs module and uri",
	             config->file, missing);
}

static enum err check_offer(const struct node_config *config, const struct node_offer *offer,
                            struct complaint *complaint)
{
	struct complaint why = { "" };
	enum err err = offer_uri_check(offer->uri, &why);
	if (err != ERR_OK)
		return complain(complaint, err, "%s: %s",
		                node_config_locate(config, "[offer %s] uri", offer->name).text,
		                why.text);

	if (strspn(offer->slot, "0123456789abcdef") == SERIAL_DIGITS && !offer->slot[SERIAL_DIGITS])
		return ERR_OK;
	return WRONG(
		complaint,
		"%s: \"%.100s\" is not the serial of a slot; write its %d digits as `craton slot "
		"list` shows them",
		node_config_locate(config, "[offer %s] slot", offer->name).text, offer->slot,
		SERIAL_DIGITS);
}

static enum err check_resident(const struct node_config *config, struct complaint *complaint)
{
	enum err err = check_second_token(config, complaint);
	for (size_t i = 0; err == ERR_OK && i < config->offer_count; i++)
		err = check_offer(config, &config->offers[i], complaint);
	return err;
}

static enum err check_witness(const struct node_config *config, struct complaint *complaint)
{
	if (config->module || config->uri || config->pin_file)
		return WRONG(complaint,
		             "%s: a witness has no token; remove this line or the section [token]",
		             node_config_locate(config, "[node] witness").text);
	if (config->resident.module || config->offer_count)
		return WRONG(complaint,
		             "%s: a witness serves no keys; remove [resident] and each [offer]",
		             node_config_locate(config, "[node] witness").text);
	if (config->id || config->founder_count)
		return WRONG(complaint,
		             "%s: a witness cannot be a founder; remove [node] id and each "
		             "[founder], and run cratond join",
		             node_config_locate(config, "[node] witness").text);
	return ERR_OK;
}

static enum err check_spare(struct node_config *config, struct complaint *complaint)
{
	int files = (config->authority_file != NULL) + (config->certificate_file != NULL) +
	            (config->key_file != NULL);
	if (files % 3)
		return WRONG(complaint,
		             "%s: [tls] has only some of authority, certificate and key; write all "
		             "of them, or leave [tls] out",
		             config->file);
	return check_token(config, complaint);
}

enum err node_config_check(struct node_config *config, struct complaint *complaint)
{
	enum err err = check_name(config, "[node] name", config->name, complaint);
	if (err == ERR_OK && config->is_witness)
		err = check_witness(config, complaint);
	if (err == ERR_OK && config->is_spare)
		return check_spare(config, complaint);
	if (err == ERR_OK)
		err = check_raft(config, complaint);
	if (err == ERR_OK)
		err = check_token(config, complaint);
	if (err == ERR_OK)
		err = check_resident(config, complaint);
	if (err == ERR_OK)
		err = check_http(config, complaint);
	return err == ERR_OK ? check_listen(config, complaint) : err;
}
