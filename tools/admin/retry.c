#include "tools/admin/retry.h"
#include <poll.h>

bool retry_is_transient(enum err err)
{
	return err == ERR_BUSY || err == ERR_CLOSED || err == ERR_TIMEOUT || err == ERR_IO;
}

static bool is_final(struct retry_result result)
{
	return result.err == ERR_OK || result.is_final;
}

struct retry_step retry_next(const struct retry *retry, int64_t now_ms)
{
	size_t member = (retry->first + retry->attempts) % retry->count;
	const struct retry_step attempt = { .action = RETRY_ATTEMPT, .member = member },
				end = { .action = RETRY_END };
	deadline_ms next_round = retry->attempted_ms + RETRY_PAUSE_MS;
	if (retry->attempts && is_final(retry->result))
		return end;
	if (retry->attempts < retry->count)
		return attempt;
	if (!retry_is_transient(retry->result.err) || retry->attempted_ms >= retry->deadline)
		return end;
	return now_ms < next_round
	               ? (struct retry_step){ .action = RETRY_WAIT, .until = next_round }
	               : attempt;
}

static int rank_result(struct retry_result result)
{
	if (is_final(result))
		return 3;
	if (result.err == ERR_BUSY)
		return 2;
	return !retry_is_transient(result.err);
}

bool retry_note_result(struct retry *retry, struct retry_result result, int64_t now_ms)
{
	retry->attempts %= retry->count;
	bool is_reported = retry->attempts == 0 ||
	                   rank_result(result) >= rank_result(retry->result);
	if (is_reported)
		retry->result = result;
	retry->attempts++;
	retry->attempted_ms = now_ms;
	return is_reported;
}

enum err retry_run(struct retry *retry, retry_attempt *attempt, void *data,
                   struct complaint *complaint)
{
	struct retry_step step;
	while ((step = retry_next(retry, clock_ms())).action != RETRY_END) {
		struct complaint why = { "" };
		if (step.action == RETRY_WAIT) {
			poll(NULL, 0, deadline_left(step.until));
			continue;
		}
		struct retry_result result = attempt(data, step.member, &why);
		if (retry_note_result(retry, result, clock_ms()) && result.err != ERR_OK)
			complaint_set(complaint, "%s", why.text);
	}
	return retry->result.err;
}
