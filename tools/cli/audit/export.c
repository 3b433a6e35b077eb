/* craton audit export | head. */
#include "common/base/file.h"
#include "common/base/terminal/output.h"
#include "common/base/text/json_output.h"
#include "tools/cli/audit/reader.h"
#include "tools/cli/audit/target.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

static enum err add_notice(struct export_target *target, Craton__AuditChain chain, uint64_t number,
                           ProtobufCBinaryData hash, struct complaint *complaint)
{
	uint64_t last = head_get_end(&target->head, chain)->last;
	Craton__AuditRecord notice = CRATON__AUDIT_RECORD__INIT;
	notice.chain = chain;
	notice.number = number;
	notice.count = number > last ? number - last : last - number;
	notice.hash = hash;
	if (number > last)
		fprintf(stderr,
		        "craton: gap: records %" PRIu64 " to %" PRIu64
		        " of %s were pruned, or lost in a restore, before this export\n",
		        last + 1, number, audit_chain_name(chain));
	else
		fprintf(stderr,
		        "craton: fork: the cluster was restored or recovered, and %s goes on after "
		        "record %" PRIu64 "; it had reached %" PRIu64 "\n",
		        audit_chain_name(chain), number, last);
	return target_add(target, number > last ? LINE_GAP : LINE_FORK, &notice, complaint);
}

/* Shows the chain's next record, after a notice if that does not continue the head. */
static enum err peek_continuing(struct audit_reader *reader, struct export_target *target,
                                Craton__AuditChain chain, const Craton__AuditRecord **out,
                                struct complaint *complaint)
{
	struct reader_chain *state = &reader->chains[chain];
	const struct head_span *end = head_get_end(&target->head, chain);
	enum err err = audit_reader_peek(reader, chain, out, complaint);
	if (err != ERR_OK)
		return err;
	uint64_t number = *out ? (*out)->number - 1 : state->last;
	ProtobufCBinaryData hash = *out ? (*out)->previous
	                                : (ProtobufCBinaryData){ SHA256_SIZE, state->hash };
	if (head_span_ends_at(end, number, hash.data))
		return ERR_OK;
	if (number > end->last || reader->era > target->head.index)
		return add_notice(target, chain, number, hash, complaint);
	return complain(complaint, ERR_DAMAGED,
	                "record %" PRIu64 " of %s in the cluster is not the one that was exported, "
	                "and there was no restore: the trail "
	                "or the head was changed. Keep the head and the exports as evidence, and "
	                "go on with new files",
	                end->last, audit_chain_name(chain));
}

/* In the order of the log. *out is NULL at the end of the pass. */
static enum err take_next(struct audit_reader *reader, struct export_target *target,
                          Craton__AuditRecord **out, struct complaint *complaint)
{
	const Craton__AuditRecord *earliest = NULL, *next;
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++) {
		enum err err = peek_continuing(reader, target, (Craton__AuditChain)i, &next,
		                               complaint);
		if (err != ERR_OK)
			return err;
		if (next && (!earliest || next->index < earliest->index))
			earliest = next;
	}
	*out = earliest ? audit_reader_take(reader, earliest->chain) : NULL;
	return ERR_OK;
}

static enum err bind_to_cluster(struct export_target *target, struct admin *admin,
                                struct complaint *complaint)
{
	const struct id *cluster = &admin->cluster;
	if (!id_is_zero(&target->head.cluster) && !id_equal(&target->head.cluster, cluster))
		return complain(complaint, ERR_CONFIG,
		                "%s is the head of another cluster; each cluster needs its own "
		                "head and output",
		                target->head_path);
	target->head.cluster = target->saved.cluster = *cluster;
	admin->index_min = target->head.index;
	if (admin->index < target->head.index)
		admin->index = target->head.index;
	return ERR_OK;
}

static enum err export_pass(struct audit_reader *reader, void *data, struct complaint *complaint)
{
	struct export_target *target = data;
	Craton__AuditRecord *record = NULL;
	/* the first pass */
	if (!reader->has_replied && bind_to_cluster(target, reader->admin, complaint) != ERR_OK)
		return ERR_CONFIG;
	reader->index = target->head.index;
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++)
		reader->chains[i].after = head_get_end(&target->head, (Craton__AuditChain)i)->last;
	enum err err = audit_reader_begin_pass(reader, complaint);
	while (err == ERR_OK && (err = take_next(reader, target, &record, complaint)) == ERR_OK &&
	       record) {
		err = target_add(target, LINE_RECORD, record, complaint);
		craton__audit_record__free_unpacked(record, NULL);
	}
	return err == ERR_OK ? target_commit(target, complaint) : err;
}

static enum err choose_format(const struct options *options, enum line_format *out,
                              struct complaint *complaint)
{
	const char *suffix = options->output ? strrchr(options->output, '.') : NULL;
	const char *name = options->format                             ? options->format
	                   : suffix && strcasecmp(suffix, ".csv") == 0 ? "csv"
	                                                               : "json";
	*out = strcasecmp(name, "csv") == 0 ? LINE_CSV : LINE_JSON;
	if (*out == LINE_CSV && options->json &&
	    (!options->output || strcmp(options->output, "-") == 0))
		return complain(complaint, ERR_CONFIG,
		                "--json does not go with CSV on stdout; leave it out, or add "
		                "--output FILE");
	if (*out == LINE_CSV || strcasecmp(name, "json") == 0 || strcasecmp(name, "jsonl") == 0)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG, "--format %s: must be json or csv", name);
}

COMMAND(audit_export_run)(const struct options *options, struct complaint *complaint)
{
	struct export_target target;
	enum line_format format;
	const char *path = options->output && strcmp(options->output, "-") != 0 ? options->output
	                                                                        : NULL;
	if (choose_format(options, &format, complaint) != ERR_OK)
		return ERR_CONFIG;
	if (path) {
		json_put_text(json_result(), "file", path);
	} else {
		/* The export goes to stdout. A failure must add no JSON line there, because `audit
		 * verify` would refuse that line. */
		json_result_drop();
		json_result_begin(false);
	}
	enum err err = target_open(&target, path, options->head, format, complaint);
	if (err == ERR_OK)
		err = audit_session_run(options, path ? -1 : fileno(stdout), export_pass, &target,
		                        complaint);
	target_close(&target);
	return err;
}

static enum err print_head(struct audit_reader *reader, void *data, struct complaint *complaint)
{
	(void)data;
	enum err err = audit_reader_begin_pass(reader, complaint);
	if (err != ERR_OK)
		return err;
	struct audit_head head = { .cluster = reader->admin->cluster, .index = reader->index };
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++) {
		struct head_span *span = &head.chains[i].spans[head.chains[i].count++];
		span->first = reader->chains[i].first;
		span->last = reader->chains[i].last;
		memcpy(span->hash, reader->chains[i].hash, SHA256_SIZE);
	}
	json_print(head_to_json(&head));
	bool is_written = fflush(stdout) == 0 && !ferror(stdout) &&
	                  (output_sync(fileno(stdout), "/dev/stdout") || errno == EINVAL);
	return is_written ? ERR_OK : complain(complaint, ERR_CONFIG, "stdout: %s", strerror(errno));
}

COMMAND(audit_head_run)(const struct options *options, struct complaint *complaint)
{
	return audit_session_run(options, -1, print_head, NULL, complaint);
}
