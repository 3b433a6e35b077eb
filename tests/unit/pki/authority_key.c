/* The authority's key under a passphrase, and in a SoftHSM token. Each case runs in an empty folder
 * with the tokens "ca" and "spare". */
#include "backend/domain/domain_keys.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/pki/authority_change.h"
#include "tests/check.h"
#include "tests/support/softhsm.h"
#include "tests/unit/base/failing_sync.h"
#include <sys/stat.h>
#include <unistd.h>

#define P256 "ec -pkeyopt ec_paramgen_curve:P-256"
#define KEY_URI "pkcs11:token=ca;object=root"
#define MAKE_ROOT(kind) \
	"openssl req -x509 -newkey " kind \
	" -noenc -subj /CN=root -keyout root.key -out ca/authority.pem"
#define IMPORT(token, label) \
	"softhsm2-util --import root.key --token " token " --label " label " --id 01 --pin 1234"
#define GENERATE(options) \
	"pkcs11-tool --module $MODULE --token-label ca --pin 1234 --keypairgen " options

static char top[] = "/tmp/craton-authority-key-XXXXXX";
static struct complaint complaint;
static struct authority_files files, next;

static void run_shell(const char *command)
{
	/* NOLINTBEGIN(cert-env33-c): constants of this file */
	CU_ASSERT_EQUAL_FATAL(
		system(path_format("(%s) >log 2>&1 || { cat log; false; }", command).text), 0);
	/* NOLINTEND(cert-env33-c) */
}

static void make_top(void)
{
	CU_ASSERT_TRUE_FATAL(mkdtemp(top) && chdir(top) == 0);
	setenv("TOP", top, 1);
	setenv("MODULE", softhsm_module(), 1);
	setenv("SOFTHSM2_CONF", path_format("%s/softhsm2.conf", top).text, 1);
	umask(077);
	run_shell("mkdir -p model/ca model/next model/tokens && echo 1234 >model/pin && echo 4321 "
	          ">model/wrong &&"
	          "echo directories.tokendir = $TOP/model/tokens >softhsm2.conf &&"
	          "for t in ca spare; do softhsm2-util --init-token --free --label $t --pin 1234 "
	          "--so-pin 12345678; done &&"
	          "echo directories.tokendir = $TOP/case/tokens >softhsm2.conf");
	CU_ASSERT_TRUE(authority_locate("ca", &files, NULL) == ERR_OK &&
	               authority_locate("next", &next, NULL) == ERR_OK);
}

static void remove_top(void)
{
	run_shell("rm -r \"$TOP\"");
}

static void begin_case(const char *command)
{
	CU_ASSERT_EQUAL_FATAL(chdir(top), 0);
	run_shell("rm -rf case && cp -r model case");
	CU_ASSERT_EQUAL_FATAL(chdir("case"), 0);
	run_shell(command);
}

static void write_text(const char *path, struct path text)
{
	CHECK_EQUAL(file_write(path, text.text, strlen(text.text), 0600), ERR_OK);
}

static void write_uri(const char *path, const char *name, const char *query)
{
	write_text(path, path_format("%s?module-path=%s%s\n", name, softhsm_module(), query));
}

static void check_complaint(enum err err, const char *part)
{
	/* ERR_NOT_FOUND would make a command write signing requests */
	CHECK_EQUAL(err, ERR_CONFIG);
	CU_ASSERT_STRING_EQUAL(strstr(complaint.text, part) ? part : complaint.text, part);
}

static void check_refused(const char *pin_file, const char *part)
{
	struct authority authority;
	check_complaint(authority_open(&files, pin_file, &authority, &complaint), part);
	CU_ASSERT_TRUE(authority.is_protected);
}

/* The openssl command verifies the certificate, and the nodes' code the change. */
static void check_signs(const struct authority *authority, const struct authority_files *folder)
{
	const struct authority_change change = { .node = "a", .challenge = { "x", 1 } };
	struct buf signature;
	buf_init(&signature, AUTHORITY_SIGNATURE_SIZE_MAX);
	enum err err = authority_issue_files(authority, &(struct identity){ IDENTITY_NODE, "a" }, 0,
	                                     "a.pem", "a.key", &complaint);
	CU_ASSERT_STRING_EQUAL(err == ERR_OK ? "" : complaint.text, "");
	run_shell(path_format("openssl verify -check_ss_sig -CAfile %s a.pem", folder->certificates)
	                  .text);
	CHECK_EQUAL(authority_change_sign(&change, authority, &signature, &complaint), ERR_OK);
	CU_ASSERT_TRUE(authority_change_is_signed(
		&change, (struct bytes){ signature.data, signature.size }, authority->trusted));
	buf_finish(&signature);
}

static void open_authority(const char *pin_file, struct authority *out)
{
	enum err err = authority_open(&files, pin_file, out, &complaint);
	CU_ASSERT_STRING_EQUAL(err == ERR_OK ? "" : complaint.text, "");
	CU_ASSERT_EQUAL_FATAL(err, ERR_OK);
}

