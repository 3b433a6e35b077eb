/* The certificates, requests and keys that users give to commands, as the openssl command makes
 * them. It starts in the top of the source tree. */
#include "common/base/array.h"
#include "tools/cli/key/escrow.h"
#include "common/pki/certificate.h"
#include "common/pki/csr.h"
#include "common/pki/reader/key_file.h"
#include "tests/check.h"
#include "tests/unit/cli/runner.h"
#include "common/wire/transport/pem.h"

#define CHECK_TEXT(text, part) CU_ASSERT_STRING_EQUAL(strstr(text, part) ? (part) : (text), part)
#define ATTEMPTS 256
#define NEW_EC "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc "
#define LEAF "-CA root.pem -CAkey root.key -addext basicConstraints=CA:FALSE "
#define EXPORT \
	"openssl pkcs12 -export -inkey leaf.key -in leaf.pem -certfile root.pem -passout " \
	"file:pass "
#define PKCS7 "openssl crl2pkcs7 -nocrl -certfile root.pem -certfile leaf.pem "
#define ENCRYPT "openssl pkcs8 -topk8 -in leaf.key -passout file:pass "
#define REQUEST "openssl req -new -key leaf.key -subj /CN=x "
#define SPOIL_AES "| LC_ALL=C sed 's/\\x65\\x03\\x04\\x01[*]/\\x65\\x03\\x04\\x01\\x7e/g'"

static struct complaint complaint;
static EVP_PKEY *leaf_key;

/* Writes the output of the shell's command to the file "f". */
static const char *make_file(const char *command)
{
	char line[2048];
	snprintf(line, sizeof line, "umask 077; rm -f f; { %s; } >f 2>log", command);
	/* NOLINTNEXTLINE(cert-env33-c): the commands are constants of this file */
	CU_ASSERT_STRING_EQUAL_FATAL(system(line) == 0 ? "" : command, "");
	return "f";
}

static void set_up(void)
{
	char corpus[PATH_MAX];
	CU_ASSERT_PTR_NOT_NULL_FATAL(realpath("tests/fuzz/corpus/key_file", corpus));
	setenv("CORPUS", corpus, 1);
	runner_enter_folder();
	make_file("echo secret >pass && " NEW_EC
	          "-subj /CN=Root -addext keyUsage=keyCertSign -keyout root.key -out root.pem && "
	          "openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=Leaf " LEAF
	          "-addext subjectAltName=URI:craton:client:web -keyout leaf.key -out leaf.pem");
	CU_ASSERT_EQUAL_FATAL(pki_key_load("leaf.key", NULL, &leaf_key, &complaint), ERR_OK);
}

static void tear_down(void)
{
	EVP_PKEY_free(leaf_key);
	runner_leave_folder();
}

/* The complaint, or "" if the file gives the leaf's key. */
typedef const char *file_reader(const char *path);

static const char *judge_key(enum err err, EVP_PKEY *key)
{
	bool is_leaf = key && EVP_PKEY_eq(key, leaf_key) == 1;
	EVP_PKEY_free(key);
	return err != ERR_OK ? complaint.text : is_leaf ? "" : "another key";
}

static const char *read_chain(const char *path)
{
	pki_certificates *chain = NULL;
	enum err err = pki_certificates_load(path, "pass", &chain, &complaint);
	EVP_PKEY *key = chain ? X509_get_pubkey(sk_X509_value(chain, 0)) : NULL;
	pki_certificates_free(chain);
	return judge_key(err, key);
}

static const char *read_key(const char *path)
{
	EVP_PKEY *key = NULL;
	enum err err = pki_key_load(path, "pass", &key, &complaint);
	return judge_key(err, key);
}

static const char *read_request(const char *path)
{
	EVP_PKEY *key = NULL;
	enum err err = pki_csr_read(path, &key, NULL, &complaint);
	return judge_key(err, key);
}

static struct escrow escrow;

static const char *read_recipient(const char *path)
{
	uint8_t hash[SHA256_SIZE];
	if (escrow_open(path, NULL, &escrow, &complaint) != ERR_OK)
		return complaint.text;
	return pki_key_hash(leaf_key, hash) && memcmp(hash, escrow.recipient.hash, sizeof hash) == 0
	               ? ""
	               : "another key";
}

struct file_case {
	file_reader *read;
	const char *command, *cause; /* NULL: the file is taken */
};

static void check_cases(const struct file_case *cases, size_t count)
{
	for (const struct file_case *row = cases; row < cases + count; row++) {
		const char *result = row->read(make_file(row->command));
		if (row->cause ? !strstr(result, row->cause) : *result)
			CU_ASSERT_STRING_EQUAL(result, row->command);
	}
}

