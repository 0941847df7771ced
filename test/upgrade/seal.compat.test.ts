/** An unfinalized cluster of 0.13.0, whose handlers edit rows in place and store invalid ones. */
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Logger, Scope } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, Replicated } from "effect-raft"
import type { Storage } from "effect-raft/Storage"
import { Transport } from "effect-raft/Transport"
import { join } from "node:path"
import { run } from "../../packages/cli/test/internal/work/WorkCluster.ts"
import { runOver } from "../../packages/cli/test/SqlNodes.ts"
import { countDraws } from "../../packages/raft/src/internal/primitives/builtIns.ts"
import { importProgram } from "../released/Release.ts"
import * as LedgerData from "./LedgerData.ts"
import { Probes } from "./Probes.ts"
import { Ledger } from "./raftNode/Ledger.ts"
import { requestedLevel } from "./requestedLevel.ts"

const source = join(import.meta.dirname, "raftNode/Ledger.ts")
const released = await importProgram<{ Ledger: typeof Ledger }>("b69da1e", source)
const data = await importProgram<typeof LedgerData>("e80ff1f", join(import.meta.dirname, "LedgerData.ts"), source)

const versions = {
  released: (options: Raft.Options) => Layer.provide(released.Ledger.layer(options), requestedLevel(4)),
  current: Ledger.layer,
  sealing: (options: Raft.Options) => Layer.provide(Ledger.layer(options), requestedLevel(5))
}

const ids = ["n1", "n2", "n3"]
const members = ids.map((id) => ({ id, address: `${id}:1` }))

type Version<A> = (options: Raft.Options) => Layer.Layer<A | Raft.Raft, Error, Storage | Transport>

/** Three members on 0.13.0, and the CLI of this version. */
const makeNodes = Effect.fnUntraced(function*<A, Name extends string>(layers: Record<Name | "released", Version<A>>) {
  const transport = Layer.succeed(Transport, { join: (yield* MemoryNetwork.MemoryNetwork).join })
  const disks = new Map([...ids, "n4"].map((id) => [id, MemoryStorage.makeDisk()]))
  const running = new Map<string, { services: Context.Context<A | Raft.Raft>; scope: Scope.Closeable }>()
  const restart = Effect.fnUntraced(function*(id: string, version: Name | "released") {
    const previous = running.get(id)
    running.delete(id)
    if (previous !== undefined) yield* Scope.close(previous.scope, Exit.void)
    const scope = yield* Scope.fork(yield* Effect.scope)
    const node = layers[version]({ id, ...ids.includes(id) && { bootstrap: { members } } })
    const storage = MemoryStorage.layerDisk(disks.get(id)!)
    const services = yield* Layer.buildWithScope(Layer.fresh(Layer.provide(node, [storage, transport])), scope)
    running.set(id, { services, scope })
    yield* Effect.sleep("5 seconds")
  })
  yield* Effect.forEach(ids, (id) => restart(id, "released"), { concurrency: 3 })
  const cli = (...args: ReadonlyArray<string>) => runOver(transport, ...args, "--nodes", "n1=n1:1,n2=n2:1,n3=n3:1")
  const raftOf = (id: string) => Context.get(running.get(id)!.services, Raft.Raft)
  return { cli, raftOf, restart, running, transport }
})

/** Adds a client of this version. */
const makeCluster = Effect.gen(function*() {
  const { cli, raftOf, restart, running, transport } = yield* makeNodes<Ledger, keyof typeof versions>(versions)
  const client = yield* Layer.build(Layer.provide(Replicated.client([Ledger], { members }), transport))
  const { AddInPlace, Set } = Context.get(client, Ledger)

  /** Asserts the level and the rows of every running member. */
  const expect = Effect.fnUntraced(function*(level: number, rows: string) {
    yield* Effect.sleep("5 seconds")
    for (const [id, { services }] of running) {
      const { alarms = [], featureLevel } = yield* Context.get(services, Raft.Raft).status
      assert.deepStrictEqual([featureLevel, yield* Context.get(services, Ledger).Show()], [level, rows], id)
      assert.deepStrictEqual(alarms.filter(({ kind }) => kind !== "command"), [])
    }
  })
  const set = (name: string, amount: number) => Set({ name, amount })
  const add = (name: string, amount: number) => AddInPlace({ name, amount })
  yield* Effect.all([set("ann", 10), set("bob", -50), add("ann", 5)])
  return { add, cli, expect, raftOf, restart, set }
})

it.effect("a member of this version refuses its data, and 0.13.0 opens that data again", () =>
  run(Effect.gen(function*() {
    const { add, expect, restart } = yield* makeCluster
    for (const id of ids) {
      assert.include((yield* Effect.flip(restart(id, "current"))).message, "start with RAFT_FEATURE_LEVEL=5")
      yield* Effect.andThen(restart(id, "released"), add("ann", 1))
    }
    yield* expect(4, "bob -50,ann 18")
  })))

