#include "tests/unit/node/surveyed_token.h"
#include "backend/survey/survey_worker.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

static atomic_bool is_next_survey_saved;

bool surveyed_token_copy(struct softhsm *softhsm)
{
	const char *folder = getenv("SURVEYED_TOKEN");
	if (!folder || getenv("SOFTHSM_MODULE"))
		return false;

	softhsm_start(softhsm, NULL, 0);
	softhsm_copy_tokens(folder, softhsm->folder);
	snprintf(softhsm->uris[0], sizeof softhsm->uris[0], "pkcs11:token=a");
	is_next_survey_saved = true;
	return true;
}

static void read_findings(struct capabilities *found)
{
	struct path path = path_join(getenv("SURVEYED_TOKEN"), SURVEYED_TOKEN_FINDINGS);
	struct buf file;
	buf_init(&file, SURVEYED_TOKEN_FINDINGS_SIZE_MAX);
	enum err err = file_read(path.text, &file);

	struct cursor cursor = cursor_over(file.data, file.size);
	if (err != ERR_OK || capabilities_read(&cursor, found) != ERR_OK) {
		fprintf(stderr, "tests: cannot read %s\n", path.text);
		abort();
	}
	buf_finish(&file);
}

typeof(survey_run) __real_survey_run, __wrap_survey_run;

enum err __wrap_survey_run(const struct survey_job *job, struct capabilities *found,
                           struct complaint *why)
{
	bool is_saved = atomic_exchange(&is_next_survey_saved, false);
	if (!is_saved || job->settings->node_generated || job->settings->bytes_count)
		return __real_survey_run(job, found, why);

	capabilities_finish(found);
	read_findings(found);
	return ERR_OK;
}
