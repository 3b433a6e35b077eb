/* What is to go wrong with the token, as its control file says at the moment:
 *
 *	latency_us = N       how long an operation takes, at least
 *	at_once = N          how many operations the token does at a time; the others wait for their turn
 *	hang = yes           calls do not return until this is taken back
 *	error = 0x30         calls answer that
 *	crash = yes          a call ends the process
 *	removed = yes        the token is not in its slot, and its sessions are gone when it is back
 *	one_process = yes    the module starts in one process at a time
 *	lose_sessions = N    as after the token's own restart: every session and session object is gone. Done once for each new N
 *	list_calls = yes     each call adds a line with its function to CONTROL.calls
 *	wrong = result       calls give wrong results with CKR_OK; wrong.h has the details
 *
 * latency, hang, error and crash may be narrowed, each with:
 *
 *	…_function = C_Sign C_Decrypt   those only (hang_function alone hangs them, too)
 *	…_function = all                every call that reaches the token, as with an HSM on the network
 *	…_when = after                  the token has done its work by then; preset: before
 *	error_count = N                 that many calls, then all is well
 *
 * Without …_function they concern all calls but C_Initialize, C_Finalize and C_GetInfo, and latency_us operations only. */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>
#include <stdint.h>

enum kind { LIBRARY, SLOT, SESSION, OPERATION };
enum function {
#define FUNCTION(name, kind, parameters, arguments) AT_##name,
#include "tests/fault/token/functions.h"
#undef FUNCTION
	FUNCTIONS
};
enum kind function_kind(enum function function);

struct fault {
	bool is_on, is_narrowed, is_after;
	bool functions[FUNCTIONS];
};
enum wrong_effect { WRONG_NONE, WRONG_RESULT, WRONG_KEY, WRONG_STUCK, WRONG_SHORT };
#define WRONG_ANY (~0ul)
#define THREAD_NAME_SIZE 16
struct faults {
	struct fault latency, hang, error, crash, wrong;
	enum wrong_effect wrong_effect;
	bool has_own_iv, lists_calls;
	unsigned long wrong_mechanism, wrong_attribute, wrong_bit; /* WRONG_ANY unless they are given */
	unsigned long wrong_nth, wrong_count;
	char wrong_spared_thread[THREAD_NAME_SIZE];
	uint64_t latency_us;
	CK_RV error_rv;
	unsigned long error_count; /* 0: any number */
	unsigned long at_once, lose_sessions;
	bool is_removed, is_for_one_process;
};

/* The file's path is the caller's, for good. */
void faults_init(const char *control_path);
/* As they are now. For any thread. */
void faults_now(struct faults *out);
bool fault_strikes(const struct fault *fault, enum function function, bool after);
/* A call is slow, or hangs, as ordered (control_met). For any thread. */
void faults_met(void);
/* Whether one more call is to answer the error. */
bool faults_spend_error(void);

struct token_result {
	enum function function;
	CK_MECHANISM_TYPE mechanism; /* WRONG_ANY for a call that has none */
};
/* Counts a result that could have this effect. Returns whether it is to be wrong. */
bool faults_count_result(struct token_result result, enum wrong_effect effect);
/* Takes back the count of a result that could not be made wrong, so that the next one is. */
void faults_uncount_result(void);
/* Adds a line to CONTROL.wrong. */
void faults_report_wrong(enum function function);
/* Adds a line to CONTROL.calls. */
void faults_report_call(enum function function);
