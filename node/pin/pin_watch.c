#include "node/pin/pin_watch.h"
#include "common/base/log/log.h"
#include "common/base/pin/pin_record.h"
#include "common/base/routine.h"
#include "common/base/wait.h"
#include "node/node_secrets.h"
#include "node/pin/pin_check.h"
#include <stdlib.h>
#include <unistd.h>

#define TURN_MS 60000 /* the longest time between two looks at the PIN file */
#define REST_MS 10000 /* the least average time between checks for `craton status` */
/* On a slow token, REST_MS is replaced by this many times the duration of one check. */
#define REST_FACTOR 20
#define BURST 6 /* the most checks that can be saved up and run in a row */

struct pin_watch {
	struct node *node;
	struct routine *routine;
	struct pin_file file;
	_Atomic bool is_running;
	_Atomic int state;

	/* Only the watch's own thread uses these three fields. */

	/* The stamp (inode, size and time) of the systemd credential's file when it held the PIN in
	 * use. */
	struct id stamp_in_use;
	struct id stamp_seen;
	struct pin_facts facts;

	pthread_mutex_t lock; /* guards all below */
	pthread_cond_t turn_ended;
	struct secret *pin; /* the PIN in use, or NULL before the first login */
	bool is_refused;    /* true if the token refused `pin` at the node's own login */
	bool has_new_login;
	/* The time of the last check, and the earliest time of the next one for `craton status`. */
	int64_t checked_ms, next_check_ms;
	uint64_t refreshes_asked, refreshes_done;
};

Craton__TokenPinState pin_watch_judge(const struct pin_facts *facts)
{
	bool is_refused = facts->in_use == PIN_REFUSED;
	if (facts->in_use == PIN_BLOCKED)
		return CRATON__TOKEN_PIN_STATE__TOKEN_PIN_BLOCKED;
	if (facts->file == PIN_FILE_MISSING)
		return CRATON__TOKEN_PIN_STATE__TOKEN_PIN_UNREADABLE;
	if (facts->file == PIN_FILE_SAME)
		return is_refused ? CRATON__TOKEN_PIN_STATE__TOKEN_PIN_REFUSED
		                  : CRATON__TOKEN_PIN_STATE__TOKEN_PIN_FITS;

	if (facts->of_file == PIN_REFUSED ||
	    (facts->file == PIN_FILE_OTHER && facts->in_use == PIN_ACCEPTED))
		return CRATON__TOKEN_PIN_STATE__TOKEN_PIN_REFUSED;
	if (facts->of_file == PIN_ACCEPTED)
		return is_refused ? CRATON__TOKEN_PIN_STATE__TOKEN_PIN_NEEDS_RESTART
		                  : CRATON__TOKEN_PIN_STATE__TOKEN_PIN_FITS;
	return facts->of_file == PIN_BLOCKED && is_refused
	               ? CRATON__TOKEN_PIN_STATE__TOKEN_PIN_BLOCKED
	               : CRATON__TOKEN_PIN_STATE__TOKEN_PIN_FILE_CHANGED;
}

int64_t pin_watch_plan_check(int64_t planned_ms, int64_t begun_ms, int64_t ended_ms)
{
	int64_t rest_ms = REST_FACTOR * (ended_ms - begun_ms) > REST_MS
	                          ? REST_FACTOR * (ended_ms - begun_ms)
	                          : REST_MS;
	int64_t oldest_ms = ended_ms - (BURST - 1) * rest_ms;
	return rest_ms + (planned_ms < oldest_ms  ? oldest_ms
	                  : planned_ms > ended_ms ? ended_ms
	                                          : planned_ms);
}

static bool is_same_pin(const struct secret *a, const struct secret *b)
{
	return secret_equal(a->data, a->size, b->data, b->size);
}

static void replace_pin_locked(struct pin_watch *watch, const struct secret *pin)
{
	struct secret *copy = secret_copy(pin);
	if (!copy)
		return;
	secret_destroy(watch->pin);
	watch->pin = copy;
}

