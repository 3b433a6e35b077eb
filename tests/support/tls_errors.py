"""For tests that go on after a TLS connection has broken."""
import contextlib
import ctypes
import ssl


@contextlib.contextmanager
def suppress_tls_errors(kind=ssl.SSLError):
    """Suppresses `kind` and ConnectionError. Python 3.13 leaves a broken pipe in OpenSSL's queue of errors, and would report it again for
    the thread's other connections, so the queue is emptied."""
    try:
        yield
    except (kind, ConnectionError):
        ctypes.CDLL("libcrypto.so.3").ERR_clear_error()
