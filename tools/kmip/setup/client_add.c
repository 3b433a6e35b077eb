/* craton-kmip client add, and the same step of `init`. */
#include "common/base/file.h"
#include "common/base/text/shell_word.h"
#include "tools/kmip/group_checks.h"
#include "tools/kmip/setup/advice.h"
#include "tools/kmip/setup/expiry.h"
#include "tools/kmip/setup/setup_private.h"
#include <errno.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- the list */

/* Returns the client's most recently removed certificate, or NULL. It is the first one, because
 * each saving moves the earlier removals to the end of the file. */
static const struct client_entry *find_removed(const struct kmip_setup *setup)
{
	for (size_t i = 0; i < setup->clients.count; i++) {
		const struct client_entry *entry = &setup->clients.entries[i];
		if (!entry->certificate && strcmp(entry->client.name, setup->name) == 0)
			return entry;
	}
	return NULL;
}

/* A client keeps its group, and so its keys, through a renewal, a new name and a removal. */
static struct service_client choose_identity(const struct kmip_setup *setup, const char *name,
                                             const struct client_entry *listed)
{
	const struct client_entry *model = client_file_find_name(&setup->clients, name);
	if (listed && (!model || strcmp(listed->client.name, name) == 0))
		model = listed;
	if (!model)
		model = find_removed(setup);

	const char *group = setup->options->group;
	if (!group)
		group = model ? model->client.group : name;

	struct service_client client = { "", "" };
	snprintf(client.name, sizeof client.name, "%s", name);
	snprintf(client.group, sizeof client.group, "%s", group);
	return client;
}

/* Moves all certificates of the client to its group. Sets `former` if one was in another group.
 * Returns true if one was pasted into the file, and so still needs its annotation. */
static bool move_certificates(struct client_file *file, const struct service_client *client,
                              struct service_client *former)
{
	bool has_pasted = false;
	for (size_t i = 0; i < file->count; i++) {
		struct client_entry *entry = &file->entries[i];
		if (!entry->certificate || strcmp(entry->client.name, client->name) != 0)
			continue;

		if (strcmp(entry->client.group, client->group) != 0)
			*former = entry->client;
		has_pasted |= !entry->is_annotated;
		entry->client = *client;
		entry->has_default_group = false;
	}
	return has_pasted;
}

static void warn_of_changes(const struct kmip_setup *setup, const struct service_client *former)
{
	const struct service_client *client = &setup->entry->client;
	if (strcmp(former->name, client->name) != 0)
		fprintf(stderr,
		        "craton-kmip: warning: the certificate of \"%s\" is now listed as \"%s\". "
		        "Everything that uses this certificate is one client\n",
		        former->name, client->name);

	if (strcmp(former->group, client->group) != 0 && setup->settings->has_groups)
		fprintf(stderr,
		        "craton-kmip: warning: \"%s\" has moved to the group \"%s\", "
		        "and no longer sees the keys of the group \"%s\". "
		        "If it still needs them, repeat this command with --group %s\n",
		        client->name, client->group, former->group,
		        shell_word_quote(former->group).text);
}

/* Returns another client of the group, preferably one that is not removed, or NULL. */
static const struct client_entry *find_fellow(const struct kmip_setup *setup,
                                              const struct service_client *client)
{
	const struct client_entry *fellow = NULL;
	for (size_t i = 0; i < setup->clients.count; i++) {
		const struct client_entry *entry = &setup->clients.entries[i];
		if (strcmp(entry->client.group, client->group) == 0 &&
		    strcmp(entry->client.name, client->name) != 0 &&
		    (!fellow || !fellow->certificate))
			fellow = entry;
	}
	return fellow;
}

static void report_group(const struct kmip_setup *setup)
{
	const struct service_client *client = &setup->entry->client;
	const struct client_entry *fellow = find_fellow(setup, client);
	if (!setup->settings->has_groups)
		return;

	if (fellow)
		fprintf(stderr,
		        "craton-kmip: \"%s\" joins the existing group \"%s\", and sees the keys of "
		        "\"%s\"\n",
		        client->name, client->group, fellow->client.name);
	else if (setup->options->client && !setup->options->group && setup->clients.count > 1)
		fprintf(stderr,
		        "craton-kmip: warning: \"%s\" does not see the keys of other groups. "
		        "For a replica, repeat this command with its database's --group\n",
		        client->name);
}

/* ---- the keys that a new client would see */

