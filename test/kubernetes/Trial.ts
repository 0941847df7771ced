/** One event's installation of the template, under writes. It measures and judges the event's steps. */
import { randomUUID } from "node:crypto"
import { loadavg } from "node:os"
import { setTimeout as sleep } from "node:timers/promises"
import type { Cluster } from "./cluster/Cluster.ts"
import { isAcknowledged, Load } from "./Load.ts"
import { template } from "./manifests.ts"
import { Namespace, until } from "./Namespace.ts"

export class Trial {
  readonly namespace: Namespace
  readonly load: Load
  readonly secret = randomUUID()
  hasFailed = false
  /** The number of writes that a step has judged. Writes between two steps count towards the second. */
  #judged = 0

  constructor(cluster: Cluster, name: string) {
    this.namespace = new Namespace(cluster, name)
    this.load = new Load(cluster.view, name)
  }

  report(isGood: boolean, text: string): void {
    this.hasFailed ||= !isGood
    console.log(`${isGood ? "✓" : "✗"} ${this.namespace.name}: ${text}`)
  }

  /** Waits until all pods are current and ready. The pauses let a change reach the watches and the Service. */
  async settle(): Promise<void> {
    await sleep(2000)
    await until("all pods are current and ready", () => this.namespace.isRolledOut)
    await sleep(3000)
  }

  /** Installs a manifest and starts the writes. Returns the machines. */
  async install(machineCount = 3, manifest = template): Promise<ReadonlyArray<string>> {
    const machines = await this.namespace.create(machineCount, this.secret)
    await this.namespace.apply(manifest)
    await this.settle()
    this.load.start()
    await sleep(5000)
    return machines
  }

  /** No request may fail from the start of the action until all pods are current and ready. */
  async step(name: string, action: () => Promise<unknown>): Promise<void> {
    const { failed, summary } = await this.#measure(() => action().then(() => this.settle()))
    this.report(failed === 0, `${name}: ${summary}`)
  }

  /** Requests may fail during the action, but some write must succeed in every `seconds`. */
  async disruption(name: string, seconds: number, action: () => Promise<unknown>): Promise<void> {
    const { pause, summary } = await this.#measure(action)
    this.report(pause <= seconds, `${name}: ${summary}`)
  }

  /** Stops the writes. None may have failed since the last step, and every acknowledged one must be present. */
  async finish(): Promise<void> {
    const { failed, summary } = await this.#measure(() => this.load.stop())
    if (failed > 0) this.report(false, `after the last step: ${summary}`)
    this.report(true, `all ${await this.load.verify()} acknowledged writes are present`)
  }

  async #measure(action: () => Promise<unknown>) {
    const startedAt = Date.now()
    await action()
    const endedAt = Date.now()
    const writes = await Promise.all(this.load.writes.slice(this.#judged))
    this.#judged += writes.length
    const failures = writes.filter((write) => !isAcknowledged(write)).map(({ result }) => result)
    const acknowledgedAt = writes.filter(isAcknowledged).map((write) => write.endedAt)
    const times = [startedAt, endedAt, ...acknowledgedAt.filter((at) => at > startedAt)]
    const pause = Math.max(...times.sort((a, b) => a - b).map((at, n) => at - (times[n - 1] ?? at))) / 1000
    const reasons = failures.length === 0 ? "" : ` (${[...new Set(failures)].join(", ")})`
    const summary = `${failures.length} of ${writes.length} requests failed${reasons} in ${
      Math.round((endedAt - startedAt) / 1000)
    } s, longest pause ${pause.toFixed(1)} s, load average ${loadavg()[0]?.toFixed(1)}`
    return { failed: failures.length, pause, summary }
  }
}
