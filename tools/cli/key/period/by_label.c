#include "tools/cli/key/period/by_label.h"
#include "common/base/terminal/prompt.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/key/period/period.h"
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

/* The first version that replaces another program's key has the number 1. */
bool by_label_is_first_rotation(const struct key_versions *versions)
{
	const struct key_version *top = version_find_top(versions);
	if (!top || top != version_find_labelled(versions))
		return true;

	for (size_t i = 0; i < versions->count; i++) {
		const struct key_version *version = &versions->list[i];
		if (!version->number && version->state == VERSION_OFF)
			return false;
	}
	return top->number == 1;
}

static enum err ask_owner(const struct key_session *session, const char *name,
                          struct complaint *complaint)
{
	struct shell_word word = shell_word_quote(name);
	if (!isatty(STDIN_FILENO))
		return complain(
			complaint, ERR_REFUSED,
			"nothing was changed, because the first rotation of \"%s\" in slot %lu "
			"needs "
			"your consent: a program that decrypts by this label, such as OpenBao's "
			"seal, could no longer open its data. If such a program uses the key, run "
			"`craton key set %s --rotation refuse`. Otherwise add --yes",
			name, session->slot, word.text);

	fflush(stdout);
	fprintf(stderr, "This is the first rotation of \"%s\" in slot %lu.\n", name, session->slot);
	by_label_print_risk(stderr);
	fprintf(stderr,
	        "If such a program uses the key, run `craton key set %s --rotation refuse`.\n",
	        word.text);
	return prompt_yes("Rotate the key? (yes/no)", complaint);
}

enum err by_label_confirm_rotation(const struct options *options, const struct key_session *session,
                                   const char *name, const struct key_versions *versions,
                                   uint64_t period_s, struct complaint *complaint)
{
	if (options->yes || !by_label_is_first_rotation(versions))
		return ERR_OK;

	const struct key_version *labelled = version_find_labelled(versions);
	CK_RV rv = labelled && !period_s ? period_read(session, labelled->handle, &period_s)
	                                 : CKR_OK;
	if (rv != CKR_OK)
		return key_explain(rv, complaint, "the key's period cannot be read");

	return period_s ? ERR_OK : ask_owner(session, name, complaint);
}

void by_label_advise_revert(const char *name, const struct key_version *previous)
{
	fprintf(stderr,
	        "If such a program uses this key, run `craton key revert %s --version %" PRIu32
	        "` now.\n",
	        shell_word_quote(name).text, previous->number);
}

/* ---- The mark */

CK_RV by_label_read_mark(const struct key_session *session, CK_OBJECT_HANDLE version,
                         bool *is_marked)
{
	uint64_t period_s;
	CK_RV rv = period_read(session, version, &period_s);
	*is_marked = rv == CKR_OK && period_s == KEY_PERIOD_REFUSED;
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
