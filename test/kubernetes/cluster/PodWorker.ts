/** What a kubelet does for one pod: it starts, probes, restarts and stops the container, and reports the status. */
import { appendFileSync } from "node:fs"
import { join } from "node:path"
import type { Api } from "./Api.ts"
import { Container } from "./Container.ts"
import { connect, disconnect, type Link } from "./network.ts"
import { type Pod, readinessOf } from "./objects.ts"
import { Probe } from "./Probe.ts"
import type { View } from "./View.ts"
import { prepareMounts } from "./volumes.ts"

export interface Context {
  readonly api: Api
  readonly view: View
  /** The directory of the images, the volumes and the pods' files. */
  readonly work: string
  readonly logs: string
}

const restartDelay = 10_000

export class PodWorker {
  container: Container | undefined
  #pod: Pod
  #link: Link | undefined
  #probe: Probe | undefined
  #starts = 0
  #startAt = 0
  #stopping: Promise<void> | undefined
  #reported = ""
  readonly #context: Context
  readonly #nextSerial: () => number

  constructor(pod: Pod, context: Context, nextSerial: () => number) {
    this.#pod = pod
    this.#context = context
    this.#nextSerial = nextSerial
  }

  get #path(): string {
    return `/api/v1/namespaces/${this.#pod.metadata.namespace}/pods/${this.#pod.metadata.name}`
  }

  get #isAlive(): boolean {
    return this.container !== undefined && this.container.exitCode === undefined
  }

  get #phase(): string {
    const { metadata, spec: { restartPolicy } } = this.#pod
    const code = this.container?.exitCode
    const isFinal = metadata.deletionTimestamp !== undefined || restartPolicy === "Never" ||
      (restartPolicy === "OnFailure" && code === 0)
    if (code !== undefined && isFinal) return code === 0 ? "Succeeded" : "Failed"
    return this.#starts > 0 ? "Running" : "Pending"
  }

  readonly #log = (line: string): void => {
    const { name, namespace } = this.#pod.metadata
    appendFileSync(join(this.#context.logs, `${namespace}.${name}.log`), `${new Date().toISOString()} ${line}\n`)
  }

  /** Takes one step towards the state that the pod's object asks for. */
  async sync(pod: Pod): Promise<void> {
    this.#pod = pod
    const { deletionGracePeriodSeconds: grace, uid } = pod.metadata
    if (grace !== undefined && !this.#isAlive) {
      await this.#report()
      await this.#context.api.call("DELETE", this.#path, { gracePeriodSeconds: 0, preconditions: { uid } })
      return
    }
    if (grace !== undefined) {
      this.#stopping ??= this.container?.stop(pod.spec.containers[0].lifecycle?.preStop?.exec.command, grace)
    } else if (!this.#isAlive && ["Pending", "Running"].includes(this.#phase) && Date.now() >= this.#startAt) {
      await this.#start()
    }
    if (this.#isAlive) this.#probe?.runIfDue()
    await this.#report()
  }

  /** Unplugs the pod before it kills the container, so that its peers receive no reset, as after a power cut. */
  async cutOff(): Promise<void> {
    const link = this.#link
    this.#link = undefined
    if (link !== undefined) await disconnect(link)
    await this.container?.kill()
  }

  async #start(): Promise<void> {
    const [pod, { view, work }] = [this.#pod, this.#context]
    this.#startAt = Date.now() + restartDelay
    const link = this.#link ??= await connect(this.#nextSerial())
    const mounts = await prepareMounts(pod, view, work)
    this.#log(`[kubelet] start ${pod.spec.containers[0].image} on ${pod.spec.nodeName} at ${link.ip}`)
    this.container = new Container({ pod, link, mounts, view, work, log: this.#log })
    this.#probe = new Probe(pod.spec.containers[0], link.ip)
    this.#starts++
  }

  async #report(): Promise<void> {
    const { metadata: { uid }, spec: { containers: [{ image, name }] }, status: old } = this.#pod
    if (this.container === undefined) return
    const { exitCode, isRunning, startedAt } = this.container
    const ready = isRunning && this.#probe?.isReady === true
    const state = exitCode === undefined ? { running: { startedAt } } : { terminated: { exitCode } }
    const status = {
      phase: this.#phase,
      ...this.#link && { podIP: this.#link.ip, podIPs: [{ ip: this.#link.ip }, { $patch: "replace" }] },
      containerStatuses: [{ name, image, imageID: "", ready, restartCount: this.#starts - 1, state }]
    }
    const [value, before] = [ready ? "True" : "False", readinessOf(old)]
    if (this.#reported === JSON.stringify(status) && before?.status === value) return
    const lastTransitionTime = before?.status === value ? before.lastTransitionTime : new Date().toISOString()
    const conditions = ["Ready", "ContainersReady"].map((type) => ({ type, status: value, lastTransitionTime }))
    await this.#context.api.call("PATCH", `${this.#path}/status`, {
      metadata: { uid },
      status: { ...status, conditions }
    })
    if (before?.status !== value) this.#log(`[kubelet] ready: ${ready}`)
    this.#reported = JSON.stringify(status)
  }
}