/* ---- One turn of the thread */

struct pin_watch_turn {
	struct secret *pin, *file_pin;
	bool is_refused, is_due;
	uint64_t refreshes;
	struct id stamp;
};

static struct pin_watch_turn begin_turn(struct pin_watch *watch)
{
	pthread_mutex_lock(&watch->lock);
	int64_t now_ms = clock_ms();
	bool is_asked = watch->refreshes_asked != watch->refreshes_done;
	struct pin_watch_turn turn = {
		.pin = watch->pin ? secret_copy(watch->pin) : NULL,
		.is_refused = watch->is_refused,
		.is_due = now_ms - watch->checked_ms >= watch->node->config->pin_check_ms ||
		          (is_asked && now_ms >= watch->next_check_ms),
		.refreshes = watch->refreshes_asked,
	};

	if (watch->has_new_login) {
		watch->facts.in_use = watch->is_refused ? PIN_REFUSED : PIN_ACCEPTED;
		turn.is_due |= watch->is_refused;
	}
	watch->has_new_login = false;
	pthread_mutex_unlock(&watch->lock);
	return turn;
}

static void end_turn(struct pin_watch *watch, struct pin_watch_turn *turn)
{
	pthread_mutex_lock(&watch->lock);
	watch->refreshes_done = turn->refreshes;
	pthread_cond_broadcast(&watch->turn_ended);
	pthread_mutex_unlock(&watch->lock);
	secret_destroy(turn->pin);
	secret_destroy(turn->file_pin);
}

static void read_named_file(struct pin_watch *watch, struct pin_watch_turn *turn)
{
	if (node_read_token_pin(watch->file.path, &turn->file_pin, NULL) != ERR_OK)
		watch->facts.file = PIN_FILE_MISSING;
	else
		watch->facts.file = is_same_pin(turn->pin, turn->file_pin) ? PIN_FILE_SAME
		                                                           : PIN_FILE_OTHER;
}

/* Learns whether the PIN in a systemd credential's file is right. The node may not read that file,
 * but `cratond --check` and `cratond pin` can, and they leave their result in the PIN history. */
static void read_credential_verdict(struct pin_watch *watch, struct pin_watch_turn *turn)
{
	struct pin_history history;
	watch->facts.file = id_is_zero(&turn->stamp)                       ? PIN_FILE_MISSING
	                    : id_equal(&turn->stamp, &watch->stamp_in_use) ? PIN_FILE_SAME
	                                                                   : PIN_FILE_HIDDEN;

	int fd = watch->facts.file == PIN_FILE_HIDDEN
	                 ? pin_history_open_existing(watch->node->config->state_folder, &history)
	                 : -1;
	if (fd < 0)
		return;
	close(fd);

	if (!id_equal(&history.file_stamp, &turn->stamp) ||
	    watch->facts.of_file == history.file_verdict)
		return;
	watch->facts.of_file = history.file_verdict;
	turn->is_due = true;
}

static void read_file(struct pin_watch *watch, struct pin_watch_turn *turn)
{
	if (watch->file.kind == PIN_FILE_NONE)
		return;

	turn->stamp = pin_file_stamp(watch->file.path);
	if (!id_equal(&turn->stamp, &watch->stamp_seen)) {
		watch->stamp_seen = turn->stamp;
		watch->facts.of_file = PIN_UNCHECKED;
		turn->is_due = true;
	}

	if (watch->file.kind == PIN_FILE_SETTING)
		read_named_file(watch, turn);
	else
		read_credential_verdict(watch, turn);
}

static enum pin_verdict check_pin(struct pin_watch *watch, const struct secret *pin,
                                  bool has_logged_in)
{
	const struct pin_check check = { watch->node->config, watch->node->cluster_secret, pin,
		                         .has_logged_in = has_logged_in };
	struct complaint why = { "" };
	token_begin_use(watch->node->token, TOKEN_USE_LONG, 0);
	enum pin_verdict verdict = pin_check_run_in_node(&check, &watch->is_running, &why);
	token_end_use(watch->node->token, TOKEN_USE_LONG);
	if (verdict == PIN_UNCHECKED)
		log_debug("node", "token PIN not checked reason=\"%s\"", why.text);
	return verdict;
}

