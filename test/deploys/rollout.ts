/** Rehearses an edit, and rolls it forward and back on a simulated cluster, under load behind a balancer. */
import { RaftNode } from "@effect-raft/node"
import { History, Linearizability, TestCluster } from "@effect-raft/testing"
import { assert } from "@effect/vitest"
import { Cause, Effect, Exit, Fiber, Layer, Logger, Random } from "effect"
import { Raft } from "effect-raft"
import { SqlClient } from "effect/sql"
import { HashDelay } from "../../packages/raft/src/internal/checks/divergence/hashState.ts"
import { idOf, layersOf, listOf, nodeOf, type Release, serviceOf } from "./Billing.ts"
import { Disks } from "./Disks.ts"
import type { Edit } from "./edits.ts"

export interface Options {
  readonly nodes: 1 | 3
  readonly seed: number
  readonly hasSql?: boolean
  /** Whether nodes are killed and take snapshots at random. */
  readonly hasFaults?: boolean
  /** Whether a sole node grows to three after the edit. It takes a snapshot before the edit, as a backup does. */
  readonly grows?: boolean
  /** Whether the cluster is idle for some minutes before the deploy, and during it. */
  readonly isIdle?: boolean
  /** The longest time that a hash takes. Each hash draws its time, from a tenth of that upwards. */
  readonly hashMillis?: number
}

/** How a node ends. Except under load, the balancer drains it first. */
type End = "stop" | "kill" | "kill under load"

/** A charge, or a read if it has no key. */
interface Action {
  readonly name: string
  readonly key: string | undefined
}

const classify = History.classify<string, { readonly _tag: string }, string>({
  result: (charges) => charges,
  didNotHappen: ({ _tag }) => _tag === "Busy" || _tag === "NotLeader"
})

/** Either release may price a charge, so the model takes each amount from the first result that shows it. */
const assertLinearizable = (operations: Effect.Success<History.Recorder<Action, string>["operations"]>) => {
  const words = operations.flatMap(({ outcome }) => outcome._tag === "Ok" ? outcome.result.split(" ") : [])
  const wordOf = new Map(words.toReversed().map((word) => [word.split("=")[0], word]))
  const seen = operations.filter(({ action, outcome }) => outcome._tag === "Ok" || wordOf.has(action.key))
  const verdict = Linearizability.check<string, Action, string>(seen, {
    initial: "",
    keyOf: ({ name }) => name,
    apply: (charges, { key }) => {
      const next = key === undefined ? charges : `${charges}${wordOf.get(key)} `
      return [next, next]
    }
  })
  assert.strictEqual(
    verdict._tag,
    "Linearizable",
    "stuck" in verdict ? JSON.stringify([verdict.stuck, verdict.states]) : ""
  )
}

class Deployment {
  readonly releases: Record<string, Release>
  readonly logs: Array<string> = []
  readonly failures: Array<string> = []
  readonly serving = new Set<string>()
  readonly history = Effect.runSync(History.make<Action, string>())
  readonly disks = new Disks()
  readonly options: Options
  cluster!: TestCluster.ScenarioCluster<SqlClient.SqlClient>
  isIdle = false
  /** Whether a sole node was killed, and an edit has met its unsaved commands. The guide lists that case. */
  hasMetLimit = false
  /** The latest cluster time that a query has returned. */
  #time = 0
  #count = 0

  constructor(first: Release, options: Options) {
    this.options = options
    this.releases = Object.fromEntries(["n1", "n2", "n3"].slice(0, options.nodes).map((id) => [id, first]))
  }

  /** A node that has not joined yet runs a placeholder, because a scenario starts all its nodes. */
  readonly layer = (options: Raft.Options) => {
    const release = this.releases[options.id]
    const members = options.bootstrap!.members.slice(0, this.options.nodes)
    const node = release && nodeOf(release, this.options.hasSql === true, {
      ...options,
      bootstrap: members.some(({ id }) => id === options.id) ? { ...options.bootstrap, members } : undefined,
      // Only this attribute lets a killed sole node tell a new initial state from a nondeterministic handler.
      // With slow hashes, each release is a new build, so that each start compares its state.
      attributes: {
        ...options.attributes,
        version: this.options.hashMillis ? JSON.stringify(release) : release.initial ?? "1"
      }
    })
    const { hashMillis } = this.options
    const delay = hashMillis
      ? Effect.flatMap(Random.nextIntBetween(hashMillis / 10, hashMillis), Effect.sleep)
      : Effect.void
    return Layer.provide(node ?? Layer.provide(RaftNode.serve([]), RaftNode.layerTest) as never, [
      this.disks.layer(options.id),
      Layer.succeed(HashDelay, delay),
      Logger.layer([Logger.make(({ logLevel, message }) => {
        if (logLevel !== "Info") this.logs.push(`${options.id}: ${message}`)
      })])
    ])
  }

