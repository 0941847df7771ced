# Three nodes and a nightly backup, on Kubernetes 1.27 or later with at least three worker machines. On a smaller
# cluster, delete the `minDomains` line. Push the Dockerfile's image to a registry that the cluster can pull from, and
# set `image` below, in both places. Then:
#
#     kubectl create secret generic jobs --from-literal=RAFT_TCP_SECRET="$(openssl rand -base64 32)"
#     kubectl apply -f kubernetes-backup-claim.yaml
#     kubectl apply -f kubernetes.yaml
#     kubectl exec jobs-0 -- npx effect-raft status
#
# If no node becomes ready, fix and apply the file, then run `kubectl delete pod -l app=jobs`. A rolling update would
# stall, because it waits for each pod to be ready, and readiness needs a quorum.
#
# Start an update only while every pod is ready. A rollout restarts the pods from the last to the first, and waits only
# for those that it has already updated. If jobs-0 is down, it still restarts jobs-2 and then jobs-1, and the cluster
# has no quorum during each restart. The MaxUnavailableStatefulSet feature gate makes a rollout count the other pods
# too, but is on by default only in Kubernetes 1.35.0 to 1.35.3, and from 1.37. A pod that is terminating still counts
# as `Ready`, so wait for the disruption budget, which allows one disruption once all pods run:
#
#     kubectl wait pdb/jobs --for=jsonpath='{.status.disruptionsAllowed}'=1 --timeout=5m &&
#       kubectl apply -f kubernetes.yaml
#
# To undo a rollout whose first pod never becomes ready, apply the previous file without that wait, which would fail.
# If that pod stays, as it does on Kubernetes 1.35.0 to 1.35.3, delete it.
#
# A node's ID is its pod's name plus a suffix that is created with the volume. A pod refuses another pod's volume, or a
# clone of it, so keep the StatefulSet's name. The membership follows RAFT_PEERS:
#
# - A pod that loses its volume replaces its old member, and becomes ready after that.
# - To grow, add the new pods to RAFT_PEERS and raise `replicas` and `minAvailable`, in one apply. Five pods need at
#   least four machines, or a drain cannot finish.
# - To shrink, shorten RAFT_PEERS first. Once `status` shows the unlisted pods as learners, lower `replicas` and
#   `minAvailable`. Going from three pods to one in a single apply loses the quorum until `replicas` is 3 again.
#
# kubernetes-restore.yaml has the steps that restore a backup.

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
      # Gives each of three pods its own machine. `Honor` excludes tainted machines, such as the control plane.
      topologySpreadConstraints:
        - maxSkew: 1
          # A drained pod waits for a free machine. Otherwise it would join another pod and stay there, and the loss of
          # that machine would stop the cluster. With one or two machines, delete the next line, or pods stay pending.
          minDomains: 3
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector: { matchLabels: { app: jobs } }
      containers:
        - name: node
          image: jobs:1
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          # Raise the memory with the size of your state. There is no CPU limit, because throttling delays heartbeats.
          resources: { requests: { cpu: 500m, memory: 512Mi } }
          envFrom: [{ secretRef: { name: jobs } }]
          env:
            - { name: RAFT_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            # Clients learn these addresses from the nodes, so the addresses must also resolve in other namespaces.
            - name: RAFT_PEERS
              value: "jobs-0=jobs-0.jobs.$(NAMESPACE).svc:7101,\
                jobs-1=jobs-1.jobs.$(NAMESPACE).svc:7101,\
                jobs-2=jobs-2.jobs.$(NAMESPACE).svc:7101"
            # In an existing cluster, turn this on in a rollout that changes neither RAFT_PEERS nor `replicas`.
            - { name: RAFT_AUTO_MEMBERSHIP, value: "true" }
            # The image listens on IPv4 only. For IPv6, also set RAFT_TCP_LISTEN to "[::]:7101" and JOBS_HOST to "::".
          readinessProbe: { httpGet: { path: /ready, port: 8080 }, timeoutSeconds: 5 }
          # Keeps the node running until the pod has left the HTTP Service, and until DNS caches have the new address of
          # the pod that restarted before it. `minReadySeconds` would not do that, because a drain ignores it.
          lifecycle: { preStop: { exec: { command: [sleep, "30"] } } }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      # With SQL, allow 3 GiB plus 12 times the database. On a smaller volume, point-in-time recovery reaches less far.
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
# Draining a machine evicts at most one pod at a time. A rollout ignores this budget. Keep `minAvailable` one below
# `replicas`. `maxUnavailable` would follow `kubectl scale`, which removes no voter, and let a drain take the quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: jobs }
spec: { minAvailable: 2, selector: { matchLabels: { app: jobs } } }
---
# A backup at 03:15 UTC every day. It deletes all but the last 14, once the new one is complete and verified. To take
# one now, run `kubectl create job backup-$(date +%s) --from=cronjob/jobs-backup`. A failed job alerts nobody, so alert
# if this CronJob's `status.lastSuccessfulTime` is more than a day old.
apiVersion: batch/v1
kind: CronJob
metadata: { name: jobs-backup }
spec:
  schedule: "15 3 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # Ends a backup that hangs, which would block all later ones.
      activeDeadlineSeconds: 3600
      template:
        # Not `app: jobs`, which the Services, the budget and the spread constraint select.
        metadata: { labels: { app: jobs-backup } }
        spec:
          restartPolicy: Never
          securityContext:
            { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
          containers:
            - name: backup
              image: jobs:1
              command: [npx, effect-raft, backup, "/backups/jobs-{time}.backup", --keep, "14", --nodes, "jobs:7101"]
              securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
              resources: { requests: { cpu: 100m, memory: 256Mi } }
              envFrom: [{ secretRef: { name: jobs } }]
              volumeMounts: [{ name: backups, mountPath: /backups }]
          volumes: [{ name: backups, persistentVolumeClaim: { claimName: jobs-backups } }]
