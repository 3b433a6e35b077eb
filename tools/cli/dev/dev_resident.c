#include "tools/cli/dev/dev_resident.h"
#include "common/base/clock.h"
#include "common/base/text/shell_word.h"
#include "common/pki/key.h"
#include "tools/cli/dev/dev_run.h"
#include "tools/cli/dev/dev_tpm.h"
#include "tools/cli/dev/dev_tool.h"
#include <openssl/pem.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define LOOK_EVERY_MS 50

/* This file marks a token that has its PINs and the demonstration key. */
#define COMPLETE_FILE "resident/complete"

static void describe_token(const struct dev *dev, const struct dev_node *node,
                           struct dev_token_access *token)
{
	*token = (struct dev_token_access){
		.node = node,
		.module = dev->resident_module,
		.label = DEV_RESIDENT_LABEL,
		.stem = path_join(dev_path(dev, node, "resident"), "token"),
	};

	if (dev_has_tpm(dev, node))
		dev_tpm_add_variables(dev, token);
	else
		dev_token_add_variable(token, "SOFTHSM2_CONF",
		                       dev_path(dev, node, "resident/softhsm2.conf"));
}

/* ---- Settings */

enum err dev_resident_make_files(const struct dev *dev, const struct dev_node *node,
                                 struct complaint *complaint)
{
	struct dev_token_access token;
	struct buf text = DEV_EMPTY_TEXT;

	describe_token(dev, node, &token);
	enum err err = dev_make_token_files(path_parent(token.stem.text).text,
	                                    !dev_has_tpm(dev, node), complaint);
	if (err != ERR_OK)
		return err;

	buf_add_format(&text,
	               "# With these variables, a shell reaches the second token of node %s.\n",
	               node->name);
	dev_token_add_variable(&token, "RESIDENT_MODULE", token.module);
	for (size_t i = 0; i < token.variable_count; i++)
		buf_add_format(&text, "export %s\n",
		               shell_word_quote(token.variables[i].text).text);
	return dev_save_text(&text, dev_path(dev, node, "resident/env"), 0600, complaint);
}

void dev_resident_add_settings(struct buf *text, const struct dev *dev, const struct dev_node *node)
{
	struct dev_token_access token;

	describe_token(dev, node, &token);
	buf_add_format(text, "[resident]\nmodule = %s\nuri = pkcs11:token=%s\n", token.module,
	               token.label);
	buf_add_format(text, "pin_file = resident/token.pin\n\n");

	for (size_t i = 0; i < token.variable_count; i++) {
		const char *pair = token.variables[i].text;
		size_t name_size = strcspn(pair, "=");
		buf_add_format(text, "[resident-environment %.*s]\nvalue = %s\n\n", (int)name_size,
		               pair, pair + name_size + 1);
	}
}

/* ---- The token */

static enum err save_public_key(const EVP_PKEY *key, const char *path, struct complaint *complaint)
{
	struct buf text = DEV_EMPTY_TEXT;
	BIO *memory = BIO_new(BIO_s_mem());
	if (!memory || !PEM_write_bio_PUBKEY(memory, key)) {
		BIO_free(memory);
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	}

	char *pem = NULL;
	long size = BIO_get_mem_data(memory, &pem);
	buf_add(&text, pem, (size_t)size);
	BIO_free(memory);
	return dev_save_text(&text, path, 0644, complaint);
}

/* The first token's key is created here, and the other tokens get the same. */
static enum err prepare_demo_key(const struct dev *dev, struct complaint *complaint)
{
	EVP_PKEY *key = NULL;

	enum err err = pki_key_load_or_create(dev_path(dev, NULL, "demo.key"), &key, complaint);
	if (err == ERR_OK)
		err = save_public_key(key, dev_path(dev, NULL, "demo.pub"), complaint);

	EVP_PKEY_free(key);
	return err;
}

static enum err import_object(const struct dev_token_access *token, const char *type,
                              const char *file, struct complaint *complaint)
{
	/* clang-format off */
	const char *argv[] = {
		"pkcs11-tool", "--module", token->module, "--token-label", token->label,
		"--login", "--pin", DEV_PIN_ARGUMENT, "--write-object", file, "--type", type,
		"--label", DEV_DEMO_LABEL, "--id", DEV_DEMO_ID_HEX, "--usage-sign", NULL
	};
	/* clang-format on */

	return dev_token_run(token, argv, complaint);
}

static enum err make_softhsm_token(const struct dev *dev, const struct dev_token_access *token,
                                   struct complaint *complaint)
{
	enum err err = dev_token_initialise(token, complaint);
	if (err == ERR_OK)
		err = import_object(token, "privkey", dev_path(dev, NULL, "demo.key"), complaint);
	if (err == ERR_OK)
		err = import_object(token, "pubkey", dev_path(dev, NULL, "demo.pub"), complaint);
	return err;
}

static enum err make_token(const struct dev *dev, const struct dev_token_access *token,
                           struct complaint *complaint)
{
	const struct dev_node *node = token->node;
	struct buf nothing = DEV_EMPTY_TEXT;

	/* An interrupted `craton dev add` may have left half a token. */
	dev_remove_tree(dev_path(dev, node, "resident/tokens"));
	enum err err = dev_resident_make_files(dev, node, complaint);
	if (err == ERR_OK)
		err = prepare_demo_key(dev, complaint);
	if (err != ERR_OK)
		return err;

