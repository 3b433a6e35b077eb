/* The clients that the user has already. Their applications must go on finding them, and one of
 * them may list the new client as a further slot. */
#include "common/base/config/config_edit.h"
#include "common/base/file.h"
#include "common/base/text/shell_word.h"
#include "common/wire/client_config_search.h"
#include "common/wire/further_clients.h"
#include "tools/cli/certificate/renew_files.h"
#include "tools/cli/install/install_private.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

/* ---- the default client */

struct path install_find_settings(void)
{
	struct client_config config;
	struct config_warnings warnings = { .count = 0 };
	struct complaint ignored = { "" };
	struct path file = { "" };

	/* A file with a mistake counts as found, because the search stops there. */
	enum err err = client_config_read(NULL, &config, &warnings, &ignored);
	if (config.file && (err != ERR_OK || config_is_accessible(&config)))
		file = file_resolve(config.file);
	client_config_release(&config);
	return file;
}

static enum err probe_settings(struct client_install *job)
{
	job->earlier_file = install_find_settings();
	return ERR_OK;
}

enum err install_keep_default(struct client_install *job)
{
	if (!job->is_in_system)
		return ERR_OK;

	enum err err = install_run_as_user(job, probe_settings);
	if (err != ERR_OK)
		return err;

	struct path own;
	struct complaint ignored = { "" };
	enum err choice = config_find_installed(job->user, NULL, own.text, &ignored);
	job->is_default = choice == ERR_NOT_FOUND && !*job->earlier_file.text;
	if (choice != ERR_OK || strcmp(file_resolve(own.text).text, job->earlier_file.text) != 0)
		return ERR_OK;

	/* The user's only client may lack the mark, for example if it was unpacked by hand. */
	struct path mark = path_join(path_parent(own.text).text, CONFIG_DEFAULT_MARK);
	if (path_exists(mark))
		return ERR_OK;

	if (install_check_protected(mark.text, &ignored) != ERR_OK)
		return complain(
			job->complaint, ERR_REFUSED,
			"the user's present client must be marked as the default, but its folder "
			"is not root's alone; run `touch %s` as its owner, then repeat the command",
			shell_word_quote(mark.text).text);
	if (file_write(mark.text, "", 0, 0644) == ERR_OK)
		return ERR_OK;
	return complain(job->complaint, ERR_IO,
	                "%s cannot be written: %s; without it the user's programs would no longer "
	                "find that client",
	                mark.text, file_strerror(errno));
}

/* ---- a further slot */

static bool has_key_file(const char *settings_file)
{
	struct client_config config = { .file = NULL };
	struct config_warnings warnings = { .count = 0 };
	struct complaint ignored;
	bool has_key = client_config_read(settings_file, &config, &warnings, &ignored) == ERR_OK &&
	               config.key_file && !path_is_absent(config.key_file);
	client_config_release(&config);
	return has_key;
}

static struct path locate_listing_file(const char *client)
{
	struct path path = path_format("%s", client);
	if (!strchr(client, '/'))
		path = path_join(install_locate_system().text, client);

	struct path inside = path_join(path.text, "craton.conf");
	if (path_exists(inside))
		path = inside;

	/* The file may be a link. Its relative paths start in the folder through which the
	 * application reads it, and that is the folder with the key. */
	struct path named = path_join(file_resolve(path_parent(path.text).text).text,
	                              basename(path.text));
	return has_key_file(named.text) ? named : file_resolve(path.text);
}

static bool is_section_name(const char *name)
{
	struct identity identity;
	struct path uri = path_format("craton:client:%s", name);
	return identity_parse(&identity, uri.text, strlen(uri.text));
}

static enum err compose_section(struct client_install *job, const struct client_config *config)
{
	const char *name = basename(job->folder.text);
	if (!is_section_name(name) || strpbrk(job->file.text, "\"\r\n"))
		return complain(
			job->complaint, ERR_CONFIG,
			"%s cannot be listed; choose a --folder whose name has only letters, "
			"digits, '-', '_' and '.'",
			job->folder.text);

