"""For tests that go on after a TLS connection has broken."""
import contextlib
import ctypes
import ssl


@contextlib.contextmanager
def suppress_tls_errors(kind=ssl.SSLError):
    """Suppresses `kind` and ConnectionError, and then clears OpenSSL's error queue. Python 3.13 leaves the error "broken pipe" there, and would
    raise it again for the thread's other connections."""
    try:
        yield
    except (kind, ConnectionError):
        ctypes.CDLL("libcrypto.so.3").ERR_clear_error()
