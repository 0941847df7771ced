/** Stands in for the kubelets of all machines. It has no resource limits, liveness probes or further containers. */
import { setTimeout as sleep } from "node:timers/promises"
import { ApiError } from "./Api.ts"
import type { Container } from "./Container.ts"
import { type Machine, type Pod, readinessOf } from "./objects.ts"
import { type Context, PodWorker } from "./PodWorker.ts"
import { provision } from "./volumes.ts"

const complain = (error: unknown): void => {
  if (!(error instanceof ApiError && error.isOutdated)) console.error(`kubelet: ${error}`)
}

export class Kubelet {
  /** The machines that are switched off. Their pods are dead, and nothing reports that. */
  readonly off = new Set<string>()
  readonly #workers = new Map<string, PodWorker>()
  readonly #heartbeats = new Map<string, number>()
  readonly #context: Context
  #links = 0

  constructor(context: Context) {
    this.#context = context
    const { api, view, work } = context
    setInterval(() => {
      for (const claim of view.claims.all()) provision(api, work, claim).catch(complain)
      for (const machine of view.machines.all()) this.#heartbeat(machine).catch(complain)
      for (const pod of view.pods.all()) {
        if (pod.spec.nodeName !== undefined && !this.#workers.has(pod.metadata.uid)) {
          void this.#run(pod, pod.spec.nodeName)
        }
      }
    }, 500)
  }

  containerOf({ metadata }: Pod): Container | undefined {
    return this.#workers.get(metadata.uid)?.container
  }

  async #run(first: Pod, machine: string): Promise<void> {
    const { uid } = first.metadata
    const worker = new PodWorker(first, this.#context, () => ++this.#links)
    this.#workers.set(uid, worker)
    for (let pod; (pod = this.#context.view.pods.byUid.get(uid)) !== undefined; await sleep(250)) {
      await (this.off.has(machine) ? worker.cutOff() : worker.sync(pod)).catch(complain)
    }
    await worker.cutOff()
    this.#workers.delete(uid)
  }

  async #heartbeat({ metadata: { name }, status }: Machine): Promise<void> {
    const interval = readinessOf(status)?.status === "True" ? 10_000 : 2000
    if (this.off.has(name) || Date.now() < (this.#heartbeats.get(name) ?? 0) + interval) return
    this.#heartbeats.set(name, Date.now())
    const capacity = { cpu: "2", memory: "4Gi", pods: "110" }
    const ready = { type: "Ready", status: "True", reason: "KubeletReady", lastHeartbeatTime: new Date().toISOString() }
    await this.#context.api.call("PATCH", `/api/v1/nodes/${name}/status`, {
      status: { allocatable: capacity, capacity, conditions: [ready] }
    })
  }
}
