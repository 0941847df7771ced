/** A model of Kubernetes' StatefulSet controller and kubelet. Times are in seconds. */
import { Simulation } from "@effect-raft/testing"
import { Cause, Effect, Equal, Queue } from "effect"
import { MemoryStorage } from "effect-raft"
import type { Named } from "effect-raft/MemberList"
import { join } from "node:path"
import { SeededRandom } from "../wholenode/SeededRandom.ts"
import * as Container from "./Container.ts"
import { type Endpoint, PodNetwork } from "./PodNetwork.ts"

export interface Template {
  readonly peers: ReadonlyArray<Named>
  /** A pod listens at `NAME.DOMAIN:1`, regardless of its list. */
  readonly domain: string
}

export interface Pod extends Endpoint {
  /** Its `RAFT_ID`. */
  readonly name: string
  template: Template
  startAt: number
  /** Set once the pod is terminating. */
  stopAt?: number
  isDeleted?: boolean
  container?: Container.Container | undefined
  process?: Simulation.Process<unknown, unknown> | undefined
}

export const names = (count: number) => Array.from({ length: count }, (_, ordinal) => `p${ordinal}`)

export const peer = (id: string, domain = "a"): Named => ({ id, address: `${id}.${domain}:1` })

export const list = (count: number, domain = "a") => names(count).map((name) => peer(name, domain))

export class StatefulSet {
  policy: "Parallel" | "OrderedReady" = "Parallel"
  replicas = 0
  template: Template = { peers: [], domain: "a" }
  preStop = 2
  startDelay = () => 1
  diskLatency = 1
  readonly pods = new Map<string, Pod>()
  readonly volumes = new Map<string, Container.Volume>()
  /** The pods whose process cannot start. */
  readonly unschedulable = new Set<string>()
  /** Why processes have ended by themselves. */
  readonly crashes: Array<string> = []
  readonly network: PodNetwork
  readonly random: SeededRandom
  readonly now: () => number
  readonly #directory: string

  constructor(seed: number, directory: string, now: () => number) {
    this.network = new PodNetwork(seed)
    this.random = new SeededRandom(seed)
    this.now = now
    this.#directory = directory
  }

  /** `kubectl apply`. A changed template starts a rollout. */
  apply(replicas: number, peers = list(replicas, this.template.domain), domain = this.template.domain): void {
    this.replicas = replicas
    this.template = { peers, domain }
  }

  /** The pod's `Ready` condition, which it keeps during `preStop`. */
  isReady(name: string): boolean {
    return this.pods.get(name)?.container?.isReady === true
  }

  /** Whether the pod is ready and not terminating. Only then does the Service use it, and a rollout go past it. */
  isServing(name: string): boolean {
    return this.isReady(name) && this.pods.get(name)?.stopAt === undefined
  }

  isOutdated(name: string): boolean {
    return !Equal.equals(this.pods.get(name)?.template ?? this.template, this.template)
  }

  /** The pods beyond `replicas`, highest first. */
  get surplus(): ReadonlyArray<string> {
    return names(10).slice(this.replicas).filter((name) => this.pods.has(name)).reverse()
  }

  get isRolledOut(): boolean {
    return this.surplus.length === 0 &&
      names(this.replicas).every((name) => this.isServing(name) && !this.isOutdated(name))
  }

  /** The controller manages only the pods that are named `p` and an ordinal. */
  create(pod: string, template: Template, name = pod): void {
    const { address } = peer(name, template.domain)
    this.pods.set(pod, { pod, name, address, template, startAt: this.now() + this.startDelay() })
  }

  emptyVolume(latency = this.diskLatency): Container.Volume {
    const suffix = this.random.between(0x10000000, 0xffffffff).toString(16)
    const directory = join(this.#directory, suffix)
    return { disk: MemoryStorage.makeDisk(), directory, suffix, latency, hasServed: false }
  }

  volumeOf(name: string): Container.Volume {
    const volume = this.volumes.get(name) ?? this.emptyVolume()
    this.volumes.set(name, volume)
    return volume
  }

  /** Ends a pod's process, which the kubelet restarts. */
  kill(name: string, how: "kill" | "stop" = "kill"): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const pod = this.pods.get(name)
      if (pod?.process === undefined || pod.container === undefined) return
      const { container, process } = pod
      yield* how === "kill" ? process.kill : Effect.asVoid(process.stop)
      if (pod.container !== container) return
      yield* this.network.close(pod)
      MemoryStorage.letGo(container.volume.disk)
      pod.container = pod.process = undefined
      pod.startAt = this.now() + this.startDelay()
    })
  }

  delete(name: string, how: "kill" | "stop" = "kill"): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const pod = this.pods.get(name)
      if (pod === undefined) return
      pod.isDeleted = true
      // The kubelet may be in the middle of a start.
      while (pod.container !== undefined) yield* Effect.andThen(this.kill(name, how), Effect.yieldNow)
      if (this.pods.get(name) === pod) this.pods.delete(name)
    })
  }

  /** Deletes a pod, gives its successor another volume, and returns the previous volume. */
  swapVolume(name: string, next = this.emptyVolume()): Effect.Effect<Container.Volume> {
    return Effect.suspend(() => {
      const previous = this.volumeOf(name)
      next.hasServed = false
      this.volumes.set(name, next)
      return Effect.as(this.delete(name), previous)
    })
  }

  /** One pass of the controller and the kubelet. */
  reconcile() {
    return Effect.gen({ self: this }, function*() {
      this.#control()
      for (const pod of this.pods.values()) {
        if (pod.isDeleted === true) continue
        if (pod.stopAt === undefined) yield* this.#startIfDue(pod)
        else if (pod.stopAt <= this.now()) yield* Effect.forkScoped(this.delete(pod.pod, "stop"))
      }
    })
  }

  /** Creates missing pods, terminates surplus pods, and updates a pod once those above it are ready. */
  #control(): void {
    const isOrdered = this.policy === "OrderedReady"
    for (const name of names(this.replicas)) {
      if (!this.pods.has(name)) this.create(name, this.template)
      if (isOrdered && !this.isServing(name)) return
    }
    for (const name of this.surplus) {
      this.#terminate(name)
      if (isOrdered) return
    }
    for (const name of names(this.replicas).reverse()) {
      if (this.isOutdated(name)) this.#terminate(name)
      if (!this.isServing(name)) return
    }
  }

  #terminate(name: string): void {
    const pod = this.pods.get(name)
    if (pod !== undefined) pod.stopAt ??= this.now() + this.preStop
  }

  #startIfDue(pod: Pod) {
    return Effect.gen({ self: this }, function*() {
      if (pod.container !== undefined || this.now() < pod.startAt || this.unschedulable.has(pod.pod)) return
      const requests = yield* Queue.bounded<Container.Request>(64)
      if (pod.isDeleted === true) return
      const [volume, transport] = [this.volumeOf(pod.pod), this.network.transportOf(pod)]
      const { name, template: { peers } } = pod
      pod.container = { name, peers, volume, transport, requests, log: [], isReady: false }
      const main = Effect.catchCause(Container.run(pod.container), (cause) =>
        Effect.sync(() => {
          if (!Cause.hasInterrupts(cause)) this.crashes.push(`${pod.pod}: ${Cause.pretty(cause)}`)
        }))
      pod.process = yield* Simulation.spawn(pod.pod, main)
    })
  }
}
