"""An application that tries the uses of uses.py on one module. It is a process of its own, because a maker's module reads its settings once,
and may crash. It reads a pickled Task on stdin, and writes a pickled Report to the file that its argument names."""
import collections
import contextlib
import os
import pickle
import subprocess
import sys
import tempfile
from ctypes import byref, c_ulong, create_string_buffer

import cryptoki as ck
from clusters import must
from uses import SECRET_TEMPLATE, WrongResult, list_uses

CKU_CONTEXT_SPECIFIC, CKR_USER_ALREADY_LOGGED_IN = 2, 0x100
OUTPUT_SIZE_MAX = 4096

# `model` is the bare module's Report. With it, only the calls that had a result there are tried, each in the same way.
Task = collections.namedtuple("Task", "module label pin keys model", defaults=[None])
Call = collections.namedtuple("Call", "key verb mechanism variant is_public")
# `failure` is None if the call has worked. `asks_length` is true if the application has asked for the result's length first.
Outcome = collections.namedtuple("Outcome", "asks_length failure is_wrong result", defaults=[None, False, None])
Report = collections.namedtuple("Report", "mechanisms outcomes")


class Caller:
    """A logged-in session, and the key that it uses."""

    def __init__(self, module):
        self.module, self.session, self.key = module, None, None
        self.wants_pin, self.asks_length = False, True
        self.reopen()

    def reopen(self):
        """Some modules leave a failed operation active, and some keep a login for one session only."""
        old, self.session = self.session, ck.Session(self.module)
        if old:
            old.call("CloseSession")
        try:
            self.log_in(ck.CKU_USER)
        except ck.Refusal as refusal:
            if refusal.code != CKR_USER_ALREADY_LOGGED_IN:
                raise

    def log_in(self, user):
        self.session.call("Login", user, self.module.pin.encode(), len(self.module.pin))

    def find(self, key, is_public):
        """The handle or None, and whether the key wants a PIN for each use."""
        object_class = ck.CKO_PUBLIC_KEY if is_public else ck.CKO_PRIVATE_KEY if key.is_pair else ck.CKO_SECRET_KEY
        handles = self.session.find(dict(object_class=object_class, id=key.id))
        with contextlib.suppress(ck.Refusal):
            if handles and object_class == ck.CKO_PRIVATE_KEY:
                return handles[0], self.session.read(handles[0], "always_authenticate") == b"\1"
        return handles[0] if handles else None, False

    def fetch(self, function, *arguments):
        """Without asking for the length first."""
        output, size = create_string_buffer(OUTPUT_SIZE_MAX), c_ulong(OUTPUT_SIZE_MAX)
        self.session.call(function, *arguments, output, byref(size))
        return output.raw[:size.value]

    def run(self, function, number, parameter, data):
        """Data that is a list goes in several parts."""
        self.session.call(function + "Init", ck.make_mechanism(number, parameter), self.key)
        if self.wants_pin:
            self.log_in(CKU_CONTEXT_SPECIFIC)
        if isinstance(data, bytes):
            return (self.session.call_for_bytes if self.asks_length else self.fetch)(function, data, len(data))
        if function == "Sign":
            self.session.send_parts("SignUpdate", data)
            return self.fetch("SignFinal")
        return b"".join(self.fetch(function + "Update", part, len(part)) for part in data) + self.fetch(function + "Final")

    def verify(self, number, parameter, data, signature):
        self.session.verify(ck.make_mechanism(number, parameter), self.key, data, signature)

    def wrap(self, number, parameter, value):
        return self.fetch("WrapKey", ck.make_mechanism(number, parameter), self.key, self.session.create(dict(SECRET_TEMPLATE, value=value)))

    def unwrap(self, number, parameter, wrapped):
        return self.read_new_key("UnwrapKey", ck.make_mechanism(number, parameter), self.key, wrapped, len(wrapped), *ck.encode_template(SECRET_TEMPLATE))

    def derive(self, number, parameter, size):
        return self.read_new_key("DeriveKey", ck.make_mechanism(number, parameter), self.key, *ck.encode_template(dict(SECRET_TEMPLATE, value_len=size)))

    def read_new_key(self, function, *arguments):
        return self.session.read(self.session.call_for_key(function, *arguments), "value")

    def try_use(self, use, found, asks_length):
        (self.key, self.wants_pin), self.asks_length = found, asks_length
        if self.key is None:
            return Outcome(asks_length, "the key is absent")

        try:
            return Outcome(asks_length, result=use.run(self))
        except (ck.Refusal, WrongResult) as failure:
            self.reopen()
            return Outcome(asks_length, str(failure), isinstance(failure, WrongResult))

    def try_both_ways(self, use, found):
        """Some calls of some modules work only with, or only without, the question for the length."""
        first = self.try_use(use, found, asks_length=True)
        if not first.failure:
            return first
        second = self.try_use(use, found, asks_length=False)
        return first if second.failure else second


def list_mechanisms(module):
    numbers, count = (c_ulong * 1024)(), c_ulong(1024)
    module.call("GetMechanismList", module.slot, numbers, byref(count))
    return numbers[:count.value]


def try_all(task):
    with ck.Module(task.module, task.label, task.pin, is_3_2=False) as module:
        caller, outcomes = Caller(module), {}
        mechanisms = task.model.mechanisms if task.model else list_mechanisms(module)
        handles = {(key.label, is_public): caller.find(key, is_public) for key in task.keys for is_public in (False, True)}
        for key, use in list_uses(task.keys, mechanisms):
            call = Call(key.label, use.verb, use.mechanism, use.variant, use.is_public)
            found, model = handles[key.label, use.is_public], task.model and task.model.outcomes[call]
            if not model:
                outcomes[call] = caller.try_both_ways(use, found)
            elif model.is_wrong or not model.failure:
                outcomes[call] = caller.try_use(use, found, model.asks_length)
    return Report(mechanisms, outcomes)


def run_application(task, variables):
    """Returns the Report. The modules' complaints about the calls that they refuse are shown only after a failure."""
    with tempfile.NamedTemporaryFile() as report:
        done = subprocess.run([sys.executable, "-B", "-X", "faulthandler", "-c", "import application; application.main()", report.name],
                              input=pickle.dumps(task), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env={**os.environ, **variables, "PYTHONPATH": os.pathsep.join(sys.path)})
        must(done.returncode == 0, f"the application of {task.module} ended with {done.returncode}: {done.stdout[-2000:].decode(errors='replace')}")
        return pickle.load(report)


def main():
    with open(sys.argv[1], "wb") as file:
        pickle.dump(try_all(pickle.load(sys.stdin.buffer)), file)
