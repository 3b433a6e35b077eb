/* Checks that the ports and addresses in the settings fit together, without using the network. */
#include "common/base/state/state_folder.h"
#include "node/config/config_private.h"
#include "common/wire/transport/socket.h"
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* The host part of an address: a name, which may resolve to anything, a wildcard, or a numeric
 * address. */
enum address_scope { REACH_NAMED, REACH_ANY, REACH_NUMBER };

static enum address_scope reach_of(const struct address *address)
{
	struct resolved where;
	if (socket_resolve_number(address, &where) != ERR_OK)
		return REACH_NAMED;
	return address_is_wildcard(address) ? REACH_ANY : REACH_NUMBER;
}

static bool is_same_host(const struct address *a, const struct address *b)
{
	struct resolved at_a, at_b;
	/* a copy of `b` with the port of `a`, so that only the hosts differ */
	struct address same = *b;
	same.port = a->port;

	if (socket_resolve_number(a, &at_a) != ERR_OK ||
	    socket_resolve_number(&same, &at_b) != ERR_OK)
		return strcasecmp(a->host, b->host) == 0;
	return at_a.places[0].size == at_b.places[0].size &&
	       memcmp(&at_a.places[0].name, &at_b.places[0].name, at_a.places[0].size) == 0;
}

static enum err no_port(const struct node_config *config, const char *setting, const char *text,
                        struct complaint *complaint)
{
	return complain(complaint, ERR_CONFIG,
	                "%s: \"%s\" has port 0, which picks a random port at each start; write one "
	                "from 1 to 65535",
	                node_config_locate(config, "%s", setting).text, text);
}

static bool is_same_socket(const struct address *a, const struct address *b)
{
	return a->port && a->port == b->port &&
	       (is_same_host(a, b) || reach_of(a) == REACH_ANY || reach_of(b) == REACH_ANY);
}

enum err config_try_addresses(const struct node_config *config, struct complaint *complaint)
{
	const struct address *raft = &config->raft_listen, *tls = &config->tls_listen,
			     *http = &config->http_listen;
	if (config->http_listen_text && (is_same_socket(http, raft) || is_same_socket(http, tls)))
		return complain(complaint, ERR_CONFIG,
		                "%s: \"%s\" is taken by %s; give HTTP a port of its own",
		                node_config_locate(config, "[http] listen").text,
		                config->http_listen_text,
		                is_same_socket(http, raft) ? "[raft] listen" : "[listen] tls");

	if (!config->listens_tls || !is_same_socket(tls, raft))
		return ERR_OK;
	return complain(
		complaint, ERR_CONFIG,
		"%s: \"%s\" is taken by [raft] listen; give applications a port of their own",
		node_config_locate(config, "[listen] tls").text, config->tls_listen_text);
}

static enum err wrong_address(const struct node_config *config, const struct node_founder *founder,
                              struct complaint *complaint, const char *why)
{
	return complain(complaint, ERR_CONFIG, "%s: \"%s\" %s",
	                node_config_locate(config, "[founder %s] address", founder->name).text,
	                founder->address_text, why);
}

/* Returns true unless the settings show that a connection to `address` cannot arrive at [raft]
 * listen. */
static bool may_listen_at(const struct node_config *config, const struct address *address)
{
	const struct address *listen = &config->raft_listen;
	enum address_scope here = reach_of(listen);
	bool is_comparable = here == REACH_NUMBER && reach_of(address) != REACH_NAMED;
	return here == REACH_ANY ||
	       (listen->port == address->port && (!is_comparable || is_same_host(listen, address)));
}

/* Returns true if all founders are on this host. A wildcard address counts as local, because a
 * connection to it goes to the own host. */
static bool are_founders_local(const struct node_config *config)
{
	bool are = true;
	for (size_t i = 0; i < config->founder_count; i++) {
		const struct address *address = &config->founders[i].address;
		are = are &&
		      (reach_of(address) == REACH_ANY || strncmp(address->host, "127.", 4) == 0 ||
		       strcmp(address->host, "::1") == 0 ||
		       strcmp(address->host, "localhost") == 0);
	}
	return are;
}

