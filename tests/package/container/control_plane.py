"""Runs a test beside the real API server and controllers of Kubernetes, in a network of its own. No pod runs: the test reports their states."""
import json
import os
import secrets
import subprocess
from datetime import datetime, timedelta, timezone

from engine import WORK, run, run_apart, try_run
from checks import Untrue, until
from image import BUILD

PROGRAMS = BUILD / "kubernetes/bin"
LOG = WORK / "log"


def start_server(*command):
    with open(LOG, "a") as log:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def start_control_plane():
    WORK.mkdir()
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
    os.environ.update(HOME=str(WORK), KUBECONFIG=str(WORK / "kubeconfig"), PATH=f"{PROGRAMS}:{os.environ['PATH']}")
    token = secrets.token_hex(16)
    (WORK / "tokens").write_text(f"{token},admin,admin,system:masters\n")
    (WORK / "kubeconfig").write_text(json.dumps({
        "clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:6443", "certificate-authority": "apiserver.crt"}}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}], "current-context": "test"}))
    run("openssl", "genrsa", "-out", WORK / "accounts.key", "2048")
    start_server("etcd", f"--data-dir={WORK}/etcd")
    start_server("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--cert-dir={WORK}", f"--token-auth-file={WORK}/tokens",
                 "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-account-issuer=test",
                 f"--service-account-key-file={WORK}/accounts.key", f"--service-account-signing-key-file={WORK}/accounts.key")
    until("the API server is ready", lambda: try_run("kubectl", "get", "--raw=/readyz").returncode == 0)
    start_server("kube-controller-manager", f"--kubeconfig={WORK}/kubeconfig", "--controllers=statefulset,disruption", "--leader-elect=false",
                 "--secure-port=0")


def enter_namespace(name):
    run("kubectl", "create", "namespace", name)
    run("kubectl", "label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted")
    run("kubectl", "config", "set-context", "test", "--namespace=" + name)
    run("kubectl", "create", "serviceaccount", "default")


def read_object(*words):
    return json.loads(run("kubectl", "get", "--output=json", *words))


def read_uids(kind="pods"):
    return {item["metadata"]["name"]: item["metadata"]["uid"] for item in read_object(kind)["items"]}


def report_pod(pod, is_ready, hours_ago=1):
    """It runs, and has been ready or not since then."""
    since = (datetime.now(timezone.utc) - timedelta(hours=hours_ago)).strftime("%FT%TZ")
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": str(is_ready), "lastTransitionTime": since}]}
    run("kubectl", "patch", "pod", pod, "--subresource=status", "--type=merge", "--patch", json.dumps({"status": status}))


def run_with_control_plane(test):
    """The exit status for test()."""
    def run_isolated(why_not):
        if why_not:
            print(f"skipped: Kubernetes: this system permits no namespaces ({why_not})")
            return 77
        try:
            start_control_plane()
            test()
        except Untrue as error:
            print(*LOG.read_text().splitlines()[-10:], try_run("kubectl", "get", "statefulsets,pods,poddisruptionbudgets").stdout, f"FAILED: {error}", sep="\n")
            return 1
        return 0

    if not (PROGRAMS / "kube-apiserver").exists():
        print(f"skipped: Kubernetes: its programs are missing; run scripts/fetch-kubernetes {PROGRAMS.parent}")
        return 77
    return run_apart(run_isolated)