static void check_opens(const char *pin_file)
{
	struct authority authority;
	open_authority(pin_file, &authority);
	authority_close(&authority);
}

/* ---- tokens */

static void token_signs_with_each_kind_of_key_and_reads_its_pin_once(void)
{
	static const char *const roots[] = { MAKE_ROOT(P256),
		                             MAKE_ROOT("ec -pkeyopt ec_paramgen_curve:P-521"),
		                             MAKE_ROOT("rsa:2048"), MAKE_ROOT("ed25519") };
	for (size_t i = 0; i < sizeof roots / sizeof *roots; i++) {
		struct authority authority;
		begin_case(roots[i]);
		run_shell(IMPORT("ca", "root") " --no-public-key");
		write_uri(files.key, KEY_URI, "");
		open_authority("pin", &authority);
		unlink("pin");
		check_signs(&authority, &files);
		authority_close(&authority);
	}
}

static void uri_may_be_saved_by_any_editor_and_name_its_pin(void)
{
	begin_case(MAKE_ROOT(P256) " && " IMPORT(
		"ca", "root") " && printf '\\357\\273\\2771234\\r\\n' >ca/token.pin");
	write_text(files.key,
	           path_format("\xef\xbb\xbf\r\n \"" KEY_URI "?module-path=%s\" \r\n\r\n",
	                       softhsm_module()));
	check_opens("pin");
	run_shell("iconv -f UTF-8 -t UTF-16LE ca/authority.key >wide && mv wide ca/authority.key");
	check_opens("pin");
	write_uri(files.key, "pkcs11:model=SoftHSM%20v2;token=ca;id=%01;type=private",
	          "&pin-source=token.pin");
	check_opens("wrong");
	write_uri(files.key, KEY_URI, path_format("&pin-source=file://%s/case/pin", top).text);
	check_opens(NULL);
}

static void each_mistake_in_a_uri_has_its_own_message(void)
{
	static const struct {
		const char *name, *query, *message;
	} cases[] = {
		{ "pkcs11:token=gone;object=root", "", "no token of" },
		{ "pkcs11:object=root", "", "more than one token of" },
		{ "pkcs11:token=ca;object=gone", "", "no private keys" },
		{ "pkcs11:token=ca;id=%01", "", "several private keys" },
		{ "pkcs11:token=ca;object=other", "", "belongs to no certificate" },
		{ "pkcs11:token=ca", "", "names no key" },
		{ KEY_URI, "&pin-value=1234", "use pin-source" },
		{ KEY_URI, "&pin-source=gone", "ca/gone: cannot be opened" },
		{ KEY_URI, ".gone", "the module cannot be loaded" },
	};
	begin_case(MAKE_ROOT(P256) " && " IMPORT("ca", "root") " && " GENERATE(
		"--key-type EC:prime256v1 --label other --id 01"));
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		write_uri(files.key, cases[i].name, cases[i].query);
		check_refused("pin", cases[i].message);
	}
	write_uri(files.key, KEY_URI, "");
	check_refused("wrong", "PIN is wrong");
	write_text(files.key, path_format(KEY_URI "?module-path=libsofthsm2.so"));
	check_refused("pin", "absolute path");
}

static void token_with_domain_keys_is_refused_at_every_level(void)
{
	for (int level = 0; level < DOMAIN_LEVEL_COUNT; level++) {
		setenv("LABEL",
		       domain_key_label((enum domain_level)level, (unsigned)level + 1,
		                        DOMAIN_CLOSED)
		               .text,
		       1);
		begin_case(MAKE_ROOT(P256) " && " IMPORT(
			"ca", "root") " && "
		                      "pkcs11-tool --module $MODULE --token-label ca --pin 1234 "
		                      "--keygen --key-type AES:32 --private --label \"$LABEL\"");
		write_uri(files.key, KEY_URI, "");
		check_refused("pin", "domain keys");
	}
}

static void key_that_needs_a_login_for_each_use_signs(void)
{
	struct authority authority;
	begin_case(MAKE_ROOT(
		P256) " && openssl pkey -in root.key -outform DER -out root.der &&"
	              "pkcs11-tool --module $MODULE --token-label ca --pin 1234 --write-object "
	              "root.der --type privkey --label root --usage-sign --always-auth");
	write_uri(files.key, KEY_URI, "");
	open_authority("pin", &authority);
	check_signs(&authority, &files);
	authority_close(&authority);
}

/* The token's PIN becomes the refused one, so a login would show that it was sent. */
static void refused_pin_is_not_sent_again_from_any_file(void)
{
	begin_case(MAKE_ROOT(P256) " && " IMPORT("ca", "root"));
	write_uri(files.key, KEY_URI, "");
	check_refused("wrong", "the token's user PIN is wrong");
	check_opens("pin");

	run_shell("pkcs11-tool --module $MODULE --token-label ca --pin 1234 --change-pin --new-pin "
	          "4321 && cp wrong ca/copy");
	check_refused("wrong", "is not sent again");
	write_uri(files.key, KEY_URI, "&pin-source=copy");
	check_refused(NULL, "is not sent again");

	run_shell("test ! -s ca/refused-pin-* && rm ca/refused-pin-*");
	check_opens(NULL);
	run_shell("! ls ca/refused-pin-*");
}

