#include "common/wire/transport/tls_group.h"
#include "common/wire/transport/channel_private.h"
#include <string.h>

const char *tls_group_name(SSL *ssl)
{
	if (!ssl)
		return "none";
	const char *name = SSL_group_to_name(ssl, (int)SSL_get_negotiated_group(ssl));
	return name ? name : "unknown";
}

/* The host's policy may choose another group with ML-KEM than ours, such as SecP256r1MLKEM768. */
bool tls_is_classical(SSL *ssl)
{
	return ssl && !strstr(tls_group_name(ssl), "MLKEM");
}

bool channel_is_classical(const struct channel *channel)
{
	return tls_is_classical(channel->ssl);
}
