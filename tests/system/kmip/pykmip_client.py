"""PyKMIP's client, from Debian's package, for an instance of servers.py."""
import logging
import warnings

from clusters import PATIENCE_SECONDS, Trouble, must, write
from kmip.pie.client import ProxyKmipClient
from kmip.pie.exceptions import KmipOperationFailure

warnings.filterwarnings("ignore", category=DeprecationWarning)
logging.disable()  # the clients log each refusal


def connect(server, **options):
    """To be opened by `with`."""
    return ProxyKmipClient(config_file=server.path("pykmip.conf"), **options)


def write_settings(server):
    write(server.path("pykmip.conf"), f"[client]\nhost = 127.0.0.1\nport = {server.port}\nca_certs = {server.files.ca}\n"
                                      f"certfile = {server.files.certificate}\nkeyfile = {server.files.key}\ntimeout = {PATIENCE_SECONDS}\n")


def must_refuse(reason, call, *arguments, **options):
    try:
        result = call(*arguments, **options)
    except KmipOperationFailure as failure:
        must(failure.reason == reason, f"refused with {failure}, not with {reason}")
    else:
        raise Trouble(f"not refused with {reason}: {result!r}")
