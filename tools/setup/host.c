/* The node's name, its user, and its folders and files on this host. */
#include "common/base/config/config.h"
#include "common/base/write/draft.h"
#include "common/base/terminal/prompt.h"
#include "tools/setup/setup_private.h"
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#define SYSTEM_FOLDER "/etc/craton"

struct path setup_file(const struct setup *setup, const char *name)
{
	return path_format("%s/%s", setup->folder.text, name);
}

enum err setup_write(struct setup *setup, struct path path, const void *data, size_t size,
                     unsigned mode, bool is_nodes)
{
	struct file_options options = { .access = FILE_ACCESS(mode, FILE_TRY_OWNER) };
	if (is_nodes)
		options.access = (struct file_access){ mode, setup->uid, setup->gid,
			                               FILE_SET_OWNER };
	return file_save(path.text, (struct bytes){ data, size }, &options, &setup->complaint);
}

enum err setup_rename(struct setup *setup, struct path from, struct path to)
{
	if (file_rename(from.text, to.text) == ERR_OK || errno == ENOENT)
		return ERR_OK;
	return complain(&setup->complaint, ERR_IO, "%s: cannot be renamed to %s: %s", from.text,
	                to.text, strerror(errno));
}

enum err setup_set_aside(struct setup *setup, struct path path, struct path *aside)
{
	*aside = path_format("%s.old-%lld", path.text, (long long)clock_wall_ms());
	enum err err = setup_rename(setup, path, *aside);
	if (err == ERR_OK && path_exists(*aside))
		fprintf(stderr, "Moved %s to %s.\n", path.text, aside->text);
	return err;
}

struct path setup_read_note(const struct setup *setup, const char *name)
{
	struct buf text;
	buf_init(&text, PATH_MAX);
	bool is_read = file_read(setup_file(setup, name).text, &text) == ERR_OK && text.size;
	struct path note = path_format("%.*s", is_read ? (int)text.size : 0,
	                               is_read ? (char *)text.data : "");
	buf_finish(&text);
	return note;
}

enum err setup_write_note(struct setup *setup, const char *name, const char *text)
{
	return setup_write(setup, setup_file(setup, name), text, strlen(text), 0644, false);
}

/* ---- questions */

const char *setup_format_sudo(void)
{
	const char *command = getenv("SUDO_COMMAND");
	return command && strstr(command, "cratond") ? "sudo " : "";
}

bool setup_has_terminal(void)
{
	int terminal = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
	if (terminal >= 0)
		close(terminal);
	return terminal >= 0;
}

void setup_ask(const char *question, const char *preset, char *answer, size_t size)
{
	char line[PATH_MAX] = "";
	/* Without an answer, the line stays empty. */
	(void)prompt_line(
		(*preset ? path_format("%s [%s]:", question, preset) : path_format("%s:", question))
			.text,
		line, sizeof line, NULL);
	const char *typed = line + strspn(line, " \t");
	for (size_t end = strlen(line); end && isspace((unsigned char)line[end - 1]); end--)
		line[end - 1] = '\0';
	snprintf(answer, size, "%.*s", (int)size - 1, *typed ? typed : preset);
}

/* ---- the name */

/* Stricter than [node] name, because it also names a folder and a unit. */
bool setup_is_name(const char *name)
{
	size_t size = strspn(name,
	                     "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.");
	return size && size <= IDENTITY_NAME_MAX && !name[size] && *name != '.' && *name != '-';
}

/* The name of this host's only node, so that a repeated command finds it; else the host's. */
static struct path suggest_name(const char *parent)
{
	struct path name = { "" };
	glob_t found = { 0 };
	if (glob(path_format("%s/*/cratond.conf", parent).text, GLOB_NOESCAPE, NULL, &found) == 0 &&
	    found.gl_pathc == 1)
		name = path_format("%s", strrchr(dirname(found.gl_pathv[0]), '/') + 1);
	else if (gethostname(name.text, HOST_NAME_MAX + 1) == 0)
		name.text[strcspn(name.text, ".")] = '\0';
	globfree(&found);
	return name;
}

static enum err choose_name(struct setup *setup, const char *parent)
{
	struct path name = path_format("%s", setup->options->name ? setup->options->name : "");
	if (!setup->options->name)
		setup_ask("Name of this node", suggest_name(parent).text, name.text,
		          sizeof name.text);
	if (!setup_is_name(name.text))
		return complain(&setup->complaint, ERR_CONFIG,
		                "\"%.100s\" is not a valid name for a node; give --name with 1 to "
		                "%d letters, digits, '-', '_' "
		                "or '.', beginning with neither '-' nor '.'",
		                name.text, IDENTITY_NAME_MAX);
	memcpy(setup->name, name.text, strlen(name.text) + 1);
	return ERR_OK;
}

