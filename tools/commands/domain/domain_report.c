#include "tools/commands/domain/domain_report.h"
#include "common/cryptoki/uri/uri.h"
#include "common/base/escape.h"
#include "common/base/file.h"
#include "tools/commands/domain/domain_private.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define REPORT_FORMAT 1

/* ---- the token's own statements */

/* Ends the line. */
static void write_text(FILE *out, const char *text)
{
	fputs(*text ? " " : "", out);
	escape_write(out, text, strlen(text), "");
	fputc('\n', out);
}

static void write_field(FILE *out, const char *name, const char *text)
{
	fputs(name, out);
	write_text(out, text);
}

static void write_library(FILE *out, const CK_INFO *library)
{
	write_field(out, "library maker", TOKEN_TEXT(library->manufacturerID));
	write_field(out, "library name", TOKEN_TEXT(library->libraryDescription));
	fprintf(out, "library version %u.%u\n", library->libraryVersion.major,
	        library->libraryVersion.minor);
	fprintf(out, "library cryptoki %u.%u\n", library->cryptokiVersion.major,
	        library->cryptokiVersion.minor);
}

static void write_token(FILE *out, const CK_TOKEN_INFO *token, bool is_hardware)
{
	write_field(out, "token maker", TOKEN_TEXT(token->manufacturerID));
	write_field(out, "token model", TOKEN_TEXT(token->model));
	fprintf(out, "token firmware %u.%u\n", token->firmwareVersion.major,
	        token->firmwareVersion.minor);
	fprintf(out, "token flags 0x%lx\n", token->flags);
	fprintf(out, "token hardware %d\n", is_hardware);
}

static void write_mechanisms(FILE *out, const struct token_description *description)
{
	for (size_t i = 0; i < description->mechanism_count; i++) {
		const struct mechanism *mechanism = &description->mechanisms[i];
		const char *name = mechanism_name(mechanism->type);
		fprintf(out, "mechanism 0x%lx %lu %lu 0x%lx", mechanism->type,
		        mechanism->info.ulMinKeySize, mechanism->info.ulMaxKeySize,
		        mechanism->info.flags);
		write_text(out, name ? name : "");
	}
}

/* ---- findings */

static void write_traits(FILE *out, const struct traits *traits)
{
#define TRAIT(name) fprintf(out, "trait " #name " 0x%lx\n", (unsigned long)traits->name)
	TRAIT(key_wrap);
	TRAIT(keeps_length);
	TRAIT(takes_clear_keys);
	TRAIT(unwraps_named_open);
	TRAIT(copies);
	TRAIT(unwraps_sensitive);
	TRAIT(shares_objects);
	TRAIT(wraps_by_ec);
	TRAIT(ec_public_value);
	TRAIT(hides_secrets);
	TRAIT(hides_private_keys);
	TRAIT(unwrap_needs_length);
	TRAIT(extends_secrets);
	TRAIT(refuses_recovery);
	TRAIT(public_keys);
#undef TRAIT
}

/* Messages quote the labels of tokens and objects, and name files by their paths. Of such a message
 * only the token's code is kept. */
static const char *strip_names(const char *text)
{
	if (!strpbrk(text, "\"/") && !strcasestr(text, URI_SCHEME))
		return text;
	const char *code = strstr(text, "CKR_");
	return code && !strpbrk(code, "\"/") && !strcasestr(code, URI_SCHEME) ? code : "";
}

static void write_requirements(FILE *out, const struct requirements_report *report)
{
	for (int i = 0; i < REQUIREMENT_COUNT; i++) {
		const struct finding *finding = &report->findings[i];
		fprintf(out, "requirement %s %s", requirement_get((enum requirement_id)i)->name,
		        finding_name(finding->result));
		/* that message lists the module's other tokens */
		write_text(out, i == REQUIREMENT_MODULE ? "" : strip_names(finding->text));
	}
	for (int level = 0; level < DOMAIN_LEVEL_COUNT; level++)
		fprintf(out, "level %s %s\n", domain_level_name((enum domain_level)level),
		        finding_name(requirements_level(report, (enum domain_level)level)));
	fprintf(out, "sessions %zu\n", report->sessions);
}

static void write_keys(FILE *out, const struct requirements_report *report)
{
	for (size_t i = 0; i < report->served_count; i++)
		fprintf(out, "key served 0x0 %s\n", report->served[i]);
	for (size_t i = 0; i < report->unserved_count; i++)
		fprintf(out, "key unserved 0x%lx %s\n", report->why[i], report->unserved[i]);
}

static void write_answer(FILE *out, const struct question_answer *answer)
{
	static const char *const outcomes[OUTCOME_COUNT] = {
		[OUTCOME_REFUSED] = "refused", [OUTCOME_STANDARD] = "standard",
		[OUTCOME_OTHER] = "other",     [OUTCOME_NOT_JUDGED] = "not-judged",
		[OUTCOME_OWN_KEY] = "own-key", [OUTCOME_CRASHED] = "crashed",
	};
	static const char *const parts[] = { [PARTS_NOT_ASKED] = "-",
		                             [PARTS_SAME] = "same",
		                             [PARTS_REFUSED] = "refused",
		                             [PARTS_DIFFER] = "differ" };
	fprintf(out, "answer %s 0x%" PRIx64 " %s 0x%" PRIx32 " 0x%" PRIx32 " %s 0x%" PRIx32 "\n",
	        question_name(answer->id).text, answer->id, outcomes[answer->outcome], answer->rv,
	        answer->meaning, parts[answer->parts], answer->parts_rv);
}

static void write_report(FILE *out, const struct requirements_report *report,
                         const struct capabilities *found)
{
	const struct token_description *description = &report->description;
	fprintf(out, "craton-token-report %d\ncratond %s\n", REPORT_FORMAT, CRATON_VERSION);
	write_library(out, &description->library);
	write_token(out, &report->token, description->is_hardware);
	write_requirements(out, report);
	if (description->has_traits)
		write_traits(out, &description->traits);
	write_keys(out, report);
	write_mechanisms(out, description);
	for (size_t i = 0; i < found->answers.count; i++)
		write_answer(out, &found->answers.list[i]);
}

/* The space is reserved first, so that a full disk leaves an earlier report as it is. */
static bool overwrite_file(int fd, const char *text, size_t size)
{
	if (fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)size) != 0 &&
	    (errno == ENOSPC || errno == EDQUOT))
		return false;

	/* A pipe cannot be truncated. */
	return file_write_all(fd, (const uint8_t *)text, size) &&
	       (ftruncate(fd, (off_t)size) == 0 || errno == EINVAL);
}

enum err domain_report_write(FILE *out, const struct requirements_report *report,
                             const struct capabilities *found, struct complaint *complaint)
{
	char *text = NULL;
	size_t size = 0;
	FILE *memory = open_memstream(&text, &size);
	if (memory)
		write_report(memory, report, found);

	enum err err = ERR_OK;
	if (!memory || fclose(memory) != 0 || !overwrite_file(fileno(out), text, size))
		err = complain(complaint, ERR_IO, "the report can't be written: %s",
		               strerror(errno));
	free(text);
	return err;
}