static void each_option_takes_the_usual_forms(void)
{
	static const struct file_case cases[] = {
		{ read_chain, PKCS7 "-outform der", NULL },
		{ read_chain, PKCS7 "| sed s/PKCS7/CERTIFICATE/", NULL },
		{ read_chain, EXPORT "-legacy", NULL },
		{ read_chain, "openssl x509 -in leaf.pem -addtrust clientAuth | iconv -t utf-16",
		  NULL },
		{ read_chain, "cat root.key leaf.key root.pem leaf.pem; head -3 root.pem", NULL },
		{ read_key, EXPORT, NULL },
		{ read_key, ENCRYPT "-outform der", NULL },
		{ read_key, "head -3 root.pem; cat leaf.key root.key", NULL },
		{ read_request, REQUEST "| sed 's/CERTIFICATE/NEW &/' | tr '\\n' ' '", NULL },
		{ read_request, "openssl pkey -in leaf.key -aes128 -passout pass:unknown; " REQUEST,
		  NULL },
		{ read_recipient, "openssl rsa -in leaf.key -RSAPublicKey_out | grep -v ^-", NULL },
	};
	check_cases(cases, COUNT(cases));
}

static void unreadable_file_is_refused_with_its_cause(void)
{
	static const struct file_case cases[] = {
		{ read_chain, "cat leaf.key", "holds no certificate, only a private key" },
		{ read_chain, "openssl x509 -in root.pem -addreject serverAuth",
		  "marked as rejected" },
		{ read_chain, "echo; head -3 leaf.pem", "f:2: the block has no END line" },
		{ read_key, "sed 1s/-// leaf.key; cat leaf.pem",
		  "the block that ends here has no BEGIN line" },
		{ read_recipient, "sed 1d leaf.pem; cat root.pem",
		  "the block that ends here has no BEGIN line" },
		{ read_key,
		  "openssl rsa -in leaf.key -traditional -aes128 -passout file:pass | sed 9d",
		  "f:1: the RSA PRIVATE KEY is damaged" },
		{ read_chain, EXPORT "| head -c 900", "is cut off or damaged" },
		{ read_chain, EXPORT "-certpbe NONE | LC_ALL=C sed s/Leaf/Loaf/",
		  "the integrity check fails" },
		{ read_key, EXPORT "-certpbe NONE | LC_ALL=C sed s/Leaf/Loaf/",
		  "the integrity check fails" },
		{ read_key, EXPORT "-nomac " SPOIL_AES, "OpenSSL lacks an algorithm" },
		{ read_key, ENCRYPT "-outform der " SPOIL_AES, "OpenSSL lacks an algorithm" },
		{ read_key,
		  "openssl rsa -in leaf.key -traditional -aes128 -passout file:pass | sed "
		  "s/AES-128/NEW/",
		  "OpenSSL lacks an algorithm" },
		{ read_key, "cat leaf.key; chmod 604 f", "others may read it" },
		{ read_request, "cat leaf.pem",
		  "holds no certificate request, only a certificate" },
	};
	check_cases(cases, COUNT(cases));
}

static void escrow_is_for_the_end_of_one_chain(void)
{
	static const struct file_case cases[] = {
		{ read_recipient,
		  NEW_EC "-subj /CN=Other " LEAF "-keyout other.key; cat root.pem leaf.pem",
		  "not one chain" },
		{ read_recipient, "cat leaf.pem; " NEW_EC "-subj /CN=Other -keyout other.key",
		  "not one chain" },
		{ read_recipient,
		  "openssl pkey -pubout -in leaf.key; openssl pkey -pubout -in root.key",
		  "several public keys" },
		{ read_recipient,
		  "openssl req -x509 -key leaf.key -subj /CN=Authority; head -3 leaf.pem",
		  "no END line" },
		{ read_recipient, "openssl req -x509 -key leaf.key -subj /CN=Authority",
		  "marked as an authority's" },
		{ read_recipient, "cat leaf.pem leaf.key | iconv -t utf-16", "belongs offline" },
		{ read_recipient, EXPORT, "belongs offline" },
		{ read_recipient, "openssl pkcs12 -export -nokeys -in leaf.pem -passout file:pass",
		  "openssl pkcs12 -legacy -nokeys" },
		{ read_recipient, "echo ssh-rsa AAAA", "ssh-keygen -e -m PKCS8" },
		{ read_recipient, "cat root.pem leaf.pem root.pem", NULL },
	};
	check_cases(cases, COUNT(cases));
	CHECK_TEXT(escrow.recipient.description, "CN=Leaf (RSA, 2048 bits, SHA-256 ");
	CU_ASSERT_STRING_EQUAL(escrow.recipient.warning.text, "");
}