/* Only --group puts a new client into another client's group. */
static enum err check_default_group(const struct kmip_setup *setup,
                                    const struct service_client *client)
{
	if (setup->options->group || !setup->settings->has_groups)
		return ERR_OK;

	struct shell_word group = shell_word_quote(client->group);
	if (strcmp(client->name, client->group) != 0)
		return complain(
			setup->complaint, ERR_REFUSED,
			"a removed client \"%s\" was in the group \"%s\"; add --group %s if "
			"this one needs that group's keys, or name another group",
			client->name, client->group, group.text);

	const struct client_entry *fellow = find_fellow(setup, client);
	if (!fellow)
		return ERR_OK;

	return complain(
		setup->complaint, ERR_REFUSED,
		"the group \"%s\" exists already, and has the keys of \"%s\"; add --group %s "
		"if the new client needs them, or name another group",
		client->group, fellow->client.name, group.text);
}

/* Removed clients count, because their objects stay in the slot. */
static bool is_further_group(const struct client_file *file, const char *group)
{
	for (size_t i = 0; i < file->count; i++)
		if (strcmp(file->entries[i].client.group, group) == 0)
			return false;
	return file->count > 0;
}

/* Runs before any file of the client is written. */
static enum err check_new_client(const struct kmip_setup *setup, const char *name)
{
	if (client_file_find_name(&setup->clients, name))
		return ERR_OK;

	struct service_client client = choose_identity(setup, name, nullptr);
	enum err err = check_default_group(setup, &client);
	if (err != ERR_OK || setup->options->force ||
	    !is_further_group(&setup->clients, client.group))
		return err;

	err = group_checks_admit_group(setup->options, setup->settings, setup->complaint);
	if (err != ERR_OK)
		complaint_set(setup->complaint, "%s. --force adds the client all the same",
		              setup->complaint->text);
	return err;
}

/* ---- listing a certificate */

static const struct client_entry *find_listed(const struct kmip_setup *setup,
                                              const X509 *certificate)
{
	const struct client_entry *entry = client_file_find(&setup->clients, certificate);
	return entry && entry->certificate ? entry : nullptr;
}

static enum err list_certificate(struct kmip_setup *setup, X509 *certificate, const char *name)
{
	const struct client_entry *listed = find_listed(setup, certificate);
	struct service_client client = choose_identity(setup, name, listed);
	struct service_client former = listed ? listed->client : client;
	if (!setup->options->group && strcmp(former.group, client.group) != 0)
		return complain(setup->complaint, ERR_CONFIG,
		                "this certificate belongs to \"%s\" in the group \"%s\"; "
		                "check the file, or move the certificate with --group %s",
		                former.name, former.group, shell_word_quote(client.group).text);

	bool is_unknown = !listed && !client_file_find_name(&setup->clients, name);
	bool is_new = !listed || strcmp(former.name, client.name) != 0;
	bool is_chosen = setup->options->group &&
	                 move_certificates(&setup->clients, &client, &former);
	if (!client_file_put(&setup->clients, certificate, &client))
		return complain(setup->complaint, ERR_NO_MEMORY, "out of memory");

	setup->entry = client_file_find(&setup->clients, certificate);
	bool has_moved = strcmp(former.group, client.group) != 0;
	if (!is_new && !has_moved && !is_chosen)
		return ERR_OK;

	enum err err = kmip_setup_save_clients(setup);
	if (err != ERR_OK)
		return err;

	if (is_unknown || has_moved)
		report_group(setup);
	warn_of_changes(setup, &former);
	return ERR_OK;
}

/* ---- an appliance's certificate */

static bool has_issued_another(const pki_certificates *chain, int index)
{
	const X509_NAME *subject = X509_get_subject_name(sk_X509_value(chain, index));
	for (int i = 0; i < sk_X509_num(chain); i++)
		if (i != index &&
		    X509_NAME_cmp(subject, X509_get_issuer_name(sk_X509_value(chain, i))) == 0)
			return true;
	return false;
}

/* An exported chain can have any order. Returns NULL unless it has exactly one end. */
static X509 *find_leaf(const pki_certificates *chain)
{
	X509 *leaf = NULL;
	for (int i = 0; i < sk_X509_num(chain); i++) {
		if (has_issued_another(chain, i))
			continue;
		if (leaf)
			return NULL;
		leaf = sk_X509_value(chain, i);
	}
	return leaf;
}

