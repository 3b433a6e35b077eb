/* Each mistake in a node's settings is one line that says where, what and what instead. */
#include "node/config/config_private.h"
#include "node/access.h"
#include "backend/key/held.h"
#include "tests/check.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define GOOD \
	"[node]\nid = 1\nname = a\nstate = state\n" \
	"[raft]\nlisten = 127.0.0.1:7410\nsecret_file = secret\n" \
	"[founder a]\nid = 1\naddress = 127.0.0.1:7410\n" \
	"[founder b]\nid = 2\naddress = 127.0.0.1:7411\n" \
	"[tls]\nauthority = ca.pem\ncertificate = a.pem\nkey = a.key\n" \
	"[token]\nmodule = /m.so\nuri = pkcs11:token=a\npin_file = pin\n" \
	"[listen]\nunix = /tmp/a.socket\ntls = 127.0.0.1:7400\n"

static enum err parse(const char *text, struct node_config *config, struct complaint *complaint)
{
	*complaint = (struct complaint){ "" };
	return node_config_parse("/etc/craton/a.conf", text, strlen(text), config, complaint);
}

/* GOOD with `from` replaced by `to`. */
static char *with(const char *from, const char *to)
{
	const char *at = strstr(GOOD, from);
	char *text = NULL;
	CU_ASSERT_PTR_NOT_NULL_FATAL(at);
	CU_ASSERT_FATAL(asprintf(&text, "%.*s%s%s", (int)(at - GOOD), GOOD, to, at + strlen(from)) >
	                0);
	return text;
}

static void refused(const char *from, const char *to, const char *because)
{
	struct node_config config;
	struct complaint complaint;
	char *text = with(from, to);
	CU_ASSERT_NOT_EQUAL(parse(text, &config, &complaint), ERR_OK);
	if (!strstr(complaint.text, because))
		printf("\n    \"%s\" does not say \"%s\"", complaint.text, because);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, because));
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "/etc/craton/a.conf"));
	CU_ASSERT_PTR_NULL(strchr(complaint.text, '\n'));
	free(text);
}

