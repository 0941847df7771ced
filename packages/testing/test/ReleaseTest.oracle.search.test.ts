/** Compares the verdicts of `ReleaseTest` with what happens to a simulated cluster, for a table of changes. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Logger, Option, Schema } from "effect"
import { Raft, Replicated } from "effect-raft"
import { ifComplete, sampleOf } from "../../../test/fixtures/completeRun.ts"
import * as CountingPart from "./CountingPart.ts"

const { Int, isMaxLength, Literals, optionalKey, String: Text, Struct } = Schema

type Codec = Schema.Codec<unknown, unknown>

/** A service or part, and the requests that its callers send. */
interface Service {
  readonly id: string
  readonly layer: Replicated.NodeLayer<never>
  readonly send?: Effect.Effect<unknown, unknown>
}

interface Options extends Replicated.LayerOptions<unknown> {
  readonly id?: string
  readonly version?: number
  readonly command?: string
  readonly newCommand?: string
  readonly newValue?: unknown
  readonly state?: Codec
  readonly initial?: unknown
  readonly next?: (state: unknown, value: unknown) => unknown
}

/** A service whose commands have one field. Its callers send `value` in that field. */
const typed = (field: Codec, value: unknown, options: Options = {}): Service => {
  const { command = "Add", id = "app/A", initial = 0, next = (count) => Number(count) + 1, state = Int } = options
  const { newCommand = command, newValue = value } = options
  const schema = Replicated.command({ version: options.version, payload: { value: field } })
  const handler = (before: unknown, payload: { readonly value: unknown }) => [next(before, payload.value), undefined]
  const key = Replicated.Service()(id, { state, commands: { [command]: schema, [newCommand]: schema }, queries: {} })
  const send = (name: string, sent: unknown) =>
    Effect.flatMap(Effect.serviceOption(key), (client) => Option.getOrThrow(client)[name]!({ value: sent }))
  return {
    id,
    layer: key.toLayer(initial, { [command]: handler, [newCommand]: handler } as never, options),
    send: Effect.andThen(send(command, value), send(newCommand, newValue))
  }
}

const part = (id: string, isUnprefixed = false): Service => ({
  id,
  layer: CountingPart.make(id, { isUnprefixed }),
  send: Effect.flatMap(
    Effect.serviceOption(CountingPart.keyOf(id)),
    (access) => Option.getOrThrow(access).propose(CountingPart.command)
  )
})

type Version = ReadonlyArray<Service>

const layersOf = (version: Version) => version.map(({ layer }) => layer)

/**
 * Upgrades each node to `after` and rolls it back, while both versions receive requests. New services stay unused. Dies
 * if a node diverges or stops applying entries, other than to fetch the state at startup. n1 restores a snapshot, and
 * n2 replays its log.
 */
const deploy = (before: Version, after: Version, onUpgraded: () => void) => {
  const versions = new Map([["n1", before], ["n2", before]])
  const node = (options: Raft.Options) => Replicated.node(layersOf(versions.get(options.id) ?? []), options)
  return TestCluster.scenario(
    node,
    Effect.fnUntraced(function*(cluster) {
      const statuses = Effect.forEach(
        [...versions.keys()],
        (id) => cluster.node(id).run(Raft.Raft.use((raft) => raft.status))
      )
      const load = Effect.gen(function*() {
        yield* cluster.leader.run(Effect.sleep(3000))
        // Only a leader on the next version admits the payloads that the previous version rejects.
        const leader = yield* cluster.leader.run(Raft.Raft)
        if ((yield* leader.status).id !== "n1") yield* leader.transfer("n1")
        const isMixed = new Set(versions.values()).size > 1
        const started = yield* statuses
        for (const [id, version] of versions) {
          const used = version.filter((service) => before.some((old) => old.id === service.id))
          for (const { send = Effect.void } of used) {
            const sent = cluster.node(id).run(send)
            yield* isMixed ? Effect.exit(sent) : sent
          }
        }
        yield* Effect.sleep(3000)
        // A node takes a snapshot after it has fetched the state.
        for (const [index, { alarms, applied, commit, id, snapshot }] of (yield* statuses).entries()) {
          const expected = { id, alarms: [], applied: commit, snapshot: started[index]?.snapshot ?? 0 }
          assert.deepStrictEqual({ id, alarms, applied, snapshot }, expected)
        }
      })
      yield* load
      for (const version of [after, before]) {
        yield* cluster.node("n1").run(Raft.Raft.use((raft) => raft.snapshot))
        for (const id of versions.keys()) {
          yield* cluster.node(id).stop
          versions.set(id, version)
          yield* cluster.start(id)
          yield* load
        }
        onUpgraded()
      }
    }),
    { nodes: 2 }
  ).pipe(Effect.provide(Logger.layer([])))
}

