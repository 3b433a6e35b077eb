"""A stand-in for Kubernetes: it runs the pods of deploy/container/kubernetes.yaml with Podman. Users, commands, variables, mounts and probes come from that file."""
import copy
import itertools
import os
import re
import shutil
import socket
import urllib.request

import yaml

from engine import CONTAINER, WORK, run

NAMESPACE = NETWORK = "keys"
SUBNET = "192.0.2"
HOSTS, HOSTS_SIZE = WORK / "hosts", 1024
NETWORK_OPTIONS = [f"--network={NETWORK}", "--dns=none", "--no-hosts", f"--volume={HOSTS}:/etc/hosts:ro"]
GROUP_VOLUME_MODES = {"emptyDir": 0o2777, "claim": 0o2775}
PROJECTION_NUMBERS = itertools.count()


def write_projection(folder, files, mode, group):
    """A secret or a ConfigMap: root's files, behind links through ..data. New files replace all earlier ones at once, and those are deleted."""
    earlier, data = list(folder.glob("..2026*")), folder / f"..2026_01_01_00_00_00.{next(PROJECTION_NUMBERS)}"
    data.mkdir(parents=True)
    for name, content in files.items():
        (data / name).write_bytes(content)
        (data / name).chmod(mode)
        if not earlier:
            (folder / name).symlink_to("..data/" + name)
    run("chgrp", "-R", str(group), folder)
    folder.chmod(0o3777)
    (folder / "..data_tmp").symlink_to(data.name)
    (folder / "..data_tmp").replace(folder / "..data")
    run("rm", "-rf", *earlier)


def apply_fs_group(folder, mode, group):
    """Kubernetes does this each time that it creates a pod."""
    folder.mkdir(parents=True, exist_ok=True)
    run("chgrp", "-R", str(group), folder)
    run("chmod", "-R", "g+rwX", folder)
    run("find", folder, "-type", "d", "-exec", "chmod", "g+s", "{}", "+")
    folder.chmod(mode)


