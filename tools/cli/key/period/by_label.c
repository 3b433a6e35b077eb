#include "tools/cli/key/period/by_label.h"
#include "common/base/terminal/prompt.h"
#include "common/base/text/shell_word.h"
#include "common/cryptoki/key/key_period.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

enum err by_label_parse_option(const char *text, uint64_t period_s, bool *refuses,
                               struct complaint *complaint)
{
	*refuses = text && strcmp(text, "refuse") == 0;
	if (text && !*refuses && strcmp(text, "allow") != 0)
		return complain(complaint, ERR_USAGE, "--rotation %.40s: give allow or refuse",
		                text);
	if (*refuses && period_s)
		return complain(complaint, ERR_USAGE,
		                "a key that is never rotated has no period; leave out "
		                "--rotate-after or --rotation refuse");
	return ERR_OK;
}

/* ---- The risk */

void by_label_print_risk(FILE *out)
{
	fprintf(out, "After a rotation, a program that decrypts by the key's label cannot open its "
	             "earlier data.\nOpenBao's seal and Kubernetes' KMS plugin are such programs, "
	             "and they fail only at their next start.\n");
}

static bool has_been_used(const struct key_version *version)
{
	return version->state == VERSION_ON || version->state == VERSION_OFF;
}

static bool has_been_rotated(const struct key_versions *versions)
{
	size_t used = 0;
	for (size_t i = 0; i < versions->count; i++)
		used += has_been_used(&versions->list[i]);

	const struct key_version *top = version_find_top(versions);
	return used > 1 || (top && top->number > 1);
}

enum err by_label_confirm_rotation(const struct options *options, const char *name,
                                   const struct key_versions *versions, struct complaint *complaint)
{
	if (options->yes || !isatty(STDIN_FILENO) || has_been_rotated(versions))
		return ERR_OK;

	fflush(stdout);
	fprintf(stderr, "This is the first rotation of \"%s\".\n", name);
	by_label_print_risk(stderr);
	fprintf(stderr,
	        "If such a program uses the key, run `craton key set %s --rotation refuse`.\n",
	        shell_word_quote(name).text);
	return prompt_yes("Rotate the key? (yes/no)", complaint);
}

/* A program may keep running through several rotations, so the version of its data may be older
 * than `previous`. */
void by_label_advise_revert(const char *name, const struct key_versions *before,
                            const struct key_version *previous, const struct key_version *result)
{
	struct shell_word word = shell_word_quote(name);
	size_t earlier_count = 0;
	for (size_t i = 0; i < before->count; i++)
		earlier_count += has_been_used(&before->list[i]) &&
		                 before->list[i].handle != result->handle;

	if (earlier_count == 1 && previous->number <= 1)
		fprintf(stderr,
		        "If such a program uses this key, run `craton key revert %s --version "
		        "%" PRIu32 "` now.\n",
		        word.text, previous->number);
	else
		fprintf(stderr,
		        "If such a program uses this key, run `craton key revert %s --version N` "
		        "now. N is the version that had the label when the program encrypted its "
		        "data; `craton key show %s` lists the versions with their dates.\n",
		        word.text, word.text);
}

/* ---- The mark */

CK_RV by_label_read_mark(const struct key_session *session, CK_OBJECT_HANDLE version,
                         bool *is_marked)
{
	uint8_t stored[KEY_PERIOD_SIZE] = { 0 };
	uint8_t mark[KEY_PERIOD_SIZE];
	key_period_encode(KEY_PERIOD_REFUSED, mark);

	CK_ATTRIBUTE attribute = KEY_ATTRIBUTE(CKA_CRATON_ROTATE_AFTER, stored);
	CK_RV rv = key_slot_read(KEY_SLOT(session), version, &attribute, 1);
	*is_marked = rv == CKR_OK && memcmp(stored, mark, sizeof mark) == 0;
	return rv;
}

enum err by_label_find_mark(const struct key_session *session, const struct key_versions *versions,
                            const struct key_version **out, struct complaint *complaint)
{
	*out = NULL;
	for (size_t i = 0; i < versions->count && !*out; i++) {
		const struct key_version *version = &versions->list[i];
		if (version->is_renamed || !has_been_used(version))
			continue;

		/* Another command may have destroyed the version since the search. */
		bool is_marked = false;
		CK_RV rv = by_label_read_mark(session, version->handle, &is_marked);
		if (rv != CKR_OK && rv != CKR_OBJECT_HANDLE_INVALID)
			return key_explain(rv, complaint, "the key's period cannot be read");
		if (is_marked)
			*out = version;
	}
	return ERR_OK;
}

enum err by_label_check_rotation(const struct key_session *session, const char *name,
                                 const struct key_versions *versions, struct complaint *complaint)
{
	const struct key_version *marked = NULL;
	enum err err = by_label_find_mark(session, versions, &marked, complaint);
	if (err != ERR_OK || !marked)
		return err;

	return complain(complaint, ERR_REFUSED,
	                "\"%s\" is marked as never to be rotated, so nothing was changed. If a "
	                "program decrypts by this label, give it a new key with another label; see "
	                "clients.md. Otherwise run `craton key set %s --rotation allow`",
	                name, shell_word_quote(name).text);
}