/* ---- user and folders */

static enum err find_user(struct setup *setup)
{
	setup->uid = geteuid();
	setup->gid = getegid();
	if (!setup->is_system)
		return ERR_OK;
	if (setup->uid != 0)
		return complain(
			&setup->complaint, ERR_CONFIG,
			"%s writes to " SYSTEM_FOLDER
			" and needs root; use sudo, or --dir DIR for a node that runs as you",
			setup->command);
	const struct passwd *user = getpwnam("craton");
	if (!user)
		return complain(&setup->complaint, ERR_CONFIG,
		                "this host has no user craton; install the package cratond, or use "
		                "--dir DIR for a node that runs as you");
	setup->uid = user->pw_uid;
	setup->gid = user->pw_gid;
	return ERR_OK;
}

/* A new node would replace the authority.pem of a client that is installed in its folder. */
static enum err check_no_client(struct setup *setup)
{
	struct path settings = setup_file(setup, "craton.conf");
	if (path_exists(setup->file) || !path_exists(setup_file(setup, "authority.pem")) ||
	    !config_find(settings.text, "tls", "key", NULL, 0))
		return ERR_OK;

	return complain(&setup->complaint, ERR_CONFIG,
	                "%s is the folder of an installed client; choose another --name",
	                setup->folder.text);
}

enum err setup_find_host(struct setup *setup)
{
	const char *dir = setup->options->dir;
	if (dir && !*dir)
		return complain(&setup->complaint, ERR_CONFIG, "--dir is empty; name a folder");
	struct path parent = path_absolute(dir ? dir : SYSTEM_FOLDER);
	setup->is_system = !dir;
	setup->has_systemd = !dir && sd_booted() > 0;
	enum err err = find_user(setup);
	if (err == ERR_OK)
		err = choose_name(setup, parent.text);
	if (err != ERR_OK)
		return err;
	setup->folder = path_format("%s/%s", parent.text, setup->name);
	setup->file = setup_file(setup, "cratond.conf");
	setup->state = dir ? setup_file(setup, "state")
	                   : path_format("/var/lib/craton/%s", setup->name);
	setup->socket = dir ? setup_file(setup, "socket")
	                    : path_format("/run/craton/%s/socket", setup->name);
	setup->softhsm_tokens = dir ? setup_file(setup, "tokens")
	                            : path_format("/var/lib/craton-tokens/%s", setup->name);
	if (check_no_client(setup) != ERR_OK)
		return ERR_CONFIG;
	if (setup->is_spare ||
	    strlen(setup->socket.text) < sizeof((struct sockaddr_un){ 0 }).sun_path)
		return ERR_OK;
	return complain(
		&setup->complaint, ERR_CONFIG,
		"%.200s: the path of a socket has at most 107 bytes; choose a shorter --dir",
		setup->socket.text);
}

/* ---- the marker of an unfinished set-up */

struct path setup_marker(const struct setup *setup, const char *command)
{
	return path_format("%s/%s.unfinished", setup->folder.text, command);
}

/* A record lock, because the node that join leaves running must not inherit it. */
enum err setup_begin(struct setup *setup)
{
	struct flock first_byte = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = 1 };
	struct path marker = setup_marker(setup, setup->command);
	if (setup->lock >= 0)
		return ERR_OK;
	if (file_make_folder(setup->folder.text, setup->is_system ? 0755 : 0700) != ERR_OK ||
	    (setup->is_system && chmod(setup->folder.text, 0755) != 0))
		return complain(&setup->complaint, ERR_IO, "%s: cannot be created: %s",
		                setup->folder.text, file_strerror(errno));
	setup->lock = open(marker.text, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (setup->lock < 0 || !file_sync_folder_of(marker.text))
		return complain(&setup->complaint, ERR_IO, "%s: cannot be written: %s", marker.text,
		                strerror(errno));
	if (fcntl(setup->lock, F_SETLK, &first_byte) == 0)
		return ERR_OK;
	return complain(&setup->complaint, ERR_BUSY,
	                "another `cratond %s` is setting up %s; wait for it, or end it",
	                setup->command, setup->folder.text);
}

enum err setup_finish(struct setup *setup)
{
	struct path marker = setup_marker(setup, setup->command);
	if ((unlink(setup_marker(setup, "domain").text) == 0 || errno == ENOENT) &&
	    unlink(marker.text) == 0 && file_sync_folder_of(marker.text))
		return ERR_OK;
	return complain(&setup->complaint, ERR_IO, "%s: cannot be removed: %s", marker.text,
	                strerror(errno));
}
