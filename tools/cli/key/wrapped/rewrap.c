/* craton key rewrap. FILE.earlier keeps an envelope that earlier backups open, until its version is
 * destroyed (tools/keys/master.h). */
#include "common/base/text/json_output.h"
#include "tools/cli/key/wrapped/locked_file.h"
#include "tools/cli/key/wrapped/wrap_cipher.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct rewrapping {
	const struct key_session *session;
	const char *key_name;
	struct locked_file file;
	char earlier_name[NAME_MAX + sizeof EARLIER_SUFFIX];
	struct buf old_text;
	struct unwrapped old;
	char *new_text; /* NULL: the file is current */
	struct key_version newest;

	/* The id of the key version that wraps FILE.earlier. */
	struct key_id earlier_id;

	struct earlier_facts facts;
	bool is_earlier_foreign;   /* the name is taken by something that is no wrapped file */
	bool is_earlier_different; /* it may hold a secret that the file does not */
};

/* ---- reading */

static enum err prepare_text(struct rewrapping *job, struct complaint *complaint)
{
	struct wrapped_file old = { .size = 0 };
	enum err err = locked_file_read(&job->file, job->file.name, &job->old_text, complaint);
	if (err == ERR_OK)
		err = wrap_parse(job->old_text.data, job->old_text.size, &old, complaint);
	if (err == ERR_OK)
		err = key_explain(key_slot_synchronize(KEY_SLOT(job->session), true), complaint,
		                  "the newest version cannot be found");
	if (err == ERR_OK)
		err = wrap_decrypt(job->session, job->key_name, &old, &job->old, complaint);
	if (err == ERR_OK)
		err = wrap_find_newest(job->session, job->key_name, &job->newest, complaint);
	if (err == ERR_OK && (old.is_slot_secret || job->old.key != job->newest.handle))
		err = wrap_encrypt(job->session, job->key_name, job->old.plain, &job->new_text,
		                   &job->newest, complaint);
	wrapped_file_finish(&old);
	return err;
}

/* A list that has grown, such as MariaDB's data keys, still has all of its earlier content. */
static bool begins_with(const struct secret *whole, const struct secret *start)
{
	return start && start->size <= whole->size &&
	       secret_equal(whole->data, start->size, start->data, start->size);
}

/* Only a failure of the cluster is an error. */
static enum err examine_earlier(struct rewrapping *job, struct complaint *complaint)
{
	struct buf text;
	struct wrapped_file earlier = { .size = 0 };
	struct unwrapped result = { .plain = NULL };
	buf_init(&text, WRAPPED_TEXT_SIZE_MAX);
	enum err err = locked_file_read(&job->file, job->earlier_name, &text, complaint);
	job->facts.exists = err == ERR_OK &&
	                    wrap_parse(text.data, text.size, &earlier, complaint) == ERR_OK;
	job->earlier_id = earlier.id;
	job->is_earlier_foreign = err != ERR_NOT_FOUND && !job->facts.exists;
	err = job->facts.exists
	              ? wrap_decrypt(job->session, job->key_name, &earlier, &result, complaint)
	              : ERR_OK;
	job->facts.opens = result.plain && secret_equal(result.plain->data, result.plain->size,
	                                                job->old.plain->data, job->old.plain->size);
	job->facts.is_destroyed = result.lacks_key && err == ERR_NOT_FOUND;
	job->is_earlier_different = job->facts.exists && !result.lacks_key &&
	                            !begins_with(job->old.plain, result.plain);
	secret_destroy(result.plain);
	wrapped_file_finish(&earlier);
	buf_finish(&text);
	return err == ERR_NOT_FOUND || err == ERR_DAMAGED || result.lacks_key ? ERR_OK : err;
}

static enum err gather_facts(struct rewrapping *job, struct complaint *complaint)
{
	job->facts.is_replaced = job->new_text != NULL;
	CK_RV rv = key_slot_get_second_backup_state(KEY_SLOT(job->session), job->newest.handle,
	                                            &job->facts.newest_in_second);
	if (rv == CKR_OK)
		rv = key_slot_get_backup_state(KEY_SLOT(job->session), job->old.key,
		                               &job->facts.present);
	if (rv == CKR_OK)
		rv = key_slot_get_second_backup_state(KEY_SLOT(job->session), job->old.key,
		                                      &job->facts.present_in_second);

	snprintf(job->earlier_name, sizeof job->earlier_name, "%s" EARLIER_SUFFIX, job->file.name);
	return rv == CKR_OK ? examine_earlier(job, complaint)
	                    : key_explain(rv, complaint, "the state of the backups cannot be read");
}

/* ---- writing */

static enum err save_earlier(struct rewrapping *job, struct complaint *complaint)
{
	if (job->is_earlier_foreign || job->is_earlier_different)
		return complain(complaint, ERR_REFUSED,
		                "it is unchanged, because its earlier envelope would replace %s, "
		                "which has other content; move that file away",
		                job->earlier_name);

	enum err err = locked_file_write(&job->file, job->earlier_name,
	                                 (struct bytes){ job->old_text.data, job->old_text.size },
	                                 complaint);
	job->facts.exists |= err == ERR_OK;
	return err;
}

static enum err set_earlier_aside(const struct rewrapping *job, struct complaint *complaint)
{
	const struct locked_file *file = &job->file;
	struct path name = path_format("%s.%s" EARLIER_SUFFIX, file->name,
	                               key_id_format(&job->earlier_id).text);

