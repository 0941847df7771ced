import { FileStorage } from "@effect-raft/storage"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { MemoryNetwork, Operator, Part, RaftConfig } from "effect-raft"
import { existsSync, readFileSync } from "node:fs"
import { constants, getPriority } from "node:os"
import { join } from "node:path"
import { busyMachine } from "../../../../../../test/fixtures/busyMachine.ts"
import { eventually } from "../../../../../../test/fixtures/eventually.ts"
import { treeOf } from "../../../../../../test/fixtures/ProcessTree.ts"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { PageComparison } from "../../../../src/internal/member/divergence/pageComparison.ts"
import * as Replica from "../../../../src/internal/member/replica/openReplica.ts"
import { definitionOf } from "../../../../src/internal/member/replica/sqlPart.ts"
import * as Machine from "../../../../src/internal/member/replica/stateMachine.ts"
import { decodeNote, encodeNote, encodeV2 } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { command, request } from "../../../OneDatabase.ts"
import { cluster } from "../../../runaway.ts"
import * as Large from "./largeDatabase.ts"

const ids = ["n1", "n2", "n3"] as const

const setUp = Effect.gen(function*() {
  const { directory, members, network, start } = yield* cluster(ids)
  const nodes = yield* Effect.forEach(ids, start, { concurrency: 3 })
  const transport = yield* Layer.build(Layer.provide(MemoryNetwork.layerTransport, network))
  const operator = yield* Effect.provideContext(Operator.connect({ members }), transport)
  const [{ sql }, third, file] = [nodes[0]!, nodes[2]!, join(directory, "n3.db")]
  yield* sql.unsafe(Large.create)
  yield* third.sql`SELECT 1 FROM t`
  const restartAfter = Effect.fnUntraced(function*(change: (file: string) => void) {
    yield* third.stop
    change(file)
    return yield* Effect.tap(start("n3"), ({ sql }) => sql`SELECT 1 FROM padding`)
  })
  const isRebuilt = () => existsSync(`${file}-raft-replaced-1`)
  return { directory, file, isRebuilt, network, operator, restartAfter, sql, third }
})

it.live("equal pages end a comparison during writes, and rows end it while a member is down", () =>
  Large.withLogs(Effect.fnUntraced(function*(count) {
    const { operator, sql, third } = yield* setUp
    const before = yield* Large.compareByPages(operator, count)
    const write = sql.withTransaction(sql`UPDATE t SET value = hex(randomblob(abs(random() % 50))) WHERE id % 7 = 0`)
    yield* write
    const after = yield* Effect.raceFirst(
      Large.compareByPages(operator, count),
      Effect.forever(Effect.delay(write, 20))
    )
    assert.deepStrictEqual([before, after, [...before, ...after]].map((each) => new Set(each).size), [1, 1, 2])
    yield* third.stop
    assert.lengthOf(new Set(yield* Large.compare(operator, "n1", "n2")), 1)
    assert.strictEqual(count(Large.byPages), 2)
    assert.isAbove(count(Large.byRows), 0)
  })))

/** Where Linux schedules by session, a process has low priority only if its session has. */
const priorityOf = (pid: number) =>
  existsSync("/proc/self/autogroup")
    ? Math.min(getPriority(pid), Number(readFileSync(`/proc/${pid}/autogroup`, "utf8").split(" ").at(-1)))
    : getPriority(pid)

it.live.skipIf(process.platform !== "linux")(
  "pages are hashed at a lower priority than requests",
  () =>
    Large.withLogs(Effect.fnUntraced(function*(count) {
      const { operator } = yield* setUp
      const isLow = (pid: number) =>
        Effect.orElseSucceed(
          Effect.try(() => priorityOf(pid) >= constants.priority.PRIORITY_BELOW_NORMAL),
          () => false
        )
      const low = Effect.flatMap(Effect.promise(() => treeOf([process.pid])), (pids) => Effect.filter(pids, isLow))
      const before = yield* low
      const during = yield* Effect.raceFirst(
        Effect.repeat(low, { until: (pids) => pids.length > before.length }),
        Effect.as(Effect.replicateEffect(Large.compareByPages(operator, count), 10), before)
      )
      assert.isAbove(during.length, before.length)
    }))
)