static bool is_read_only;

typeof(access) __real_access, __wrap_access;
int __wrap_access(const char *path, int mode)
{
	return is_read_only && mode == W_OK ? -1 : __real_access(path, mode);
}

static void refusal_that_cannot_be_recorded_is_reported_and_not_repeated(void)
{
	begin_case(MAKE_ROOT(P256) " && " IMPORT("ca", "root"));
	write_uri(files.key, KEY_URI, "");
	is_read_only = true;
	check_opens("pin");

	syncs_until_failure = 1;
	check_refused("wrong", "that cannot be recorded");
	check_refused("wrong", "the token has refused a PIN, which may be this one");

	is_read_only = false;
	check_opens("pin");
}

static void check_for_a_timer_needs_the_token_its_pin_and_the_key(void)
{
	begin_case(MAKE_ROOT(P256) " && " IMPORT("ca", "root"));
	write_uri(files.key, KEY_URI, "");
	check_complaint(authority_check_unattended(&files, NULL, &complaint),
	                "a timer cannot type");
	check_complaint(authority_check_unattended(&files, "wrong", &complaint),
	                "user PIN is wrong");
	check_complaint(authority_check_unattended(&files, "wrong", &complaint), "not sent again");
	CHECK_EQUAL(authority_check_unattended(&files, "pin", &complaint), ERR_OK);

	write_uri(files.key, "pkcs11:token=spare;object=root", "");
	check_complaint(authority_check_unattended(&files, "pin", &complaint), "no private keys");
	write_uri(files.key, "pkcs11:token=gone;object=root", "");
	check_complaint(authority_check_unattended(&files, "pin", &complaint), "connect the token");
}

/* ---- a new authority */

static void successor_of_a_key_in_a_token_is_not_made_in_a_file(void)
{
	struct authority present, created;
	begin_case(MAKE_ROOT(P256) " && " IMPORT("ca", "root"));
	write_uri(files.key, KEY_URI, "");
	open_authority("pin", &present);
	check_complaint(authority_create_after(&present, &next, "pin", &created, &complaint),
	                "URI as next/authority.key");
	run_shell("rmdir next && mkdir next");
	write_uri(next.key, "pkcs11:token=spare;object=new", "");
	check_complaint(authority_create_after(&present, &next, "pin", &created, &complaint),
	                "needs its certificate");
	run_shell(MAKE_ROOT(P256) " && mv ca/authority.pem next && " IMPORT("spare", "new"));
	CU_ASSERT_EQUAL_FATAL(authority_create_after(&present, &next, "pin", &created, &complaint),
	                      ERR_OK);
	check_signs(&created, &next);
	authority_close(&created);
	authority_close(&present);
}

static void successor_of_an_encrypted_key_gets_its_passphrase(void)
{
	struct authority present, created;
	begin_case(MAKE_ROOT(P256) " && openssl pkey -in root.key -aes256 -passout file:pin -out "
	                           "ca/authority.key && cp root.key next/authority.key");
	check_refused("wrong", "passphrase is wrong");
	open_authority("pin", &present);
	check_complaint(authority_create_after(&present, &next, "pin", &created, &complaint),
	                "has no passphrase");
	run_shell("rm next/authority.key && rmdir next");
	CU_ASSERT_EQUAL_FATAL(authority_create_after(&present, &next, "gone", &created, &complaint),
	                      ERR_OK);
	check_signs(&created, &next);
	run_shell("grep ENCRYPTED next/authority.key && test $(stat -c %a next/authority.key) = "
	          "600 && openssl pkey -in next/authority.key -passin file:pin");
	authority_close(&created);
	authority_close(&present);
}

/* Scripts for release 0.3.0 give the option to some commands only. */
static void passphrase_file_alone_encrypts_no_new_key(void)
{
	struct authority created;
	begin_case("printf 'two words\\r\\n' >phrase");
	CHECK_EQUAL(authority_create(&files, "phrase", &created, &complaint), ERR_OK);
	authority_close(&created);
	run_shell("grep 'BEGIN PRIVATE KEY' ca/authority.key");
}

TESTS_WITH("pki: authority_key", make_top, remove_top,
           SAY(token_signs_with_each_kind_of_key_and_reads_its_pin_once),
           SAY(uri_may_be_saved_by_any_editor_and_name_its_pin),
           SAY(each_mistake_in_a_uri_has_its_own_message),
           SAY(token_with_domain_keys_is_refused_at_every_level),
           SAY(successor_of_a_key_in_a_token_is_not_made_in_a_file),
           SAY(refused_pin_is_not_sent_again_from_any_file),
           SAY(check_for_a_timer_needs_the_token_its_pin_and_the_key),
           SAY(key_that_needs_a_login_for_each_use_signs),
           SAY(successor_of_an_encrypted_key_gets_its_passphrase),
           SAY(passphrase_file_alone_encrypts_no_new_key),
           SAY(refusal_that_cannot_be_recorded_is_reported_and_not_repeated))
