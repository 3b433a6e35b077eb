/* The sections [offer NAME] and [resident] of cratond.conf. */
#include "common/base/path.h"
#include "node/config/config.h"
#include "node/config/offer_uri.h"
#include "tests/check.h"
#include <string.h>

#define SHARED \
	"[raft]\nlisten = 127.0.0.1:1\n[listen]\nunix = s\n" \
	"[tls]\nauthority = a\ncertificate = c\nkey = k\n[node]\nname = a\nstate = s\n"
#define TOKEN "[token]\nmodule = m\nuri = pkcs11:\n"
#define OFFER "[offer o]\nuri = pkcs11:object=k\nslot = 0123456789abcdef\n"
#define SECOND "[resident]\nmodule = m\nuri = pkcs11:\n"

/* `expected` is a part of the complaint, or NULL if there must be none. */
static void check_result(enum err err, const struct complaint *why, const char *expected)
{
	CHECK_EQUAL(err, expected ? ERR_CONFIG : ERR_OK);
	if (expected && !strstr(why->text, expected))
		CU_ASSERT_STRING_EQUAL(why->text, expected);
}

static void check_uri(const char *uri, const char *expected)
{
	struct complaint why = { "" };
	check_result(offer_uri_check(uri, &why), &why, expected);
}

static void check_settings(const char *more, const char *expected)
{
	struct path text = path_format(SHARED "%s", more);
	struct complaint why = { "" };
	struct node_config config;

	enum err err = node_config_parse("test", text.text, strlen(text.text), &config, &why);
	check_result(err, &why, expected);
	if (err == ERR_OK)
		node_config_release(&config);
}

static void uri_may_select_by_token_label_id_and_type(void)
{
	check_uri("pkcs11:", NULL);
	check_uri("pkcs11:token=a;object=root%20ca;id=%01;type=private", NULL);
	check_uri("pkcs11:type=secret-key", NULL);
}

static void uri_that_would_select_other_keys_than_it_shows_is_refused(void)
{
	check_uri("root-ca", "scheme");
	check_uri("pkcs11:label=a", "unknown attribute");
	check_uri("pkcs11:object=root ca", "%20");
	check_uri("pkcs11:object=a\n[token]", "control character");
	check_uri("pkcs11:?object=a", "question mark");
	check_uri("pkcs11:object=a;id=%01;object=b", "twice");
	check_uri("pkcs11:type=cert", "neither private");
	check_uri(path_format("pkcs11:object=%0900d", 0).text, "longer than");
}

static void uri_with_a_pin_is_refused(void)
{
	check_uri("pkcs11:object=a;pin-value=1234", "PIN");
	check_uri("pkcs11:object=a?pin-source=file", "PIN");
}

static void offer_needs_a_valid_uri_and_a_serial(void)
{
	check_settings(TOKEN OFFER, NULL);
	check_settings(TOKEN "[offer o]\nuri = pkcs11:x=y\nslot = 0123456789abcdef\n",
	               "[offer o] uri");
	check_settings(TOKEN "[offer o]\nuri = pkcs11:\nslot = ca\n", "not the serial");
}

static void second_token_must_be_complete(void)
{
	check_settings(TOKEN SECOND "pin_file = p\n", NULL);
	check_settings(TOKEN SECOND, NULL);
	check_settings(TOKEN "[resident]\ncheck_interval = 0\n", NULL);
	check_settings(TOKEN "[resident]\nuri = pkcs11:\n", "module: missing");
	check_settings(TOKEN "[resident-environment A]\nvalue = b\n", "module: missing");
}

static void witness_has_no_token_and_is_no_founder(void)
{
	check_settings("witness = yes\n", NULL);
	check_settings("witness = yes\n[token]\nmodule = m\n", "a witness has no token");
	check_settings("witness = yes\n[token]\nuri = pkcs11:\n", "a witness has no token");
	check_settings("witness = yes\n[token]\npin_file = p\n", "a witness has no token");

	check_settings("witness = yes\nid = 1\n", "a witness cannot be a founder");
	check_settings("witness = yes\n[founder a]\nid = 1\naddress = 127.0.0.1:1\n",
	               "a witness cannot be a founder");
}

static void witness_has_neither_offers_nor_a_second_token(void)
{
	check_settings("witness = yes\n" OFFER, "a witness serves no keys");
	check_settings("witness = yes\n" SECOND "pin_file = p\n", "a witness serves no keys");
}

TESTS("node: resident_settings", SAY(uri_may_select_by_token_label_id_and_type),
      SAY(uri_that_would_select_other_keys_than_it_shows_is_refused),
      SAY(uri_with_a_pin_is_refused), SAY(offer_needs_a_valid_uri_and_a_serial),
      SAY(second_token_must_be_complete), SAY(witness_has_neither_offers_nor_a_second_token),
      SAY(witness_has_no_token_and_is_no_founder))
