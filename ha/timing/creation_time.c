#include "ha/timing/creation_time.h"
#include "ha/member.h"

/* A member is slow if it takes more than this multiple of the fastest member's time, plus the
 * margin. The time to find RSA primes varies widely, and so does the time of a commit. */
#define SLOW_TIMES 2
#define SLOW_MARGIN_US 10000
/* A creation that has failed may have ended early. It counts only if it took this much longer than
 * usual. */
#define FAILURE_MARGIN_US 1000000
#define MEASURED_SHARE 4 /* a new measurement has a weight of one quarter */

static struct creation_time *find_time(struct member *member, uint64_t kind)
{
	for (size_t i = 0; i < CREATION_KINDS_MAX; i++)
		if (member->creation_times[i].kind == kind)
			return &member->creation_times[i];
	return NULL;
}

static bool is_retrial_due(const struct creation_time *time, int64_t now_us)
{
	return time->passed_over >= CREATION_RETRIAL &&
	       now_us - time->chosen_at_us >= CREATION_RETRIAL * time->usual_us;
}

/* Returns 0 if no reachable member is measured. */
static int64_t find_fastest_us(struct member *const *members, size_t count, uint64_t kind)
{
	int64_t fastest_us = 0;
	for (size_t i = 0; i < count; i++) {
		const struct creation_time *time = find_time(members[i], kind);
		if (!time || !time->usual_us || members[i]->is_lost)
			continue;
		if (!fastest_us || time->usual_us < fastest_us)
			fastest_us = time->usual_us;
	}
	return fastest_us;
}

void creation_time_expect(struct member *const *members, size_t count, uint64_t kind,
                          int64_t now_us, int64_t *expected_us)
{
	int64_t fastest_us = find_fastest_us(members, count, kind);

	for (size_t i = 0; i < count; i++) {
		const struct creation_time *time = find_time(members[i], kind);
		if (!time || is_retrial_due(time, now_us))
			expected_us[i] = 0;
		else if (time->usual_us > SLOW_TIMES * fastest_us + SLOW_MARGIN_US)
			expected_us[i] = time->usual_us;
		else
			expected_us[i] = fastest_us;
	}
}

static struct creation_time *replace_oldest(struct member *member, uint64_t kind)
{
	struct creation_time *oldest = &member->creation_times[0];
	for (size_t i = 1; i < CREATION_KINDS_MAX; i++)
		if (member->creation_times[i].chosen_at_us < oldest->chosen_at_us)
			oldest = &member->creation_times[i];

	*oldest = (struct creation_time){ .kind = kind };
	return oldest;
}

void creation_time_note_choice(struct member *const *members, size_t count, struct member *chosen,
                               uint64_t kind, int64_t now_us)
{
	for (size_t i = 0; i < count; i++) {
		struct creation_time *time = find_time(members[i], kind);
		if (time && members[i] != chosen && time->passed_over < CREATION_RETRIAL)
			time->passed_over++;
	}

	struct creation_time *time = find_time(chosen, kind);
	if (!time)
		time = replace_oldest(chosen, kind);
	time->is_on_retrial |= is_retrial_due(time, now_us);
	time->passed_over = 0;
	time->chosen_at_us = now_us;
}

void creation_time_note_reply(struct member *member, uint64_t kind, int64_t took_us,
                              bool has_failed)
{
	struct creation_time *time = find_time(member, kind);
	if (!time || (has_failed && took_us < time->usual_us + FAILURE_MARGIN_US))
		return;

	if (time->usual_us && !time->is_on_retrial)
		time->usual_us += (took_us - time->usual_us) / MEASURED_SHARE;
	else
		time->usual_us = took_us;
	time->is_on_retrial = false;
}
