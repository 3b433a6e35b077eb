#include "tools/cli/audit/check.h"
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

__attribute__((format(printf, 3, 4))) static enum err complain_at(struct complaint *complaint,
                                                                  struct line_place place,
                                                                  const char *format, ...)
{
	char text[sizeof complaint->text];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	return complain(complaint, ERR_DAMAGED, "%.300s:%" PRIu64 ": %s", place.file, place.line,
	                text);
}

static const struct head_chain *get_spans(const struct export_check *check, size_t chain)
{
	static const struct head_chain none = { .count = 0 };
	return check->head ? &check->head->chains[chain] : &none;
}

static void prove_pending(struct chain_check *state)
{
	if (!state->pending)
		return;
	if (!state->proven)
		state->proven_first = state->first;
	state->proven_last = state->end.last;
	state->proven += state->pending;
	state->pending = 0;
}

static void move_end(struct export_check *check, size_t chain, uint64_t number,
                     const uint8_t hash[SHA256_SIZE], struct line_place place)
{
	const struct head_chain *head = get_spans(check, chain);
	struct chain_check *state = &check->chains[chain];
	state->end.last = number;
	memcpy(state->end.hash, hash, SHA256_SIZE);
	state->place = place;
	for (size_t i = 0; i < head->count; i++) {
		if (head_span_ends_at(&head->spans[i], number, hash)) {
			state->is_reached[i] = true;
			prove_pending(state);
		} else if (head->spans[i].last == number) {
			state->mismatches[i] = place;
		}
	}
}

/* The spans that lie before the starting head are not expected. */
static void skip_spans(struct chain_check *state, const struct head_chain *head,
                       const struct head_chain *after)
{
	for (size_t i = 0; i + 1 < head->count; i++) {
		state->is_reached[i] |= head->spans[i].last <= state->end.last;
		for (size_t j = 0; j < after->count; j++)
			state->is_reached[i] |= head_span_ends_at(
				&after->spans[j], head->spans[i].last, head->spans[i].hash);
	}
}

void check_begin(struct export_check *check, const struct audit_head *head,
                 const struct audit_head *after, bool allows_gaps)
{
	static const struct head_span start = { .first = 1 };
	*check = (struct export_check){ .head = head, .allows_gaps = allows_gaps };
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++) {
		const struct head_span *end = after ? head_get_end(after, (Craton__AuditChain)i)
		                                    : &start;
		move_end(check, i, end->last, end->hash, (struct line_place){ NULL, 0 });
		check->chains[i].has_begun = end->last != 0;
		if (after)
			skip_spans(&check->chains[i], get_spans(check, i), &after->chains[i]);
	}
}

static bool is_before_head(const struct export_check *check, size_t chain, uint64_t number)
{
	const struct head_chain *head = get_spans(check, chain);
	return !check->chains[chain].has_begun && head->count && number < head->spans[0].first;
}

/* True if the head goes on after record `number` from where the chain stands. Each of its gaps and
 * forks confirms one notice. */
static bool enter_next_span(struct export_check *check, size_t chain, uint64_t number)
{
	const struct head_chain *head = get_spans(check, chain);
	struct chain_check *state = &check->chains[chain];
	for (size_t i = state->span; i + 1 < head->count; i++) {
		if (head_span_ends_at(&head->spans[i], state->end.last, state->end.hash) &&
		    head->spans[i + 1].first == number + 1) {
			state->span = i + 1;
			return true;
		}
	}
	return false;
}

static enum err refuse_notice(const struct export_line *line, struct line_place place,
                              struct complaint *complaint)
{
	const Craton__AuditRecord *notice = &line->record;
	const char *chain = audit_chain_name(notice->chain);
	if (line->type == LINE_FORK)
		return complain_at(complaint, place,
		                   "the file says that a restore forked %s after record %" PRIu64
		                   ", which the head does not confirm; "
		                   "--allow-gaps checks the rest",
		                   chain, notice->number);
	return complain_at(
		complaint, place,
		"records %" PRIu64 " to %" PRIu64
		" of %s are missing: the file says that they were pruned, which the head "
		"does not confirm; --allow-gaps checks the rest",
		notice->number - notice->count + 1, notice->number, chain);
}