	for (size_t i = 0; i < config->client_count; i++) {
		const struct further_client *client = &config->clients[i];
		if (strcmp(file_resolve(client->file).text, job->file.text) == 0)
			return ERR_OK;
		if (strcmp(client->name, name) == 0)
			return complain(
				job->complaint, ERR_CONFIG,
				"%s lists another [client %s]; choose a --folder of another "
				"name",
				config->file, name);
	}

	if (config->slot_label && !config->client_count && !job->options->force)
		return complain(
			job->complaint, ERR_REFUSED,
			"%s names its slot by a label, so a further slot would change that slot's "
			"id to %d; write the id that `craton doctor` shows under [slot] instead, "
			"or add --force if no program selects the slot by its id",
			config->file, SLOT_ID_BASE);
	if (config->client_count + 1 == CLIENT_SLOTS_MAX)
		return complain(
			job->complaint, ERR_TOO_BIG,
			"%s has the most slots that a process can see, %d; remove one first",
			config->file, CLIENT_SLOTS_MAX);

	job->listing_text = path_format("\n[client %s]\nfile = \"%s\"\n", name, job->file.text);
	return ERR_OK;
}

/* C_Initialize fails for all slots if the user cannot read the files of one. */
static enum err check_reachable(struct client_install *job)
{
	if (access(job->file.text, R_OK) == 0 || errno == ENOENT)
		return ERR_OK;

	return complain(job->complaint, ERR_REFUSED,
	                "user %s has no access to %s; choose another --folder",
	                install_name_user(job->user).text, job->folder.text);
}

enum err install_prepare_listing(struct client_install *job)
{
	job->listing_file = locate_listing_file(job->options->add_to);
	const char *file = job->listing_file.text;
	if (path_is_absent(file) || strcmp(file_resolve(file).text, job->file.text) == 0)
		return complain(job->complaint, ERR_CONFIG,
		                "--add-to %s: name another installed client, or the path of its "
		                "craton.conf",
		                job->options->add_to);

	struct client_config config = { .file = NULL };
	struct config_warnings warnings = { .count = 0 };
	enum err err = install_check_protected(file_resolve(file).text, job->complaint);
	if (err == ERR_OK)
		err = client_config_read(file, &config, &warnings, job->complaint);
	if (err == ERR_OK && !config.key_file)
		err = complain(
			job->complaint, ERR_CONFIG,
			"%s has no key, so several users may depend on it; leave out --add-to, "
			"and list the client by hand as craton.conf(5) describes",
			file);
	if (err == ERR_OK)
		err = install_adopt_user(job, config.key_file);
	if (err == ERR_OK)
		err = compose_section(job, &config);
	client_config_release(&config);

	return err == ERR_OK ? install_run_as_user(job, check_reachable) : err;
}

static enum err append_section(struct client_install *job)
{
	uint32_t id = 0;
	enum err err = install_give_slot_id(job, &id);
	if (err != ERR_OK)
		return err;

	job->has_changed = true;
	struct path text = path_format("%sid = %u\n", job->listing_text.text, id);
	return config_append(job->listing_file.text, text.text, job->complaint);
}

enum err install_write_listing(struct client_install *job)
{
	const char *file = job->listing_file.text;
	int lock;

	/* Another command may have changed the list since it was checked. */
	enum err err = renew_lock_file(path_parent(file).text, &lock, job->complaint);
	job->listing_text = (struct path){ "" };
	if (err == ERR_OK)
		err = install_prepare_listing(job);
	if (err == ERR_OK && *job->listing_text.text)
		err = append_section(job);
	close(lock);

	if (err != ERR_OK)
		return complain(
			job->complaint, err,
			"%s. The client is installed, but not listed; repeat the command with "
			"--replace",
			job->complaint->text);

	printf("Listed it in %s. Those programs see its slot from their next start.\n", file);
	printf("While one slot is available, a starting server does not wait for the others. If it "
	       "needs a slot, write `required = yes` under [slot] in that client's settings.\n");
	return ERR_OK;
}
