"""A PIV card (NIST SP 800-73-4) with a YubiKey's additions, in the virtual reader vpcd of a pcscd of its own."""
import contextlib
import os
import socket
import struct
import threading

from clusters import read, reserve_port, run, until, write
from device import LIBRARIES, SYSTEM_LIBRARIES, UNPACKED, Device, end_process
from keys import to_number

PIN, PIN_TRIES, SERIAL = "123456", 3, 12345678
# The card's slots in the order of their CKA_IDs, with the tags of their certificates.
AUTHENTICATION, SIGNATURE, KEY_MANAGEMENT, CARD_AUTHENTICATION, CARD_MANAGEMENT = 0x9a, 0x9c, 0x9d, 0x9e, 0x9b
CERTIFICATE_TAGS = {AUTHENTICATION: "5fc105", SIGNATURE: "5fc10a", KEY_MANAGEMENT: "5fc10b", CARD_AUTHENTICATION: "5fc101"}
ANSWER_TO_RESET = bytes.fromhex("3bfd1300008131fe158073c021c057597562694b657940")
APPLICATION_ID = bytes.fromhex("a000000308")
APPLICATION_PROPERTIES = bytes.fromhex("61114f0600001000010079074f05a000000308")
DISCOVERY_OBJECT = bytes.fromhex("7e124f0ba0000003080000100001005f2f024000")
FASC_N = bytes.fromhex("d4e739da739ced39ce739d836858210842108421c84210c3eb")
VERIFY, GENERAL_AUTHENTICATE, SELECT, GET_RESPONSE, GET_DATA, GET_SERIAL, GET_VERSION = 0x20, 0x87, 0xa4, 0xc0, 0xcb, 0xf8, 0xfd
OK, MORE_DATA, TRIES_LEFT, NOT_LOGGED_IN, BLOCKED, WRONG_DATA, NOT_FOUND, UNKNOWN_COMMAND = 0x9000, 0x6100, 0x63c0, 0x6982, 0x6983, 0x6a80, 0x6a82, 0x6d00
TEMPLATE, CHALLENGE, RESPONSE, PEER_POINT = 0x7c, 0x81, 0x82, 0x85
CHAINING, VPCD_GET_ATR = 0x10, b"\4"


def encode_tlv(tag, value):
    if len(value) < 0x80:
        return bytes([tag, len(value)]) + value
    if len(value) < 0x100:
        return bytes([tag, 0x81, len(value)]) + value
    return struct.pack("!BBH", tag, 0x82, len(value)) + value


def parse_tlvs(data):
    values = {}
    while data:
        tag, size, data = data[0], data[1], data[2:]
        if size > 0x80:
            size, data = to_number(data[:size - 0x80]), data[size - 0x80:]
        values[tag], data = data[:size], data[size:]
    return values


def parse_apdu(apdu):
    """The command's data, and the greatest size of its reply (ISO 7816-4, section 5.1)."""
    if len(apdu) >= 7 and apdu[4] == 0:
        return apdu[7:7 + to_number(apdu[5:7])], 0x10000
    data = apdu[5:5 + apdu[4]] if len(apdu) > 5 else b""
    has_size = len(apdu) in (5, 6 + len(data))
    return data, apdu[-1] if has_size and apdu[-1] else 0x100