static enum err add_given_certificate(struct kmip_setup *setup)
{
	const char *path = setup->options->certificate;
	pki_certificates *chain = NULL;
	enum err err = pki_certificates_read(path, &chain, setup->complaint);
	X509 *leaf = find_leaf(chain);
	if (err == ERR_OK && !leaf)
		err = complain(setup->complaint, ERR_CONFIG,
		               "%s: holds several certificates that are not one chain; add each "
		               "from a file of its own",
		               path);

	if (err == ERR_OK)
		err = pki_key_check(X509_get0_pubkey(leaf), path, setup->complaint);
	if (err == ERR_OK && !find_listed(setup, leaf))
		err = check_new_client(setup, setup->name);
	if (err == ERR_OK)
		err = list_certificate(setup, leaf, setup->name);
	pki_certificates_free(chain);
	return err;
}

/* ---- generated files */

static struct path name_client_file(const struct kmip_setup *setup, const char *ending)
{
	return path_format("%s/clients/%s.%s", setup->folder.text, setup->name, ending);
}

/* Returns the entry of clients/NAME.pem, which may be a removed one, or NULL. */
static const struct client_entry *find_generated(const struct kmip_setup *setup)
{
	const struct client_entry *entry = NULL;
	pki_certificates *chain = NULL;
	struct complaint ignored;
	if (kmip_is_file_name(setup->name) &&
	    pki_certificates_read(name_client_file(setup, "pem").text, &chain, &ignored) == ERR_OK)
		entry = client_file_find(&setup->clients, sk_X509_value(chain, 0));
	pki_certificates_free(chain);
	return entry;
}

/* Gives the key to --user, and writes it with its certificate into one file, for MongoDB. */
static enum err write_combined_file(const struct kmip_setup *setup, const pki_certificates *chain,
                                    bool is_new_client)
{
	const char *key = setup->key.text;
	struct stat status;
	if (file_chown(key, setup->client_access.user, (gid_t)-1) != 0 || stat(key, &status) != 0)
		return complain(setup->complaint, ERR_IO, "%s: its owner cannot be set: %s", key,
		                file_strerror(errno));

	struct buf text = { .size_max = PKI_CERTIFICATES_SIZE_MAX };
	enum err err = file_read(key, &text);
	if (err != ERR_OK || !text.size || memchr(text.data, 0, text.size))
		err = complain(setup->complaint, ERR_CONFIG, "%s: cannot be read as PEM text", key);
	buf_add_format(&text, "\n# %s\n", setup->name);
	if (err == ERR_OK)
		err = pki_certificates_encode(chain, &text, setup->complaint);

	/* The file gets the key's access if the file, its client or its owner is new. */
	struct stat present;
	bool has_own_access = !is_new_client && stat(setup->combined.text, &present) == 0 &&
	                      (present.st_uid == status.st_uid || !setup->options->user);
	const struct file_options options = { FILE_ACCESS(0400, FILE_KEEP_READERS),
		                              .model = has_own_access ? NULL : key };
	if (err == ERR_OK)
		err = file_save(setup->combined.text, (struct bytes){ text.data, text.size },
		                &options, setup->complaint);
	buf_finish(&text);
	return err;
}

/* A new certificate is listed before it replaces the files, which a running database may read. */
static enum err generate_files(struct kmip_setup *setup, const char *listed_name, bool replaces)
{
	enum err err = check_new_client(setup, listed_name);
	if (err != ERR_OK)
		return err;

	setup->key = name_client_file(setup, "key");
	setup->certificate = name_client_file(setup, "pem");
	setup->combined = name_client_file(setup, "combined.pem");
	struct path folder = path_parent(setup->key.text);
	if (file_check_links(setup->combined.text, setup->complaint) != ERR_OK)
		return ERR_REFUSED;
	if (file_make_folder(folder.text, 0755) != ERR_OK || access(folder.text, W_OK) != 0)
		return complain(setup->complaint, ERR_IO,
		                "%s: cannot be written: %s; run this as its owner", folder.text,
		                file_strerror(errno));

	struct kmip_tls_pair pair = {
		.key_file = setup->key.text,
		.certificate_file = setup->certificate.text,
		.wanted = { setup->name, "clientAuth", NULL },
		.access = setup->client_access,
		.renewal = kmip_advise_client(setup->file.text, "add", setup->name, "--renew"),
	};
	err = replaces ? kmip_tls_pair_prepare(setup, &pair) : kmip_tls_pair_complete(setup, &pair);
	if (err == ERR_OK)
		err = list_certificate(setup, sk_X509_value(pair.chain, 0), listed_name);
	if (err == ERR_OK && replaces)
		err = kmip_tls_pair_install(setup, &pair, setup->options->renew);
	if (err == ERR_OK)
		err = write_combined_file(setup, pair.chain, replaces && !setup->options->renew);

