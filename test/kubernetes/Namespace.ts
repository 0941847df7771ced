/** A Kubernetes namespace with machines of its own, and what a user can do there. */
import assert from "node:assert/strict"
import { appendFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import type { Cluster } from "./cluster/Cluster.ts"
import { kubectlSettings } from "./cluster/controlPlane.ts"
import { type Pod, readinessOf } from "./cluster/objects.ts"
import { attempt, type Outcome } from "./cluster/shell.ts"
import { example } from "./manifests.ts"

/** Waits for a condition, and throws after ten minutes. */
export const until = async (what: string, holds: () => boolean): Promise<void> => {
  for (const end = Date.now() + 600_000; !holds(); await sleep(250)) {
    if (Date.now() > end) throw new Error(`not within ten minutes: ${what}`)
  }
}

export class Namespace {
  readonly cluster: Cluster
  readonly name: string

  constructor(cluster: Cluster, name: string) {
    this.cluster = cluster
    this.name = name
  }

  /** Creates the namespace, which admits only pods of the `restricted` security level. Returns its machines. */
  async create(machineCount: number, secret: string): Promise<ReadonlyArray<string>> {
    const { cluster: { api }, name: pool } = this
    const annotations = { "scheduler.alpha.kubernetes.io/node-selector": `pool=${pool}` }
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" }
    await api.call("POST", "/api/v1/namespaces", { metadata: { name: pool, annotations, labels } })
    const machines = Array.from({ length: machineCount }, (_, n) => `${pool}-m${n}`)
    for (const name of machines) {
      await api.call("POST", "/api/v1/nodes", { metadata: { name, labels: { pool, "kubernetes.io/hostname": name } } })
    }
    await this.kubectl(`create secret generic jobs --from-literal=RAFT_TCP_SECRET=${secret}`)
    await this.kubectl("apply -f kubernetes-backup-claim.yaml")
    return machines
  }

  /** Stops the namespace's pods, by switching off its machines. */
  switchOff(): void {
    const { kubelet, view } = this.cluster
    for (const { metadata } of view.machines.all()) {
      if (metadata.labels?.pool === this.name) kubelet.off.add(metadata.name)
    }
  }

  /** Runs a `kubectl` command as a shell would in the example's folder, and adds it to the transcript. */
  async attempt(command: string, input?: string): Promise<Outcome> {
    const [, pod, inner = ""] = /^exec (\S+) -- (.*)/.exec(command) ?? []
    const options = { cwd: example, env: { PATH: process.env.PATH, ...kubectlSettings }, input }
    // `kubectl exec` needs a real kubelet.
    const outcome = pod === undefined
      ? await attempt(["sh", "-c", `kubectl -n ${this.name} ${command}`], options)
      : await this.cluster.kubelet.containerOf(this.pod(pod))?.exec(["sh", "-c", inner])
    assert.ok(outcome, `${pod} has no container`)
    const entry = `${new Date().toISOString()} $ kubectl ${command}\n${outcome.output}\n`
    appendFileSync(join(this.cluster.logs, `${this.name}.txt`), entry)
    return outcome
  }

  async kubectl(command: string, input?: string): Promise<string> {
    const { isSuccess, output } = await this.attempt(command, input)
    assert.ok(isSuccess, `kubectl ${command}\n${output}`)
    return output
  }

  apply(manifest: string): Promise<string> {
    return this.kubectl("apply -f -", manifest)
  }

  pod(name: string): Pod {
    return this.cluster.view.pods.named(name, this.name) ?? assert.fail(`${name} does not exist`)
  }

  /** The pods that the template's Services select. */
  get nodes(): ReadonlyArray<Pod> {
    return this.cluster.view.pods.all(this.name).filter(({ metadata }) => metadata.labels?.app === "jobs")
  }

  /** Whether the StatefulSet has all its pods, and they are current and ready. */
  get isRolledOut(): boolean {
    const set = this.cluster.view.sets.named("jobs", this.name)
    if (set === undefined || set.status.observedGeneration !== set.metadata.generation) return false
    return this.nodes.length === set.spec.replicas &&
      this.nodes.every(({ metadata, status }) =>
        metadata.deletionTimestamp === undefined && readinessOf(status)?.status === "True" &&
        metadata.labels?.["controller-revision-hash"] === set.status.updateRevision
      )
  }

  /** The pod that leads, according to its metrics. */
  async leader(): Promise<Pod> {
    for (let attempts = 0; attempts < 30; attempts++, await sleep(1000)) {
      for (const pod of this.nodes) {
        const response = await fetch(`http://${pod.status.podIP}:8080/metrics`)
        if (/^effect_raft_is_leader\{.*\} 1$/m.test(await response.text())) return pod
      }
    }
    throw new Error("no pod leads")
  }
}
