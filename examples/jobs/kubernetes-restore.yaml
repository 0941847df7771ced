# Restores a backup into new claims. jobs-0 starts from the backup, and the other pods start empty and join it.
# In a new Kubernetes cluster, first create the secret and the backups' claim, as kubernetes.yaml says, and skip step 2.
#
# 1. Set `image` below, in both places. Choose a backup and check it, before you delete anything. To use a backup from
#    elsewhere, copy it into /backups with `kubectl cp`.
#
#        kubectl create -f kubernetes-restore.yaml -l step=check
#        kubectl wait pod/jobs-check --for=condition=Ready --timeout=5m
#        kubectl exec jobs-check -- ls /backups
#        kubectl exec jobs-check -- npx effect-raft verify /backups/FILE
#        kubectl delete pod jobs-check
#
# 2. Stop the nodes and the backups, and delete the nodes' claims. That usually deletes their volumes, including every
#    write after the backup. If you may need those, first take snapshots of the volumes.
#
#        kubectl delete -f kubernetes.yaml --cascade=foreground
#        kubectl delete pvc -l app=jobs
#
# 3. Restore the backup, under a cluster name that you have not used before. Replace NAMESPACE with the pods'
#    namespace, so that jobs-0 has the address that kubernetes.yaml gives it.
#
#        kubectl create -f kubernetes-restore.yaml -l step=restore
#        kubectl wait pod/jobs-restore --for=condition=Ready --timeout=5m
#        kubectl exec jobs-restore -- npx effect-raft restore /backups/FILE /data \
#          --cluster jobs-restored --members jobs-0=jobs-0.jobs.NAMESPACE.svc:7101 --only jobs-0
#        kubectl delete pod jobs-restore
#
# 4. Give the nodes and the backups that name, and start them. Set it in your remote clients too.
#
#        kubectl patch secret jobs -p '{"stringData":{"RAFT_CLUSTER":"jobs-restored"}}'
#        kubectl apply -f kubernetes.yaml
#
# The nightly backup never deletes the old cluster's backups. Delete them once you no longer need them, or they and the
# new ones fill the volume.

apiVersion: v1
kind: Pod
metadata: { name: jobs-check, labels: { step: check } }
spec:
  securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
  # `sleep` ignores SIGTERM as a container's first process.
  terminationGracePeriodSeconds: 1
  containers:
    - name: check
      image: jobs:1
      command: [sleep, infinity]
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
      resources: { requests: { cpu: 100m, memory: 256Mi } }
      volumeMounts: [{ name: backups, mountPath: /backups }]
  volumes: [{ name: backups, persistentVolumeClaim: { claimName: jobs-backups } }]
---
# The StatefulSet adopts this claim by its name. Keep it the same as the `volumeClaimTemplates` of kubernetes.yaml.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data-jobs-0, labels: { app: jobs, step: restore } }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
apiVersion: v1
kind: Pod
metadata: { name: jobs-restore, labels: { step: restore } }
spec:
  securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
  terminationGracePeriodSeconds: 1
  containers:
    - name: restore
      image: jobs:1
      command: [sleep, infinity]
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
      resources: { requests: { cpu: 100m, memory: 256Mi } }
      volumeMounts: [{ name: data, mountPath: /data }, { name: backups, mountPath: /backups }]
  volumes:
    - { name: data, persistentVolumeClaim: { claimName: data-jobs-0 } }
    - { name: backups, persistentVolumeClaim: { claimName: jobs-backups } }