class Card:
    """The state of a card that has power."""

    def __init__(self, device):
        self.device = device
        self.is_logged_in = self.follows_login = False
        self.chained_data = self.unread_reply = b""

    def transmit(self, apdu):
        data, size_max = parse_apdu(apdu)
        status = OK
        if apdu[0] & CHAINING:
            self.chained_data, self.unread_reply = self.chained_data + data, b""
        elif apdu[1] != GET_RESPONSE:
            self.device.command_count += 1
            self.unread_reply, status = self.run_command(*apdu[1:4], self.chained_data + data)
            self.chained_data = b""

        reply, self.unread_reply = self.unread_reply[:size_max], self.unread_reply[size_max:]
        if self.unread_reply:
            status = MORE_DATA + min(len(self.unread_reply), 0x100) % 0x100
        return reply + struct.pack("!H", status)

    def run_command(self, instruction, first, second, data):
        follows_login, self.follows_login = self.follows_login, False
        if instruction == SELECT:
            return (APPLICATION_PROPERTIES, OK) if data.startswith(APPLICATION_ID) else (b"", NOT_FOUND)
        if instruction == GET_VERSION:
            return bytes([5, 2, 7]), OK
        if instruction == GET_SERIAL:
            return struct.pack("!I", SERIAL), OK
        if instruction == GET_DATA:
            found = self.device.objects.get(data[2:].hex())
            return (found, OK) if found else (b"", NOT_FOUND)
        if instruction == VERIFY:
            return b"", self.verify(data, is_logout=first == 0xff)
        if instruction == GENERAL_AUTHENTICATE:
            return self.use_key(second, data, follows_login)
        return b"", UNKNOWN_COMMAND

    def verify(self, pin, is_logout):
        """Without a PIN, the command only asks for the state."""
        device = self.device
        if is_logout:
            self.is_logged_in = False
            return OK

        if pin and device.tries_left:
            self.is_logged_in = self.follows_login = pin == PIN.encode().ljust(8, b"\xff")
            device.tries_left = PIN_TRIES if self.is_logged_in else device.tries_left - 1
            device.wrong_pin_count += not self.is_logged_in
        if self.is_logged_in:
            return OK
        return TRIES_LEFT + device.tries_left if device.tries_left else BLOCKED

    def use_key(self, slot, data, follows_login):
        if slot == CARD_MANAGEMENT:    # OpenSC takes its random bytes from this challenge.
            return encode_tlv(TEMPLATE, encode_tlv(CHALLENGE, os.urandom(8))), OK
        if slot not in self.device.slots:
            return b"", WRONG_DATA
        if (slot != CARD_AUTHENTICATION and not self.is_logged_in) or (slot == SIGNATURE and not follows_login):
            return b"", NOT_LOGGED_IN

        key, request = self.device.slots[slot], parse_tlvs(parse_tlvs(data)[TEMPLATE])
        try:
            if PEER_POINT in request:
                result = key.agree(request[PEER_POINT])
            else:
                result = (key.apply_private if key.family == "rsa" else key.sign_digest)(request[CHALLENGE])
        except ValueError:
            return b"", WRONG_DATA
        return encode_tlv(TEMPLATE, encode_tlv(RESPONSE, result)), OK