	if (dev_has_tpm(dev, node))
		err = dev_tpm_make_token(dev, token, complaint);
	else
		err = make_softhsm_token(dev, token, complaint);
	if (err != ERR_OK)
		return err;

	return dev_save_text(&nothing, dev_path(dev, node, COMPLETE_FILE), 0600, complaint);
}

enum err dev_resident_start(const struct dev *dev, const struct dev_node *node,
                            struct complaint *complaint)
{
	struct dev_token_access token;
	enum err err = ERR_OK;
	if (!dev_has_second_token(dev, node))
		return ERR_OK;

	describe_token(dev, node, &token);
	if (dev_has_tpm(dev, node))
		err = dev_tpm_start(dev, &token, complaint);
	if (err == ERR_OK && path_is_absent(dev_path(dev, node, COMPLETE_FILE)))
		err = make_token(dev, &token, complaint);
	return err;
}

/* ---- Offering and attaching */

/* Makes the node search its token now. Returns ERR_NOT_YET while it cannot. */
static enum err search_token(struct admin *admin, const struct dev_node *node, deadline_ms deadline,
                             struct complaint *complaint)
{
	Craton__OfferListRequest body = CRATON__OFFER_LIST_REQUEST__INIT;
	Craton__Reply *reply = NULL;
	const struct client_member *member = admin_member(admin, node->name, complaint);
	if (!member)
		return ERR_NOT_FOUND;

	body.is_fresh = true;
	enum err err = admin_call_member(admin, member, REQUEST_FOR(offer_list, &body),
	                                 deadline_left(deadline), &reply, complaint);
	if (err == ERR_OK && *reply->offer_list->trouble)
		err = complain(complaint, ERR_NOT_YET, "node %s: %s", node->name,
		               reply->offer_list->trouble);

	reply_free(reply);
	return err;
}

/* A node serves before it has opened its second token. */
static enum err await_search(const struct dev *dev, const struct dev_node *node,
                             struct complaint *complaint)
{
	deadline_ms deadline = deadline_in(dev_patience_ms(dev));
	struct admin admin;
	enum err err = admin_conf_open(dev_path(dev, NULL, "admin.conf"), IDENTITY_ADMIN, &admin,
	                               complaint);
	if (err != ERR_OK)
		return err;

	for (;;) {
		err = search_token(&admin, node, deadline, complaint);
		if (err != ERR_NOT_YET && !retry_is_transient(err))
			break;

		poll(NULL, 0, LOOK_EVERY_MS);
		if (deadline_passed(deadline))
			break;
	}

	admin_close(&admin);
	return err;
}

static enum err run_command(const struct dev *dev, const struct dev_node *node,
                            const char *const *argv, const char *what, struct complaint *complaint)
{
	struct child child = {
		.argv = argv,
		.log = dev_path(dev, node, "resident/token.log"),
	};
	return dev_tool_wait(&child, child_start(&child), what, complaint);
}

enum err dev_resident_offer(const struct dev *dev, const struct dev_node *node,
                            const struct dev_programs *programs, struct complaint *complaint)
{
	if (!dev_has_second_token(dev, node))
		return ERR_OK;

	const char *uri = "pkcs11:object=" DEV_DEMO_LABEL;
	const char *conf = dev_path(dev, node, "cratond.conf");
	const char *argv[] = { programs->cratond, "-c",           conf, "offer", uri,
		               "--slot",          DEV_SLOT_LABEL, NULL };
	struct path what = path_format("node %s runs, but does not offer its key", node->name);

	enum err err = run_command(dev, node, argv, what.text, complaint);
	if (err != ERR_OK)
		return err;
	return await_search(dev, node, complaint);
}

enum err dev_resident_attach(const struct dev *dev, const struct dev_programs *programs,
                             struct complaint *complaint)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < dev->node_count; i++)
		err = dev_resident_offer(dev, &dev->nodes[i], programs, complaint);
	if (err != ERR_OK)
		return err;

	const char *conf = dev_path(dev, NULL, "admin.conf");
	const char *argv[] = { programs->craton, "-c",     conf,           "key", "attach",
		               DEV_DEMO_LABEL,   "--slot", DEV_SLOT_LABEL, NULL };
	return run_command(dev, dev->nodes, argv, "attaching the resident key", complaint);
}

void dev_resident_print_hints(const struct dev *dev)
{
	struct shell_word dir = shell_word_quote(dev->dir);
	bool has_tpms = dev->resident == DEV_RESIDENT_TPM;

	printf("The key `" DEV_DEMO_LABEL "` stays in each node's %s. Sign with it, and verify:\n",
	       has_tpms ? "simulated TPM" : "second SoftHSM");
	printf("  echo hello | pkcs11-tool --module \"$CRATON_MODULE\" --pin env:CRATON_PIN \\\n");
	printf("    --sign --id " DEV_DEMO_ID_HEX " -m ECDSA-SHA256 -f openssl -o hello.sig\n");
	printf("  echo hello | openssl dgst -sha256 -verify %s/demo.pub -signature hello.sig\n",
	       dir.text);
	printf("To store other keys, run `craton slot set " DEV_SLOT_LABEL
	       " --software-keys allow`.\n");
	if (!has_tpms)
		return;

	printf("Kill a TPM, see the key's holders, and start the TPM again:\n");
	printf("  craton dev kill " DEV_TPM_PREFIX "a --dir %s\n", dir.text);
	printf("  craton key offered\n");
	printf("  craton dev start " DEV_TPM_PREFIX "a --dir %s\n", dir.text);
}