it.live("the rows reveal a changed value, and the rebuilt member has equal pages", () =>
  Large.withLogs(Effect.fnUntraced(function*(count) {
    const { isRebuilt, operator, restartAfter } = yield* setUp
    const { sql } = yield* restartAfter(Large.changeValue)
    const [first, second, third] = yield* Large.compare(operator, ...ids)
    assert.deepStrictEqual([second === first, third === first], [true, false])
    yield* eventually("n3 is rebuilt", isRebuilt, { every: 50 })
    assert.deepStrictEqual(
      yield* eventually("the member answers a query", sql`SELECT value FROM t WHERE id = 50`.values),
      [["value50"]]
    )
    yield* Large.compareByPages(operator, count)
  })))

it.live("a member with equal rows and other pages finds its corrupt index", () =>
  Large.withLogs(Effect.fnUntraced(function*(count) {
    const { isRebuilt, operator, restartAfter } = yield* setUp
    const { sql } = yield* restartAfter(Large.corruptIndex)
    const query = sql`SELECT id FROM t WHERE key = 'key50'`.values
    assert.isEmpty(yield* query)
    yield* Large.compare(operator, "n3")
    yield* eventually("n3 is rebuilt", isRebuilt, { every: 50 })
    assert.deepStrictEqual(yield* eventually("the member answers a query", query), [[50]])
    assert.isAbove(count(/n3.db is corrupt .*index i/), 0)
  })))

it.live("a member with another SQLite version and layout is compared by rows, and keeps its file", () =>
  Large.withLogs(Effect.fnUntraced(function*(count) {
    const { directory, file, isRebuilt, network, operator, sql, third } = yield* setUp
    yield* third.stop
    Large.changeLayout(file)
    yield* Part.make(definitionOf({ file }, { sqlite: "3.99.0", name: "Node 99" }))({ id: "n3" }).pipe(
      Layer.provide([FileStorage.layer({ directory: join(directory, "n3") }), MemoryNetwork.layerTransport]),
      Layer.provide([network, RaftConfig.layer(busyMachine)]),
      Layer.fresh,
      Layer.build
    )
    yield* eventually("each write is checked", () => count(/each write is checked/) > 0, { every: 50 })
    assert.lengthOf(new Set(yield* Large.compare(operator, ...ids)), 1)
    assert.strictEqual(count(Large.byPages), 0)
    yield* sql`VACUUM`
    yield* Large.compareByPages(operator, count)
    assert.isFalse(isRebuilt())
  })))

it.live("a digest covers the state at its note despite a VACUUM, and a replayed or closed round captures nothing", () =>
  Effect.gen(function*() {
    const replica = yield* Replica.open(join(yield* temporaryDirectory, "app.db"), 60_000)
    const digests: Array<string | undefined> = []
    let captures = 0
    const capturePages = Effect.tap(replica.capturePages!, Effect.sync(() => captures++))
    const pages = new PageComparison({ ...replica, capturePages })
    const propose = (note: Uint8Array | string) =>
      Effect.sync(() => digests.push(decodeNote(Buffer.from(note))?.split(" ")[3]))
    const raft = { propose, peers: Effect.succeed([]), status: Effect.succeed({ id: "n1", members: [] }) }
    yield* pages.connect({ raft, awaitTurn: Effect.void })
    const machine = pages.extend(Machine.make(replica, () => {}))
    const apply = (first: number, ...payloads: ReadonlyArray<Uint8Array>) =>
      machine.apply(payloads.map((payload, at) => ({ position: { term: 1, index: first + at }, payload })))
    const write = (sql: string) => encodeV2(command(request(sql)))
    yield* apply(1, write("CREATE TABLE t (n)"), encodeNote("pages open a"), encodeNote("pages close a"))
    yield* apply(2, encodeNote("pages open a"))
    assert.strictEqual(captures, 0)
    const expected = yield* Effect.flatten(replica.capturePages!)
    const opening = ["pages open b", "pages open c"].map(encodeNote)
    assert.lengthOf(yield* apply(4, ...opening, write("INSERT INTO t VALUES (1)"), encodeV2({ kind: "vacuum" })), 4)
    yield* eventually("both digests are ready", () => digests.length === 2, { every: 50 })
    assert.deepStrictEqual(digests, [expected, expected])
  }).pipe(Effect.scoped))
