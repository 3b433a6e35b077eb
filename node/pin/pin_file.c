#include "node/pin/pin_file.h"
#include "base/crypto/digest.h"
#include "node/node_secrets.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

void pin_file_find(const struct node_config *config, struct pin_file *out)
{
	out->kind = PIN_FILE_NONE;
	if (config->pin_file) {
		out->kind = PIN_FILE_SETTING;
		snprintf(out->path, sizeof out->path, "%s", config->pin_file);
	} else if (!secure_getenv("CRATON_TOKEN_PIN") && config_find_credential(config, "token.pin", out->path)) {
		out->kind = PIN_FILE_CREDENTIAL;
	} else {
		*out->path = '\0';
	}
}

struct id pin_file_stamp(const char *path)
{
	struct id stamp = { { 0 } };
	uint8_t hash[SHA256_SIZE];
	struct stat st;
	if (stat(path, &st) != 0)
		return stamp;
	const int64_t facts[] = { (int64_t)st.st_ino, st.st_size, st.st_mtim.tv_sec, st.st_mtim.tv_nsec };
	sha256(&(struct bytes){ facts, sizeof facts }, 1, hash);
	memcpy(stamp.bytes, hash, ID_SIZE);
	return stamp;
}
