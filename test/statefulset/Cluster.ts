/** A StatefulSet under writes, with the checks that every scenario shares. Times are in seconds. */
import { hostOf } from "@effect-raft/storage/shared/OtherLogs"
import { Simulation } from "@effect-raft/testing"
import { Cause, Clock, Effect, Exit, Queue, type Scope } from "effect"
import type { Raft } from "effect-raft"
import { Log } from "effect-raft/engine"
import assert from "node:assert/strict"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Book } from "./Container.ts"
import { names, StatefulSet } from "./StatefulSet.ts"

export const sleep = (seconds: number) => Effect.sleep(Math.round(seconds * 1000))

export class Cluster extends StatefulSet {
  leader: { readonly pod: string; readonly raft: Raft.Raft["Service"]; readonly status: Raft.RaftStatus } | undefined
  /** The members of the latest leader, as in `p0 p1 p2?`. A question mark follows a member that does not vote. */
  members = ""
  maxMembers = 0
  minVoters = Infinity
  isWriting = true
  failedWrites = 0
  readonly acknowledged: Array<number> = []
  /** The ID of every cluster that has been on a mounted volume. */
  readonly origins = new Set<number>()
  expectedClusters = 1

  idOf(name: string): string {
    return `${name}-${this.volumeOf(name).suffix}`
  }

  /** What the pod's current process has logged. */
  logOf(name: string): string {
    return this.pods.get(name)?.container?.log.join("\n") ?? ""
  }

  /** Waits for a condition, and returns whether it holds. */
  *reaches(holds: () => boolean, limit: number, step = 0.25) {
    for (const end = this.now() + limit; !holds() && this.now() < end;) yield* sleep(step)
    return holds()
  }

  *until(what: string, holds: () => boolean, step?: number) {
    if (yield* this.reaches(holds, 120, step)) return
    const waiting = [...this.pods.values()].filter(({ pod }) => !this.isServing(pod))
      .map(({ container, pod }) => `${pod} is not ready: ${container?.log.at(-1)}`)
    assert.fail([`expected ${what}, but found ${this.members}, led by ${this.leader?.pod}`, ...waiting].join("\n"))
  }

  /** Creates a cluster, and waits until every member has stored its list. */
  *begin(replicas: number) {
    this.apply(replicas)
    yield* this.settle()
    yield* this.until(
      "lists",
      () => this.leader?.status.members.every(({ metadata }) => metadata !== undefined) === true
    )
  }

  /** Whether the rollout is complete, and these members are stored with the addresses at which they run. */
  isSettled(members: string): boolean {
    return this.isRolledOut && this.members === members &&
      this.leader?.status.members.every(({ address, id }) => this.network.idAt(address) === id) === true
  }

  *settle(members = names(this.replicas).join(" ")) {
    yield* this.until(members, () => this.isSettled(members))
    const before = this.acknowledged.length
    yield* this.until("a write", () => this.acknowledged.length > before)
    yield* this.checkWrites()
  }

  /** Checks that the members become these, and then stay for longer than the leader delays a change. */
  *stays(members: string, seconds = 15) {
    yield* this.until(members, () => this.members === members)
    yield* this.reaches(() => this.members !== members, seconds)
    assert.equal(this.members, members)
  }

  /** Checks that every ready pod has every acknowledged write exactly once. */
  *checkWrites() {
    for (const { container, pod } of this.pods.values()) {
      if (container === undefined || container.peers.length === 0 || !this.isServing(pod)) continue
      const expected = [...this.acknowledged]
      const found: Array<number> = []
      const read = Effect.map(Book.use((book) => book.All()), (all) => found.push(...all.split(",").map(Number)))
      Queue.offerUnsafe(container.requests, Effect.ignore(read))
      yield* this.until(`a read on ${pod}`, () => found.length > 0, 0.02)
      assert.deepEqual(expected.filter((value) => !found.includes(value)), [], `${pod} lacks acknowledged writes`)
      assert.equal(new Set(found).size, found.length, `${pod} has applied a write twice`)
    }
  }

  /** Stops the writes, and checks that the log stops growing. */
  *checkQuiet() {
    this.isWriting = false
    yield* sleep(5)
    const last = this.leader?.status.last
    assert.notEqual(last, undefined, "a settled cluster has no leader")
    yield* sleep(7)
    assert.equal(this.leader?.status.last, last, "a settled cluster writes entries")
  }

  *observe() {
    assert.equal(this.crashes.join("\n"), "")
    for (const { disk } of this.volumes.values()) {
      const { origin } = Log.membership(disk.recovered.log)
      if (origin !== undefined) this.origins.add(origin)
    }
    assert.ok(this.origins.size <= this.expectedClusters, "a second cluster has formed")
    let leader: Cluster["leader"]
    for (const { container, pod } of this.pods.values()) {
      if (container?.raft === undefined) continue
      const status = yield* container.raft.status
      const isLatest = status.role === "leader" && status.term > (leader?.status.term ?? 0)
      if (isLatest) leader = { pod, raft: container.raft, status }
    }
    this.leader = leader
    if (leader === undefined) return
    const { members } = leader.status
    this.maxMembers = Math.max(this.maxMembers, members.length)
    this.minVoters = Math.min(this.minVoters, members.filter(({ role }) => role === "voter").length)
    const previous = this.members
    this.members = members.map(({ id, role }) => hostOf(id) + (role === "voter" ? "" : "?")).join(" ")
    if (this.members !== previous) yield* Simulation.trace(`members: ${this.members}`)
  }

  /** Sends a write to a ready pod, as a Service would. */
  write(value: number): void {
    const ready = [...this.pods.values()].filter(({ pod, template }) =>
      this.isServing(pod) && template.peers.length > 0
    )
    const container = this.random.shuffled(ready)[0]?.container
    if (container === undefined) return
    const request = Effect.match(Book.use((book) => book.Add({ value })), {
      onSuccess: () => void this.acknowledged.push(value),
      onFailure: () => void this.failedWrites++
    })
    Queue.offerUnsafe(container.requests, request)
  }
}

export type Scenario = (
  cluster: Cluster
) => Generator<Effect.Effect<unknown, never, Simulation.Simulation | Scope.Scope>, void, never>

const operate = Effect.fnUntraced(function*(cluster: Cluster) {
  for (let tick = 1;; tick++) {
    yield* cluster.reconcile()
    yield* cluster.observe()
    if (cluster.isWriting && tick % 4 === 0) cluster.write(tick)
    yield* sleep(0.5)
  }
})

/** Runs a scenario in virtual time, and throws if it fails. `TRACE=1` prints the logs of all pods. */
export const simulate = (scenario: Scenario, seed: number): void => {
  const directory = mkdtempSync(join(tmpdir(), "statefulset-"))
  const program = Clock.clockWith((clock) => {
    const cluster = new Cluster(seed, directory, () => clock.currentTimeMillisUnsafe() / 1000)
    return Effect.raceFirst(Effect.gen(() => scenario(cluster)), operate(cluster))
  })
  const { ending, trace } = Simulation.run(program, { seed, maxSteps: 2_000_000, maxOperations: 2048 })
  rmSync(directory, { recursive: true })
  if (process.env["TRACE"] !== undefined) process.stdout.write(`${trace.join("\n")}\n`)
  if (ending._tag !== "Done") throw new Error(`the simulation ended with ${ending._tag}`)
  if (Exit.isFailure(ending.exit)) throw Cause.squash(ending.exit.cause)
}
