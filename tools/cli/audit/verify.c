/* craton audit verify. It needs no node and no settings. */
#include "tools/cli/audit/check.h"
#include "tools/cli/command.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

struct verification {
	struct audit_head head, after;
	struct export_check check;
	struct line_place place;
	struct export_line line;
	char text[LINE_SIZE_MAX + 2];
};

static enum err check_stream(struct verification *verification, FILE *in,
                             struct complaint *complaint)
{
	struct line_place *place = &verification->place;
	for (size_t size; (size = line_read(in, verification->text)) != 0;) {
		struct complaint cause;
		place->line++;
		if (line_parse(verification->text, size, &verification->line, &cause) != ERR_OK)
			return complain(complaint, ERR_MALFORMED, "%.300s:%" PRIu64 ": %s",
			                place->file, place->line, cause.text);
		enum err err = check_line(&verification->check, &verification->line, *place,
		                          complaint);
		if (err != ERR_OK)
			return err;
	}
	return ferror(in) ? complain(complaint, ERR_IO, "%s: %s", place->file, strerror(errno))
	                  : ERR_OK;
}

static enum err check_file(struct verification *verification, const char *path,
                           struct complaint *complaint)
{
	bool is_stdin = strcmp(path, "-") == 0;
	verification->place = (struct line_place){ is_stdin ? "stdin" : path, 0 };
	if (is_stdin)
		return check_stream(verification, stdin, complaint);
	FILE *in = fopen(path, "re");
	if (!in)
		return complain(complaint, ERR_IO, "%s: %s", path, strerror(errno));
	enum err err = check_stream(verification, in, complaint);
	fclose(in);
	return err;
}

static enum err load_heads(struct verification *verification, const struct options *options,
                           struct complaint *complaint)
{
	enum err err = options->head ? head_load(options->head, &verification->head, complaint)
	                             : ERR_OK;
	if (err == ERR_OK && options->after)
		err = head_load(options->after, &verification->after, complaint);
	if (err == ERR_OK && options->head && options->after &&
	    !id_equal(&verification->head.cluster, &verification->after.cluster))
		return complain(complaint, ERR_CONFIG, "%s and %s are heads of different clusters",
		                options->after, options->head);
	return err;
}

static void print_count(const char *chain, const char *field, uint64_t count, const char *what)
{
	json_put_unsigned(json_object_get(json_result(), chain), field, count);
	if (count)
		printf("%s: %s: %" PRIu64 "\n", chain, what, count);
}

static void print_chain(const struct chain_check *state, const char *chain, bool has_head)
{
	json_t *object = json_put(json_result(), chain, json_object());
	json_put_unsigned(object, "proven", state->proven);
	json_put_unsigned(object, "proven_last", state->proven_last);
	json_put_unsigned(object, "pending", state->pending);
	if (state->proven && state->proven == state->proven_last - state->proven_first + 1 &&
	    !state->forked && !state->unconfirmed_forks)
		printf("%s: records %" PRIu64 " to %" PRIu64 " match the head\n", chain,
		       state->proven_first, state->proven_last);
	else if (state->proven)
		printf("%s: records that match the head: %" PRIu64 ", the last is number %" PRIu64
		       "\n",
		       chain, state->proven, state->proven_last);
	else if (has_head)
		printf("%s: no record is proven\n", chain);
	if (state->pending)
		printf("%s: records %" PRIu64 " to %" PRIu64 " are consistent, but %s\n", chain,
		       state->first, state->end.last,
		       has_head ? "come after the head and are not proven" : "not proven");
	print_count(chain, "pruned", state->pruned,
	            "records that are missing, and that the cluster had pruned when the head was "
	            "taken");
	print_count(chain, "forked", state->forked,
	            "records that the cluster has lost in a restore, as the head confirms");
	print_count(chain, "missing", state->missing,
	            "records that are missing, for a reason that is not proven");
	print_count(chain, "unconfirmed_forks", state->unconfirmed_forks,
	            "forks that the head does not confirm");
	print_count(chain, "unproven", state->unproven,
	            "records before a gap or a fork, which are not proven");
}

static enum err report_result(const struct export_check *check, struct complaint *complaint)
{
	if (!check->head && !check->place.file)
		return complain(complaint, ERR_NOT_FOUND, "there is no record to verify");
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++)
		print_chain(&check->chains[i], audit_chain_name((Craton__AuditChain)i),
		            check->head != NULL);
	if (fflush(stdout) != 0 || ferror(stdout))
		return complain(complaint, ERR_IO, "stdout: %s", strerror(errno));
	if (!check->head)
		fprintf(stderr, "craton: without --head, an export that was cut off or recomputed "
		                "passes too\n");
	return ERR_OK;
}

COMMAND(audit_verify_run)(const struct options *options, struct complaint *complaint)
{
	struct verification verification = { .place = { NULL, 0 } };
	enum err err = load_heads(&verification, options, complaint);
	if (err != ERR_OK)
		return err;
	check_begin(&verification.check, options->head ? &verification.head : NULL,
	            options->after ? &verification.after : NULL, options->allow_gaps);
	for (size_t i = 0; err == ERR_OK && i < options->operand_count; i++)
		err = check_file(&verification, options->operands[i], complaint);
	if (err == ERR_OK)
		err = check_end(&verification.check, verification.place, complaint);
	if (err == ERR_OK)
		err = report_result(&verification.check, complaint);
	return err;
}