static enum err review_founder(const struct node_config *config, size_t i,
                               struct complaint *complaint)
{
	const struct node_founder *founder = &config->founders[i];
	if (!founder->address.port)
		return wrong_address(config, founder, complaint,
		                     "has port 0; write the port of that node's [raft] listen");

	for (size_t j = 0; j < i; j++) {
		const struct node_founder *other = &config->founders[j];
		if (other->address.port == founder->address.port &&
		    is_same_host(&other->address, &founder->address))
			return wrong_address(
				config, founder, complaint,
				"is another founder's address, too; give each node its own");
	}

	if (reach_of(&founder->address) == REACH_ANY) {
		/* Only the text is needed. */
		(void)wrong_address(
			config, founder, complaint,
			"is a wildcard address, which other hosts can't connect to; write "
			"its host's address");
		return are_founders_local(config) ? config_warn(complaint) : ERR_CONFIG;
	}

	if (strcmp(founder->name, config->name) != 0 || may_listen_at(config, &founder->address))
		return ERR_OK;
	/* Only the text is needed. */
	(void)wrong_address(
		config, founder, complaint,
		"is not where this node listens; unless that address is forwarded to [raft] "
		"listen, make both say the same");
	return config_warn(complaint);
}

static const struct address *find_founder_address(const struct node_config *config)
{
	for (size_t i = 0; i < config->founder_count; i++) {
		const struct node_founder *founder = &config->founders[i];
		if (strcmp(founder->name, config->name) == 0 && founder->address.port &&
		    reach_of(&founder->address) != REACH_ANY &&
		    may_listen_at(config, &founder->address))
			return &founder->address;
	}
	return NULL;
}

enum err config_find_address(const struct node_config *config, const char *wish,
                             char text[ADDRESS_TEXT_SIZE], struct complaint *complaint)
{
	const struct address *found = wish ? NULL : find_founder_address(config);
	struct address own = config->raft_listen;
	enum err err = wish ? address_parse_given(&own, wish, config->raft_listen.port, complaint)
	                    : ERR_OK;
	if (err != ERR_OK)
		return err;

	if (found)
		own = *found;
	else if (!wish && reach_of(&own) == REACH_ANY && config->advertise_text &&
	         address_parse(&own, config->client_address, NULL) == ERR_OK)
		own.port = config->raft_listen.port;
	address_text(&own, text);

	if (!own.is_unix && own.port && reach_of(&own) != REACH_ANY)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "%s%s does not say where other nodes will reach this one: add --address "
	                "HOST:PORT, with its host's name or address",
	                wish ? "--address " : "[raft] listen = ", text);
}

/* Checks that clients and other nodes could reach the addresses in the settings. A wrong Raft
 * address is only a warning in two cases. One is a node that founds the cluster alone, because no
 * other node connects to it yet. The other is a [founder] address on a node that has run before,
 * because these addresses are used only at the first start. */
enum err config_review_addresses(const struct node_config *config, struct complaint *complaint)
{
	bool is_alone = config->founder_count == 1 && !config->has_joined;
	if (config->listens_tls && !config->tls_listen.port)
		return no_port(config, "[listen] tls", config->tls_listen_text, complaint);
	if (!config->raft_listen.port) {
		/* Only the text is needed. */
		(void)no_port(config, "[raft] listen", config->raft_listen_text, complaint);
		return is_alone ? config_warn(complaint) : ERR_CONFIG;
	}

	for (size_t i = 0; !config->has_joined && i < config->founder_count; i++) {
		if (review_founder(config, i, complaint) == ERR_OK)
			continue;
		if (!is_alone && !state_folder_is_claimed(config->state_folder))
			return ERR_CONFIG;
		(void)config_warn(complaint); /* it returns ERR_OK */
	}
	return ERR_OK;
}
