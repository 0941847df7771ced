/** Three simulated members with one service, whose releases a test rehearses and rolls out. */
import { RaftNode } from "@effect-raft/node"
import { TestCluster } from "@effect-raft/testing"
import { Cause, Effect, Exit, Layer, Logger, type Scope } from "effect"
import { Raft, type Replicated } from "effect-raft"
import { Disks } from "./Disks.ts"

export type Release = Replicated.NodeLayer<never>

/** A killed member saves no checkpoint as it ends. */
export type End = "stop" | "kill"

export const ids = ["n1", "n2", "n3"]

export class Members {
  readonly cluster: TestCluster.ScenarioCluster<never>
  /** The members to which a balancer sends requests. */
  readonly serving = new Set(ids)
  readonly #hosts: Hosts

  constructor(cluster: TestCluster.ScenarioCluster<never>, hosts: Hosts) {
    this.cluster = cluster
    this.#hosts = hosts
  }

  releaseOf(id: string): Release {
    return this.#hosts.releaseOf(id)
  }

  /** Returns the problems that a rehearsal finds on the data of n1. */
  rehearse(next: Release) {
    return Effect.map(this.#hosts.disks.rehearse("n1", [this.releaseOf("n1")], [next]), ({ problems }) => problems)
  }

  /** Takes a snapshot on each member, once it has applied all commands. */
  readonly snapshot = Effect.gen({ self: this }, function*() {
    yield* Effect.sleep("1 second")
    for (const id of ids) yield* this.cluster.node(id).run(Raft.Raft.use((raft) => raft.snapshot))
  })

  /** Drains a member, and restarts it with a release. Returns the warnings and the cause if it does not get ready. */
  readonly restart = Effect.fnUntraced({ self: this }, function*(id: string, release: Release, end: End = "stop") {
    const node = this.cluster.node(id)
    this.serving.delete(id)
    yield* Effect.delay(node[end], "1 second")
    this.#hosts.deployed.set(id, release)
    const ready = Effect.andThen(this.cluster.start(id), node.run(Raft.ready))
    const exit = yield* Effect.exit(Effect.timeout(ready, "20 seconds"))
    if (Exit.isSuccess(exit)) return void this.serving.add(id)
    return [...this.#hosts.warnings, `${id} is not ready: ${Cause.squash(exit.cause)}`].join("\n")
  })

  /** Gives the members time to compare their hashes, and returns their alarms and the reasons why any has stopped. */
  readonly faults = Effect.gen({ self: this }, function*() {
    yield* Effect.sleep("3 seconds")
    const found: Array<string> = []
    for (const id of ids) {
      const { alarms = [], stopped } = yield* this.cluster.node(id).run(Raft.Raft.use((raft) => raft.status))
      found.push(...[...alarms, ...stopped ? [stopped] : []].map(({ message }) => `${id}: ${message}`))
    }
    return found
  })
}

/** What outlasts the members' processes. */
class Hosts {
  readonly disks = new Disks()
  readonly deployed = new Map<string, Release>()
  readonly warnings: Array<string> = []
  readonly #first: Release
  readonly #builds: Array<Release> = []

  constructor(first: Release) {
    this.#first = first
  }

  releaseOf(id: string): Release {
    return this.deployed.get(id) ?? this.#first
  }

  /** Each release is a named build, as the guide asks. */
  readonly layer = (options: Raft.Options) => {
    const release = this.releaseOf(options.id)
    if (!this.#builds.includes(release)) this.#builds.push(release)
    const attributes = { ...options.attributes, version: `v${this.#builds.indexOf(release)}` }
    const logger = Logger.make(({ logLevel, message }) => {
      if (logLevel === "Warn" || logLevel === "Error") this.warnings.push(`${options.id}: ${message}`)
    })
    return Layer.provide(RaftNode.layerSimulated([release])({ ...options, attributes }), [
      this.disks.layer(options.id),
      Logger.layer([logger])
    ])
  }
}

export const run = <A, E>(
  first: Release,
  seed: number,
  program: (members: Members) => Effect.Effect<A, E, Scope.Scope>
) =>
  Effect.suspend(() => {
    const hosts = new Hosts(first)
    const config = { electionTimeout: 1000, heartbeatInterval: 250 }
    return TestCluster.scenario(hosts.layer, (cluster) => program(new Members(cluster, hosts)), { seed, config })
  })