  /** Returns the charges, or undefined on a failure. */
  readonly call = Effect.fnUntraced({ self: this }, function*(id: string, name: string, command: string) {
    const [release, key] = [this.releases[id]!, `k${this.#count++}`]
    const payload = command === "Read" ? undefined : { key, ...name === "Billing" && release.tip && { tip: 1 } }
    const sent = Effect.flatMap(serviceOf(idOf(name, release)).client, (client) => client[command]!(payload))
    const exit = yield* Effect.exit(
      this.history.record(key, { name, key: payload?.key }, this.cluster.node(id).run(sent), classify)
    )
    if (Exit.isSuccess(exit)) return exit.value
    return void this.failures.push(`${name}.${command} on ${id}: ${Cause.squash(exit.cause)}`)
  })

  readonly request = Effect.gen({ self: this }, function*() {
    yield* Effect.sleep(yield* Random.nextIntBetween(50, 600 + (this.options.hashMillis ?? 0) / 4))
    const [id] = yield* Random.shuffle(this.serving)
    if (id === undefined || this.isIdle) return
    const release = this.releases[id]!
    const [name = ""] = yield* Random.shuffle(["Billing", ...listOf(release).filter((each) => /^[BOE]/.test(each))])
    const [command = ""] = yield* Random.shuffle([
      "Read",
      "Charge",
      name === "Billing" && release.hasRebate ? "Rebate" : "Charge"
    ])
    yield* this.call(id, name, command)
  })

  /** Every ready member accepts a write that the edit does not affect. */
  readonly assertWritable = Effect.gen({ self: this }, function*() {
    const isOtherRetired = Object.values(this.releases).some((release) => !listOf(release).includes("Other"))
    for (const id of this.serving) {
      assert.isDefined(yield* this.call(id, isOtherRetired ? "Billing" : "Other", "Charge"), this.failures.at(-1))
      if (!this.options.hasSql) continue
      yield* this.cluster.node(id).run(
        SqlClient.SqlClient.use((sql) => sql`CREATE TABLE IF NOT EXISTS t (n); INSERT INTO t VALUES (1)`)
      )
    }
  })

