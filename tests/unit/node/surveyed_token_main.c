/* test-node-surveyed-token FOLDER: fills that empty folder (surveyed_token.h). */
#include "backend/domain/domain.h"
#include "backend/survey/survey.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "tests/unit/node/surveyed_token.h"
#include <stdio.h>

static enum err save_findings(const struct capabilities *found, const char *folder)
{
	struct path path = path_join(folder, SURVEYED_TOKEN_FINDINGS);
	struct buf file;
	buf_init(&file, SURVEYED_TOKEN_FINDINGS_SIZE_MAX);
	capabilities_write(found, &file);

	enum err err = ERR_NO_MEMORY;
	if (!file.failed)
		err = file_write(path.text, file.data, file.size, 0600);
	buf_finish(&file);
	return err;
}

static enum err survey_new_domain(const struct softhsm *softhsm, const char *folder,
                                  struct complaint *why)
{
	struct token_config token = softhsm_config(softhsm, 0);
	struct capabilities found = { 0 };
	enum err err = domain_create(&token, softhsm->so_pin, why);
	if (err == ERR_OK)
		err = survey_open_and_run(&token, true, NULL, &found, why);
	if (err == ERR_OK)
		err = save_findings(&found, folder);
	capabilities_finish(&found);
	return err;
}

int main(int argc, char **argv)
{
	static const char *const labels[] = { "a" };
	struct softhsm softhsm;
	struct complaint why = { "" };
	if (argc != 2) {
		fputs("usage: test-node-surveyed-token FOLDER\n", stderr);
		return 2;
	}

	log_to_stderr(LOG_ERROR_LINE);
	softhsm_start(&softhsm, labels, 1);
	enum err err = survey_new_domain(&softhsm, argv[1], &why);
	if (err == ERR_OK)
		softhsm_copy_tokens(softhsm.folder, argv[1]);
	else
		fprintf(stderr, "tests: no surveyed token: %s (%s)\n", why.text, err_name(err));
	softhsm_stop(&softhsm);
	return err != ERR_OK;
}
