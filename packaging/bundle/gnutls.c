/* Debian's libmicrohttpd is built with GnuTLS. cratond serves only plain HTTP with it, which calls
 * no more than the first two of these functions. They keep a second cryptographic library and its
 * six dependencies out of the RPMs and the tar archive. */
#include <stdlib.h>

#define PROVIDE(name, function) extern __typeof__(function)(name) __attribute__((alias(#function)))

static int skip_setup(void)
{
	return 0;
}
PROVIDE(gnutls_global_init, skip_setup);
PROVIDE(gnutls_global_deinit, skip_setup);

static void refuse_tls(void)
{
	abort();
}
PROVIDE(gnutls_alpn_set_protocols, refuse_tls);
PROVIDE(gnutls_bye, refuse_tls);
PROVIDE(gnutls_certificate_allocate_credentials, refuse_tls);
PROVIDE(gnutls_certificate_free_credentials, refuse_tls);
PROVIDE(gnutls_certificate_server_set_request, refuse_tls);
PROVIDE(gnutls_certificate_set_dh_params, refuse_tls);
PROVIDE(gnutls_certificate_set_retrieve_function2, refuse_tls);
PROVIDE(gnutls_certificate_set_retrieve_function3, refuse_tls);
PROVIDE(gnutls_certificate_set_x509_key_mem, refuse_tls);
PROVIDE(gnutls_certificate_set_x509_key_mem2, refuse_tls);
PROVIDE(gnutls_certificate_set_x509_trust_mem, refuse_tls);
PROVIDE(gnutls_cipher_get, refuse_tls);
PROVIDE(gnutls_credentials_set, refuse_tls);
PROVIDE(gnutls_deinit, refuse_tls);
PROVIDE(gnutls_dh_params_deinit, refuse_tls);
PROVIDE(gnutls_dh_params_import_pkcs3, refuse_tls);
PROVIDE(gnutls_dh_params_init, refuse_tls);
PROVIDE(gnutls_handshake, refuse_tls);
PROVIDE(gnutls_init, refuse_tls);
PROVIDE(gnutls_priority_deinit, refuse_tls);
PROVIDE(gnutls_priority_init, refuse_tls);
PROVIDE(gnutls_priority_init2, refuse_tls);
PROVIDE(gnutls_priority_set, refuse_tls);
PROVIDE(gnutls_protocol_get_version, refuse_tls);
PROVIDE(gnutls_psk_allocate_server_credentials, refuse_tls);
PROVIDE(gnutls_psk_free_server_credentials, refuse_tls);
PROVIDE(gnutls_psk_set_server_credentials_function, refuse_tls);
PROVIDE(gnutls_record_check_pending, refuse_tls);
PROVIDE(gnutls_record_get_direction, refuse_tls);
PROVIDE(gnutls_record_recv, refuse_tls);
PROVIDE(gnutls_record_send, refuse_tls);
PROVIDE(gnutls_session_get_ptr, refuse_tls);
PROVIDE(gnutls_session_set_ptr, refuse_tls);
PROVIDE(gnutls_strerror, refuse_tls);
PROVIDE(gnutls_transport_set_int2, refuse_tls);

void *(*const gnutls_malloc)(size_t size) = malloc;