	kmip_tls_pair_finish(&pair);
	return err;
}

enum err kmip_setup_make_first_client(struct kmip_setup *setup)
{
	const struct client_entry *generated = find_generated(setup);
	if (generated && generated->certificate) {
		struct service_client client = generated->client;
		return generate_files(setup, client.name, false);
	}
	if (!generated && !find_removed(setup))
		return generate_files(setup, setup->name, false);

	const struct client_entry *other = client_file_find_name(&setup->clients, setup->name);
	if (other)
		return list_certificate(setup, other->certificate, setup->name);

	struct service_client former = choose_identity(setup, setup->name, nullptr);
	struct path group = path_format("--group %s", shell_word_quote(former.group).text);
	fprintf(stderr,
	        "craton-kmip: warning: the client \"%s\" was removed, and stays so; `%s` gives it "
	        "a new key\n",
	        setup->name,
	        kmip_advise_client(setup->file.text, "add", setup->name, group.text).text);
	return ERR_OK;
}

/* ---- the command */

static enum err check_addition(struct kmip_setup *setup)
{
	const struct options *options = setup->options;
	if (!client_file_is_name(setup->name))
		return complain(setup->complaint, ERR_USAGE,
		                "\"%.100s\": a client's name has 1 to 64 bytes of printable text",
		                setup->name);
	if (options->certificate && (options->renew || options->user || options->key_type))
		return complain(setup->complaint, ERR_USAGE,
		                "--renew, --user and --key-type are for a generated key; leave "
		                "them out with --certificate");
	return ERR_OK;
}

static enum err add_client(struct kmip_setup *setup)
{
	const struct options *options = setup->options;
	if (options->certificate)
		return add_given_certificate(setup);

	/* The key of a listed client may have been moved to its own host. */
	const struct client_entry *listed = client_file_find_name(&setup->clients, setup->name);
	const struct client_entry *generated = find_generated(setup);
	bool is_in_use = generated && generated->certificate;
	bool has_key = is_in_use && path_exists(name_client_file(setup, "key"));
	if (listed && !has_key && !options->renew && !options->user && !options->key_type)
		return list_certificate(setup, listed->certificate, setup->name);

	if (!kmip_is_file_name(setup->name))
		return complain(setup->complaint, ERR_USAGE,
		                "\"%s\" cannot name a key's file; use letters, digits, dashes and "
		                "underscores",
		                setup->name);
	if (is_in_use && strcmp(generated->client.name, setup->name) != 0)
		return complain(setup->complaint, ERR_CONFIG,
		                "%s belongs to the client \"%s\"; choose another name",
		                name_client_file(setup, "pem").text, generated->client.name);
	if (options->renew && !listed && !path_exists(name_client_file(setup, "pem")))
		return complain(setup->complaint, ERR_NOT_FOUND,
		                "there is no client \"%s\" to renew; see `%s`", setup->name,
		                kmip_advise_command(setup->file.text, "client list").text);

	/* A removed client's key may have been stolen, so it is never certified again. */
	bool was_removed = !is_in_use && (generated || find_removed(setup));
	return generate_files(setup, setup->name, options->renew || was_removed);
}

static enum err print_addition(struct kmip_setup *setup)
{
	kmip_setup_print_client(setup);
	for (size_t i = 0; i < setup->clients.count; i++) {
		const struct client_entry *other = &setup->clients.entries[i];
		if (other->certificate && other < setup->entry &&
		    strcmp(other->client.name, setup->name) == 0)
			printf("An earlier certificate of this name stays accepted, and reaches "
			       "the same keys. "
			       "Once it is out of use, run: %s\n",
			       kmip_advise_removal(setup->file.text, other).text);
	}

	kmip_expiry_print(setup->file.text, setup->settings);
	return ERR_OK;
}

enum err kmip_run_client_add(const struct options *options, struct kmip_settings *settings,
                             struct complaint *complaint)
{
	static kmip_setup_step *const steps[] = {
		check_addition,
		kmip_setup_load_settings,
		kmip_setup_lock_folder,
		kmip_setup_open_clients,
		add_client,
		print_addition,
		NULL,
	};
	struct kmip_setup setup = { options, settings, complaint, .name = options->operand };
	return kmip_setup_run(&setup, steps);
}