  /** The cluster time on this node is at most `tolerance` milliseconds behind any time that was returned before. */
  readonly assertTime = Effect.fnUntraced({ self: this }, function*(id: string, tolerance: number) {
    const { client } = serviceOf(idOf("Billing", this.releases[id]!))
    const time = Number(yield* this.cluster.node(id).run(Effect.flatMap(client, ({ Now }) => Now!())))
    // A date is not comparable with the cluster time of the other release.
    if (this.releases[id]!.dates !== undefined) return
    assert.isAtLeast(time, this.#time - tolerance)
    this.#time = time
  })

  /** A rehearsal reports a problem exactly if the release stops a member, and none for the running release. */
  readonly assertRehearsal = Effect.fnUntraced({ self: this }, function*(release: Release, stops: boolean) {
    const rehearse = (next: Release) => this.disks.rehearse("n1", layersOf(this.releases["n1"]!), layersOf(next))
    assert.deepStrictEqual((yield* rehearse(this.releases["n1"]!)).problems, [])
    const { problems } = yield* rehearse(release)
    assert.strictEqual(problems.length > 0, stops, JSON.stringify(problems))
  })

  /** Adds two members with the release of n1. */
  readonly grow = Effect.gen({ self: this }, function*() {
    for (const id of ["n2", "n3"]) {
      this.releases[id] = this.releases["n1"]!
      const add = this.cluster.node("n1").run(Raft.Raft.use((raft) => raft.addVoter({ id, address: id })))
      yield* Effect.all([this.cluster.start(id), Effect.delay(add, 100)], { concurrency: 2 })
      this.serving.add(id)
    }
  })

  snapshot(id: string) {
    return Effect.ignoreCause(this.cluster.node(id).run(Raft.Raft.use((raft) => raft.snapshot)))
  }

  /** Restarts a node with a release. Returns what it has logged if it does not become ready. */
  readonly restart = Effect.fnUntraced({ self: this }, function*(id: string, release: Release, end: End = "stop") {
    const node = this.cluster.node(id)
    this.serving.delete(id)
    yield* end === "kill under load" ? node.kill : Effect.delay(node[end], 200)
    this.releases[id] = release
    const from = this.logs.length
    const ready = Effect.andThen(Effect.delay(this.cluster.start(id), 500), node.run(Raft.ready))
    // A peer may have to finish another hash first, and each edited handler may need its own comparison.
    const exit = yield* Effect.exit(Effect.timeout(ready, 10_000 + 5 * (this.options.hashMillis ?? 0)))
    if (Exit.isSuccess(exit)) return void this.serving.add(id)
    return [...this.logs.slice(from), Cause.squash(exit.cause)].join("\n")
  })

  /** A comparison that is running when an edited member starts may outvote it too. An operator clears that alarm. */
  readonly clearAlarmAbout = Effect.fnUntraced({ self: this }, function*(reverted: string) {
    for (const id of this.serving) {
      const cleared = yield* this.cluster.node(id).run(Raft.clearAlarms("state"))
      for (const { members, message } of cleared) assert.deepStrictEqual(members, [reverted], message)
    }
  })

  /** Deploys a release node by node. With `stops`, the first node must stop with that message, and is reverted. */
  readonly deploy = Effect.fnUntraced({ self: this }, function*(release: Release, stops: RegExp | undefined) {
    const [{ hasFaults = false }, isAlone] = [this.options, Object.keys(this.releases).length === 1]
    for (const id of yield* Random.shuffle(Object.keys(this.releases))) {
      const former = this.releases[id]!
      const [end = "stop"] = hasFaults ? yield* Random.shuffle<End>(["stop", "kill", "kill under load"]) : []
      if (hasFaults && stops === undefined && (yield* Random.nextBoolean)) yield* this.snapshot(id)
      if (this.isIdle) yield* Effect.delay(this.assertTime(id, 0), yield* Random.nextIntBetween(70_000, 170_000))
      let message = yield* this.restart(id, release, end)
      if (stops !== undefined) {
        assert.match(message ?? `${id} became ready`, stops)
        yield* this.assertWritable
        assert.isUndefined(yield* this.restart(id, former))
        return yield* this.clearAlarmAbout(id)
      }
      // A sole node may lack a checkpoint of its last commands, and then needs the remedy that it names.
      if (message !== undefined && isAlone && end === "kill under load") {
        assert.match(message, /app\/Billing.*stop it cleanly/s)
        message = (yield* this.restart(id, former)) ?? (yield* this.restart(id, release))
      }
      assert.strictEqual(message, undefined, message)
      this.hasMetLimit ||= isAlone && end === "kill under load" &&
        this.logs.some((line) => /no earlier hash/.test(line))
      // A leader that is killed may be elected again, and then continues from the last time in its log.
      if (this.isIdle) yield* Effect.delay(this.assertTime(id, end === "stop" ? 0 : 60_000), 100)
      yield* Effect.delay(this.assertWritable, yield* Random.nextIntBetween(0, 1500))
    }
    const charges = yield* this.call("n1", "Billing", "Charge")
    assert.match(charges ?? this.failures.join(), new RegExp(`[=:]${(release.price ?? 100) + (release.tip ? 1 : 0)} $`))
    if (listOf(release).includes("Extra")) assert.isDefined(yield* this.call("n1", "Extra", "Charge"))
  })
}

export const rollOut = ({ after, before = {}, deploysAlone, isBusy, stops, stopsRollback }: Edit, options: Options) => {
  const deployment = new Deployment(before, options)
  const ids = () => Object.keys(deployment.releases)
  const scenario = Effect.fnUntraced(function*(cluster: Deployment["cluster"]) {
    deployment.cluster = cluster
    for (const id of options.grows ? ["n2", "n3"] : []) yield* cluster.node(id).kill
    for (const id of ids()) yield* Effect.map(cluster.node(id).run(Raft.ready), () => deployment.serving.add(id))
    yield* Effect.andThen(deployment.call("n1", "Billing", "Charge"), deployment.assertWritable)
    const load = yield* Effect.forkChild(
      Effect.replicateEffect(Effect.forever(deployment.request), 2, { concurrency: 2 })
    )
    const stopsHere = deploysAlone && options.nodes === 1 ? undefined : stops
    yield* Effect.sleep(3000)
    if (options.grows && stopsHere === undefined) yield* Effect.andThen(deployment.snapshot("n1"), Effect.sleep(1000))
    if (!options.hasFaults && !options.grows) yield* deployment.assertRehearsal(after, stops !== undefined)
    deployment.isIdle = options.isIdle === true
    yield* deployment.deploy(after, stopsHere)
    deployment.isIdle = false
    if (options.grows) yield* deployment.grow
    yield* Effect.sleep(2000)
    for (const id of stopsRollback === undefined ? [] : ids()) yield* deployment.snapshot(id)
    // An edit that only a sole node takes cannot be rolled back by a cluster.
    if (stopsHere === undefined && !(options.grows && deploysAlone)) yield* deployment.deploy(before, stopsRollback)
    yield* Effect.andThen(Fiber.interrupt(load), deployment.assertWritable)
    for (const id of ids()) assert.isDefined(yield* deployment.call(id, "Billing", "Read"))
    if (!deployment.hasMetLimit) assertLinearizable(yield* deployment.history.operations)
    if (!isBusy && !stops && !stopsRollback && !options.hasFaults) assert.deepStrictEqual(deployment.failures, [])
  })
  const config = { electionTimeout: 1000, heartbeatInterval: 250 }
  const nodes = options.grows ? 3 : options.nodes
  return TestCluster.scenario(deployment.layer, scenario, { nodes, seed: options.seed, config })
}