const counter = (options: Options) => typed(Int, 1, options)
const [a, b, c] = [counter({}), counter({ id: "app/B" }), counter({ id: "app/C" })]
const [p, q, unprefixed] = [part("app/P"), part("app/Q"), part("app/P", true)]
const retired = (id: string): Service => ({ id, layer: Replicated.retired(id) })
const text = (max: number) => typed(Text.check(isMaxLength(max)), "x".repeat(max))
const list = (max: number) => typed(Schema.Array(Int).check(isMaxLength(max)), Array(max).fill(1))
const keys = (max: number) => typed(Schema.Record(Text.check(isMaxLength(max)), Int), { ["k".repeat(max)]: 1 })
const mail = (max: number) => {
  const [from, body] = [Struct({ name: Text }), Text.check(isMaxLength(1_000_000))]
  return typed(
    Struct({ from, to: from, body, subject: Text.check(isMaxLength(max)), headers: Schema.Record(Text, Text) }),
    { from: { name: "" }, to: { name: "" }, body: "", subject: "x".repeat(max), headers: {} }
  )
}
const bytes = (max: number) => typed(Schema.Uint8Array.check(isMaxLength(max)), new Uint8Array(max))
const upTo = (max: number) => typed(Int.check(Schema.isLessThanOrEqualTo(max)), max)
const bigUpTo = (max: bigint) => typed(Schema.BigInt.check(Schema.isLessThanOrEqualToBigInt(max)), max)
const custom = (max: number) => typed(Text.check(Schema.makeFilter(({ length }) => length <= max)), "x".repeat(max))
const names = Array.from({ length: 200 }, (_, index) => `v${index}`)
const fewer = names.filter((name) => name !== "v77")
const variants = (tags: ReadonlyArray<string>) => Schema.Union(tags.map((tag) => Schema.TaggedStruct(tag, { n: Int })))
const one = typed(Struct({ x: Int }), { x: 1 })
const storing = (state: Codec) => typed(Text, "x".repeat(300), { state, initial: "", next: (_, value) => value })
const tally = (...migrations: ReadonlyArray<(count: number) => string>) =>
  counter({
    state: Text,
    initial: "",
    next: (marks) => `${String(marks)}|`,
    migrations: migrations.map((migrate) => Replicated.migrateFrom(Int, migrate))
  })

type Change = readonly [name: string, before: Version, after: Version]

/** Changes that are also tested in reverse. */
const reversible: ReadonlyArray<Change> = [
  ["add a service", [a], [a, b]],
  ["add a service in front", [a], [b, a]],
  ...ifComplete<Change>(["add a service in the middle", [a, b], [a, c, b]]),
  ["add a part", [a], [p, a]],
  ["add a part without a prefix", [a], [a, unprefixed]],
  ...ifComplete<Change>(["add a second part", [a, p], [a, p, q]]),
  ["add a part to a part", [p], [p, q]],
  ["add a service to a part", [unprefixed], [unprefixed, a]],
  ["replace a service with a part", [a], [p]],
  ["remove the prefix of a part", [a, p], [a, unprefixed]],
  ["add a required field", [one], [typed(Struct({ x: Int, y: Int }), { x: 1, y: 1 })]],
  ["make a field optional", [one], [typed(Struct({ x: optionalKey(Int) }), {})]],
  ["allow null", [a], [typed(Schema.NullOr(Int), null)]],
  ["add a check to the state", [storing(Text)], [storing(Text.check(isMaxLength(200)))]],
  ["add `due`", [a], [counter({ due: () => Infinity, onDue: (state) => state })]]
]

/** Changes that allow more values in a field. The sample has each of them, and some of them in reverse. */
const widenings: ReadonlyArray<Change> = [
  ["allow fractions", [a], [typed(Schema.Finite, 0.5)]],
  ["allow an empty string", [typed(Schema.NonEmptyString, "x")], [typed(Text, "")]],
  ["allow longer strings", [text(200)], [text(500)]],
  ["allow any string", [text(200)], [typed(Text, "x".repeat(300))]],
  ["allow longer strings than a custom check did", [custom(200)], [text(500)]],
  ["allow longer record keys", [keys(64)], [keys(128)]],
  ["allow longer strings beside a record and a large limit", [mail(64)], [mail(128)]],
  ["loosen a custom check", [custom(200)], [custom(500)]],
  ["remove a large custom limit", [custom(5000)], [typed(Text, "x".repeat(6000))]],
  ["raise a byte limit", [bytes(1024)], [bytes(1025)]],
  ["allow longer arrays", [list(50)], [list(51)]],
  ["allow larger numbers", [upTo(1e6)], [upTo(1e6 + 1)]],
  ["allow larger bigints", [bigUpTo(10n ** 30n)], [bigUpTo(10n ** 30n + 1n)]],
  ["add one of many literals", [typed(Literals(fewer), "v1")], [typed(Literals(names), "v77")]],
  [
    "add one of many variants",
    [typed(variants(fewer.slice(60, 89)), { _tag: "v1", n: 1 })],
    [typed(variants(names.slice(60, 90)), { _tag: "v77", n: 1 })]
  ]
]

