#include "common/wire/client_config_search.h"
#include "common/wire/client_config.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

const char *config_system_file = CONFIG_SYSTEM_FILE;

/* From the environment only what is an absolute path (XDG Base Directory Specification): no other
 * is the same for all of a program's life. */
static bool in_folder(struct config_candidate *place, const char *variable, const char *name)
{
	const char *folder = secure_getenv(variable);
	bool is_absolute = folder && *folder == '/';
	return is_absolute && snprintf(place->path, sizeof place->path, "%s/%s", folder, name) <
	                              (int)sizeof place->path;
}

static bool find_path(size_t number, struct config_candidate *place)
{
	*place = (struct config_candidate){ .is_foreign = false };
	if (number == 0)
		return in_folder(place, "XDG_CONFIG_HOME", "craton/craton.conf");
	if (number == 1)
		return in_folder(place, "HOME", ".config/craton/craton.conf");
	snprintf(place->path, sizeof place->path, "%s", config_system_file);
	return true;
}

/* 0 or an errno. */
static int try_to_read(struct config_candidate *place)
{
	struct stat status;
	char byte;
	int fd = open(place->path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	if (fd < 0)
		return errno;
	int trouble = fstat(fd, &status) < 0     ? errno
	              : S_ISDIR(status.st_mode)  ? EISDIR
	              : !S_ISREG(status.st_mode) ? EINVAL
	                                         : 0;
	if (!trouble && read(fd, &byte, 1) < 0)
		trouble = errno;
	place->is_foreign = !trouble && status.st_uid != 0 && status.st_uid != geteuid();
	close(fd);
	return trouble;
}

/* Of this process, and not of the file: the next one would be no better. */
static bool is_passing(int trouble)
{
	return trouble == EMFILE || trouble == ENFILE || trouble == ENOMEM;
}

enum err config_place_look(size_t number, struct config_candidate *place, struct complaint *why)
{
	struct stat status;
	int trouble = find_path(number, place) ? try_to_read(place) : ENOENT;
	if (!trouble)
		return ERR_OK;
	bool is_there = trouble != ENOTDIR && place->path[0] && lstat(place->path, &status) == 0;
	if (is_there || (trouble != ENOENT && trouble != ENOTDIR))
		complaint_set(why, "%s: cannot be read: %s", place->path,
		              trouble == ENOENT   ? "a link to a file that is not there"
		              : trouble == EINVAL ? "not a file"
		                                  : strerror(trouble));
	return is_passing(trouble) ? ERR_IO : is_there ? ERR_REFUSED : ERR_NOT_FOUND;
}

/* ---- access to the settings of a standard path */

/* Returns 0 if a socket is open to this process, EACCES if all are closed to it, and otherwise
 * ENOENT. The socket of a stopped node does not exist. */
static int try_sockets(const struct client_config *config)
{
	int trouble = EACCES;
	if (geteuid() == 0)
		return 0;

	for (size_t i = 0; i < config->member_count; i++) {
		if (faccessat(AT_FDCWD, config->members[i].address.host, W_OK, AT_EACCESS) == 0)
			return 0;
		if (errno != EACCES)
			trouble = ENOENT;
	}
	return trouble;
}

static int try_access(const struct client_config *config)
{
	if (!config->key_file)
		return try_sockets(config);

	int fd = open(config->key_file, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	if (fd < 0)
		return errno == EACCES ? EACCES : 0;

	close(fd);
	return 0;
}

bool config_is_accessible(const struct client_config *config)
{
	return try_access(config) != EACCES;
}

/* ---- installed clients */

/* Returns the length of the folder in config_system_file, with its last slash. */
static int measure_system_folder(void)
{
	return (int)(basename(config_system_file) - config_system_file);
}

/* A relative `name` begins in the folder of `client`. */
static bool stat_client_file(const char *client, const char *name, char path[PATH_MAX],
                             struct stat *status)
{
	if (*name == '/')
		return stat(name, status) == 0;

	int size = snprintf(path, PATH_MAX, "%.*s%s/%s", measure_system_folder(),
	                    config_system_file, client, name);
	return size < PATH_MAX && stat(path, status) == 0;
}

static void visit_folder(const char *name, installed_visitor *visit, void *context)
{
	char file[PATH_MAX], key_name[PATH_MAX], path[PATH_MAX];
	struct stat settings, key, mark;
	if (!stat_client_file(name, "craton.conf", file, &settings) || !S_ISREG(settings.st_mode))
		return;
	if (!config_find(file, "tls", "key", key_name, sizeof key_name) ||
	    !stat_client_file(name, key_name, path, &key))
		return;

	/* A third user's settings could name this key, and send the PIN to another server. */
	if (settings.st_uid != 0 && settings.st_uid != key.st_uid)
		return;

	struct installed_client client = { .name = name, .file = file, .user = key.st_uid };
	client.is_default = stat_client_file(name, CONFIG_DEFAULT_MARK, path, &mark);
	visit(context, &client);
}

void config_visit_installed(installed_visitor *visit, void *context)
{
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%.*s", measure_system_folder(), config_system_file);
	DIR *folder = opendir(path);
	if (!folder)
		return;

	/* An unfinished installation has a hidden folder. */
	for (const struct dirent *entry = readdir(folder); entry; entry = readdir(folder))
		if (entry->d_name[0] != '.')
			visit_folder(entry->d_name, visit, context);
	closedir(folder);
}

#define CLIENT_NAMES_SIZE 240

struct installed_choice {
	uid_t user;

	/* The number of the user's clients, and of those that are marked as the default. */
	size_t count, default_count;

	/* The craton.conf of the best client so far. */
	char file[PATH_MAX];

	char own_names[CLIENT_NAMES_SIZE], other_names[CLIENT_NAMES_SIZE];
};

static void append_client_name(char names[CLIENT_NAMES_SIZE], const char *name)
{
	size_t used = strlen(names), left = CLIENT_NAMES_SIZE - used;
	if ((size_t)snprintf(names + used, left, "%s%s", used ? ", " : "", name) >= left)
		memcpy(names + CLIENT_NAMES_SIZE - sizeof "...", "...", sizeof "...");
}

static void consider_client(void *context, const struct installed_client *client)
{
	struct installed_choice *choice = context;
	if (client->user != choice->user) {
		append_client_name(choice->other_names, client->name);
		return;
	}

	if (!choice->default_count)
		snprintf(choice->file, sizeof choice->file, "%s", client->file);
	choice->count++;
	choice->default_count += client->is_default;
	append_client_name(choice->own_names, client->name);
}

enum err config_find_installed(uid_t user, const struct client_config *found, char file[PATH_MAX],
                               struct complaint *complaint)
{
	int trouble = found ? try_access(found) : EACCES;
	if (!trouble)
		return ERR_NOT_FOUND;

	struct installed_choice choice = { .user = user };
	config_visit_installed(consider_client, &choice);

	/* A user of a node's socket must not get another slot while that node is stopped. */
	if (trouble == ENOENT && !choice.default_count)
		return ERR_NOT_FOUND;

	if (choice.count == 1 || choice.default_count == 1) {
		memcpy(file, choice.file, PATH_MAX);
		return ERR_OK;
	}

	if (choice.count)
		return complain(complaint, ERR_CONFIG,
		                "user %u owns the keys of several installed clients (%s); choose "
		                "one with CRATON_CONF=%.*sNAME/craton.conf, or with an empty file "
		                "`" CONFIG_DEFAULT_MARK "` in only its folder",
		                user, choice.own_names, measure_system_folder(),
		                config_system_file);

	if (!found && *choice.other_names)
		complaint_set(
			complaint,
			"%s. The installed clients (%s) belong to other users; root can use one "
			"with CRATON_CONF=%.*sNAME/craton.conf",
			complaint->text, choice.other_names, measure_system_folder(),
			config_system_file);
	return ERR_NOT_FOUND;
}
