#include "store/slot/guesses.h"
#include "common/base/array.h"
#include "store/events.pb-c.h"
#include "common/messages/bytes.h"
#include "common/messages/unpacking.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The lockouts of one client add up to at most this time. */
#define LOCK_SUM_MS_MAX (24 * 60 * 60 * 1000ll)

/* Clients that have never logged in share an allowance of STRANGERS_FREE wrong PINs. This is the
 * time in which that allowance refills from empty to full. */
#define PLACES_MS (STRANGERS_FREE * STRANGERS_MS)

/* The tolerance for differences between clocks. The leader that set a lockout may have had a wrong
 * clock, and the clock of the node that reads it may be a little behind. */
#define CLOCKS_APART_MS (60 * 60 * 1000ll)

/* Returns the time from `now_ms` to `until_ms`, or 0 if that has passed. It also returns 0 if
 * `until_ms` is much further away than `longest_ms`, because only a wrong clock can have set such a
 * time. */
static int64_t time_left(int64_t until_ms, int64_t now_ms, int64_t longest_ms)
{
	int64_t left_ms = until_ms - now_ms;
	return left_ms > 0 && left_ms <= longest_ms + CLOCKS_APART_MS ? left_ms : 0;
}

static int64_t extend(int64_t until_ms, int64_t now_ms, int64_t by_ms, int64_t longest_ms)
{
	int64_t left_ms = time_left(until_ms, now_ms, longest_ms) + by_ms;
	return now_ms + (left_ms < longest_ms ? left_ms : longest_ms);
}

static int64_t lock_ms(uint32_t failures)
{
	int64_t ms = GUESS_LOCK_MS;
	if (failures < GUESSES_FREE)
		return 0;

	for (uint32_t i = GUESSES_FREE; i < failures && ms < GUESS_LOCK_MS_MAX; i++)
		ms *= 2;
	return ms < GUESS_LOCK_MS_MAX ? ms : GUESS_LOCK_MS_MAX;
}

static bool is_known(const struct guesser *guesser)
{
	return guesser->login_ms != 0;
}

static struct guesser *find(const struct guesses *guesses, const uint8_t *client)
{
	for (size_t i = 0; i < guesses->count; i++)
		if (memcmp(guesses->list[i].client, client, GUESSER_SIZE) == 0)
			return (struct guesser *)(uintptr_t)&guesses->list[i];
	return NULL;
}

static bool is_evicted_before(const struct guesser *a, const struct guesser *b)
{
	if (is_known(a))
		return a->login_ms < b->login_ms;
	if (a->locked_until_ms != b->locked_until_ms)
		return a->locked_until_ms < b->locked_until_ms;
	return a->failures < b->failures;
}

/* Makes room for one more client that has logged in before (`known`), or for one that has not. If
 * that group is full, one of its clients is evicted. */
static void make_room(struct guesses *guesses, bool known)
{
	struct guesser *first = NULL;
	size_t count = 0;

	for (size_t i = 0; i < guesses->count; i++) {
		struct guesser *guesser = &guesses->list[i];
		if (is_known(guesser) != known)
			continue;
		count++;
		if (!first || is_evicted_before(guesser, first))
			first = guesser;
	}

	if (count >= (known ? GUESSERS_KNOWN_MAX : GUESSERS_STRANGE_MAX))
		*first = guesses->list[--guesses->count];
}

static struct guesser *add(struct guesses *guesses, const uint8_t *client, int64_t login_ms)
{
	make_room(guesses, login_ms != 0);

	struct guesser *guesser = &guesses->list[guesses->count++];
	*guesser = (struct guesser){ .login_ms = login_ms };
	memcpy(guesser->client, client, GUESSER_SIZE);
	return guesser;
}

void guesses_fail(struct guesses *guesses, const uint8_t *client, int64_t now_ms)
{
	struct guesser *guesser = client ? find(guesses, client) : NULL;
	if (!guesser || !is_known(guesser))
		guesses->strangers_ms = extend(guesses->strangers_ms, now_ms, STRANGERS_MS,
		                               2 * PLACES_MS);

	if (client && !guesser)
		guesser = add(guesses, client, 0);
	if (!guesser)
		return;

	guesser->failures += guesser->failures < UINT32_MAX;
	if (guesser->failures >= GUESSES_FREE)
		guesser->locked_until_ms = extend(guesser->locked_until_ms, now_ms,
		                                  lock_ms(guesser->failures), LOCK_SUM_MS_MAX);
}

void guesses_login(struct guesses *guesses, const uint8_t *client, int64_t now_ms)
{
	struct guesser *guesser = find(guesses, client);
	int64_t login_ms = now_ms > 0 ? now_ms : 1;

	if (guesser && is_known(guesser)) {
		guesser->failures = 0;
		guesser->locked_until_ms = 0;
		guesser->login_ms = login_ms;
		return;
	}

	if (guesser)
		*guesser = guesses->list[--guesses->count];
	add(guesses, client, login_ms);
}

