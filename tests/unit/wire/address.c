#include "common/wire/transport/address.h"
#include "common/wire/transport/socket.h"
#include "tests/check.h"
#include <string.h>

static struct address address;
static struct complaint complaint;

static void a_socket_has_a_path(void)
{
	CU_ASSERT_EQUAL(address_parse(&address, "unix:/run/craton/a.sock", &complaint), ERR_OK);
	CU_ASSERT(address.is_unix);
	CU_ASSERT_STRING_EQUAL(address.host, "/run/craton/a.sock");
}

static void a_host_has_a_port(void)
{
	CU_ASSERT_EQUAL(address_parse(&address, "node-a.example:65535", &complaint), ERR_OK);
	CU_ASSERT(!address.is_unix && address.port == 65535);
	CU_ASSERT_STRING_EQUAL(address.host, "node-a.example");
	CU_ASSERT_EQUAL(address_parse(&address, "127.0.0.1:0", &complaint), ERR_OK);
	CU_ASSERT_EQUAL(address.port, 0);
}

static void an_ipv6_address_stands_in_brackets(void)
{
	CU_ASSERT_EQUAL(address_parse(&address, "[::1]:7000", &complaint), ERR_OK);
	CU_ASSERT(!address.is_unix && address.port == 7000);
	CU_ASSERT_STRING_EQUAL(address.host, "::1");
}

static void anything_else_is_a_mistake_that_shows_the_forms(void)
{
	char long_path[200] = "unix:/", long_host[400];
	memset(long_path + 6, 'x', 150);
	memset(long_host, 'x', 300);
	strcpy(long_host + 300, ":1");
	const char *const wrong[] = {
		"", ":", "host", "host:", ":80", "host:x", "host:+80", "host:-1", "host:65536", "host:999999", "host: 80", "host:80 ",
		"::1:80", "[::1]", "[::1]80", "[::1]:", "[]:80", "[::1", "unix:", "unix:relative", "/run/x", "http://h:80",
		long_path, long_host,
	};
	for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
		complaint.text[0] = '\0';
		CU_ASSERT_EQUAL(address_parse(&address, wrong[i], &complaint), ERR_CONFIG);
		CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, strncmp(wrong[i], "unix:", 5) == 0 ? "a socket's path" : "write host, host:port or [::1]:port"));
	}
}

static void given_address_may_lack_its_port(void)
{
	static const char *const cases[][2] = {
		{ "host", "host:9" }, { "HOST.example.", "HOST.example.:9" }, { "host:1", "host:1" }, { "192.0.2.1", "192.0.2.1:9" }, { "0", "0:9" },
		{ "::", "[::]:9" }, { "::1", "[::1]:9" }, { "[::1]", "[::1]:9" }, { "[::1]:1", "[::1]:1" }, { "2001:DB8::1:80", "[2001:DB8::1:80]:9" },
		{ "fe80::1%eth0", "[fe80::1%eth0]:9" }, { "unix:/a", "unix:/a" }, { "odd name:1", "odd name:1" },
	};
	char text[ADDRESS_TEXT_SIZE];
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		CHECK_EQUAL(address_parse_given(&address, cases[i][0], 9, &complaint), ERR_OK);
		address_text(&address, text);
		CU_ASSERT_STRING_EQUAL(text, cases[i][1]);
	}
}

static void given_text_that_is_no_address_is_refused_with_its_cause(void)
{
	static const char *const cases[][2] = {
		{ "https://host:1", "a URL" }, { "tcp://host", "a URL" }, { "7410", "a port needs a host" }, { "65536", "a port needs a host" },
		{ "/run/socket", "unix:" }, { "me@host", "not a host" }, { "a,b", "not a host" }, { "a b", "not a host" }, { "192.0.2.1/24", "not a host" },
		{ "[::1", "not a host" }, { "", "not a host" }, { "host:", "port" }, { "host:65536", "port" }, { "host:1:2", "port" },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		CHECK_EQUAL(address_parse_given(&address, cases[i][0], 9, &complaint), ERR_CONFIG);
		CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, cases[i][1]));
	}
}

static void wildcard_is_known_however_it_is_written(void)
{
	const char *const wildcards[] = { "0.0.0.0:1", "0:1", "[::]:1", "[0:0::0]:1" }, *const others[] = { "127.0.0.1:1", "[::1]:1", "host:1", "unix:/0.0.0.0" };
	for (size_t i = 0; i < 4; i++) {
		CU_ASSERT_EQUAL(address_parse(&address, wildcards[i], &complaint), ERR_OK);
		CU_ASSERT(address_is_wildcard(&address));
		CU_ASSERT_EQUAL(address_parse(&address, others[i], &complaint), ERR_OK);
		CU_ASSERT_FALSE(address_is_wildcard(&address));
	}
}

TESTS("wire/address", SAY(a_socket_has_a_path), SAY(a_host_has_a_port), SAY(an_ipv6_address_stands_in_brackets),
      SAY(anything_else_is_a_mistake_that_shows_the_forms),
      SAY(given_address_may_lack_its_port), SAY(given_text_that_is_no_address_is_refused_with_its_cause),
      SAY(wildcard_is_known_however_it_is_written))