/* Checks the PIN in use, and if the token refuses it, the PIN in the file. As long as the token
 * accepts the PIN in use, a different PIN in the file must be wrong, and is not tried. */
static void check_pins(struct pin_watch *watch, const struct pin_watch_turn *turn)
{
	struct pin_facts *facts = &watch->facts;
	int64_t begun_ms = clock_ms();

	facts->in_use = turn->is_refused
	                        ? PIN_REFUSED
	                        : check_pin(watch, turn->pin, facts->in_use != PIN_REFUSED);
	if (facts->file == PIN_FILE_OTHER)
		facts->of_file = facts->in_use == PIN_REFUSED
		                         ? check_pin(watch, turn->file_pin, false)
		                         : PIN_UNCHECKED;

	if (facts->file == PIN_FILE_HIDDEN && facts->in_use == PIN_ACCEPTED &&
	    facts->of_file == PIN_ACCEPTED)
		watch->stamp_in_use = turn->stamp;

	bool is_replaced = turn->file_pin && facts->file == PIN_FILE_OTHER &&
	                   facts->of_file == PIN_ACCEPTED;
	pthread_mutex_lock(&watch->lock);
	watch->checked_ms = clock_ms();
	watch->next_check_ms = pin_watch_plan_check(watch->next_check_ms, begun_ms,
	                                            watch->checked_ms);
	if (is_replaced) {
		replace_pin_locked(watch, turn->file_pin);
		watch->is_refused = watch->has_new_login = false;
	}
	pthread_mutex_unlock(&watch->lock);

	if (!is_replaced)
		return;
	*facts = (struct pin_facts){ .in_use = PIN_ACCEPTED, .file = PIN_FILE_SAME };
	log_info("node", "new token PIN in use");
}

static void publish_state(struct pin_watch *watch)
{
	static const char *const names[] = {
		[CRATON__TOKEN_PIN_STATE__TOKEN_PIN_REFUSED] = "refused",
		[CRATON__TOKEN_PIN_STATE__TOKEN_PIN_BLOCKED] = "blocked",
		[CRATON__TOKEN_PIN_STATE__TOKEN_PIN_UNREADABLE] = "unreadable",
		[CRATON__TOKEN_PIN_STATE__TOKEN_PIN_FILE_CHANGED] = "file_changed",
		[CRATON__TOKEN_PIN_STATE__TOKEN_PIN_NEEDS_RESTART] = "needs_restart",
	};
	Craton__TokenPinState state = pin_watch_judge(&watch->facts);
	if (atomic_exchange(&watch->state, (int)state) == (int)state)
		return;
	if (state == CRATON__TOKEN_PIN_STATE__TOKEN_PIN_FITS)
		log_info("node", "token PIN fits again");
	else
		log_warn("node", "token PIN needs attention state=%s", names[state]);
}

/* Runs one turn of the thread: reads the PIN file, checks the PINs if that is due, and publishes
 * the result. Nothing is done while the token is out of service or lent to another process, unless
 * the token has refused the node's own login. Returns the milliseconds until the next turn. */
static int64_t run_turn(void *context)
{
	struct pin_watch *watch = context;
	int64_t interval_ms = watch->node->config->pin_check_ms;
	struct pin_watch_turn turn = begin_turn(watch);
	if (turn.pin && (turn.is_refused || node_token_state(watch->node) == NODE_SERVING)) {
		read_file(watch, &turn);
		if (turn.is_due)
			check_pins(watch, &turn);
		publish_state(watch);
	}
	end_turn(watch, &turn);
	return interval_ms < TURN_MS ? interval_ms : TURN_MS;
}