void guesses_unlock(struct guesses *guesses)
{
	size_t kept = 0;
	for (size_t i = 0; i < guesses->count; i++) {
		struct guesser *guesser = &guesses->list[i];
		guesser->failures = 0;
		guesser->locked_until_ms = 0;
		if (is_known(guesser))
			guesses->list[kept++] = *guesser;
	}

	guesses->count = kept;
	guesses->strangers_ms = 0;
}

static struct guess_state state_of(const struct guesses *guesses, const struct guesser *guesser,
                                   int64_t now_ms)
{
	/* Clients that have never logged in share an allowance of wrong PINs, which is measured in
	 * time: each wrong PIN uses STRANGERS_MS out of PLACES_MS. `taken_ms` is the part that is
	 * used up. It is 0 for a client that has logged in before. */
	int64_t taken_ms = is_known(guesser)
	                           ? 0
	                           : time_left(guesses->strangers_ms, now_ms, 2 * PLACES_MS);
	bool is_locked = time_left(guesser->locked_until_ms, now_ms, LOCK_SUM_MS_MAX) > 0 ||
	                 taken_ms > PLACES_MS - STRANGERS_MS;

	return (struct guess_state){
		.is_known = is_known(guesser),
		.failures = guesser->failures,
		.is_locked = is_locked,
		.is_final = !is_locked && (guesser->failures + 1 >= GUESSES_FREE ||
		                           taken_ms > PLACES_MS - 2 * STRANGERS_MS),
		.needs_login = guesser->failures > 0 ||
		               now_ms - guesser->login_ms > GUESSES_LOGIN_AGE_MS,
	};
}

struct guess_state guesses_of(const struct guesses *guesses, const uint8_t *client, int64_t now_ms)
{
	static const struct guesser stranger;
	const struct guesser *guesser = find(guesses, client);
	struct guess_state state = state_of(guesses, guesser ? guesser : &stranger, now_ms);
	state.needs_login |= !guesser;
	return state;
}

struct guess_state guesses_worst(const struct guesses *guesses, int64_t now_ms)
{
	static const struct guesser stranger;
	struct guess_state worst = state_of(guesses, &stranger, now_ms);
	for (size_t i = 0; i < guesses->count; i++) {
		struct guess_state state = state_of(guesses, &guesses->list[i], now_ms);
		worst.is_locked |= state.is_locked;
		worst.is_final |= state.is_final;
		if (state.failures > worst.failures)
			worst.failures = state.failures;
	}
	return worst;
}

enum err guesses_pack(const struct guesses *guesses, struct buf *out)
{
	Craton__Guesses packed = CRATON__GUESSES__INIT;
	Craton__Guesser *list[GUESSERS_KNOWN_MAX + GUESSERS_STRANGE_MAX];
	Craton__Guesser *items = calloc(guesses->count + 1, sizeof(Craton__Guesser));
	if (!items)
		return ERR_NO_MEMORY;

	for (size_t i = 0; i < guesses->count; i++) {
		const struct guesser *guesser = &guesses->list[i];
		craton__guesser__init(&items[i]);
		items[i].client = (ProtobufCBinaryData){ GUESSER_SIZE,
			                                 (uint8_t *)(uintptr_t)guesser->client };
		items[i].failures = guesser->failures;
		items[i].locked_until_ms = guesser->locked_until_ms;
		items[i].login_ms = guesser->login_ms;
		list[i] = &items[i];
	}

	packed.list = list;
	packed.n_list = guesses->count;
	packed.strangers_ms = guesses->strangers_ms;
	bool is_packed = wire_pack_into(&packed.base, out);

	free(items);
	return is_packed ? ERR_OK : ERR_NO_MEMORY;
}

enum err guesses_unpack(const struct bytes *packed, struct guesses *out)
{
	*out = (struct guesses){ .count = 0 };

	struct unpacking unpacking;
	unpacking_begin(&unpacking, SIZE_MAX);
	Craton__Guesses *message = craton__guesses__unpack(&unpacking.allocator, packed->size,
	                                                   packed->data);
	if (!message)
		return unpacking_failure(&unpacking) == ERR_NO_MEMORY ? ERR_NO_MEMORY : ERR_DAMAGED;

	out->strangers_ms = message->strangers_ms;
	bool is_good = message->n_list <= COUNT(out->list);
	for (size_t i = 0; is_good && i < message->n_list; i++) {
		const Craton__Guesser *from = message->list[i];
		struct guesser *to = &out->list[out->count++];
		is_good = from->client.len == GUESSER_SIZE;
		if (!is_good)
			break;
		memcpy(to->client, from->client.data, GUESSER_SIZE);
		to->failures = from->failures;
		to->locked_until_ms = from->locked_until_ms;
		to->login_ms = from->login_ms;
	}

	craton__guesses__free_unpacked(message, NULL);
	return is_good ? ERR_OK : ERR_DAMAGED;
}

struct setting_name guesses_name(uint32_t slot, Craton__Role role)
{
	struct setting_name name;
	snprintf(name.text, sizeof name.text, SETTING_GUESSES "%" PRIu32 ".%s", slot,
	         role == CRATON__ROLE__ROLE_SO ? "so" : "user");
	return name;
}
