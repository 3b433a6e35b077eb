#include "tools/commands/commands_private.h"
#include "node/config/config_private.h"
#include "node/config/service_user.h"
#include "node/tls/tls_files.h"
#include "node/tls/tls_renewal.h"
#include "common/pki/certificate.h"
#include "common/pki/csr.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

int tls_reload_run(const struct options *options)
{
	struct complaint complaint = { "" };
	char *end;
	long pid = strtol(options->line.operands[0], &end, 10);
	if (*end || pid < 1 || pid > INT_MAX) {
		fprintf(stderr, "cratond: %s is not a process id; give that of the node\n",
		        options->line.operands[0]);
		return EX_USAGE;
	}
	enum err err = config_become_owner(options->config, &complaint);
	if (err == ERR_OK)
		err = reload_request(options->config, (pid_t)pid, &complaint);
	json_put_bool(json_result(), "confirmed", err == ERR_OK);
	return exit_report(err, &complaint);
}

/* An earlier next key may have been stolen together with a revoked one, so this request always has
 * a new key. */
int tls_request_run(const struct options *options)
{
	struct complaint complaint = { "" };
	struct buf request;
	buf_init(&request, PKI_CSR_SIZE_MAX);
	enum err err = service_user_become(options->config, options->so_pin, &complaint);
	if (err == ERR_OK) {
		tls_files_remove(options->config, TLS_FILE_NEXT_KEY);
		err = tls_renewal_make_request(options->config, &request, &complaint);
	}
	if (err == ERR_OK && json_result_is_wanted())
		json_put(json_result(), "request",
		         json_stringn((const char *)request.data, request.size));
	else if (err == ERR_OK && (fwrite(request.data, 1, request.size, stdout) != request.size ||
	                           fflush(stdout) != 0))
		err = complain(&complaint, ERR_IO, "the request cannot be written: %s",
		               strerror(errno));
	buf_finish(&request);
	return exit_report(err, &complaint);
}

/* The file is read first: the service's user may be unable to. */
int tls_install_run(const struct options *options)
{
	const char *path = options->line.operands[0];
	struct complaint complaint = { "" };
	pki_certificates *certificates = NULL;
	struct buf chain;
	buf_init(&chain, PKI_CERTIFICATES_SIZE_MAX);
	enum err err = pki_certificates_load(path, options->setup.passphrase_file, &certificates,
	                                     &complaint) == ERR_OK
	                       ? ERR_OK
	                       : ERR_CONFIG;
	if (err == ERR_OK)
		err = pki_certificates_encode(certificates, &chain, &complaint);
	pki_certificates_free(certificates);
	if (err == ERR_OK)
		err = service_user_become(options->config, options->so_pin, &complaint);
	if (err == ERR_OK)
		err = tls_renewal_install(options->config, (struct bytes){ chain.data, chain.size },
		                          path, &complaint);
	if (err == ERR_OK)
		printf("The certificate of %s is installed. A running node loads it by itself.\n",
		       options->config->name);
	buf_finish(&chain);
	return exit_report(err, &complaint);
}