static void a_good_file_is_taken_with_its_presets(void)
{
	struct node_config config;
	struct complaint complaint;
	CU_ASSERT_EQUAL_FATAL(parse(GOOD, &config, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(config.id, 1);
	CU_ASSERT_STRING_EQUAL(config.state_folder, "/etc/craton/state");
	CU_ASSERT_STRING_EQUAL(config.module, "/m.so");
	CU_ASSERT_EQUAL(config.founder_count, 2);
	CU_ASSERT_EQUAL(config.founders[1].address.port, 7411);
	CU_ASSERT_TRUE(config.listens_unix && config.listens_tls);
	CU_ASSERT_EQUAL(config.heartbeat_ms, 100);
	CU_ASSERT_EQUAL(config.contact_ms, config.election_ms);
	CU_ASSERT_EQUAL(config.connections, 1024);
	node_config_release(&config);
}

static void users_and_groups_are_looked_up_when_they_are_needed(void)
{
	struct node_config config;
	struct complaint complaint;
	char *text = with("unix = /tmp/a.socket\n",
	                  "unix = /tmp/a.socket\nusers = daemon, @root bin\n");
	CU_ASSERT_EQUAL_FATAL(parse(text, &config, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(config.visitor_count, 3);
	CU_ASSERT(config.visitors[0].id == -1 && config.visitors[1].id == -1);
	CU_ASSERT_EQUAL(access_find_users(&config, &complaint), ERR_OK);
	CU_ASSERT(config.visitors[0].id == 1 && !config.visitors[0].is_group);
	CU_ASSERT(config.visitors[1].id == 0 && config.visitors[1].is_group);
	node_config_release(&config);
	free(text);
}

static void list_of_users_is_bounded(void)
{
	char line[32 + 2 * LISTEN_USERS_MAX], *end = stpcpy(line, "[listen]\nusers =");
	for (int i = 0; i < LISTEN_USERS_MAX; i++)
		end = stpcpy(end, " u");

	struct node_config config;
	struct complaint complaint;
	char *text = with("[listen]", line);
	CU_ASSERT_EQUAL_FATAL(parse(text, &config, &complaint), ERR_OK);
	CHECK_EQUAL(config.visitor_count, LISTEN_USERS_MAX);
	node_config_release(&config);
	free(text);

	stpcpy(end, " u");
	refused("[listen]", line, "more than 64 names");
}

static void a_user_who_is_not_there_may_come_later(void)
{
	struct node_config config;
	struct complaint complaint;
	char *text = with("unix = /tmp/a.socket\n",
	                  "unix = /tmp/a.socket\nusers = @nobody-of-that-name\n");
	CU_ASSERT_EQUAL_FATAL(parse(text, &config, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(access_find_users(&config, &complaint), ERR_NOT_YET);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "no group \"nobody-of-that-name\""));
	node_config_release(&config);
	free(text);
}

static void others_reach_a_node_at(const char *from, const char *to, const char *wish,
                                   const char *expected)
{
	struct node_config config;
	struct complaint complaint;
	char *text = with(from, to), address[ADDRESS_TEXT_SIZE] = "";
	CU_ASSERT_EQUAL_FATAL(parse(text, &config, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(config_find_address(&config, wish, address, &complaint),
	                expected ? ERR_OK : ERR_CONFIG);
	if (expected)
		CU_ASSERT_STRING_EQUAL(address, expected);
	node_config_release(&config);
	free(text);
}

static void the_address_for_others_is_not_one_that_only_listens(void)
{
	others_reach_a_node_at("listen = 127.0.0.1:7410", "listen = 127.0.0.1:7410", NULL,
	                       "127.0.0.1:7410");
	others_reach_a_node_at("address = 127.0.0.1:7410", "address = hsm-a:7410", NULL,
	                       "hsm-a:7410");
	/* [founder a] is the old host's */
	others_reach_a_node_at("listen = 127.0.0.1:7410", "listen = 127.0.0.9:7410", NULL,
	                       "127.0.0.9:7410");
	others_reach_a_node_at("listen = 127.0.0.1:7410", "listen = 0.0.0.0:7410", NULL,
	                       "127.0.0.1:7410");
	others_reach_a_node_at("address = 127.0.0.1:7410", "address = 0.0.0.0:7410", NULL,
	                       "127.0.0.1:7410");
	others_reach_a_node_at("listen = 127.0.0.1:7410", "listen = 0.0.0.0:7410", "hsm-x:7410",
	                       "hsm-x:7410");
	others_reach_a_node_at("listen = 127.0.0.1:7410", "listen = 0.0.0.0:7415", "hsm-x",
	                       "hsm-x:7415");
	others_reach_a_node_at("listen = 127.0.0.1:7410", "listen = ::1", NULL, "[::1]:7410");
	others_reach_a_node_at("listen = 127.0.0.1:7410", "listen = 127.0.0.1:7410", "0.0.0.0:7410",
	                       NULL);
	others_reach_a_node_at("listen = 127.0.0.1:7410", "listen = 127.0.0.1:7410", "unix:/socket",
	                       NULL);
}

static void a_node_that_joins_later_names_no_founders(void)
{
	struct node_config config;
	struct complaint complaint;
	const char *founders = strstr(GOOD, "[founder a]"), *tls = strstr(GOOD, "[tls]");
	char *text = NULL;
	CU_ASSERT_FATAL(asprintf(&text, "%.*s%s", (int)(founders - GOOD), GOOD, tls) > 0);
	CU_ASSERT_EQUAL_FATAL(parse(text, &config, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(config.founder_count, 0);
	node_config_release(&config);
	free(text);
}

static void each_mistake_says_what_to_write(void)
{
	refused("id = 1\nname = a\n", "id = 0\nname = a\n", "id");
	refused("name = a\n", "name = a b\n", "is not a valid name");
	refused("name = a\n", "nmae = a\n", "nmae");
	refused("state = state\n", "", "state");
	refused("listen = 127.0.0.1:7410\nsecret", "listen = 7410\nsecret", "[raft] listen");
	refused("listen = 127.0.0.1:7410\nsecret", "listen = unix:/a\nsecret", "host:port");
	refused("secret_file = secret\n", "secret_file = secret\nheartbeat = 900ms\n",
	        "half or less");
	refused("secret_file = secret\n", "secret_file = secret\nelection = 1 hour\n", "election");
	refused("secret_file = secret\n", "secret_file = secret\ncontact = 2s\n",
	        "[raft] contact=2000ms");
	refused("secret_file = secret\n", "secret_file = secret\ncontact = 150ms\n",
	        "twice the heartbeat");
	refused("[founder b]\nid = 2", "[founder b]\nid = 1", "[founder");
	refused("[founder a]\nid = 1", "[founder a]\nid = 3", "does not agree with [node]");
	refused("[founder a]\nid = 1", "[founder c]\nid = 3", "no [founder a] section");
	refused("unix = /tmp/a.socket\ntls = 127.0.0.1:7400\n", "", "neither unix nor tls");
	refused("unix = /tmp/a.socket\n", "unix = /tmp/a.socket\nunix_mode = rw\n", "octal");
	refused("[token]\nmodule = /m.so\n", "[token]\n", "module");
	refused("[tls]\nauthority = ca.pem\n", "[tls]\n", "authority");
	refused("[token]\n", "[token]\nsessions = 0\n", "sessions");
	refused("unix = /tmp/a.socket\ntls = 127.0.0.1:7400\n",
	        "unix = /tmp/a.socket\nadvertise = hsm-a:7400\n", "[listen] tls");
	refused("tls = 127.0.0.1:7400\n", "tls = 127.0.0.1:7400\nadvertise = 0.0.0.0:7400\n",
	        "advertise");
	refused("tls = 127.0.0.1:7400\n", "tls = 127.0.0.1:7400\nadvertise = https://hsm-a\n",
	        "advertise");
	refused("[listen]\n", "[log]\nlevel = loud\n[listen]\n", "level");
	refused("[listen]\n", "[listening]\n", "listening");
	refused("[token]\n", "[token]\nnode_generated = ed25519, rsa\n",
	        "ed25519, ed448, x25519, x448");
	refused("[token]\n", "[token]\nnode_generated = ml-dsa-65\n", "ml-dsa, ml-kem, slh-dsa");
	refused("[token]\n", "[token]\nwrap_mechanism = CKM_AES_KEY_WRAP_KWP\n",
	        "[token] wrap_mechanism");
	refused("[token]\n", "[token]\nwrap_mechanism = 0\n", "[token] wrap_mechanism");
	refused("[listen]\n", "[mechanism 0x250]\nparameter = bytes\n[listen]\n",
	        "vendor-defined mechanism");
	refused("[listen]\n", "[mechanism CKM_MINE]\nparameter = bytes\n[listen]\n",
	        "vendor-defined mechanism");
	refused("[listen]\n", "[mechanism 0x80000001]\nparameter = struct\n[listen]\n", "bytes");
}

static void a_time_without_a_unit_says_what_to_write(void)
{
	refused("[raft]\n", "[raft]\nelection = 2\n",
	        ":6: [raft] election = 2: without a unit that is 2 milliseconds, too small; write "
	        "election = 2s");
	refused("[raft]\n", "[limits]\nhello = 5\n[raft]\n", "write hello = 5s");
}

static void what_is_declared_of_the_token_reaches_the_probe(void)
{
	struct node_config config;
	struct complaint complaint;
	char *text = with("[listen]\n", "[mechanism 0x80000001]\nparameter = bytes\n[mechanism "
	                                "2147483650]\nparameter = bytes\n[listen]\n");
	CU_ASSERT_EQUAL_FATAL(parse(text, &config, &complaint), ERR_OK);
	CU_ASSERT(config.wishes.bytes_count == 2 && config.wishes.bytes[0] == 0x80000001 &&
	          config.wishes.bytes[1] == 0x80000002);
	CU_ASSERT_EQUAL(config.wishes.node_generated, 0);
	node_config_release(&config);
	free(text);
	text = with("[token]\n",
	            "[token]\nnode_generated = ed25519, X448 ml-dsa,ML-KEM, slh-dsa\n");
	CU_ASSERT_EQUAL_FATAL(parse(text, &config, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(config.wishes.node_generated,
	                HELD_ED25519 | HELD_X448 | HELD_ML_DSA | HELD_ML_KEM | HELD_SLH_DSA);
	node_config_release(&config);
	free(text);
}

static void settings_of_the_token_reach_the_backend(void)
{
	struct node_config config;
	struct complaint complaint;
	char *text = with("[token]\n", "[token]\ninit_arguments = configdir='sql:/keys' flags= "
	                               "#1\nwrap_mechanism = 0x8000210b\nsessions = 3\n");
	CU_ASSERT_EQUAL_FATAL(parse(text, &config, &complaint), ERR_OK);
	struct token_config token = node_config_token(&config, NULL);
	CU_ASSERT_STRING_EQUAL(token.module, "/m.so");
	CU_ASSERT_STRING_EQUAL(token.init_arguments, "configdir='sql:/keys' flags= #1");
	CU_ASSERT_EQUAL(token.wrap_mechanism, 0x8000210b);
	CU_ASSERT_EQUAL(token.sessions_max, 3);
	CU_ASSERT_FALSE(token.may_grow);
	node_config_release(&config);
	free(text);
}

static void pool_may_grow_unless_sessions_is_set(void)
{
	struct node_config config;
	struct complaint complaint;
	char *text = with("[token]\n", "[token]\n");
	CU_ASSERT_EQUAL_FATAL(parse(text, &config, &complaint), ERR_OK);
	struct token_config token = node_config_token(&config, NULL);
	CU_ASSERT_EQUAL(token.sessions_max, 16);
	CU_ASSERT_TRUE(token.may_grow);
	node_config_release(&config);
	free(text);
}

static void advertised_address_is_that_of_tls_unless_a_wildcard(void)
{
	static const struct {
		const char *lines, *address;
	} cases[] = {
		{ "tls = 127.0.0.1:7400\n", "127.0.0.1:7400" },
		{ "tls = 0.0.0.0:7400\n", "" },
		{ "tls = [::]:7400\n", "" },
		{ "tls = 127.0.0.1:0\n", "" },
		{ "tls = 0.0.0.0:7401\nadvertise = hsm-a\n", "hsm-a:7401" },
		{ "tls = 127.0.0.1\n", "127.0.0.1:7400" },
		{ "tls = [::]:7400\nadvertise = [fe80::1]:7401\n", "[fe80::1]:7401" },
		{ "", "" },
	};
	struct node_config config;
	struct complaint complaint;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char *text = with("tls = 127.0.0.1:7400\n", cases[i].lines);
		CU_ASSERT_EQUAL_FATAL(parse(text, &config, &complaint), ERR_OK);
		CU_ASSERT_STRING_EQUAL(config.client_address, cases[i].address);
		node_config_release(&config);
		free(text);
	}
}

static void a_socket_path_that_the_kernel_would_cut_is_refused(void)
{
	char line[256];
	snprintf(line, sizeof line, "unix = /%0120d\n", 0);
	refused("unix = /tmp/a.socket\n", line, "longer than 107");
}

static enum err load_token(const char *text, struct node_config *config,
                           struct complaint *complaint)
{
	char path[] = "/tmp/craton-config-XXXXXX";
	int fd = mkstemp(path);
	CU_ASSERT_FATAL(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
	close(fd);
	enum err err = node_config_load_token(path, config, complaint);
	unlink(path);
	return err;
}

static void spare_token_needs_a_name_and_the_token_only(void)
{
	static const char spare[] =
		"[node]\nname = safe-1\n[token]\nmodule = /m.so\nuri = pkcs11:token=spare\n";
	struct node_config config;
	struct complaint complaint = { "" };
	CU_ASSERT_EQUAL_FATAL(load_token(spare, &config, &complaint), ERR_OK);
	CU_ASSERT_TRUE(config.is_spare);
	CU_ASSERT_STRING_EQUAL(config.uri, "pkcs11:token=spare");
	node_config_release(&config);
	CU_ASSERT_EQUAL(
		load_token("[node]\nname = safe-1\n[token]\nmodule = /m.so\n", &config, &complaint),
		ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "[token] uri: missing"));
	CU_ASSERT_EQUAL(load_token("[node]\nname = a\n[token]\nmodule = /m.so\nuri = "
	                           "pkcs11:\n[tls]\nkey = a.key\n",
	                           &config, &complaint),
	                ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "[tls] has only some"));
	CU_ASSERT_EQUAL(parse(spare, &config, &complaint), ERR_CONFIG); /* no node runs with it */
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "[node] state: missing"));
}

static void settings_of_a_node_stay_complete_for_its_token(void)
{
	struct node_config config;
	struct complaint complaint = { "" };
	CU_ASSERT_EQUAL_FATAL(load_token(GOOD, &config, &complaint), ERR_OK);
	CU_ASSERT_FALSE(config.is_spare);
	node_config_release(&config);
	char *text = with("state = state\n", "");
	CU_ASSERT_EQUAL(load_token(text, &config, &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "[node] state: missing"));
	free(text);
}

static void http_listens_on_loopback_unless_a_host_is_named(void)
{
	static const char *const cases[][2] = {
		{ GOOD, "127.0.0.1:9740" },
		{ GOOD "[http]\nlisten = 8000\n", "127.0.0.1:8000" },
		{ GOOD "[http]\r\nlisten = \":8000\"\r\n", "127.0.0.1:8000" },
		{ GOOD "[http]\nlisten = [::]:8000\n", "[::]:8000" },
		{ GOOD "[http]\nlisten = ::1\n", "[::1]:9740" },
		{ GOOD "[http]\nlisten = Off\n", "off" },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct node_config config;
		struct complaint complaint;
		char text[ADDRESS_TEXT_SIZE] = "off";
		CU_ASSERT_EQUAL_FATAL(parse(cases[i][0], &config, &complaint), ERR_OK);
		if (config.listens_http)
			address_text(&config.http_listen, text);
		CU_ASSERT_STRING_EQUAL(text, cases[i][1]);
		node_config_release(&config);
	}
	refused("[tls]", "[http]\nlisten = http://localhost:9740\n[tls]", "write host:port");
	refused("[tls]", "[http]\nlisten = 65536\n[tls]", "write host:port");
}

TESTS("node config", SAY(http_listens_on_loopback_unless_a_host_is_named),
      SAY(spare_token_needs_a_name_and_the_token_only),
      SAY(settings_of_a_node_stay_complete_for_its_token),
      SAY(a_good_file_is_taken_with_its_presets),
      SAY(users_and_groups_are_looked_up_when_they_are_needed),
      SAY(a_user_who_is_not_there_may_come_later), SAY(a_node_that_joins_later_names_no_founders),
      SAY(the_address_for_others_is_not_one_that_only_listens),
      SAY(each_mistake_says_what_to_write), SAY(a_time_without_a_unit_says_what_to_write),
      SAY(what_is_declared_of_the_token_reaches_the_probe),
      SAY(settings_of_the_token_reach_the_backend), SAY(pool_may_grow_unless_sessions_is_set),
      SAY(advertised_address_is_that_of_tls_unless_a_wildcard),
      SAY(a_socket_path_that_the_kernel_would_cut_is_refused), SAY(list_of_users_is_bounded))
