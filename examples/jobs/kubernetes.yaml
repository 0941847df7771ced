# Three nodes on Kubernetes 1.26 or later. Push the Dockerfile's image to a registry that the cluster can pull from,
# and set `image` below. Then:
#
#     kubectl create secret generic jobs --from-literal=RAFT_TCP_SECRET="$(openssl rand -base64 32)"
#     kubectl apply -f kubernetes.yaml
#     kubectl exec jobs-0 -- npx effect-raft status
#
# If no node becomes ready, fix and apply the file, then run `kubectl delete pod -l app=jobs`. A rolling update would
# stall, because it waits for each pod to be ready, and readiness needs a quorum.
#
# Start an update only while every pod is ready. A rollout restarts the pods from the last to the first, and waits only
# for those that it has already updated, unless the MaxUnavailableStatefulSet feature gate is on. If jobs-0 is down, it
# still restarts jobs-2 and then jobs-1, and the cluster has no quorum during each restart:
#
#     kubectl wait --for=condition=Ready pod -l app=jobs && kubectl apply -f kubernetes.yaml
#
# A node's ID is its pod's name plus a suffix that is created with the volume. A pod refuses another pod's volume, or a
# clone of it, so keep the StatefulSet's name. The membership follows RAFT_PEERS:
#
# - A pod that loses its volume replaces its old member, and becomes ready after that.
# - To grow, add the new pods to RAFT_PEERS and raise `replicas`, in one apply.
# - To shrink, shorten RAFT_PEERS first. Once `status` shows the unlisted pods as learners, lower `replicas`. Going from
#   three pods to one in a single apply loses the quorum until `replicas` is 3 again.

# A headless Service, so that nodes resolve each other by pod name, even while they are not ready or are terminating.
apiVersion: v1
kind: Service
metadata: { name: jobs }
spec: { clusterIP: None, publishNotReadyAddresses: true, selector: { app: jobs } }
---
# The HTTP Service routes to ready nodes only.
apiVersion: v1
kind: Service
metadata: { name: jobs-http }
spec: { selector: { app: jobs }, ports: [{ port: 8080 }] }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: jobs }
spec:
  serviceName: jobs
  replicas: 3
  # Pods start in parallel, because readiness needs a quorum.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: jobs } }
  template:
    metadata: { labels: { app: jobs } }
    spec:
      # The image's user. `fsGroup` makes the volume writable for it.
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      # Covers the `preStop` hook and the node's shutdown.
      terminationGracePeriodSeconds: 60
      # Spreads the pods over the machines that they can run on. `Honor` excludes tainted machines, such as the control
      # plane, which would leave the third pod pending beside two workers. With fewer than three machines, also during a
      # drain, two pods share a machine, and the cluster has no quorum while that machine is down.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector: { matchLabels: { app: jobs } }
      containers:
        - name: node
          image: jobs:1
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          envFrom: [{ secretRef: { name: jobs } }]
          env:
            - { name: RAFT_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: RAFT_PEERS, value: "jobs-0=jobs-0.jobs:7101,jobs-1=jobs-1.jobs:7101,jobs-2=jobs-2.jobs:7101" }
            # In an existing cluster, turn this on in a rollout that changes neither RAFT_PEERS nor `replicas`.
            - { name: RAFT_AUTO_MEMBERSHIP, value: "true" }
          readinessProbe: { httpGet: { path: /ready, port: 8080 }, timeoutSeconds: 5 }
          # Keeps the node running until the pod has left the HTTP Service, and until DNS caches have the new address of
          # the pod that restarted before it. `minReadySeconds` would not do that: a drain ignores it, and so does a
          # rollout of parallel pods in older versions.
          lifecycle: { preStop: { exec: { command: [sleep, "30"] } } }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      # With SQL, allow 3 GiB plus 12 times the database. On a smaller volume, point-in-time recovery reaches less far.
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
# Draining a machine evicts at most one pod at a time. A rollout ignores this budget.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: jobs }
spec: { maxUnavailable: 1, selector: { matchLabels: { app: jobs } } }
