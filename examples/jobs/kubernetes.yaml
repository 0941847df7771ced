# Three nodes on Kubernetes. Push the Dockerfile's image to a registry that the cluster can pull from, and set `image`
# below. Then:
#
#     kubectl create secret generic jobs --from-literal=RAFT_TCP_secret="$(openssl rand -base64 32)"
#     kubectl apply -f kubernetes.yaml
#     kubectl exec jobs-0 -- npx effect-raft status
#
# If no node becomes ready, fix and apply the file, then run `kubectl delete pod -l app=jobs`. A rolling update would
# stall, because it waits for each pod to be ready, and readiness needs a quorum.
#
# A node's ID is its pod's name plus a suffix that is created with the volume. A pod that loses its volume logs its new
# ID, and waits until you replace the old member from another pod:
#
#     kubectl logs jobs-2
#     kubectl exec jobs-0 -- npx effect-raft replace jobs-2-OLD jobs-2-NEW jobs-2.jobs:7101
#
# To scale to five nodes, set `replicas: 5`, add jobs-3 and jobs-4 to RAFT_peers, and apply the file. Once the new pods run:
#
#     kubectl exec jobs-0 -- npx effect-raft add jobs-3-NEW jobs-3.jobs:7101      # and then jobs-4
#
# Before scaling back to three, `remove` both.

# A headless Service, so that nodes resolve each other by pod name, even before they are ready.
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
  # Pods start in parallel, because readiness needs a quorum. Rolling upgrades still go one at a time.
  podManagementPolicy: Parallel
  # A restarted pod has a new address, and DNS may cache the old one for this long.
  minReadySeconds: 30
  selector: { matchLabels: { app: jobs } }
  template:
    metadata: { labels: { app: jobs } }
    spec:
      # The image's user. `fsGroup` makes the volume writable for it.
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      # Spreads the nodes across machines, if there are enough.
      topologySpreadConstraints:
        - { maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: { matchLabels: { app: jobs } } }
      containers:
        - name: node
          image: jobs:1
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          envFrom: [{ secretRef: { name: jobs } }]
          env:
            - { name: RAFT_id, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: RAFT_peers, value: "jobs-0=jobs-0.jobs:7101,jobs-1=jobs-1.jobs:7101,jobs-2=jobs-2.jobs:7101" }
          readinessProbe: { httpGet: { path: /ready, port: 8080 }, timeoutSeconds: 5 }
          # Keeps serving until the pod has been removed from the Service endpoints.
          lifecycle: { preStop: { exec: { command: [sleep, "3"] } } }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
# Draining a machine evicts at most one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: jobs }
spec: { maxUnavailable: 1, selector: { matchLabels: { app: jobs } } }