/* ---- Functions for other threads */

struct pin_watch *pin_watch_create(struct node *node)
{
	struct pin_watch *watch = calloc(1, sizeof *watch);
	if (!watch || !(watch->routine = routine_create("pin-watch", run_turn, watch))) {
		free(watch);
		return NULL;
	}

	watch->node = node;
	/* Checks for `craton status` are rate-limited. Starting one interval in the past allows two
	 * of them in a row right after the start. */
	watch->next_check_ms = clock_ms() - REST_MS;
	pin_file_find(node->config, &watch->file);
	watch->stamp_in_use = watch->stamp_seen = pin_file_stamp(watch->file.path);
	pthread_mutex_init(&watch->lock, NULL);
	pthread_cond_init(&watch->turn_ended, NULL);
	return watch;
}

void pin_watch_start(struct pin_watch *watch)
{
	if (!watch || !watch->node->config->pin_check_ms)
		return;
	atomic_store(&watch->is_running, true);
	if (!routine_start(watch->routine))
		atomic_store(&watch->is_running, false);
}

void pin_watch_stop(struct pin_watch *watch)
{
	if (!watch)
		return;
	atomic_store(&watch->is_running, false);
	routine_stop(watch->routine);
}

void pin_watch_destroy(struct pin_watch *watch)
{
	if (!watch)
		return;
	routine_destroy(watch->routine);
	secret_destroy(watch->pin);
	pthread_cond_destroy(&watch->turn_ended);
	pthread_mutex_destroy(&watch->lock);
	free(watch);
}

Craton__TokenPinState pin_watch_get_state(const struct pin_watch *watch)
{
	return watch ? (Craton__TokenPinState)atomic_load(&watch->state)
	             : CRATON__TOKEN_PIN_STATE__TOKEN_PIN_FITS;
}

void pin_watch_refresh(struct pin_watch *watch, deadline_ms deadline)
{
	if (!watch || !atomic_load(&watch->is_running))
		return;

	pthread_mutex_lock(&watch->lock);
	uint64_t refresh = ++watch->refreshes_asked;
	routine_wake(watch->routine);
	while (watch->refreshes_done < refresh &&
	       wait_until(&watch->turn_ended, &watch->lock, deadline))
		continue;
	pthread_mutex_unlock(&watch->lock);
}

static void record_login(const struct node *node, const struct secret *pin)
{
	struct pin_history history;
	int fd = pin_history_open_existing(node->config->state_folder, &history);
	if (fd < 0)
		return;

	struct id digest = pin_history_digest(node->cluster_secret, pin);
	if (history.is_count_low || pin_history_has_refusal(&history, &digest)) {
		pin_history_note_login(&history, &digest);
		pin_record_write(fd, &history, sizeof history);
	}
	close(fd);
}

void pin_watch_note_login(struct pin_watch *watch, const struct secret *pin, bool is_accepted)
{
	if (!watch)
		return;
	if (is_accepted)
		record_login(watch->node, pin);

	pthread_mutex_lock(&watch->lock);
	if (is_accepted || !watch->pin)
		replace_pin_locked(watch, pin);
	if (is_accepted)
		watch->checked_ms = clock_ms();

	bool is_new = is_accepted ||
	              (!watch->is_refused && watch->pin && is_same_pin(watch->pin, pin));
	if (is_new) {
		watch->is_refused = !is_accepted;
		watch->has_new_login = true;
	}
	pthread_mutex_unlock(&watch->lock);

	if (is_new && !is_accepted)
		routine_wake(watch->routine);
}

struct secret *pin_watch_copy_new_pin(struct pin_watch *watch, const struct secret *pin)
{
	if (!watch)
		return NULL;

	pthread_mutex_lock(&watch->lock);
	struct secret *copy = watch->pin && !is_same_pin(watch->pin, pin) ? secret_copy(watch->pin)
	                                                                  : NULL;
	pthread_mutex_unlock(&watch->lock);
	return copy;
}