class Piv(Device):
    """`unplug` takes the card out of its reader, `stop_reader` ends pcscd, and `restart` is a reset by another program. A card has no lock but
    its blocked PIN."""
    KEYS = (("rsa", 2048), ("ec", 256), ("ec", 384), ("ec", 256, "pin-for-each-use"))
    SLOTS = (AUTHENTICATION, CARD_AUTHENTICATION, KEY_MANAGEMENT, SIGNATURE)
    OUTAGES = ("unplug", "stop_reader")
    pin = PIN

    def start(self):
        self.tries_left, self.slots = PIN_TRIES, dict(zip(self.SLOTS, self.keys))
        holder_id = encode_tlv(0x30, FASC_N) + encode_tlv(0x34, os.urandom(16)) + encode_tlv(0x35, b"20490101") + bytes.fromhex("3e00fe00")
        self.objects = {"7e": DISCOVERY_OBJECT, "5fc102": encode_tlv(0x53, holder_id)}
        for slot, key in self.slots.items():
            key.id = bytes([1 + list(CERTIFICATE_TAGS).index(slot)])
            self.objects[CERTIFICATE_TAGS[slot]] = encode_tlv(0x53, encode_tlv(0x70, key.make_certificate()) + bytes.fromhex("710100fe00"))

        self.port = self.cleanup.enter_context(reserve_port()).getsockname()[1]
        os.makedirs(f"{self.folder}/pcscd")
        os.makedirs(f"{self.folder}/readers")
        # Version 2.2 of ykcs11 ignores readers without "Yubico" in their names.
        write(f"{self.folder}/readers/vpcd", f'FRIENDLYNAME "Yubico YubiKey"\nDEVICENAME /dev/null:{self.port:#x}\nCHANNELID {self.port:#x}\n'
                                             f"LIBPATH {UNPACKED}/usr/lib/pcsc/drivers/serial/libifdvpcd.so\n")
        self.variables = {"PCSCLITE_CSOCK_NAME": f"{self.folder}/pcscd/pcscd.comm", "XDG_CACHE_HOME": f"{self.folder}/cache"}
        if self.has_usual_address:
            run(["mount", "--bind", f"{self.folder}/pcscd", "/run/pcscd"])
        self.start_reader()
        self.insert_card()

    def list_recipe_variables(self):
        return {"LABEL": self.label, "HOME": self.folder}

    def start_reader(self):
        """The path of pcscd's socket is fixed, so it gets its own /run. It sees no USB device."""
        pcscd = f"{UNPACKED}/usr/sbin/pcscd"
        options = ["--disable-polkit"] if "--disable-polkit" in run([pcscd, "--help"], None) else []
        for name in os.listdir(f"{self.folder}/pcscd"):
            os.remove(f"{self.folder}/pcscd/{name}")

        script = ('mount -t tmpfs none /run && mkdir /run/pcscd && mount --bind "$0" /run/pcscd && '
                  '{ [ ! -d /dev/bus/usb ] || mount -t tmpfs none /dev/bus/usb; } && exec "$@"')
        self.reader = self.spawn("unshare", "--mount", "sh", "-c", script, f"{self.folder}/pcscd", pcscd, "--foreground", "--config",
                                 f"{self.folder}/readers", *options)
        self.await_reader("No")

    def run_opensc_tool(self, option, succeeds=True):
        return run(["opensc-tool", option], succeeds, env={**os.environ, **self.variables})

    def await_reader(self, has_card):
        until(f"the reader has a card: {has_card}", lambda: self.run_opensc_tool("--list-readers", None), lambda text: f"\n0    {has_card} " in text,
              pause_seconds=0.2, explain=lambda text: text + read(f"{self.folder}/log"))

    def insert_card(self):
        self.contact = self.cleanup.enter_context(socket.create_connection(("127.0.0.1", self.port)))
        self.contact.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=self.serve_reader, args=[self.contact], daemon=True).start()
        self.await_reader("Yes")

    def serve_reader(self, contact):
        """vpcd's messages have a length of two bytes. One of a single byte asks for the ATR, or switches the power."""
        def receive(size):
            contact.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
            return contact.recv(size, socket.MSG_WAITALL)

        card = Card(self)
        with contextlib.suppress(OSError):
            while size := to_number(receive(2)):
                message = receive(size)
                if len(message) > 1 or message == VPCD_GET_ATR:
                    reply = card.transmit(message) if len(message) > 1 else ANSWER_TO_RESET
                    contact.sendall(struct.pack("!H", len(reply)) + reply)
                else:
                    card = Card(self)

    def restart(self):
        self.run_opensc_tool("--reset")

    @contextlib.contextmanager
    def unplug(self):
        self.contact.shutdown(socket.SHUT_RDWR)
        self.await_reader("No")
        yield
        self.insert_card()

    @contextlib.contextmanager
    def stop_reader(self):
        end_process(self.reader)
        yield
        self.start_reader()
        self.insert_card()


class OpenScPiv(Piv):
    RECIPE = "A PIV card with OpenSC"
    module = f"{SYSTEM_LIBRARIES}/opensc-pkcs11.so"

    @property
    def label(self):
        """OpenSC names the token after the subject of its first certificate."""
        return self.keys[0].label


class YubicoPiv(Piv):
    RECIPE = "A YubiKey with ykcs11"
    module, label = f"{LIBRARIES}/libykcs11.so", f"YubiKey PIV #{SERIAL}"
