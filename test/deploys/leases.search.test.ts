/** Takes a field of leases through rolling deploys and a restore, in virtual time. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Logger, Option, Schedule, Schema } from "effect"
import { Leases, MemoryStorage, Migration, Raft, Replicated } from "effect-raft"
import { Storage } from "effect-raft/Storage"
import * as Backup from "../../packages/testing/src/internal/testCluster/backup.ts"

const ids = ["n1", "n2", "n3"]
const options = { config: { electionTimeout: 1000, heartbeatInterval: 250 }, startDate: "2027-01-01" }
const quietly = Effect.provide(Logger.layer([]))
const patiently = Effect.retry(Schedule.spaced("200 millis"))

const Keys = Schema.Array(Schema.String)
const fields = { count: Schema.Int, down: Keys }
const commands = { Add: Replicated.command({ success: Schema.Int }) }
const queries = { Down: Replicated.query({ success: Keys }) }
const initial = { count: 0, down: [] }
const handlers = {
  Add: <S extends { count: number }>(state: S) => [{ ...state, count: state.count + 1 }, state.count + 1] as const,
  Down: ({ down }: { readonly down: ReadonlyArray<string> }) => down
}
const markDown = <S extends { down: ReadonlyArray<string> }>(state: S, { key }: Leases.Lease): S => ({
  ...state,
  down: [...state.down, key]
})
const Join = Replicated.command({ payload: { key: Schema.String }, success: Leases.Lease })

type Migrations = ReadonlyArray<Migration.Migration>

const Plain = Replicated.Service<"Fleet">()("app/Fleet", { state: Schema.Struct(fields), commands, queries })
const plain = (migrations: Migrations = []) => Plain.toLayer(initial, handlers, { migrations })

const Fleet = Replicated.Service<"Fleet">()("app/Fleet", {
  state: Schema.Struct({ ...fields, alive: Leases.schema() }),
  commands: { ...commands, Join },
  queries
})
const fleet = (migrations: Migrations = []) =>
  Fleet.toLayer(
    { ...initial, alive: Leases.empty },
    {
      ...handlers,
      Join: (state, { key }) => {
        const [alive, lease] = Leases.grant(state.alive, key, "10 seconds")
        return [{ ...state, alive }, lease]
      }
    },
    { onOutcome: { alive: markDown }, migrations }
  )

const Renamed = Replicated.Service<"Fleet">()("app/Fleet", {
  state: Schema.Struct({ ...fields, agents: Leases.schema() }),
  commands: { ...commands, Join },
  queries
})
const renamed = (migrations: Migrations) =>
  Renamed.toLayer(
    { ...initial, agents: Leases.empty },
    {
      ...handlers,
      Join: (state, { key }) => {
        const [agents, lease] = Leases.grant(state.agents, key, "10 seconds")
        return [{ ...state, agents }, lease]
      }
    },
    { onOutcome: { agents: markDown }, migrations }
  )

type Release = ReturnType<typeof plain>
type Cluster = TestCluster.ScenarioCluster<"Fleet">

/** `deploy` restarts the members one after another, and runs `between` while some have the earlier release. */
const scenario = <E>(
  first: Release,
  program: (
    cluster: Cluster,
    deploy: (next: Release, between?: Effect.Effect<void>) => Effect.Effect<void>
  ) => Effect.Effect<void, E>
) => {
  let release = first
  return quietly(TestCluster.scenario(
    (node: Raft.Options) => release(node),
    (cluster) =>
      program(
        cluster,
        Effect.fnUntraced(function*(next, between = Effect.void) {
          release = next
          for (const id of ids) {
            yield* Effect.all([cluster.node(id).stop, cluster.start(id), Effect.sleep("3 seconds")])
            if (id !== ids.at(-1)) yield* between
          }
        })
      ),
    options
  ))
}

const join = (cluster: Cluster, key: string) => patiently(cluster.leader.run(Fleet.use((it) => it.Join({ key }))))
const down = (cluster: Cluster) => patiently(cluster.leader.run(Plain.use((it) => it.Down())))
const snapshot = (cluster: Cluster) =>
  Effect.forEach(ids, (id) => Effect.orDie(cluster.node(id).run(Raft.Raft.use((raft) => raft.snapshot))))

const again = Effect.retry({ while: (error) => error instanceof Leases.Lost && !error.hasEnded })