class Kubelet:
    def __init__(self, secrets):
        """`secrets`: {name: {key: bytes}}."""
        self.objects = {item["kind"]: item for item in yaml.safe_load_all((CONTAINER / "kubernetes.yaml").read_text())}
        self.set = self.objects["StatefulSet"]["spec"]
        self.spec, self.secrets = self.set["template"]["spec"], secrets
        (self.init,), (self.node,) = self.spec["initContainers"], self.spec["containers"]
        self.pods = [f"{self.objects['StatefulSet']['metadata']['name']}-{i}" for i in range(self.set["replicas"])]
        self.addresses, self.unused_addresses = {}, (f"{SUBNET}.{i}" for i in itertools.count(100))
        run("podman", "network", "create", "--disable-dns", f"--subnet={SUBNET}.0/24", NETWORK)
        HOSTS.touch()

    def copy_for_pod(self, spec):
        """A kubelet in the same network for a pod outside the StatefulSet. Its `node` is that pod's container."""
        other = copy.copy(self)
        other.spec, other.set = spec, {"volumeClaimTemplates": []}
        (other.init,), (other.node,) = spec["initContainers"], spec["containers"]
        return other

    def publish_names(self):
        """The containers share this file in place of a name server. It is overwritten, so that it is never empty in between."""
        with open(HOSTS, "r+") as file:
            file.write("".join(f"{address} {' '.join(self.list_host_names(pod))}\n" for pod, address in self.addresses.items()).ljust(HOSTS_SIZE, "\n"))

    def list_host_names(self, pod):
        service = self.objects["Service"]["metadata"]["name"]
        return [f"{pod}.{service}", f"{pod}.{service}.{NAMESPACE}.svc"]

    def locate_volume(self, pod, name):
        is_claim = any(claim["metadata"]["name"] == name for claim in self.set["volumeClaimTemplates"])
        return WORK / ("claims" if is_claim else "pods") / pod / name

    def read_projected_files(self, volume):
        if "configMap" in volume:
            return {name: text.encode() for name, text in self.objects["ConfigMap"]["data"].items()}
        if "projected" in volume:
            secrets = [source["secret"] for source in volume["projected"]["sources"]]
            return {item["path"]: self.secrets[secret["name"]][item["key"]] for secret in secrets for item in secret["items"]}
        name = volume["secret"]["secretName"]
        return self.secrets.get(name, {}) if volume["secret"].get("optional") else self.secrets[name]

    def create_volumes(self, pod):
        group = self.spec["securityContext"]["fsGroup"]
        for claim in self.set["volumeClaimTemplates"]:
            apply_fs_group(self.locate_volume(pod, claim["metadata"]["name"]), GROUP_VOLUME_MODES["claim"], group)
        for volume in self.spec["volumes"]:
            if "emptyDir" in volume:
                apply_fs_group(self.locate_volume(pod, volume["name"]), GROUP_VOLUME_MODES["emptyDir"], group)
        self.refresh_volumes(pod)

    def refresh_volumes(self, pod):
        """A mount of one file keeps the earlier file, as in Kubernetes."""
        for volume in self.spec["volumes"]:
            if source := volume.get("secret") or volume.get("projected") or volume.get("configMap"):
                write_projection(self.locate_volume(pod, volume["name"]), self.read_projected_files(volume), source.get("defaultMode", 0o644),
                                 self.spec["securityContext"]["fsGroup"])

    def format_mount(self, pod, mount, variables):
        part = re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], mount.get("subPathExpr", ""))
        folder = self.locate_volume(pod, mount["name"])
        return f"--volume={os.path.realpath(folder / part)}:{mount['mountPath']}:{'ro' if (folder / '..data').exists() else 'rw'}"

    def start_container(self, pod, container):
        """It is named POD-CONTAINER."""
        fields = {"metadata.name": pod, "metadata.namespace": NAMESPACE}
        variables = {item["name"]: item.get("value") or fields[item["valueFrom"]["fieldRef"]["fieldPath"]] for item in container.get("env", [])}
        user, rights = self.spec["securityContext"], container["securityContext"]
        run("podman", "run", "--detach", "--pull=never", f"--name={pod}-{container['name']}", f"--hostname={pod}", f"--ip={self.addresses[pod]}", *NETWORK_OPTIONS,
            f"--user={user['runAsUser']}:{user['runAsGroup']}", f"--group-add={user['fsGroup']}",
            f"--read-only={rights['readOnlyRootFilesystem']}", "--read-only-tmpfs=false",
            f"--security-opt=no-new-privileges={not rights['allowPrivilegeEscalation']}", *(f"--cap-drop={name}" for name in rights["capabilities"]["drop"]),
            *(f"--env={name}={value}" for name, value in variables.items()), *(self.format_mount(pod, mount, variables) for mount in container["volumeMounts"]),
            f"--entrypoint={container['command'][0]}", container["image"], *container["command"][1:], *container.get("args", []))

    def create_pod(self, pod):
        """It has a new address, and its name resolves only after its start."""
        self.create_volumes(pod)
        self.addresses[pod] = next(self.unused_addresses)
        self.start_container(pod, self.init)
        self.publish_names()

    def start_node(self, pod):
        """After the end of the init container, whose address it takes."""
        run("podman", "container", "cleanup", f"{pod}-{self.init['name']}")
        self.start_container(pod, self.node)

    def delete_pod(self, pod, keeps_volume=True):
        run("podman", "rm", "--force", "--ignore", "--time=30", *(f"{pod}-{container['name']}" for container in (self.init, self.node)))
        del self.addresses[pod]
        self.publish_names()
        shutil.rmtree(WORK / "pods" / pod)
        if not keeps_volume:
            shutil.rmtree(WORK / "claims" / pod)

    def try_probe(self, pod, kind):
        probe, address = self.node[kind], self.addresses[pod]
        action = probe.get("httpGet") or probe["tcpSocket"]
        port = next(port["containerPort"] for port in self.node["ports"] if port["name"] == action["port"])
        try:
            if "httpGet" in probe:
                urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}:{port}{action['path']}").close()
            else:
                socket.create_connection((address, port)).close()
        except OSError:
            return False
        return True
