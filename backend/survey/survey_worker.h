/* Runs the survey of a token (survey.h) in a worker: a child process whose crash does not affect
 * its parent, the supervisor (backend/worker/worker.h). The worker announces each step, and sends
 * its results after each kind of key. If it crashes or hangs, the supervisor excludes that step,
 * and the next worker continues from the last results. If the supervisor ends, the worker finishes
 * its step and closes the token. */
#pragma once
#include "backend/survey/survey.h"

/* The state of a survey (the test of what a token can do) that runs in a worker process, as the
 * parent knows it from the worker's messages. */
struct survey_progress {
	/* The latest results that the worker has sent. The parent frees them with
	 * capabilities_finish. */
	struct capabilities found;

	/* The part of the token's test that the worker process has last begun: one kind of key, or
	 * domain parameters. */
	struct survey_part part;

	/* The step, a group of token calls, that the worker has last announced. */
	struct survey_step step;

	/* True if the worker's last message announced `step`, so that a crash or hang is attributed
	 * to that step. */
	bool is_in_step;
};

/* Updates `progress` from a `message` of a worker process that may be running survey_token. The
 * worker announces each group of token calls before it makes them, and such a message sets
 * `progress->is_in_step`. Any other message clears that flag, even one that survey_token has not
 * sent. */
void survey_progress_update(struct survey_progress *progress, struct cursor message);

/* A message about the progress of a survey. It is returned by value, so there is nothing to
 * free. */
struct survey_text {
	char text[96];
};

/* Returns a progress message for the operator, such as "the survey is at part 3 of 16 (RSA keys)".
 * The text stays the same throughout a part. */
struct survey_text survey_describe_part(const struct survey_part *part);

/* Adds the step (group of token calls) in which the worker process has crashed or hung to the steps
 * that the next test of the token skips. Call it after the worker has ended. Returns false if the
 * worker was not in a step, or if EXCLUSIONS_MAX steps are skipped already. */
bool survey_progress_exclude(struct survey_progress *progress);

/* The arguments of survey_run, which tests what a token can do in a child process. The child
 * executes a new instance of this program, so the caller may have threads. The program's main
 * function must begin by checking survey_is_worker. */
struct survey_job {
	/* The settings of the token to test. This process must not have the token open. */
	const struct token_config *token;

	const struct survey_settings *settings;

	/* The callback that returns false to cancel the survey. It is called several times a
	 * second. */
	bool (*is_wanted)(void *context);

	/* The callback that receives the survey's progress before each group of test calls to the
	 * token. */
	void (*tell)(void *context, const struct survey_progress *progress);

	/* The first argument of both callbacks. */
	void *context;
};

/* Runs the survey, the test of what a token can do, in a worker process. If the module crashes or
 * hangs in a test call, this function logs that and starts another worker, which skips the call. It
 * continues from the results in `*found`, which the caller frees with capabilities_finish even
 * after a failure. Returns ERR_CLOSED if `job->is_wanted` has cancelled the survey. Any other error
 * means that the token cannot be surveyed at present, and `why` has the reason. */
enum err survey_run(const struct survey_job *job, struct capabilities *found,
                    struct complaint *why);

/* Returns true if the command line shows that survey_run has started this process as its worker.
 * main must then call survey_worker_main. */
bool survey_is_worker(int argc, char *const argv[]);

/* Runs the survey that the parent process requests, as the main function of a worker process.
 * Returns the exit status for the process. */
int survey_worker_main(void);
