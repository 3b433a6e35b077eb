/* craton key wrap and unwrap. The input is read before the PIN is asked for, so that the commands
 * of a pipeline take turns at the terminal. */
#include "common/base/file.h"
#include "common/base/terminal/output.h"
#include "tools/cli/key/period/period.h"
#include "tools/cli/key/wrapped/wrap_cipher.h"
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* bytes; a user may lock little memory, and most secrets fit into one page */
#define FIRST_READ_SIZE 4000

/* ---- standard input and output, without the buffers of stdio */

static bool grow_input(struct secret **input, size_t size_max)
{
	size_t size = *input ? (*input)->size : 0, wanted = size ? 4 * size : FIRST_READ_SIZE;
	struct secret *grown = secret_create(NULL, wanted <= size_max ? wanted : size_max + 1);
	if (grown && size)
		memcpy(grown->data, (*input)->data, size);
	secret_destroy(*input);
	*input = grown;
	return grown;
}

/* *out is the caller's, also after an error. A closed standard output would become the first
 * connection to a node. */
static enum err read_input(size_t size_max, struct secret **out, struct complaint *complaint)
{
	size_t size = 0;
	if (fcntl(STDOUT_FILENO, F_GETFD) < 0)
		return complain(complaint, ERR_IO,
		                "standard output is closed; send it to a file or a pipe");
	if (isatty(STDIN_FILENO))
		fprintf(stderr, "craton: reading standard input; end it with Ctrl-D\n");
	for (ssize_t got = -1; got != 0; size += got > 0 ? (size_t)got : 0) {
		if (size > size_max)
			return complain(complaint, ERR_TOO_BIG,
			                "standard input is too long: at most %u bytes can be "
			                "wrapped; encrypt large data with a key, and wrap that key",
			                WRAPPED_PLAIN_SIZE_MAX);
		if ((!*out || size == (*out)->size) && !grow_input(out, size_max))
			return complain(complaint, ERR_NO_MEMORY, "out of memory");
		if ((got = read(STDIN_FILENO, (*out)->data + size, (*out)->size - size)) < 0 &&
		    errno != EINTR)
			return complain(complaint, ERR_IO, "standard input: %s", strerror(errno));
	}
	(*out)->size = size;
	return ERR_OK;
}

static enum err write_output(const uint8_t *data, size_t size, struct complaint *complaint)
{
	if (!file_write_all(STDOUT_FILENO, data, size))
		return complain(complaint, ERR_IO, "standard output: %s; the output is incomplete",
		                strerror(errno));
	if (!output_sync(STDOUT_FILENO, "/dev/stdout") && errno != EINVAL)
		return complain(complaint, ERR_IO,
		                "standard output: %s; the output may be incomplete",
		                strerror(errno));
	return ERR_OK;
}

/* ---- the commands */

/* A timer may have made the version, so the user has not seen the advice to back it up. */
static void warn_of_missing_backup(const struct key_session *session,
                                   const struct key_version *version)
{
	struct key_schedule schedule = { .period_s = 0 };
	if (version->number > 1)
		period_read_schedule(session, version->handle, &schedule);

	CK_ULONG state = CK_CRATON_BACKUP_UNKNOWN;
	if (schedule.period_s)
		key_slot_get_backup_state(KEY_SLOT(session), version->handle, &state);
	if (state == CK_CRATON_BACKUP_LACKS)
		fprintf(stderr, "craton: warning: the key's new version is in no backup, so a "
		                "restore would lose this file; run `craton backup save`\n");
}

static enum err wrap_input(const struct options *options, const struct secret *plain,
                           struct complaint *complaint)
{
	struct key_session session;
	struct uri_value label;
	struct key_version version = { .handle = 0 };
	char *line = NULL;
	assert(plain);
	enum err err = master_name_open(options, options->operand, !options->force, &session,
	                                &label, complaint);
	if (err == ERR_OK && options->force)
		key_session_warn_if_stale(&session);
	if (err == ERR_OK)
		err = wrap_encrypt(&session, label.data, plain, &line, &version, complaint);
	if (err == ERR_OK)
		warn_of_missing_backup(&session, &version);
	key_session_close(&session);
	if (line && options->json) {
		json_put_text(json_result(), "label", label.data);
		json_put_unsigned(json_result(), "version", version.number);
		json_put_text(json_result(), "wrapped", line);
	} else if (line) {
		err = write_output((const uint8_t *)line, strlen(line), complaint);
	}
	free(line);
	return err;
}

COMMAND(key_wrap_run)(const struct options *options, struct complaint *complaint)
{
	struct secret *plain = NULL;
	enum err err = read_input(WRAPPED_PLAIN_SIZE_MAX, &plain, complaint);
	if (err == ERR_OK && plain && !plain->size && !options->force)
		err = complain(complaint, ERR_REFUSED,
		               "standard input is empty, so nothing was wrapped; check the command "
		               "that makes the secret, or give --force for an empty one");
	if (err == ERR_OK)
		err = wrap_input(options, plain, complaint);
	secret_destroy(plain);
	return err;
}

static enum err name_input(enum err err, struct complaint *complaint)
{
	return err == ERR_OK ? err
	                     : complain(complaint, err, "standard input: %s", complaint->text);
}

static void advise_earlier(struct complaint *complaint)
{
	char path[PATH_MAX];
	struct stat status;
	wrap_advise_earlier(fstat(STDIN_FILENO, &status) == 0 && S_ISREG(status.st_mode)
	                            ? realpath("/dev/stdin", path)
	                            : NULL,
	                    complaint);
}

static enum err unwrap_file(const struct options *options, const struct wrapped_file *file,
                            struct complaint *complaint)
{
	struct key_session session;
	struct uri_value label;
	struct unwrapped result = { .plain = NULL };
	enum err err = options->operand ? master_name_open(options, options->operand, false,
	                                                   &session, &label, complaint)
	                                : key_session_open(options, NULL, &session, complaint);
	if (err == ERR_OK)
		err = name_input(wrap_decrypt(&session, options->operand ? label.data : NULL, file,
		                              &result, complaint),
		                 complaint);
	key_session_close(&session);
	if (result.lacks_key)
		advise_earlier(complaint);
	if (result.plain)
		err = write_output(result.plain->data, result.plain->size, complaint);
	secret_destroy(result.plain);
	return err;
}

COMMAND(key_unwrap_run)(const struct options *options, struct complaint *complaint)
{
	struct secret *text = NULL;
	struct wrapped_file file = { .size = 0 };
	enum err err = read_input(WRAPPED_TEXT_SIZE_MAX, &text, complaint);
	if (err == ERR_OK && text)
		err = name_input(wrap_parse(text->data, text->size, &file, complaint), complaint);
	secret_destroy(text);
	if (err == ERR_OK)
		err = unwrap_file(options, &file, complaint);
	wrapped_file_finish(&file);
	return err;
}