static enum err check_notice(struct export_check *check, const struct export_line *line,
                             struct line_place place, struct complaint *complaint)
{
	const Craton__AuditRecord *notice = &line->record;
	struct chain_check *state = &check->chains[notice->chain];
	bool is_gap = line->type == LINE_GAP;
	bool is_confirmed = enter_next_span(check, notice->chain, notice->number) ||
	                    (is_gap && is_before_head(check, notice->chain, notice->number));
	bool fits = is_gap ? notice->count && state->end.last + notice->count == notice->number
	                   : notice->number + notice->count == state->end.last;
	if (!fits && (state->has_begun || !check->allows_gaps))
		return complain_at(
			complaint, place,
			"the notice does not fit after record %" PRIu64
			" of %s: it was changed or added, or records before it are missing",
			state->end.last, audit_chain_name(notice->chain));
	if (!is_confirmed && !check->allows_gaps)
		return refuse_notice(line, place, complaint);
	if (is_gap)
		*(is_confirmed ? &state->pruned : &state->missing) +=
			notice->number > state->end.last ? notice->number - state->end.last : 0;
	else if (is_confirmed)
		state->forked += notice->count;
	else
		state->unconfirmed_forks++;
	state->unproven += state->pending;
	state->pending = 0;
	if (!is_gap)
		check->place.file = NULL;
	move_end(check, notice->chain, notice->number, notice->hash.data, place);
	return ERR_OK;
}

/* The first record of a chain in the files, if it is not number 1 and no notice comes before it. */
static enum err check_start(struct export_check *check, const Craton__AuditRecord *record,
                            struct line_place place, struct complaint *complaint)
{
	struct chain_check *state = &check->chains[record->chain];
	bool is_confirmed = is_before_head(check, record->chain, record->number - 1);
	if (!is_confirmed && !check->allows_gaps)
		return complain_at(
			complaint, place,
			"%s begins with record %" PRIu64
			": earlier ones were removed or moved. If they are in other files, name "
			"those first, or give the head from before this file with --after",
			audit_chain_name(record->chain), record->number);
	*(is_confirmed ? &state->pruned : &state->missing) += record->number - 1;
	move_end(check, record->chain, record->number - 1, record->previous.data, place);
	return ERR_OK;
}

static enum err check_link(const struct chain_check *state, const Craton__AuditRecord *record,
                           struct line_place place, struct complaint *complaint)
{
	const char *chain = audit_chain_name(record->chain);
	uint64_t expected = state->end.last + 1;
	if (record->number > expected)
		return complain_at(complaint, place,
		                   "record %" PRIu64
		                   " of %s is missing: it was removed or moved, and record %" PRIu64
		                   " stands in its place",
		                   expected, chain, record->number);
	if (record->number < expected)
		return complain_at(complaint, place,
		                   "record %" PRIu64 " of %s comes after record %" PRIu64
		                   ": it was repeated, added or moved",
		                   record->number, chain, state->end.last);
	if (memcmp(record->previous.data, state->end.hash, SHA256_SIZE) == 0)
		return ERR_OK;
	if (!state->place.file)
		return complain_at(
			complaint, place,
			"record %" PRIu64
			" of %s does not continue the start of the chain, or the head of --after",
			expected, chain);
	return complain_at(complaint, place,
	                   "record %" PRIu64 " of %s does not continue the one at %.200s:%" PRIu64
	                   ": one of the two was replaced",
	                   expected, chain, state->place.file, state->place.line);
}

/* An export has both chains in the order of the log, so a record cannot pass one of the other chain
 * unnoticed. Each chain may have files of its own. */
