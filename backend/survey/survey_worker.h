/* The survey in a worker (backend/worker/worker.h). The worker sends each step, and its findings
 * after each kind of key. If it crashes or hangs, the supervisor excludes that step, and the next
 * worker continues from the last findings. If the supervisor ends, the worker closes the token
 * after its step. */
#pragma once
#include "backend/survey/survey.h"

/* A survey as its supervisor knows it. */
struct survey_progress {
	struct capabilities found; /* the supervisor's to finish */
	struct survey_part part;
	struct survey_step step;
	bool is_in_step;
};
/* Takes any message of a worker that may run survey_token. */
void survey_progress_update(struct survey_progress *progress, struct cursor message);
/* For an operator: "the survey is at part 3 of 16 (RSA keys)". The text stays the same throughout a
 * part. */
struct survey_text {
	char text[96];
};
struct survey_text survey_describe_part(const struct survey_part *part);
/* After the worker's end: excludes the step that it was in. False if it was in none, or
 * EXCLUSIONS_MAX is reached. */
bool survey_progress_exclude(struct survey_progress *progress);

/* For a process with threads: the worker is this program, whose main function begins with
 * survey_is_worker. */
struct survey_job {
	const struct token_config *token; /* not open in this process */
	const struct survey_settings *settings;
	bool (*is_wanted)(void *context); /* called several times a second; false ends the survey */
	void (*tell)(void *context, const struct survey_progress *progress); /* at each step */
	void *context;
};
/* Continues from *found, which is the caller's to finish in any case. Logs each exclusion.
 * ERR_CLOSED: it was no longer wanted; other errors: the token can't be surveyed now. */
enum err survey_run(const struct survey_job *job, struct capabilities *found,
                    struct complaint *why);

bool survey_is_worker(int argc, char *const argv[]);
/* Returns the exit status. */
int survey_worker_main(void);
