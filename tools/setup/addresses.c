/* Where the node listens, and where other hosts reach it. */
#include "common/base/terminal/prompt.h"
#include "tools/setup/setup_private.h"
#include "common/wire/transport/channel.h"
#include "common/wire/transport/socket.h"
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* 127.0.1.1: a host's own name in its /etc/hosts, which other hosts resolve differently */
#define DEBIAN_OWN_NAME 0x7f000101
#define HOST_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:%"

/* Without a port, out->port is 0. `text` NULL: the option was not given. */
static enum err read_host(struct setup *setup, const char *option, const char *text,
                          struct address *out)
{
	struct complaint why = { "" };
	if (text && address_parse_given(out, text, 0, &why) != ERR_OK)
		return complain(&setup->complaint, ERR_CONFIG, "%s %s", option, why.text);
	if (text && (out->is_unix || out->host[strspn(out->host, HOST_CHARACTERS)] ||
	             (!out->port && address_parse(&(struct address){ 0 }, text, NULL) == ERR_OK)))
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s \"%.100s\": not a host with a port from 1 to 65535; write "
		                "host, host:port or [::1]:port",
		                option, text);
	return ERR_OK;
}

static enum err read_port(struct setup *setup, const char *option, const char *text,
                          uint16_t preset, uint16_t *out)
{
	*out = preset;
	if (!text || (address_parse_port(text, out) && *out))
		return ERR_OK;
	return complain(&setup->complaint, ERR_CONFIG,
	                "%s %.40s: not a port; write a number from 1 to 65535", option, text);
}

/* Changes the parts of `addresses` that the options name. */
static enum err apply_options(struct setup *setup, const char *address,
                              struct setup_addresses *addresses)
{
	const struct setup_options *options = setup->options;
	const struct setup_addresses old = *addresses;
	struct address given = { .port = 0 }, listen = { .port = 0 };
	if (read_host(setup, "--address", address, &given) != ERR_OK ||
	    read_host(setup, "--listen", options->listen, &listen) != ERR_OK)
		return ERR_CONFIG;
	if (address)
		addresses->peer = given;
	if (options->listen)
		addresses->raft_listen = addresses->tls_listen = listen;
	uint16_t port = listen.port                                 ? listen.port
	                : given.port && given.port != old.peer.port ? given.port
	                                                            : old.raft_listen.port;
	enum err err = read_port(setup, "--port", options->port, port,
	                         &addresses->raft_listen.port);
	if (!given.port)
		addresses->peer.port = options->port || listen.port ? addresses->raft_listen.port
		                                                    : old.peer.port;
	return err == ERR_OK ? read_port(setup, "--client-port", options->client_port,
	                                 old.tls_listen.port, &addresses->tls_listen.port)
	                     : err;
}

static bool is_loopback(const struct place *place)
{
	const struct in6_addr *six = &((const struct sockaddr_in6 *)&place->name)->sin6_addr;
	return place->name.ss_family == AF_INET6
	               ? IN6_IS_ADDR_LOOPBACK(six)
	               : ntohl(((const struct sockaddr_in *)&place->name)->sin_addr.s_addr) >> 24 ==
	                         IN_LOOPBACKNET;
}

static bool is_local(struct address address)
{
	int fd = -1;
	address.port = 0;
	return address_bind(&address, 0, &fd, &(struct complaint){ "" }) == ERR_OK &&
	       close(fd) == 0;
}

static bool listens_at(const struct address *listen, const struct place *own,
                       const struct resolved *where)
{
	for (const struct place *place = where->places; place < where->places + where->count;
	     place++)
		if (address_is_wildcard(listen)
		            ? own->name.ss_family == AF_INET6 || place->name.ss_family == AF_INET
		            : memcmp(&own->name, &place->name, own->size) == 0)
			return true;
	return false;
}

/* Why other hosts may not reach the node at its address, or NULL. */
static const char *find_doubt(const struct setup_addresses *addresses, const struct resolved *where)
{
	const struct sockaddr_in *first = (const struct sockaddr_in *)&where->places[0].name;
	bool is_own_name = first->sin_family == AF_INET &&
	                   ntohl(first->sin_addr.s_addr) == DEBIAN_OWN_NAME;
	struct resolved own;
	struct address listen = addresses->raft_listen;
	listen.port = addresses->peer.port;
	if (!is_local(addresses->peer))
		return "it is not an address of this host";
	if (addresses->peer.port != addresses->raft_listen.port)
		return addresses->peer.port == addresses->tls_listen.port
		               ? "that is the port for applications"
		               : "the node listens on another port (--port)";
	if (socket_resolve(&listen, &own) != ERR_OK ||
	    (!is_own_name && !listens_at(&listen, &own.places[0], where)))
		return "the node listens on another address (--listen)";
	return !is_own_name && is_loopback(&where->places[0]) && !is_loopback(&own.places[0])
	               ? "it is a loopback address, which only this host reaches"
	               : NULL;
}

