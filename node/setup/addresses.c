/* Where the node listens, and where other hosts reach it. */
#include "node/setup/setup_private.h"
#include "wire/transport/channel.h"
#include "wire/transport/socket.h"
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RAFT_PORT 7410
#define CLIENT_PORT 7400
#define HOST_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:%"

/* 0 if it is no port. */
static uint16_t parse_port(const char *text)
{
	size_t size = strspn(text, "0123456789");
	unsigned long port = size && size <= 5 && !text[size] ? strtoul(text, NULL, 10) : 0;
	return port <= UINT16_MAX ? (uint16_t)port : 0;
}

/* HOST, HOST:PORT, or an IPv6 address with or without brackets and port. Without a port, out->port is 0. */
static bool parse_host(const char *text, struct address *out)
{
	const char *colon = strrchr(text, ':');
	bool is_bare_ipv6 = *text != '[' && colon != strchr(text, ':');
	bool has_port = colon && !is_bare_ipv6 && !strchr(colon, ']');
	struct path whole = has_port ? path_format("%s", text) : is_bare_ipv6 ? path_format("[%s]:0", text) : path_format("%s:0", text);
	return address_parse(out, whole.text, NULL) == ERR_OK && !out->is_unix && !out->host[strspn(out->host, HOST_CHARACTERS)] &&
	       has_port == (out->port != 0);
}

static enum err read_port(struct setup *setup, const char *option, const char *text, uint16_t preset, uint16_t *out)
{
	*out = text ? parse_port(text) : preset;
	return *out ? ERR_OK : complain(&setup->complaint, ERR_CONFIG, "%s %.40s: not a port; write a number from 1 to 65535", option, text);
}

/* The cluster stores this address, so a typing error would be costly later. */
static enum err choose_address(struct setup *setup)
{
	char host[HOST_NAME_MAX + 1] = "", text[ADDRESS_TEXT_SIZE];
	struct resolved where;
	const char *given = setup->options->address;
	setup->address = (struct address){ .port = 0 };
	if (!given && !setup->is_init)
		return ERR_OK;
	gethostname(host, sizeof host - 1);
	if (!given)
		setup_ask("Name or address at which other hosts reach this one", host, text, sizeof text);
	given = given ? given : text;
	if (!parse_host(given, &setup->address) || address_is_wildcard(&setup->address))
		return complain(&setup->complaint, ERR_CONFIG, "\"%.100s\" is not an address at which other hosts can reach this one; give --address HOST, "
		                "HOST:PORT or [IPV6]:PORT", given);
	if (socket_resolve(&setup->address, &where) == ERR_OK)
		return ERR_OK;
	return complain(&setup->complaint, ERR_CONFIG, "the host name %s is not known on this host; correct --address, or add the name to DNS or /etc/hosts",
	                setup->address.host);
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

static enum err choose_listeners(struct setup *setup)
{
	const struct setup_options *options = setup->options;
	struct resolved where;
	bool is_ipv6 = has_dual_stack() || strchr(setup->address.host, ':');
	const char *host = options->listen ? options->listen : is_ipv6 ? "::" : "0.0.0.0";
	if (!parse_host(host, &setup->raft_listen) || setup->raft_listen.port || socket_resolve(&setup->raft_listen, &where) != ERR_OK)
		return complain(&setup->complaint, ERR_CONFIG, "--listen %.100s: write one of this host's addresses, without a port", host);
	setup->tls_listen = setup->raft_listen;
	enum err err = read_port(setup, "--port", options->port, setup->address.port ? setup->address.port : RAFT_PORT, &setup->raft_listen.port);
	if (!setup->address.port)
		setup->address.port = setup->raft_listen.port;
	return err == ERR_OK ? read_port(setup, "--client-port", options->client_port, CLIENT_PORT, &setup->tls_listen.port) : err;
}

uint16_t setup_find_port(const struct setup *setup)
{
	struct address given = { .port = 0 };
	if (setup->options->port)
		return parse_port(setup->options->port);
	return setup->options->address && parse_host(setup->options->address, &given) && given.port ? given.port : RAFT_PORT;
}

static enum err try_port(struct setup *setup, const struct address *address, const char *option)
{
	struct complaint why = { "" };
	int fd = -1;
	if (address_bind(address, 0, &fd, &why) != ERR_OK)
		return complain(&setup->complaint, ERR_CONFIG, "%s. %s chooses another port", why.text, option);
	close(fd);
	return ERR_OK;
}

static enum err check_ports(struct setup *setup)
{
	const char *http = setup->options->http_port;
	uint16_t raft = setup->raft_listen.port, client = setup->tls_listen.port, page = 0;
	enum err err = http && strcmp(http, "off") != 0 ? read_port(setup, "--http-port", http, 0, &page) : ERR_OK;
	if (err == ERR_OK && (raft == client || page == raft || page == client))
		return complain(&setup->complaint, ERR_CONFIG, "--port, --client-port and --http-port need different ports");
	if (err == ERR_OK)
		err = try_port(setup, &setup->raft_listen, "--port");
	return err == ERR_OK ? try_port(setup, &setup->tls_listen, "--client-port") : err;
}

enum err setup_choose_addresses(struct setup *setup)
{
	enum err err = choose_address(setup);
	if (err == ERR_OK)
		err = choose_listeners(setup);
	return err == ERR_OK ? check_ports(setup) : err;
}

static bool is_configured_address(const struct node_config *config, const char *text)
{
	struct address given, advertised;
	if (!parse_host(text, &given))
		return false;
	uint16_t port = config->founder_count ? config->founders[0].address.port : config->raft_listen.port;
	return (!given.port || given.port == port || given.port == config->raft_listen.port) &&
	       address_parse(&advertised, config->client_address, NULL) == ERR_OK && strcasecmp(given.host, advertised.host) == 0;
}

const char *setup_compare_addresses(const struct setup *setup)
{
	const struct setup_options *options = setup->options;
	const struct node_config *config = &setup->config;
	struct address listen;
	if (options->address && !is_configured_address(config, options->address))
		return "--address";
	if (options->listen && (!parse_host(options->listen, &listen) || strcasecmp(listen.host, config->raft_listen.host) != 0))
		return "--listen";
	if (options->port && parse_port(options->port) != config->raft_listen.port)
		return "--port";
	if (options->client_port && parse_port(options->client_port) != config->tls_listen.port)
		return "--client-port";
	if (options->http_port && parse_port(options->http_port) != (config->listens_http ? config->http_listen.port : 0))
		return "--http-port";
	return NULL;
}