const changes: ReadonlyArray<Change> = [
  ...reversible,
  ...widenings,
  ...[...reversible, ...sampleOf(widenings, 8, 2)].map((
    [name, before, after]
  ): Change => [`undo: ${name}`, after, before]),
  ["change nothing", [a, b, p], [a, b, p]],
  ["rename the only service", [a], [b]],
  ["rename the first service", [a, b], [c, b]],
  ["rename the second service", [a, b], [a, c]],
  ["rename a part", [a, p], [a, q]],
  ["swap the first services", [a, b], [b, a]],
  ...ifComplete<Change>(["swap later services", [a, b, c], [a, c, b]]),
  ["reorder parts", [p, a, q], [q, p, a]],
  ["list a part twice", [a, p], [a, p, p]],
  ["retire a service", [a, b], [a, retired("app/B")]],
  ["retire the first service", [a, b], [retired("app/A"), b]],
  ["retire a part", [a, p], [a, retired("app/P")]],
  ["add a command", [a], [counter({ newCommand: "Other" })]],
  ["remove a command", [counter({ newCommand: "Other" })], [a]],
  [
    "add an optional field",
    [one],
    [typed(Struct({ x: Int, y: optionalKey(Int) }), { x: 1 }, { newValue: { x: 1, y: 1 } })]
  ],
  ["remove an optional field", [typed(Struct({ x: Int, y: optionalKey(Int) }), { x: 1, y: 1 })], [one]],
  ["rename a field", [one], [typed(Struct({ y: Int }), { y: 1 })]],
  ["change a handler", [a], [counter({ next: (count) => Number(count) + 2 })]],
  ["declare a changed handler", [a], [counter({ version: 2, next: (count) => Number(count) + 2 })]],
  ["declare a renamed field", [one], [typed(Struct({ y: Int }), { y: 1 }, { version: 2 })]],
  ["change the initial state", [a], [counter({ initial: 5 })]],
  ["migrate the state", [a, p], [tally((count) => "|".repeat(count)), p]],
  ["migrate the state incorrectly", [a], [tally(() => "")]],
  ["omit a migration", [a], [tally()]]
]

/**
 * A cluster survives these edits by fetching the state. `ReleaseTest` still reports them, because they are undeclared.
 */
const undeclared = [
  "add a required field",
  "undo: add a required field",
  "undo: make a field optional",
  "undo: allow null",
  "remove an optional field",
  "rename a field"
]

it.effect.each(changes)(
  "`check` and `rollback` agree with a cluster: %s",
  ([name, before, after]) =>
    Effect.gen(function*() {
      let isUpgraded = false
      const real = yield* Effect.exit(deploy(before, after, () => void (isUpgraded = true)))
      const upgrade = yield* Effect.exit(ReleaseTest.check(layersOf(before), layersOf(after), { rounds: 1 }))
      if (undeclared.includes(name)) {
        assert.isTrue(Exit.isSuccess(real), String(real))
        return assert.include(String(upgrade), "`version: 2` on")
      }
      assert.strictEqual(Exit.isSuccess(upgrade), isUpgraded, `${String(upgrade)}, cluster: ${String(real)}`)
      const rollback = yield* Effect.exit(ReleaseTest.rollback(layersOf(before), layersOf(after), { rounds: 1 }))
      const isPossible = Exit.isSuccess(rollback) && rollback.value.isPossible
      assert.strictEqual(isPossible, Exit.isSuccess(real), `rollback: ${String(rollback)}, cluster: ${String(real)}`)
    })
)

it.effect.each([ReleaseTest.check, ReleaseTest.rollback])(
  "gives no verdict on a part that runs alone (%#)",
  (test) =>
    Effect.map(Effect.exit(test(p.layer, p.layer)), (exit) => assert.include(String(exit), "nothing was compared"))
)
