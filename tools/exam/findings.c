#include "tools/exam/findings.h"
#include "common/base/escape.h"
#include <assert.h>
#include <stdarg.h>
#include <string.h>

static const char *const level_names[] = {
	[FINDING_OK] = "ok",
	[FINDING_SKIPPED] = "skipped",
	[FINDING_WARNING] = "warning",
	[FINDING_ERROR] = "error",
};

struct doctor_finding *findings_add(struct findings *findings, const char *check,
                                    const char *member)
{
	assert(findings->count < FINDINGS_MAX);
	struct doctor_finding *finding = &findings->list[findings->count++];
	*finding = (struct doctor_finding){ .check = check, .member = member };
	return finding;
}

__attribute__((format(printf, 2, 0))) static void format_text(char out[FINDING_TEXT_SIZE],
                                                              const char *format, va_list args)
{
	char raw[FINDING_TEXT_SIZE];
	vsnprintf(raw, sizeof raw, format, args);
	escape_controls(out, FINDING_TEXT_SIZE, raw);
}

void finding_set(struct doctor_finding *finding, enum finding_level level, const char *format, ...)
{
	va_list args;
	finding->level = level;
	va_start(args, format);
	format_text(finding->text, format, args);
	va_end(args);
}

void finding_advise(struct doctor_finding *finding, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	format_text(finding->remedy, format, args);
	va_end(args);
}

size_t findings_count(const struct findings *findings, enum finding_level level)
{
	size_t count = 0;
	for (size_t i = 0; i < findings->count; i++)
		count += findings->list[i].level == level;
	return count;
}

void findings_print(FILE *out, const struct findings *findings)
{
	for (size_t i = 0; i < findings->count; i++) {
		const struct doctor_finding *finding = &findings->list[i];
		fprintf(out, "%-8s %s%s%s: %s\n",
		        finding->level == FINDING_ERROR ? "ERROR" : level_names[finding->level],
		        finding->check, finding->member[0] ? " " : "", finding->member,
		        finding->text);
		bool is_repeated = i + 1 < findings->count &&
		                   strcmp(finding->remedy, findings->list[i + 1].remedy) == 0;
		if (finding->remedy[0] && !is_repeated)
			fprintf(out, "%8s %s\n", "->", finding->remedy);
	}
}

json_t *findings_to_json(const struct findings *findings)
{
	json_t *array = json_array();
	for (size_t i = 0; i < findings->count; i++) {
		const struct doctor_finding *finding = &findings->list[i];
		json_t *object = json_append(array, json_object());
		json_put_text(object, "level", level_names[finding->level]);
		json_put_text(object, "check", finding->check);
		json_put_text(object, "member", finding->member);
		json_put_text(object, "text", finding->text);
		json_put_text(object, "remedy", finding->remedy);
	}
	return array;
}