it.effect("a rolling deploy adds leases to a stored service under load", () =>
  scenario(
    plain(),
    Effect.fnUntraced(function*(cluster, deploy) {
      const replies: Array<number> = []
      const add = Effect.map(Plain.use((it) => it.Add()), (count) => replies.push(count))
      const load = yield* Effect.repeat(add, Schedule.spaced("100 millis")).pipe(
        Effect.provide(cluster.client([Plain])),
        Effect.forkChild
      )
      yield* Effect.delay(snapshot(cluster), "2 seconds")
      const tooEarly = Effect.flip(cluster.node("n1").run(Fleet.use((it) => it.Join({ key: "early" }))))
      yield* deploy(fleet(), Effect.map(Effect.orDie(tooEarly), ({ _tag }) => assert.strictEqual(_tag, "Busy")))

      const lease = yield* join(cluster, "live")
      const holder = yield* Effect.forkChild(
        Effect.provide(Leases.hold(Fleet, "alive", lease), cluster.client([Fleet]))
      )
      yield* join(cluster, "dead")
      yield* Effect.sleep("12 seconds")
      assert.deepStrictEqual(yield* down(cluster), ["dead"])
      assert.deepStrictEqual([load.pollUnsafe(), holder.pollUnsafe()], [undefined, undefined])
      assert.isAbove(replies.length, 100)
      assert.deepStrictEqual(replies, replies.map((_, index) => index + 1))
    })
  ))

it.effect("migrations keep, rename, remove and add a field of leases, and reuse no token", () =>
  scenario(
    fleet(),
    Effect.fnUntraced(function*(cluster, deploy) {
      const migrations = [Migration.set("count", Schema.Int, { row: { count: Schema.Int } }, ({ count }) => count)]
      const lease = yield* join(cluster, "live")
      const hold = Effect.provide(again(Leases.hold(Fleet, "alive", lease)), cluster.client([Fleet]))
      const holder = yield* Effect.forkChild(hold)
      yield* snapshot(cluster)
      yield* deploy(fleet([...migrations]))
      yield* Effect.sleep("11 seconds")
      assert.isUndefined(holder.pollUnsafe())

      const dead = yield* join(cluster, "dead")
      yield* snapshot(cluster)
      migrations.push(Migration.rename("alive", "agents"))
      const holdRenamed = Effect.provide(again(Leases.hold(Renamed, "agents", lease)), cluster.client([Renamed]))
      const successor = yield* Effect.forkChild(holdRenamed)
      yield* deploy(renamed([...migrations]))
      yield* Effect.sleep("11 seconds")
      assert.deepStrictEqual([yield* down(cluster), successor.pollUnsafe()], [["dead"], undefined])
      const last = yield* join(cluster, "last")
      yield* Fiber.interruptAll([holder, successor])

      yield* snapshot(cluster)
      migrations.push(Migration.remove("agents"))
      yield* deploy(plain([...migrations]))
      yield* snapshot(cluster)
      yield* deploy(fleet([...migrations]))
      const tokens = [lease, dead, last, yield* join(cluster, "live")].map(({ token }) => token)
      assert.deepStrictEqual(tokens, [...new Set(tokens)].toSorted((one, other) => one - other))
      const lost = yield* Effect.flip(cluster.leader.run(Leases.hold(Fleet, "alive", lease)))
      assert.deepStrictEqual(lost, new Leases.Lost({ key: "live", hasEnded: true }))
    })
  ))

it.effect("a restore gives each lease of the backup a full period, and reuses no token", () => {
  const disks = new Map<string, MemoryStorage.MemoryDisk>()
  const node = (options: Raft.Options) => {
    const disk = disks.getOrInsertComputed(options.id, MemoryStorage.makeDisk)
    return Layer.provide(fleet()(options), Layer.effect(Storage, MemoryStorage.make(disk)))
  }
  return quietly(TestCluster.scenario(
    node,
    Effect.fnUntraced(function*(cluster) {
      const late = yield* join(cluster, "late")
      yield* join(cluster, "dead")
      yield* Effect.delay(snapshot(cluster), "8 seconds")
      const backup = Option.getOrThrow(Option.fromUndefinedOr(Backup.read(disks.get("n1")!)))
      const lost = yield* join(cluster, "lost")
      for (const id of ids) yield* cluster.node(id).stop
      yield* Effect.sleep("1 hour")
      for (const id of ids) disks.set(id, Backup.restore(backup, disks.get(id)!.identity!.cluster, 1, ids, id))
      yield* Effect.forEach(ids, cluster.start)

      assert.isAbove((yield* join(cluster, "lost")).token, lost.token)
      const ended = yield* Effect.flip(cluster.leader.run(Leases.hold(Fleet, "alive", lost)))
      assert.deepStrictEqual(ended, new Leases.Lost({ key: "lost", hasEnded: true }))
      yield* Effect.sleep("8 seconds")
      assert.deepStrictEqual(yield* down(cluster), [])
      yield* Effect.forkChild(cluster.leader.run(Leases.hold(Fleet, "alive", late)))
      yield* Effect.sleep("4 seconds")
      assert.sameMembers([...yield* down(cluster)], ["dead", "lost"])
    }),
    options
  ))
})