it.effect("an empty member of this version that joins and leads does not seal it", () =>
  run(Effect.gen(function*() {
    const { add, cli, expect, raftOf, restart, set } = yield* makeCluster
    yield* restart("n4", "current")
    for (const args of [["add", "n4", "n4:1"], ["transfer", "n4"]]) {
      const { code, err } = yield* cli(...args)
      assert.strictEqual(code, 0, err)
    }
    yield* expect(4, "bob -50,ann 15")
    assert.strictEqual((yield* raftOf("n4").status).role, "leader")
    assert.notStrictEqual((yield* cli("finalize")).code, 0)
    yield* Effect.all([set("cay", -1), add("ann", 1), restart("n4", "released")])
    yield* expect(4, "bob -50,cay -1,ann 16")
  })))

it.effect("the CLI of this version operates it, but does not seal it", () =>
  run(Effect.gen(function*() {
    const { add, cli, expect } = yield* makeCluster
    for (const args of [["status"], ["snapshot", "n1"], ["transfer", "n2"]]) {
      const { code, err, out } = yield* cli(...args)
      assert.strictEqual(code, 0, out + err)
    }
    const { code, err } = yield* cli("finalize")
    assert.include(err, "with the CLI of effect-raft 0.13.0")
    assert.strictEqual(code, 2)
    yield* add("ann", 1)
    yield* expect(4, "bob -50,ann 16")
  })))

it.effect.each([false, true])(
  "with `featureLevel`, it is sealed, rolls back and finalizes with the same state (snapshots: %s)",
  (saves) =>
    run(Effect.gen(function*() {
      const { add, cli, expect, raftOf, restart, set } = yield* makeCluster
      const roll = (version: keyof typeof versions) =>
        Effect.forEach(
          ids,
          (id) => Effect.andThen(saves && id !== "n1" ? raftOf(id).snapshot : Effect.void, restart(id, version))
        )
      yield* roll("sealing")
      yield* expect(5, "bob -50,ann 15")
      assert.include(String(yield* Effect.exit(add("ann", 1))), "changes its state in place")
      assert.include(String(yield* Effect.exit(set("ann", -2))), "fails a check")
      // The invalid row blocks neither other rows nor its own correction.
      yield* Effect.all([set("dan", 7), roll("released"), expect(5, "bob -50,dan 7,ann 15"), set("bob", 0)])
      yield* roll("current")
      assert.strictEqual((yield* cli("finalize")).code, 0)
      yield* roll("current")
      yield* expect(6, "bob 0,dan 7,ann 15")
    }))
)

const oldProbes = await importProgram<{ Probes: typeof Probes }>("b69da1e", join(import.meta.dirname, "Probes.ts"))

it.effect("the second seal waits for feature level 6, and earlier entries replay as they ran", () =>
  run(Effect.gen(function*() {
    // Each test starts with a new, seeded `Math.random`.
    countDraws()
    const layers = { released: oldProbes.Probes.layer, current: Probes.layer }
    const { cli, raftOf, restart, running } = yield* makeNodes<Probes, "current">(layers)
    const on = (id: string) => Context.get(running.get(id)!.services, Probes)
    const roll = (version: keyof typeof layers) => Effect.forEach(ids, (id) => restart(id, version))
    const results: Array<string> = []
    const probe = Effect.fnUntraced(function*(expected: string) {
      const { Cache, Draw, NullDate, Prototype } = on("n1")
      yield* Effect.forEach([Prototype(), NullDate(), Draw(), Cache()], Effect.exit)
      results.push(expected)
      yield* Effect.sleep("5 seconds")
      for (const id of ids) {
        assert.strictEqual(yield* on(id).Seen(), results.join(" "), id)
        assert.deepStrictEqual((yield* raftOf(id).status).alarms?.filter(({ kind }) => kind !== "command") ?? [], [])
      }
      // The other members replay their whole logs.
      yield* raftOf("n3").snapshot
    })
    yield* probe("derived NaN lost")
    yield* Effect.andThen(restart("n1", "current"), probe("derived NaN lost"))
    yield* Effect.andThen(roll("current"), probe("derived NaN lost"))
    yield* Effect.andThen(roll("released"), probe("derived NaN lost"))
    yield* roll("current")
    assert.strictEqual((yield* cli("finalize")).code, 0)
    yield* probe("plain 0 cached")
    yield* Effect.andThen(roll("current"), probe("plain 0 cached"))
  })))

it.live("a history that 0.12.0 has recorded replays without the seal", () =>
  Effect.gen(function*() {
    const old = yield* Effect.promise(data.record)
    assert.deepStrictEqual(old.answers, [`"bob -50,ann 20"`])
    const cases = StateMachineTest.cases({ ...LedgerData.subject, histories: { old } })
      .filter(([title]) => title.endsWith("recorded by old"))
    assert.lengthOf(cases, 2)
    for (const [, check] of cases) yield* Effect.provide(check, Logger.layer([]))
  }))