/* NAT may forward an address that is not this host's, so a script gets only a warning. */
static enum err check_address(struct setup *setup)
{
	const struct address *address = &setup->addresses.peer;
	char text[ADDRESS_TEXT_SIZE];
	struct resolved where;
	address_text(address, text);
	if (address_is_wildcard(address))
		return complain(&setup->complaint, ERR_CONFIG,
		                "\"%s\" is not an address at which other hosts can reach this one; "
		                "give --address HOST[:PORT]",
		                text);
	bool is_known = socket_resolve(address, &where) == ERR_OK,
	     asks = isatty(STDIN_FILENO) && setup_has_terminal();
	if (!is_known && !asks)
		return complain(&setup->complaint, ERR_CONFIG,
		                "the host name %s is not known on this host; correct --address, or "
		                "add the name to DNS or /etc/hosts",
		                address->host);
	const char *doubt = is_known ? find_doubt(&setup->addresses, &where)
	                             : "this host does not know that name";
	if (!doubt)
		return ERR_OK;
	fprintf(stderr,
	        "cratond: warning: other hosts may not reach %s at %s: %s. Unless NAT or their DNS "
	        "leads it here, repeat `cratond %s` with the right "
	        "--address.\n",
	        setup->name, text, doubt, setup->command);
	return asks ? prompt_yes("Use this address? (yes/no)", &setup->complaint) : ERR_OK;
}

/* Whether a socket on :: also accepts IPv4. */
static bool has_dual_stack(void)
{
	int is_only = 1, fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return false;
	getsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &is_only, &(socklen_t){ sizeof is_only });
	close(fd);
	return !is_only;
}

uint16_t setup_find_port(struct setup *setup)
{
	struct setup_addresses addresses = { .peer.port = RAFT_PORT,
		                             .raft_listen.port = RAFT_PORT,
		                             .tls_listen.port = CLIENT_PORT };
	return apply_options(setup, setup->options->address, &addresses) == ERR_OK
	               ? addresses.raft_listen.port
	               : 0;
}

static enum err try_port(struct setup *setup, const struct address *address, const char *option)
{
	bool is_own = setup->is_moving && (address->port == setup->config.raft_listen.port ||
	                                   address->port == setup->config.tls_listen.port);
	struct complaint why = { "" };
	int fd = -1;
	if (!is_local(*address))
		return complain(&setup->complaint, ERR_CONFIG,
		                "the node cannot listen on %s; give --listen with one of this "
		                "host's addresses",
		                address->host);
	if (!is_own && (address_bind(address, 0, &fd, &why) != ERR_OK || close(fd) != 0))
		return complain(&setup->complaint, ERR_CONFIG, "%s. %s chooses another port",
		                why.text, option);
	return ERR_OK;
}

enum err setup_check_addresses(struct setup *setup)
{
	const struct setup_addresses *addresses = &setup->addresses;
	const char *http = setup->options->http_port;
	uint16_t raft = addresses->raft_listen.port, client = addresses->tls_listen.port, page = 0;
	enum err err = http && strcmp(http, "off") != 0
	                       ? read_port(setup, "--http-port", http, 0, &page)
	                       : ERR_OK;
	if (err == ERR_OK && (raft == client || page == raft || page == client))
		return complain(&setup->complaint, ERR_CONFIG,
		                "nodes (--port, or that of --address; usually %d), applications "
		                "(--client-port; here %u) and "
		                "--http-port need different ports",
		                RAFT_PORT, (unsigned)client);
	if (err == ERR_OK)
		err = try_port(setup, &addresses->raft_listen, "--port");
	if (err == ERR_OK)
		err = try_port(setup, &addresses->tls_listen, "--client-port");
	return err == ERR_OK && *addresses->peer.host ? check_address(setup) : err;
}

enum err setup_choose_addresses(struct setup *setup)
{
	char host[HOST_NAME_MAX + 1] = "", text[ADDRESS_TEXT_SIZE];
	const char *given = setup->options->address;
	gethostname(host, sizeof host - 1);
	if (!given && setup->is_init) {
		setup_ask("Name or address at which other hosts reach this one", host, text,
		          sizeof text);
		given = text;
	}
	bool is_ipv6 = has_dual_stack() || (given && strchr(given, ':') != strrchr(given, ':'));
	setup->addresses = (struct setup_addresses){ .peer.port = RAFT_PORT };
	/* These constants are valid. */
	(void)address_parse_given(&setup->addresses.raft_listen, is_ipv6 ? "::" : "0.0.0.0",
	                          RAFT_PORT, NULL);
	(void)address_parse_given(&setup->addresses.tls_listen, is_ipv6 ? "::" : "0.0.0.0",
	                          CLIENT_PORT, NULL);
	enum err err = apply_options(setup, given, &setup->addresses);
	return err == ERR_OK ? setup_check_addresses(setup) : err;
}

/* The settings of a node that has joined lack the port that NAT forwards to it, so there only the
 * listening port counts. */
enum err setup_compare_addresses(struct setup *setup)
{
	const struct node_config *config = &setup->config;
	struct setup_addresses old = { .raft_listen = config->raft_listen,
		                       .tls_listen = config->tls_listen },
			       *now = &setup->addresses;
	/* Loading the settings has checked it. */
	(void)address_parse(&old.peer, config->client_address, NULL);
	old.peer.port = config->founder_count ? config->founders[0].address.port
	                                      : config->raft_listen.port;
	*now = old;
	enum err err = apply_options(setup, setup->options->address, now);
	bool has_other_port = now->raft_listen.port != old.raft_listen.port;
	setup->has_moved = strcasecmp(now->peer.host, old.peer.host) != 0 ||
	                   (config->founder_count ? now->peer.port != old.peer.port
	                                          : has_other_port);
	setup->has_other_addresses = setup->has_moved || has_other_port ||
	                             now->tls_listen.port != old.tls_listen.port ||
	                             strcasecmp(now->raft_listen.host, old.raft_listen.host) != 0;
	return err;
}
