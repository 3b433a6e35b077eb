/* cratond reload, certificate request and certificate install. Each returns the exit status. The last two renew a certificate on the node's host, when
 * `craton` cannot: it has expired or is revoked. They work whether the node runs or not. */
#pragma once
#include "node/commands/arguments.h"

int tls_reload_run(const struct options *options);
int tls_request_run(const struct options *options);
int tls_install_run(const struct options *options);
