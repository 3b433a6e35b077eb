# A cluster of three nodes. docs/containers.md creates the secrets, adds the members and updates the pods.
apiVersion: v1
kind: ConfigMap
metadata:
  name: craton-settings
data:
  # craton-prepare-pod replaces @NAME@ and @NAMESPACE@ when a pod is created.
  cratond.conf: |
    [node]
    name = @NAME@
    state = /var/lib/craton/state

    [raft]
    listen = 0.0.0.0:7410
    secret_file = /etc/craton/cluster/cluster.secret

    [listen]
    unix = /run/craton/socket
    tls = 0.0.0.0:7400
    advertise = @NAME@.craton.@NAMESPACE@.svc:7400

    [http]
    listen = 0.0.0.0:9740

    [tls]
    authority = /etc/craton/cluster/authority.pem
    certificate = /etc/craton/certificates/@NAME@.pem
    key = /etc/craton/node/node.key

    [token]
    module = /usr/lib/softhsm/libsofthsm2.so
    uri = pkcs11:token=@NAME@
    pin_file = /etc/craton/node/token.pin
  founder.conf: |
    [founder @NAME@]
    id = 1
    address = @NAME@.craton:7410
  admin.conf: |
    [member @NAME@]
    address = unix:/run/craton/socket
---
apiVersion: v1
kind: Service
metadata:
  name: craton
spec:
  clusterIP: None
  # The nodes must find each other to become ready. The library chooses among them by itself.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: craton}
  ports:
    - {name: clients, port: 7400}
    - {name: raft, port: 7410}
    - {name: http, port: 9740}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: craton
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: craton}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: craton
spec:
  serviceName: craton
  replicas: 3
  # No pod is ready without a majority, so none may wait for another.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update deletes a pod while another is down, and ignores the disruption budget. deploy/container/update-pods evicts them instead.
  # The null removes the default of an earlier RollingUpdate.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  # update-pods waits this long between two pods. Applications must find a pod's new address, and the cluster's DNS may cache the old one for 30 seconds.
  minReadySeconds: 45
  selector:
    matchLabels: {app.kubernetes.io/name: craton}
  template:
    metadata:
      labels: {app.kubernetes.io/name: craton}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: craton}
      initContainers:
        - name: prepare
          image: &image localhost/craton:0.6.0
          command: [craton-prepare-pod]
          env:
            - &pod-name {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
          securityContext: &restricted
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - &data {name: data, mountPath: /var/lib/craton}
            - &run {name: run, mountPath: /run/craton}
            - &cluster {name: cluster, mountPath: /etc/craton/cluster}
            # Kubernetes refreshes only whole volumes, so each pod gets all certificates, which are public, but only its own key and PIN.
            - &certificates {name: certificates, mountPath: /etc/craton/certificates}
            - &key {name: private, mountPath: /etc/craton/node/node.key, subPathExpr: $(POD_NAME).key}
            - &pin {name: private, mountPath: /etc/craton/node/token.pin, subPathExpr: $(POD_NAME).pin}
            - {name: templates, mountPath: /etc/craton/templates}
            - {name: setup, mountPath: /etc/craton/setup}
      containers:
        - name: node
          image: *image
          # The check tries a wrong PIN only once. Without it, the container's restarts would lock the token.
          command: [sh, -c, cratond -c /run/craton/cratond.conf --check && exec cratond -c /run/craton/cratond.conf]
          env:
            - *pod-name
            - {name: CRATON_ADMIN_CONF, value: /run/craton/admin.conf}
          securityContext: *restricted
          volumeMounts: [*data, *run, *cluster, *certificates, *key, *pin]
          ports:
            - {name: clients, containerPort: 7400}
            - {name: raft, containerPort: 7410}
            - {name: http, containerPort: 9740}
          resources:
            requests: {cpu: 250m, memory: 512Mi}
          # Not /health: a node whose token is out still votes, and reopens the token by itself.
          startupProbe:
            tcpSocket: {port: http}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            tcpSocket: {port: http}
          readinessProbe:
            httpGet: {port: http, path: "/ready?majority"}
            periodSeconds: 2
      volumes:
        - {name: run, emptyDir: {medium: Memory}}
        - {name: templates, configMap: {name: craton-settings}}
        - {name: cluster, secret: {secretName: craton-cluster, defaultMode: 0440}}
        # All pods share this template, so it names the secret of each. A further replica needs a line in both lists.
        - name: certificates
          projected:
            sources:
              - secret: {name: craton-0, items: [{key: tls.crt, path: craton-0.pem}]}
              - secret: {name: craton-1, items: [{key: tls.crt, path: craton-1.pem}]}
              - secret: {name: craton-2, items: [{key: tls.crt, path: craton-2.pem}]}
        - name: private
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: craton-0, items: [{key: tls.key, path: craton-0.key}, {key: token.pin, path: craton-0.pin}]}
              - secret: {name: craton-1, items: [{key: tls.key, path: craton-1.key}, {key: token.pin, path: craton-1.pin}]}
              - secret: {name: craton-2, items: [{key: tls.key, path: craton-2.key}, {key: token.pin, path: craton-2.pin}]}
        - {name: setup, secret: {secretName: craton-setup, defaultMode: 0440, optional: true}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 4Gi}
