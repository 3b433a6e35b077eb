#include "common/wire/transport/address.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

static enum err wrong(const char *text, struct complaint *complaint, const char *why)
{
	return complain(complaint, ERR_CONFIG,
	                "\"%.100s\": %s; write host, host:port or [::1]:port", text, why);
}

static enum err parse_unix(struct address *address, const char *path, const char *text,
                           struct complaint *complaint)
{
	struct sockaddr_un un;
	if (*path != '/')
		return complain(
			complaint, ERR_CONFIG,
			"\"%.100s\": a socket's path must begin with /; write unix:/path/of/socket",
			text);
	if (strlen(path) >= sizeof un.sun_path)
		return complain(complaint, ERR_CONFIG,
		                "\"%.100s\": a socket's path has at most 107 characters; choose a "
		                "shorter one",
		                text);

	address->is_unix = true;
	memcpy(address->host, path, strlen(path) + 1);
	return ERR_OK;
}

bool address_parse_port(const char *text, uint16_t *out)
{
	size_t size = strspn(text, "0123456789");
	if (!size || size > 5 || text[size])
		return false;

	unsigned long port = strtoul(text, NULL, 10);
	*out = (uint16_t)port;
	return port <= UINT16_MAX;
}

/* Releases have accepted almost any host before a port, so only a host without one is checked more
 * closely. */
static enum err parse_tcp(struct address *address, const char *text, bool needs_port,
                          struct complaint *complaint)
{
	const char *host = text + (*text == '[');
	/* % begins a zone */
	bool is_bare_ipv6 = strchr(text, ':') != strrchr(text, ':') &&
	                    strchr("%", text[strspn(text, "0123456789abcdefABCDEF:.")]);
	const char *host_end = ":";
	if (*text == '[')
		host_end = "]";
	else if (is_bare_ipv6)
		host_end = "";
	size_t size = strcspn(host, host_end);
	const char *rest = host + size + (host[size] == ']');

	if (strstr(text, "://"))
		return wrong(text, complaint, "a URL is not an address");

	bool is_port_good = !needs_port;
	if (*rest)
		is_port_good = *rest == ':' && address_parse_port(rest + 1, &address->port);
	if (!is_port_good)
		return wrong(text, complaint, "not an address with a port");

	/* A number from 1 to 99999 is meant as a port. Others, such as 0, are forms of an IPv4
	 * address. */
	if (!text[strspn(text, "0123456789")] && strtoul(text, NULL, 10) - 1 < 99999)
		return wrong(text, complaint, "a port needs a host");

	bool is_host_bad = !size || size >= sizeof address->host || memchr(host, '/', size);
	if (!is_host_bad && !*rest)
		is_host_bad = strpbrk(host, " \t@,") || (*text == '[' && !host[size]);
	if (is_host_bad && *text == '/')
		return wrong(text, complaint, "a socket's path needs unix: before it");
	if (is_host_bad)
		return wrong(text, complaint, "not a host name or IP address");

	memcpy(address->host, host, size);
	return ERR_OK;
}

enum err address_parse(struct address *address, const char *text, struct complaint *complaint)
{
	*address = (struct address){ 0 };
	if (strncmp(text, "unix:", 5) == 0)
		return parse_unix(address, text + 5, text, complaint);
	return parse_tcp(address, text, true, complaint);
}

enum err address_parse_given(struct address *address, const char *text, uint16_t port,
                             struct complaint *complaint)
{
	*address = (struct address){ .port = port };
	if (strncmp(text, "unix:", 5) == 0)
		return address_parse(address, text, complaint);
	return parse_tcp(address, text, false, complaint);
}

void address_text(const struct address *address, char text[ADDRESS_TEXT_SIZE])
{
	const char *form = strchr(address->host, ':') ? "[%s]:%u" : "%s:%u";
	if (address->is_unix)
		snprintf(text, ADDRESS_TEXT_SIZE, "unix:%s", address->host);
	else
		snprintf(text, ADDRESS_TEXT_SIZE, form, address->host, (unsigned)address->port);
}
