/* The command lines of craton-kmip that messages advise. Each can be pasted into a shell. */
#pragma once
#include "common/base/path.h"
#include "tools/kmip/client_file.h"

/* The leading bytes of a fingerprint that messages and tables show. */
#define FINGERPRINT_SHOWN_SIZE 8

/* Returns "craton-kmip WORDS", with the option -c unless `conf` is the default file. */
struct path kmip_advise_command(const char *conf, const char *words);

/* Returns the command `client VERB NAME OPTIONS`. `options` may be empty. */
struct path kmip_advise_client(const char *conf, const char *verb, const char *name,
                               const char *options);

/* Returns the command that removes only the certificate of `entry`. */
struct path kmip_advise_removal(const char *conf, const struct client_entry *entry);
