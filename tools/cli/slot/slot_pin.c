/* craton slot pin, and craton slot reset-so-pin. */
#include "common/base/pin/pin_input.h"
#include "common/base/secret_text.h"
#include "tools/cli/slot/slots.h"
#include "common/cryptoki/cryptoki.h"
#include <inttypes.h>
#include <unistd.h>

#define USER CRATON__ROLE__ROLE_USER
#define SO CRATON__ROLE__ROLE_SO

static const char *name_role(Craton__Role role)
{
	return role == SO ? "SO" : "user";
}

/* ---- reading */

static const char *find_addition(struct pin_input input)
{
	struct secret *exact = NULL;
	input.form = PIN_FORM_EXACT;
	if (pin_input_read(&input, &exact, NULL) != ERR_OK)
		return NULL;

	const char *addition = secret_text_find_addition(exact);
	secret_destroy(exact);
	return addition;
}

enum err slot_pin_read_new(const char *file, const char *variable, const char *question,
                           struct secret **out, struct complaint *complaint)
{
	const struct pin_input input = {
		.file = file,
		.variable = variable,
		.question = question,
		.form = PIN_FORM_NEW,
		.size_min = PIN_SIZE_MIN,
	};
	enum err err = pin_input_read(&input, out, complaint);
	if (err != ERR_OK || !(*out)->origin)
		return err;

	const char *source = file ? file : variable;
	const char *addition = find_addition(input), *warning = pin_input_find_white_space(*out);
	if (addition)
		fprintf(stderr, "craton: note: %s has %s; the PIN is the text alone\n", source,
		        addition);
	if (warning)
		fprintf(stderr, "craton: warning: %s %s\n", source, warning);
	return ERR_OK;
}

static enum err read_current_pin(const struct options *options, Craton__Role role,
                                 struct secret **out, struct complaint *complaint)
{
	struct pin_input input = {
		.file = options->pin_file,
		.variable = "CRATON_PIN",
		.question = "Current PIN of the user",
		.form = PIN_FORM_EXACT,
		.size_min = PIN_SIZE_MIN,
	};
	if (role == SO) {
		input.file = options->so_pin_file;
		input.variable = "CRATON_SO_PIN";
		input.question = "Current PIN of the security officer";
	}
	return pin_input_read(&input, out, complaint);
}

/* ---- the request */

struct pin_change {
	struct admin *admin;
	struct complaint *complaint;
	const Craton__SlotInfo *slot;
	Craton__Role role, shown_role;
	const struct secret *pin, *new_pin; /* new_pin NULL: nothing is changed */
	uint64_t rv;                        /* the reply's return value */
	enum err err;
	bool has_ended_logins;
};

#define RESET_SO_ADVICE "root on a node sets a new one with `craton slot reset-so-pin %" PRIu32 "`"

static enum err explain_pending_so_pin(uint32_t slot, struct complaint *complaint)
{
	return complain(complaint, ERR_REFUSED,
	                "slot %" PRIu32
	                " has had no SO PIN since the domain keys were replaced; " RESET_SO_ADVICE,
	                slot, slot);
}

static struct complaint advise_on_lost_pin(const struct pin_change *change)
{
	struct complaint advice = { "" };
	if (change->shown_role == SO)
		complaint_set(&advice, "; if it is lost, " RESET_SO_ADVICE, change->slot->slot);
	else if (change->new_pin && change->rv == CKR_PIN_INCORRECT)
		complaint_set(&advice, "; with the SO PIN, --reset sets a new one");
	return advice;
}