static enum err check_order(struct export_check *check, const Craton__AuditRecord *record,
                            struct line_place place, struct complaint *complaint)
{
	bool is_earlier = record->index != check->index ? record->index < check->index
	                                                : record->chain < check->chain;
	if (check->place.file == place.file && record->chain != check->chain && is_earlier)
		return complain_at(complaint, place,
		                   "record %" PRIu64 " of %s belongs before line %" PRIu64
		                   ": one of the two was moved",
		                   record->number, audit_chain_name(record->chain),
		                   check->place.line);
	check->place = place;
	check->index = record->index;
	check->chain = record->chain;
	return ERR_OK;
}

static enum err check_record(struct export_check *check, const Craton__AuditRecord *record,
                             struct line_place place, struct complaint *complaint)
{
	struct chain_check *state = &check->chains[record->chain];
	uint8_t hash[SHA256_SIZE];
	if (!audit_hash_record(record, hash) || memcmp(hash, record->hash.data, SHA256_SIZE) != 0)
		return complain_at(complaint, place,
		                   "record %" PRIu64
		                   " of %s was changed: it does not have its hash",
		                   record->number, audit_chain_name(record->chain));
	enum err err = !state->has_begun && !state->place.file && record->number > 1
	                       ? check_start(check, record, place, complaint)
	                       : ERR_OK;
	if (err == ERR_OK)
		err = check_link(state, record, place, complaint);
	if (err == ERR_OK)
		err = check_order(check, record, place, complaint);
	if (err != ERR_OK)
		return err;
	if (!state->pending++)
		state->first = record->number;
	state->has_begun = true;
	move_end(check, record->chain, record->number, hash, place);
	return ERR_OK;
}

enum err check_line(struct export_check *check, const struct export_line *line,
                    struct line_place place, struct complaint *complaint)
{
	if (line->type == LINE_NONE)
		return ERR_OK;
	return line->type == LINE_RECORD ? check_record(check, &line->record, place, complaint)
	                                 : check_notice(check, line, place, complaint);
}

static enum err refuse_span(const struct export_check *check, size_t chain, size_t span,
                            struct line_place end, struct complaint *complaint)
{
	const struct chain_check *state = &check->chains[chain];
	const char *name = audit_chain_name((Craton__AuditChain)chain);
	uint64_t last = get_spans(check, chain)->spans[span].last;
	if (state->mismatches[span].file)
		return complain_at(
			complaint, state->mismatches[span],
			"record %" PRIu64
			" of %s has another hash than the head: the chain was recomputed after "
			"a change up to here, or is that of a restored or another cluster",
			last, name);
	if (state->end.last >= last)
		return complain_at(complaint, end,
		                   "record %" PRIu64 " of %s, with which the head ends, is not "
		                   "among the lines; use a later head",
		                   last, name);
	if (!state->place.file)
		return complain_at(complaint, end,
		                   "no record of %s has come, but the head has them up to %" PRIu64
		                   ": they were removed",
		                   name, last);
	return complain_at(complaint, end,
	                   "%s ends with record %" PRIu64 ", but the head has %" PRIu64
	                   ": the export was cut off, or is older than the head",
	                   name, state->end.last, last);
}

enum err check_end(const struct export_check *check, struct line_place end,
                   struct complaint *complaint)
{
	for (size_t chain = 0; check->head && chain < AUDIT_CHAIN_COUNT; chain++) {
		const struct head_chain *head = get_spans(check, chain);
		bool has_records = head->count > 1 || head->spans[0].first <= head->spans[0].last;
		for (size_t i = check->allows_gaps ? head->count - 1 : 0; i < head->count; i++)
			if (!check->chains[chain].is_reached[i] &&
			    (has_records || check->chains[chain].has_begun))
				return refuse_span(check, chain, i, end, complaint);
	}
	return ERR_OK;
}
