/* The application's user, and the questions about the application. */
#include "common/base/terminal/prompt.h"
#include "tools/cli/credentials/issue_output.h"
#include "tools/cli/install/install_private.h"
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ANSWER_SIZE 256

/* The kernel's overflow group, which owns no files. */
#define GROUP_OF_UNKNOWN_USER 65534

/* Returns the answer without blanks around it, or NULL if there is no terminal. */
static const char *read_answer(const struct client_install *job, const char *question,
                               char line[ANSWER_SIZE])
{
	if (!isatty(STDIN_FILENO) && strcmp(job->options->operand, "-") != 0)
		return NULL;

	fflush(stdout);
	if (prompt_line(question, line, ANSWER_SIZE, NULL) != ERR_OK)
		return NULL;

	for (size_t size = strlen(line); size && strchr(" \t\r", line[size - 1]); size--)
		line[size - 1] = '\0';
	return line + strspn(line, " \t");
}

struct path install_name_user(uid_t user)
{
	const struct passwd *entry = getpwuid(user);
	return entry ? path_format("%s", entry->pw_name) : path_format("%u", user);
}

static enum err set_user(struct client_install *job, const char *name)
{
	if (!output_find_user(name, &job->user))
		return complain(
			job->complaint, ERR_CONFIG,
			"this host has no user \"%s\"; install the application first, or name "
			"its user with --user",
			name);
	if (geteuid() != 0 && job->user != geteuid())
		return complain(job->complaint, ERR_CONFIG,
		                "only root can give the key to user %s; use sudo", name);
	return ERR_OK;
}

enum err install_choose_user(struct client_install *job)
{
	job->user = geteuid();
	if (job->options->user)
		return set_user(job, job->options->user);
	if (geteuid() != 0)
		return ERR_OK;

	char line[ANSWER_SIZE];
	const char *preset = job->archive.user ? job->archive.user : "root";
	struct path question = path_format(
		"User who starts the application (root for servers like nginx) [%s]:", preset);
	const char *answer = read_answer(job, question.text, line);
	if (!answer)
		printf("Assuming that user %s starts the application; --user names another.\n",
		       preset);
	return set_user(job, answer && *answer ? answer : preset);
}

enum err install_adopt_user(struct client_install *job, const char *key_file)
{
	struct stat key;
	if (stat(key_file, &key) != 0)
		return complain(job->complaint, ERR_IO,
		                "%s: %s; remove that client, and install it again", key_file,
		                strerror(errno));

	if (job->options->user && set_user(job, job->options->user) != ERR_OK)
		return ERR_CONFIG;
	if (job->user != (uid_t)-1 && job->user != key.st_uid)
		return complain(job->complaint, ERR_CONFIG,
		                "%s belongs to user %s, not to %s; --replace and --add-to keep a "
		                "client's user",
		                key_file, install_name_user(key.st_uid).text,
		                install_name_user(job->user).text);

	job->user = key.st_uid;
	if (key.st_uid == 0 && (key.st_mode & S_IRGRP))
		job->group = key.st_gid;
	return ERR_OK;
}

enum err install_choose_server(struct client_install *job)
{
	job->is_server = job->options->server;
	if (job->options->server || job->options->no_server)
		return ERR_OK;

	/* A repacked archive may set [recovery] wait already. */
	job->is_server = job->archive.config.recovery_wait_ms > 0;
	if (job->is_server)
		return ERR_OK;

	char line[ANSWER_SIZE];
	const char *answer = read_answer(job,
	                                 "Is the application a server, which should wait up to 5 "
	                                 "minutes for the cluster? (yes/no) [no]:",
	                                 line);
	if (!answer) {
		printf("Assuming that it is not a server. To let it wait for the cluster, repeat "
		       "this with --server.\n");
		return ERR_OK;
	}

	job->is_server = strcasecmp(answer, "yes") == 0 || strcasecmp(answer, "y") == 0;
	if (job->is_server || strncasecmp(answer, "no", strlen(answer)) == 0)
		return ERR_OK;
	return complain(job->complaint, ERR_CONFIG,
	                "\"%s\" is neither yes nor no; nothing was installed", answer);
}

/* The real ids change too, because access(2) uses them. The saved id remains root's. */
static bool become_user(uid_t user)
{
	const struct passwd *entry = getpwuid(user);
	gid_t group = entry ? entry->pw_gid : GROUP_OF_UNKNOWN_USER;
	int status = entry ? initgroups(entry->pw_name, group) : setgroups(0, NULL);
	return status == 0 && setresgid(group, group, (gid_t)-1) == 0 &&
	       setresuid(user, user, 0) == 0;
}

enum err install_run_as_user(struct client_install *job, install_step *step)
{
	gid_t own_group = getegid();
	if (geteuid() != 0 || job->user == 0)
		return step(job);

	enum err err;
	if (become_user(job->user))
		err = step(job);
	else
		err = complain(job->complaint, ERR_IO, "cannot change to user %u: %s", job->user,
		               strerror(errno));

	if (setresuid(0, 0, 0) != 0 || setresgid(own_group, own_group, own_group) != 0)
		abort();
	setgroups(0, NULL);
	return err;
}