static enum err explain_refusal(const struct pin_change *change, struct complaint *complaint)
{
	uint32_t slot = change->slot->slot;
	const char *role = name_role(change->shown_role);
	bool is_so_pending = change->slot->token_flags & CKF_SO_PIN_TO_BE_CHANGED;
	if (change->rv == CKR_PIN_INCORRECT && change->shown_role == SO && is_so_pending)
		return explain_pending_so_pin(slot, complaint);
	if (change->rv == CKR_PIN_INCORRECT)
		return complain(complaint, ERR_REFUSED,
		                "slot %" PRIu32 ": the %s PIN is wrong (CKR_PIN_INCORRECT)%s%s",
		                slot, role, secret_name_origin(change->pin).text,
		                advise_on_lost_pin(change).text);
	if (change->rv == CKR_PIN_LOCKED)
		return complain(complaint, ERR_REFUSED,
		                "slot %" PRIu32 ": the %s PIN is locked after too many wrong PINs "
		                "(CKR_PIN_LOCKED); wait, or run `craton slot unlock %" PRIu32 "`%s",
		                slot, role, slot, advise_on_lost_pin(change).text);
	if (change->rv == CKR_USER_PIN_NOT_INITIALIZED)
		return complain(complaint, ERR_REFUSED,
		                "slot %" PRIu32 " has no user PIN; `craton slot pin %" PRIu32
		                " --reset` sets one with the SO PIN",
		                slot, slot);
	return ERR_REFUSED;
}

/* A pin_sender for a struct pin_change. */
static bool send_change(void *context, const struct secret *pin)
{
	struct pin_change *change = context;
	Craton__SlotPin body = CRATON__SLOT_PIN__INIT;
	Craton__Request *request = REQUEST_FOR(slot_pin, &body);
	Craton__Reply *reply = NULL;
	body.role = change->role;
	body.shown_role = change->shown_role;
	body.pin = (ProtobufCBinaryData){ pin->size, pin->data };
	if (change->new_pin)
		body.new_pin = (ProtobufCBinaryData){ change->new_pin->size,
			                              change->new_pin->data };
	request->slot = change->slot->slot;

	change->err = admin_mutate_retrying(change->admin, request, &reply, change->complaint);
	change->rv = change->admin->codes.rv;
	change->has_ended_logins = change->err == ERR_OK && reply->slot_pin->has_ended_logins;
	reply_free(reply);
	if (change->err == ERR_REFUSED)
		(void)explain_refusal(change, change->complaint); /* only the text is needed */
	return change->rv == CKR_PIN_INCORRECT;
}

enum err slot_pin_verify(struct admin *admin, const Craton__SlotInfo *slot, Craton__Role role,
                         const struct secret *pin, struct complaint *complaint)
{
	struct pin_change change = {
		.admin = admin,
		.complaint = complaint,
		.slot = slot,
		.role = role,
		.shown_role = role,
		.pin = pin,
	};
	send_change(&change, pin);
	return change.err;
}

/* ---- slot pin */

static void print_result(const struct pin_change *change)
{
	const Craton__SlotInfo *slot = change->slot;
	json_put_text(json_result(), "role", change->role == SO ? "so" : "user");
	json_put_bool(json_result(), "logins_ended", change->has_ended_logins);
	printf("slot %" PRIu32 " \"%s\" has a new %s PIN\n", slot->slot, slot->label,
	       name_role(change->role));
	if (change->has_ended_logins)
		printf("Logins have ended: applications must log in again.\n");
	else
		printf("Applications stay logged in, and need the new PIN for their next login. "
		       "`craton slot logout %" PRIu32 "` ends all logins.\n",
		       slot->slot);
}

/* The warning comes before the PINs are typed, so the administrator can still stop. */
static void warn_if_logins_end(const struct options *options, const Craton__SlotInfo *slot)
{
	if (slot->token_flags & CKF_USER_PIN_TO_BE_CHANGED)
		return; /* A pending PIN has no logins. */

	if (options->reset)
		slot_warn_of_logout(slot);
}

