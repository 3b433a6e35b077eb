/* craton debug. */
#include "common/base/text/shell_word.h"
#include "tools/cli/command.h"
#include "common/base/escape.h"
#include "tools/cli/debug/debug_private.h"
#include "tools/cli/doctor/doctor.h"
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>

#define LINE_SIZE 2048

void debug_print_message(const struct debug_collection *collection, FILE *out, const char *format,
                         ...)
{
	char raw[LINE_SIZE], line[LINE_SIZE];
	va_list args;
	va_start(args, format);
	vsnprintf(raw, sizeof raw, format, args);
	va_end(args);
	escape_controls(line, sizeof line, raw);
	redact_message(collection->archive.redactor, line, sizeof line);
	fprintf(out, "%s\n", line);
}

static void redact_findings(struct debug_archive *archive, struct doctor *doctor)
{
	for (size_t i = 0; i < doctor->findings.count; i++)
		redact_message(archive->redactor, doctor->findings.list[i].text, FINDING_TEXT_SIZE);
}

static void add_findings(struct debug_archive *archive, struct doctor *doctor)
{
	redact_findings(archive, doctor);
	for (size_t i = 0; i < doctor->further_count; i++)
		redact_findings(archive, doctor->further[i]);
	doctor_print(archive_add(archive, "doctor.txt"), doctor);
}

static void collect_all(struct debug_collection *collection, const char *conf)
{
	struct doctor *doctor = doctor_examine(conf, NULL);
	if (!doctor) {
		collection->archive.has_failed = true;
		return;
	}
	debug_collect_host(collection, &doctor->config); /* first: it notes the secrets */
	add_findings(&collection->archive, doctor);
	doctor_destroy(doctor);
	debug_collect_cluster(collection, conf);
	for (size_t i = 0; i < collection->local_count; i++) {
		free(collection->local[i].name);
		free(collection->local[i].address_text);
	}
}

static void print_summary(const struct debug_archive *archive, const char *path)
{
	const struct archive_file *missing = &archive->files[0];
	json_put_text(json_result(), "file", path);
	for (size_t i = 0; i < archive->count; i++)
		json_append(json_result_list("files"), json_from_text(archive->files[i].name));
	printf("Wrote %s: %zu files, without PINs, keys and secrets.\n", path, archive->count);
	printf("It names hosts, users, slots and key labels. Read it before you send it: tar -xOf "
	       "%s | less\n",
	       shell_word_quote(path).text);
	if (missing->size)
		printf("\nNot included:\n");
	redact_secrets(archive->redactor, missing->text, missing->size, stdout);
}

static enum err check_target(const struct options *options, struct complaint *complaint)
{
	struct stat status;
	if (lstat(options->operand, &status) != 0)
		return ERR_OK;
	if (!S_ISREG(status.st_mode))
		return complain(
			complaint, ERR_CONFIG,
			"%s is not a regular file; give a file name such as craton-debug.tar",
			options->operand);
	return options->force
	               ? ERR_OK
	               : complain(complaint, ERR_CONFIG,
	                          "%s exists; choose another name, or use --force to replace it",
	                          options->operand);
}

COMMAND(debug_run)(const struct options *options, struct complaint *complaint)
{
	struct debug_collection collection = { .local_count = 0 };
	enum err err = check_target(options, complaint);
	if (err != ERR_OK)
		return err;
	collection.archive.redactor = redactor_create();
	if (collection.archive.redactor &&
	    (collection.missing = archive_add(&collection.archive, "not-included.txt"))) {
		collect_all(&collection, options->conf);
		err = archive_write(&collection.archive, options->operand, complaint);
	} else {
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	}
	if (err == ERR_OK)
		print_summary(&collection.archive, options->operand);
	archive_finish(&collection.archive);
	return err;
}