	struct buf text;
	buf_init(&text, WRAPPED_TEXT_SIZE_MAX);
	enum err err = locked_file_read(file, job->earlier_name, &text, complaint);
	if (err == ERR_OK)
		err = locked_file_write(file, name.text, (struct bytes){ text.data, text.size },
		                        complaint);
	buf_finish(&text);

	if (err == ERR_OK)
		fprintf(stderr,
		        "craton: keep %s/%s too, until two backups have the newest version\n",
		        file->folder_path, name.text);
	return err;
}

/* The folder is synced first: an earlier run may have been killed just after it had renamed a file.
 */
static enum err write_files(struct rewrapping *job, struct complaint *complaint)
{
	enum earlier_action action = master_plan_earlier(&job->facts);
	enum err err = locked_file_sync(&job->file, complaint);
	if (err == ERR_OK && action == EARLIER_SET_ASIDE)
		err = set_earlier_aside(job, complaint);
	if (err == ERR_OK && (action == EARLIER_SAVE || action == EARLIER_SET_ASIDE))
		err = save_earlier(job, complaint);
	if (err == ERR_OK && job->new_text)
		err = locked_file_write(&job->file, job->file.name,
		                        (struct bytes){ job->new_text, strlen(job->new_text) },
		                        complaint);
	if (err != ERR_OK || action != EARLIER_REMOVE)
		return err;

	if (unlinkat(job->file.folder, job->earlier_name, 0) == 0)
		job->facts.exists = false;
	else
		fprintf(stderr, "craton: warning: %s/%s cannot be removed: %s\n",
		        job->file.folder_path, job->earlier_name, strerror(errno));
	return ERR_OK;
}

/* ---- the command */

/* "rewrapped" or "current"; NULL with a complaint. */
static const char *rewrap_file(const struct key_session *session, const char *key_name,
                               const char *path, bool *keeps_earlier, struct complaint *complaint)
{
	struct rewrapping job = { .session = session, .key_name = key_name };
	buf_init(&job.old_text, WRAPPED_TEXT_SIZE_MAX);
	enum err err = locked_file_open(path, &job.file, complaint);
	if (err == ERR_OK)
		err = prepare_text(&job, complaint);
	if (job.old.lacks_key)
		wrap_advise_earlier(realpath(path, (char[PATH_MAX]){ "" }), complaint);
	if (err == ERR_OK)
		err = gather_facts(&job, complaint);
	if (err == ERR_OK)
		err = write_files(&job, complaint);
	if (err == ERR_OK && job.new_text && job.file.status.st_nlink > 1)
		fprintf(stderr,
		        "craton: warning: %s had other hard links, which still need the earlier "
		        "version of the key\n",
		        path);
	const char *result = err != ERR_OK ? NULL : job.new_text ? "rewrapped" : "current";
	*keeps_earlier = result && job.facts.exists;
	free(job.new_text);
	secret_destroy(job.old.plain);
	buf_finish(&job.old_text);
	locked_file_close(&job.file);
	return result;
}

/* A pattern such as `*` also names the earlier envelopes, which must keep their version. */
static bool is_earlier_envelope(const char *path)
{
	char file[PATH_MAX];
	size_t size = strlen(path), suffix_size = strlen(EARLIER_SUFFIX);
	if (size <= suffix_size || strcmp(path + size - suffix_size, EARLIER_SUFFIX) != 0)
		return false;
	snprintf(file, sizeof file, "%.*s", (int)(size - suffix_size), path);
	return access(file, F_OK) == 0;
}

static enum err rewrap_files(const struct key_session *session, const char *name,
                             const struct options *options, struct complaint *complaint)
{
	json_t *document = json_object(), *files = json_put(document, "files", json_array());
	size_t failures = 0, earlier_count = 0;
	for (size_t i = 1; i < options->operand_count; i++) {
		bool keeps_earlier = false;
		const char *path = options->operands[i];
		const char *result = is_earlier_envelope(path)
		                             ? "skipped"
		                             : rewrap_file(session, name, path, &keeps_earlier,
		                                           complaint);
		json_t *file = json_append(files, json_object());
		json_put_text(file, "file", path);
		json_put_text(file, "result", result ? result : "failed");
		json_put(file, "keeps_earlier", json_boolean(keeps_earlier));
		failures += !result;
		earlier_count += keeps_earlier;
		if (!result)
			fprintf(stderr, "craton: %s: %s\n", path, complaint->text);
		else if (!options->json)
			printf("%s: %s\n", path, result);
	}
	if (options->json)
		json_print(document);
	else
		json_decref(document);
	if (earlier_count && !options->json)
		printf("Keep FILE" EARLIER_SUFFIX " with each file. It opens after the restore of "
		       "a backup that lacks the newest version.\n");
	fflush(stdout);
	if (failures)
		return complain(complaint, ERR_REFUSED,
		                "%zu of %zu files failed; keep the earlier versions of \"%s\"",
		                failures, options->operand_count - 1, name);
	return ERR_OK;
}

COMMAND(key_rewrap_run)(const struct options *options, struct complaint *complaint)
{
	struct key_session session;
	struct uri_value name;
	enum err err = master_name_open(options, options->operand, true, &session, &name,
	                                complaint);
	if (err == ERR_OK)
		err = wrap_find_newest(&session, name.data, &(struct key_version){ .handle = 0 },
		                       complaint);
	if (err == ERR_OK)
		err = rewrap_files(&session, name.data, options, complaint);
	key_session_close(&session);
	return err;
}