static enum err change_pin(struct admin *admin, const struct options *options,
                           const Craton__SlotInfo *slot, struct complaint *complaint)
{
	const char *question = options->so ? "New PIN of the security officer"
	                                   : "New PIN of the user";
	struct pin_change change = { .admin = admin,
		                     .complaint = complaint,
		                     .slot = slot,
		                     .role = options->so ? SO : USER,
		                     .shown_role = options->so || options->reset ? SO : USER };
	struct secret *pin = NULL, *new_pin = NULL;
	if (change.shown_role == SO && slot->token_flags & CKF_SO_PIN_TO_BE_CHANGED)
		return explain_pending_so_pin(slot->slot, complaint);
	warn_if_logins_end(options, slot);

	enum err err = read_current_pin(options, change.shown_role, &pin, complaint);
	if (err == ERR_OK)
		err = slot_pin_read_new(options->new_pin_file, "CRATON_NEW_PIN", question, &new_pin,
		                        complaint);
	change.pin = pin;
	change.new_pin = new_pin;
	if (err == ERR_OK) {
		pin_input_try_forms(pin, send_change, &change);
		err = change.err;
	}
	if (err == ERR_OK)
		print_result(&change);
	secret_destroy(new_pin);
	secret_destroy(pin);
	return err;
}

static const char *find_misuse(const struct options *options)
{
	bool shows_so_pin = options->so || options->reset;
	if (options->so && options->reset)
		return "--so and --reset exclude each other; --so changes the SO PIN, --reset sets "
		       "a new user PIN, and `craton slot reset-so-pin` replaces a lost SO PIN";
	if (shows_so_pin && options->pin_file)
		return "--pin-file is not used with --so or --reset; give the SO PIN with "
		       "--so-pin-file, and the new PIN with --new-pin-file";
	if (!shows_so_pin && options->so_pin_file)
		return "--so-pin-file needs --so, to change the SO PIN, or --reset, to set a new "
		       "user PIN";
	return NULL;
}

ADMIN_COMMAND(slot_pin_run)(struct admin *admin, const struct options *options,
                            struct complaint *complaint)
{
	const char *misuse = find_misuse(options);
	if (misuse)
		return complain(complaint, ERR_CONFIG, "slot pin: %s", misuse);
	return slot_run_action(admin, options, change_pin, complaint);
}

/* ---- slot reset-so-pin */

static enum err reset_so_pin(struct admin *admin, const struct options *options,
                             const Craton__SlotInfo *slot, struct complaint *complaint)
{
	struct secret *pin = NULL;
	enum err err = slot_pin_read_new(options->new_pin_file, "CRATON_NEW_PIN",
	                                 "New PIN of the security officer", &pin, complaint);
	if (err != ERR_OK)
		return err;

	Craton__SoPinResetRequest body = CRATON__SO_PIN_RESET_REQUEST__INIT;
	body.slot = slot->slot;
	body.pin = (ProtobufCBinaryData){ pin->size, pin->data };
	err = admin_mutate_retrying(admin, REQUEST_FOR(so_pin_reset, &body), NULL, complaint);
	secret_destroy(pin);
	if (err != ERR_OK)
		return err;

	json_put_text(json_result(), "role", "so");
	json_put_bool(json_result(), "logins_ended", true);
	printf("slot %" PRIu32 " \"%s\" has a new SO PIN\n", slot->slot, slot->label);
	printf("The SO's logins and lockouts have ended. The user PIN is unchanged; "
	       "`craton slot pin %" PRIu32 " --reset` sets a new one.\n",
	       slot->slot);
	return ERR_OK;
}

/* The node decides. This check only keeps the PIN from being typed for a certain refusal, and from
 * being sent to other hosts. */
ADMIN_COMMAND(slot_reset_so_pin_run)(struct admin *admin, const struct options *options,
                                     struct complaint *complaint)
{
	size_t member;
	if (geteuid() != 0 || !slots_find_unix_member(admin, &member))
		return complain(
			complaint, ERR_REFUSED,
			"only root on a node with a token may reset a slot's SO PIN; run this as "
			"root there, with --socket and the path of [listen] unix in cratond.conf");

	admin->only = &admin->config.members[member];
	return slot_run_action(admin, options, reset_so_pin, complaint);
}
