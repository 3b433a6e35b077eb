"""Ceph's S3 gateway with SSE-KMS, as a client with the methods of imitations.py: one monitor and one OSD in memory, all on the loopback."""
import base64
import email.utils
import glob
import hmac
import http.client
import os
import socket
import subprocess
import uuid

from clusters import PATIENCE_SECONDS, must, read, reserve_port, run, until, write
from ttlv import must_equal

SETTINGS = """[global]
fsid = {fsid}
mon_host = v2:127.0.0.1:{monitor_port}
public_addr = 127.0.0.1
cluster_addr = 127.0.0.1
auth_cluster_required = none
auth_service_required = none
auth_client_required = none
ms_mon_client_mode = crc
ms_bind_msgr1 = false
run_dir = {folder}
crash_dir = {folder}
log_file = {folder}/$name.log
mon_cluster_log_file = {folder}/cluster.log
keyring = {folder}/keyring
mon_data = {folder}/mon
mon_data_avail_crit = 0
mon_allow_pool_size_one = true
paxos_propose_interval = 0.01
paxos_min_wait = 0.001
osd_data = {folder}/osd
# Debian 13's default is a relative path, under which the OSD does not find its classes.
osd_class_dir = {classes}
osd_objectstore = memstore
osd_crush_chooseleaf_type = 0
osd_pool_default_size = 1
osd_pool_default_pg_num = 1
osd_pool_default_pgp_num = 1
osd_pool_default_pg_autoscale_mode = off
rgw_data = {folder}
rgw_frontends = beast endpoint=127.0.0.1:{port}
rgw_thread_pool_size = 8
rgw_crypt_require_ssl = false
rgw_crypt_s3_kms_backend = kmip
rgw_crypt_kmip_addr = 127.0.0.1:{server.port}
rgw_crypt_kmip_ca_path = {server.files.ca}
rgw_crypt_kmip_client_cert = {server.files.certificate}
rgw_crypt_kmip_client_key = {server.files.key}
rgw_crypt_kmip_username = ceph
rgw_crypt_kmip_password = unused
"""
ACCESS_KEY, SECRET_KEY = "test", "test"


class CephGateway:
    def __init__(self, server):
        self.server, self.folder, self.processes = server, server.path("ceph"), []
        self.reservations = [reserve_port(), reserve_port()]
        self.monitor_port, self.port = (each.getsockname()[1] for each in self.reservations)

    def start(self):
        fsid, monitor_port = str(uuid.uuid4()), self.monitor_port
        os.makedirs(f"{self.folder}/osd")
        write(f"{self.folder}/ceph.conf", SETTINGS.format(fsid=fsid, monitor_port=monitor_port, port=self.port, folder=self.folder, server=self.server,
                                                          classes=glob.glob("/usr/lib/*/rados-classes")[0]))
        run(["monmaptool", "--create", "--fsid", fsid, "--addv", "a", f"[v2:127.0.0.1:{monitor_port}]", f"{self.folder}/monmap"])
        run(self.command("ceph-mon", "-i", "a", "--mkfs", "--monmap", f"{self.folder}/monmap"))
        self.start_daemon("ceph-mon", "-i", "a", "--public-addr", f"v2:127.0.0.1:{monitor_port}")
        self.start_osd()
        run(self.command("radosgw-admin", "user", "create", "--uid", "test", "--display-name", "test", "--access-key", ACCESS_KEY, "--secret", SECRET_KEY),
            timeout=PATIENCE_SECONDS)
        self.start_daemon("radosgw")
        until("the gateway listens", self.is_listening)
        self.request("PUT", "/bucket")

    def restart_gateway(self):
        self.processes[-1].kill()
        self.processes.pop().wait()
        self.start_daemon("radosgw")
        until("the gateway listens", self.is_listening)

    def log(self):
        return read(f"{self.folder}/client.admin.log")

    def command(self, program, *words):
        return [program, "-c", f"{self.folder}/ceph.conf", *words]

    def start_daemon(self, *words):
        with open(f"{self.folder}/output", "ab") as output:
            self.processes.append(subprocess.Popen(self.command(*words, "-f"), stdin=subprocess.DEVNULL, stdout=output, stderr=output))

    def start_osd(self):
        osd = str(uuid.uuid4())
        run(self.command("ceph", "osd", "new", osd), timeout=PATIENCE_SECONDS)
        run(self.command("ceph-osd", "-i", "0", "--mkfs", "--osd-uuid", osd), timeout=PATIENCE_SECONDS)
        self.start_daemon("ceph-osd", "-i", "0")

    def is_listening(self):
        must(all(process.poll() is None for process in self.processes), f"a daemon of Ceph has ended: {read(f'{self.folder}/output')}")
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()

    def request(self, method, path, body=b"", headers={}):
        """Signed by version 2 of S3's scheme."""
        date = email.utils.formatdate(usegmt=True)
        signed = f"{method}\n\n\n{date}\n" + "".join(f"{name}:{value}\n" for name, value in sorted(headers.items())) + path
        signature = base64.b64encode(hmac.digest(SECRET_KEY.encode(), signed.encode(), "sha1")).decode()
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE_SECONDS)
        try:
            connection.request(method, path, body, headers | {"Date": date, "Authorization": f"AWS {ACCESS_KEY}:{signature}"})
            reply = connection.getresponse()
            data = reply.read()
        finally:
            connection.close()
        must(reply.status == 200, f"Ceph: {method} {path}: {reply.status} {data!r}")
        return data, reply.headers

    def upload(self, name, data):
        """`name` is that of the object and of its key."""
        self.request("PUT", f"/bucket/{name}", data, {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": name})

    def store(self):
        name, data = f"ceph-{os.urandom(6).hex()}", os.urandom(5000)
        self.server.create_key(name)
        self.upload(name, data)
        return name, data

    def load(self, stored):
        name, data = stored
        found, headers = self.request("GET", f"/bucket/{name}")
        must_equal(headers["x-amz-server-side-encryption-aws-kms-key-id"], name, "the object's key")
        must(found == data, "Ceph returns other data than it has stored")
