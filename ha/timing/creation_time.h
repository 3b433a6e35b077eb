/* How long each member takes to create objects. A token can be slow at generating keys and quick at
 * all else, so the latency of its other calls does not tell.
 *
 * Times are kept for each kind of creation (leader_route_classify), because an RSA key takes a
 * thousand times as long as an AES key. These functions read no clock and never wait. The caller
 * holds the group's lock. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct member;

/* The number of kinds that are remembered for each member. */
#define CREATION_KINDS_MAX 8

/* A member is tried again when the others have had this many creations in a row, and this many
 * times its own usual time has passed. So a slow member gets a small share of the calls, and costs
 * a small share of the time. */
#define CREATION_RETRIAL 32

/* The time that one member takes for one kind of creation. */
struct creation_time {
	/* The kind, or 0 if the entry is unused. */
	uint64_t kind;

	/* The moving average of the times, or 0 before the first reply. */
	int64_t usual_us;

	/* The time at which the member last got such a creation. */
	int64_t chosen_at_us;

	/* The number of creations that other members have had since this member's last one. */
	unsigned passed_over;

	/* True while the member is being tried again. The next time then replaces the average. */
	bool is_on_retrial;
};

/* Stores in `expected_us[i]` how long `members[i]` is expected to take for a creation of `kind`.
 * Members that are not clearly slower than the fastest count as equally fast, so that they share
 * the work. A member that has had no such creation, or is due to be tried again, gets 0. */
void creation_time_expect(struct member *const *members, size_t count, uint64_t kind,
                          int64_t now_us, int64_t *expected_us);

/* Records that `chosen` gets a creation of `kind`, and the other members do not. */
void creation_time_note_choice(struct member *const *members, size_t count, struct member *chosen,
                               uint64_t kind, int64_t now_us);

/* Records that `member` has replied to a creation of `kind` after `took_us`. */
void creation_time_note_reply(struct member *member, uint64_t kind, int64_t took_us,
                              bool has_failed);
