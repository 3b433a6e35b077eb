#include "common/base/file.h"
#include "common/base/text/shell_word.h"
#include "common/wire/client_config.h"
#include "tools/kmip/setup/setup_private.h"
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define HOST_NAME_SIZE_MAX 253

/* ---- options */

bool kmip_is_ip_address(const char *name)
{
	struct in6_addr address;
	return inet_pton(strchr(name, ':') ? AF_INET6 : AF_INET, name, &address) == 1;
}

static bool is_plain_name(const char *text, size_t size_max)
{
	return *text && strlen(text) <= size_max && !text[strspn(text, NAME_LETTERS)];
}

/* The certificate of "db.combined" would overwrite a file of "db". */
bool kmip_is_file_name(const char *name)
{
	return is_plain_name(name, SERVICE_NAME_SIZE_MAX) && *name != '.' &&
	       !strstr(name, ".combined");
}

static enum err check_choices(const struct options *options, struct complaint *complaint)
{
	const struct {
		const char *option, *value, *first, *second;
	} choices[] = {
		{ "keys", options->keys, "readable", "closed" },
		{ "key-type", options->key_type, "ec", "rsa" },
		{ "cipher-suites", options->cipher_suites, "modern", "legacy" },
	};

	for (size_t i = 0; i < sizeof choices / sizeof *choices; i++) {
		const char *value = choices[i].value;
		if (value && strcmp(value, choices[i].first) != 0 &&
		    strcmp(value, choices[i].second) != 0)
			return complain(complaint, ERR_USAGE, "--%s %s: write %s or %s",
			                choices[i].option, value, choices[i].first,
			                choices[i].second);
	}
	return ERR_OK;
}

static enum err check_options(const struct options *options, struct complaint *complaint)
{
	struct address address;
	if (options->listen &&
	    kmip_settings_parse_listen(options->listen, &address, complaint) != ERR_OK)
		return complain(complaint, ERR_USAGE, "--listen %s", complaint->text);
	if (options->client && !kmip_is_file_name(options->client))
		return complain(complaint, ERR_USAGE,
		                "--client %s: a name has at most 64 letters, digits, dashes and "
		                "underscores",
		                options->client);
	if (options->group && !client_file_is_name(options->group))
		return complain(
			complaint, ERR_USAGE,
			"--group %.100s: a group's name has 1 to 64 bytes of printable text",
			options->group);

	for (size_t i = 0; i < options->names.count; i++) {
		const char *name = options->names.values[i];
		if (!is_plain_name(name, HOST_NAME_SIZE_MAX) && !kmip_is_ip_address(name))
			return complain(
				complaint, ERR_USAGE,
				"--name %s: give one host name or IP address, without a port",
				name);
	}
	return check_choices(options, complaint);
}

/* ---- files */

static bool is_same_folder(const char *first, const char *second)
{
	struct stat one, other;
	if (stat(first, &one) != 0 || stat(second, &other) != 0)
		return strcmp(first, second) == 0;
	return one.st_dev == other.st_dev && one.st_ino == other.st_ino;
}

/* The service's secrets stay root's, so that it cannot change them. */
static void choose_server_access(struct kmip_setup *setup)
{
	const struct passwd *user = getpwnam(SERVICE_USER);
	setup->server_access = FILE_ACCESS(0600, FILE_TRY_OWNER);
	if (!user || geteuid() != 0 || !is_same_folder(setup->folder.text, KMIP_FOLDER))
		return;

	setup->service_uid = user->pw_uid;
	setup->server_access = (struct file_access){ 0640, 0, user->pw_gid, FILE_SET_OWNER };
}

/* Barbican demands mode 0400 of its key. */
static enum err choose_client_access(struct kmip_setup *setup)
{
	const char *name = setup->options->user;
	setup->client_access = FILE_ACCESS(0400, FILE_TRY_OWNER);
	if (!name)
		return ERR_OK;

	const struct passwd *user = getpwnam(name);
	if (!user)
		return complain(setup->complaint, ERR_CONFIG,
		                "--user %s: this host has no such user; install the database first",
		                name);
	if (geteuid() != 0 && user->pw_uid != geteuid())
		return complain(setup->complaint, ERR_CONFIG,
		                "--user %s: only root can give a file to another user", name);

	setup->client_access.user = user->pw_uid;
	setup->client_access.rule = FILE_SET_OWNER;
	return ERR_OK;
}

enum err kmip_setup_save_clients(const struct kmip_setup *setup)
{
	return client_file_save(&setup->clients, setup->settings->clients_file, setup->complaint);
}

/* ---- locks */

/* A file is replaced by a rename, so the lock is on its folder. */
static enum err lock_folder(const char *folder, int *out, struct complaint *complaint)
{
	if (file_make_folder(folder, 0755) == ERR_OK)
		*out = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (*out < 0)
		return complain(
			complaint, ERR_IO,
			"%s: cannot be written: %s; run this as root, or name another file with -c",
			folder, file_strerror(errno));

	/* Some network file systems cannot lock a folder. The commands work there too. */
	flock(*out, LOCK_EX);
	return ERR_OK;
}

enum err kmip_setup_lock_folder(struct kmip_setup *setup)
{
	return lock_folder(setup->folder.text, &setup->folder_lock, setup->complaint);
}

/* Servers in different folders can share one clients' file. */
enum err kmip_setup_open_clients(struct kmip_setup *setup)
{
	const char *file = setup->settings->clients_file;
	struct path folder = path_parent(file_resolve(file).text);
	enum err err = ERR_OK;
	if (!is_same_folder(folder.text, setup->folder.text))
		err = lock_folder(folder.text, &setup->clients_lock, setup->complaint);
	if (err != ERR_OK || path_is_absent(file))
		return err;
	return client_file_read(file, &setup->clients, setup->complaint);
}

static void unlock_folders(const struct kmip_setup *setup)
{
	if (setup->clients_lock >= 0)
		close(setup->clients_lock);
	if (setup->folder_lock >= 0)
		close(setup->folder_lock);
}

/* ---- a command */

/* The printed paths are for other programs, so they must be absolute. */
enum err kmip_setup_load_settings(struct kmip_setup *setup)
{
	enum err err = kmip_settings_load(setup->file.text, setup->settings, setup->complaint);
	if (err != ERR_OK)
		return err;

	/* Reading craton.conf applies its [crypto] policy, which must precede any use of a key. */
	struct client_config config;
	struct config_warnings warnings = { .count = 0 };
	struct complaint ignored;
	(void)client_config_read(setup->settings->conf_file, &config, &warnings, &ignored);
	client_config_release(&config);
	return ERR_OK;
}

enum err kmip_setup_run(struct kmip_setup *setup, kmip_setup_step *const *steps)
{
	setup->file = path_absolute(setup->options->conf);
	setup->folder = path_parent(setup->file.text);
	setup->folder_lock = setup->clients_lock = -1;
	choose_server_access(setup);
	umask(022);

	enum err err = check_options(setup->options, setup->complaint);
	if (err == ERR_OK)
		err = choose_client_access(setup);
	for (; err == ERR_OK && *steps; steps++)
		err = (*steps)(setup);

	unlock_folders(setup);
	client_file_finish(&setup->clients);
	return err;
}