static void key_comes_through_a_pipe(void)
{
	char path[32];
	/* NOLINTNEXTLINE(cert-env33-c): a constant */
	FILE *source = popen("cat leaf.key", "re");
	CU_ASSERT_PTR_NOT_NULL_FATAL(source);
	snprintf(path, sizeof path, "/dev/fd/%d", fileno(source));
	CU_ASSERT_STRING_EQUAL(read_key(path), "");
	pclose(source);
}

static void pbmac1_is_verified_or_named(void)
{
	CHECK_TEXT(read_key(make_file("cat \"$CORPUS/pkcs12-pbmac1\"")),
	           OpenSSL_version_num() >= 0x30400000L ? "another key" : "PBMAC1");
}

/* A wrong passphrase gives a right padding once in 256 times, and then other errors. */
static void wrong_passphrase_is_never_taken_for_a_lacking_algorithm(void)
{
	static const char *const makers[] = {
		ENCRYPT "-iter 1",
		"openssl rsa -in leaf.key -traditional -aes128 -passout file:pass"
	};
	for (size_t i = 0; i < COUNT(makers); i++) {
		make_file(makers[i]);
		for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
			char passphrase[16];
			EVP_PKEY *key = NULL;
			snprintf(passphrase, sizeof passphrase, "%d", attempt);
			runner_write("wrong", passphrase);
			CHECK_EQUAL(pki_key_load("f", "wrong", &key, &complaint), ERR_CONFIG);
			CU_ASSERT_STRING_EQUAL_FATAL(complaint.text, "f: the passphrase is wrong");
		}
	}
}

static void check_others(const char *command, const char *expected)
{
	struct key_file file = { .path = make_file(command), .passphrase_file = "pass" };
	char others[512] = "";
	CHECK_EQUAL(key_file_read(&file, &complaint), ERR_OK);
	for (size_t i = 0; i < file.other_count; i++)
		snprintf(others + strlen(others), sizeof others - strlen(others), "%s;",
		         file.others[i]);
	CU_ASSERT_STRING_EQUAL(others, expected);
	key_file_finish(&file);
}

/* Java's keytool has made the store. */
static void parts_that_an_import_leaves_out_are_named(void)
{
	check_others("cat \"$CORPUS/pkcs12-secret-key\"", "the secret key \"records\";");
	check_others("sed 's/CERTIFICATE/NEW THING/' root.pem; openssl ecparam -name P-256; cat "
	             "leaf.key; " REQUEST,
	             "the block NEW THING in line 1;a certificate request;");
}

static void settings_with_pkcs7_get_a_command_that_converts_it(void)
{
	static const char *const makers[] = { PKCS7, PKCS7 "-outform der",
		                              PKCS7 "| sed s/PKCS7/CERTIFICATE/" };
	for (size_t i = 0; i < COUNT(makers); i++) {
		char command[256];
		struct secret *content = NULL;
		pki_certificates *chain = NULL;
		CU_ASSERT_EQUAL_FATAL(key_file_load(make_file(makers[i]), &content, &complaint),
		                      ERR_OK);
		CHECK_EQUAL(rename("f", "given"), 0);
		CHECK_EQUAL(pem_read_certificates((struct bytes){ content->data, content->size },
		                                  "given", digest_context(), &chain, &complaint),
		            ERR_CONFIG);
		secret_destroy(content);
		CU_ASSERT_PTR_NOT_NULL_FATAL(strstr(complaint.text, "openssl"));
		snprintf(command, sizeof command, "%.200s && grep -q 'subject=CN *= *Leaf' FILE",
		         strstr(complaint.text, "openssl"));
		make_file(command);
	}
}

TESTS_WITH("cli: user_files", set_up, tear_down, SAY(each_option_takes_the_usual_forms),
           SAY(unreadable_file_is_refused_with_its_cause), SAY(escrow_is_for_the_end_of_one_chain),
           SAY(key_comes_through_a_pipe), SAY(pbmac1_is_verified_or_named),
           SAY(wrong_passphrase_is_never_taken_for_a_lacking_algorithm),
           SAY(parts_that_an_import_leaves_out_are_named),
           SAY(settings_with_pkcs7_get_a_command_that_converts_it))
