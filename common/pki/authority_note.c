#include "common/pki/authority_note.h"
#include "common/base/write/draft.h"
#include "common/pki/authority.h"
#include <glob.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NOTE_NAME "authority.note"
#define SETTINGS_PATTERN "/etc/craton/*/cratond.conf"

struct path authority_note_locate(const char *settings_file)
{
	return path_join(path_parent(path_absolute(settings_file).text).text, NOTE_NAME);
}

bool authority_note_read(const char *settings_file, struct path *key)
{
	struct path note = authority_note_locate(settings_file);
	struct stat status;
	*key = (struct path){ "" };
	if (lstat(note.text, &status) != 0 || !S_ISREG(status.st_mode))
		return false;

	struct buf text;
	buf_init(&text, sizeof key->text - 1);
	bool is_read = file_read(note.text, &text) == ERR_OK;
	if (is_read && text.size)
		memcpy(key->text, text.data, text.size);
	buf_finish(&text);

	key->text[strcspn(key->text, "\r\n")] = '\0';
	return is_read;
}

static struct path find_key(const char *known, struct path noted)
{
	if (*known && !path_is_absent(known))
		return path_absolute(known);
	if (*noted.text && !path_is_absent(noted.text))
		return noted;

	char folder[PATH_MAX];
	struct authority_files usual;
	if (authority_default_folder(folder, NULL) == ERR_OK &&
	    authority_locate(folder, &usual, NULL) == ERR_OK && !path_is_absent(usual.key))
		return path_absolute(usual.key);
	return (struct path){ "" };
}

void authority_note_update(const char *settings_file, const char *known)
{
	struct path noted;
	bool has_note = authority_note_read(settings_file, &noted);
	struct path key = find_key(known, noted);
	const struct file_options options = { FILE_ACCESS(0644, FILE_TRY_OWNER),
		                              .refuses_link = true };
	if (!has_note || strcmp(key.text, noted.text) != 0)
		/* The note is only a hint. */
		(void)file_save(authority_note_locate(settings_file).text,
		                (struct bytes){ key.text, strlen(key.text) }, &options, NULL);
}

void authority_note_update_all(void)
{
	if (geteuid() != 0)
		return;

	glob_t found = { .gl_pathc = 0 };
	glob(SETTINGS_PATTERN, 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++)
		authority_note_update(found.gl_pathv[i], "");
	globfree(&found);
}
