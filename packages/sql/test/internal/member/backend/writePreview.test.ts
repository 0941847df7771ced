/** A lone write is acknowledged before the writer applies it, with the result that the log gives. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Random } from "effect"
import type { KeptState } from "effect-raft/StateMachine"
import { TestClock } from "effect/testing"
import type { DatabaseSync } from "node:sqlite"
import * as LocalBackend from "../../../../src/internal/member/backend/localBackend.ts"
import * as WritePreview from "../../../../src/internal/member/backend/writePreview.ts"
import { SelfRepair } from "../../../../src/internal/member/divergence/selfRepair.ts"
import * as Machine from "../../../../src/internal/member/replica/stateMachine.ts"
import { MemoryStore } from "../../../../src/internal/sqlite/database/memoryStore.ts"
import { encodeV2 } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { ApplyPipeline } from "../../../../src/internal/workers/applyPipeline.ts"
import { inThread } from "../../../../src/internal/workers/calls.ts"
import type { Writer } from "../../../../src/internal/workers/writer.ts"
import { dumpOf } from "../../../dump.ts"
import { command, OneDatabase, request, summarize } from "../../../OneDatabase.ts"

/** Exposes its connection, and counts the calls of the SQL function `ran`. */
class OpenStore extends MemoryStore {
  ran = 0
  connection: DatabaseSync | undefined
  override open(): DatabaseSync {
    this.connection = super.open()
    this.connection.function("ran", () => (this.ran++, 1))
    return this.connection
  }
}

const insert = "INSERT INTO t (n) VALUES (ran()) RETURNING id"

const statements = [
  insert,
  "INSERT INTO t (n) VALUES (random() % 100) RETURNING *, datetime('now')",
  "INSERT OR FAIL INTO t (id) VALUES (NULL), (3)",
  "INSERT OR ROLLBACK INTO t (id) VALUES (2)",
  "INSERT INTO t (n) VALUES (last_insert_rowid())",
  "UPDATE t SET n = n + 1 RETURNING n",
  "DELETE FROM t WHERE id % 3 <> 1"
]

/** A writer that handles calls in order. Between `hold` and `release`, it stops at the first batch. */
const makeWriter = (store: OpenStore) => {
  const { database } = new OneDatabase(store, 5)
  const queue: Array<() => void> = []
  let isHeld = false
  const enqueue = (work: () => void, waits = false) => waits || queue.length > 0 ? void queue.push(work) : work()
  const pipeline = new ApplyPipeline((batch, resume) =>
    enqueue(() => resume({ id: 0, value: database.apply(batch) }), isHeld)
  )
  const send = (work: () => void, waits = false) => (pipeline.flush(), enqueue(work, waits))
  const call: Writer["call"] = (name, ...args) =>
    Effect.callback((resume) => send(() => resume(Effect.runSyncExit(inThread(database)(name, ...args))), isHeld))
  const preview: Writer["preview"] = (bytes, _, resume) => send(() => resume({ id: 0, value: database.preview(bytes) }))
  const release = () => {
    isHeld = false
    pipeline.flush()
    for (const work of queue.splice(0)) work()
  }
  return { call, pipeline, preview, proven: new Set(statements), hold: () => isHeld = true, release }
}

const bytesOf = (kept: KeptState | undefined) =>
  Effect.map(kept?.ready ?? Effect.void, () => Buffer.concat([...kept?.bytes() ?? assert.fail()]).toString())

/** A member with previews and a pipeline, and a peer that only applies the same log. */
const makePair = Effect.gen(function*() {
  const [store, peerStore] = [new OpenStore(), new OpenStore()]
  const writer = makeWriter(store)
  const machineOf = (parts: Pick<Writer, "call">) =>
    new SelfRepair(parts.call, false).extend(Machine.make({ ...parts, onReplaced: () => {} }, () => {}))
  const [machine, peer] = [machineOf(writer), machineOf({ call: inThread(new OneDatabase(peerStore, 5).database) })]
  const peerReplies: Array<unknown> = []
  const append = Effect.fnUntraced(function*(payload: Uint8Array | string) {
    const position = { term: 1, index: peerReplies.length + 2 }
    const commands = [{ position, payload: Buffer.from(payload), now: yield* Clock.currentTimeMillis }]
    peerReplies.push(...yield* peer.apply(commands))
    return (yield* machine.apply(commands))[0]
  })
  const log = (sql: string) => append(encodeV2(command(request(sql))))
  const withPreview = WritePreview.make(writer, yield* Clock.Clock, Number.POSITIVE_INFINITY)
  /** `meanwhile` runs between the preview and the write's entry. */
  const write = (sql: string, meanwhile: Effect.Effect<unknown> = Effect.void) =>
    LocalBackend.make(
      {
        propose: (bytes) => Effect.andThen(meanwhile, append(bytes)),
        read: () => Effect.void,
        peers: Effect.succeed([])
      },
      writer.call,
      { read: () => Effect.never, view: Effect.never },
      { maxCommandBytes: 1000 },
      { version: 2, ensure: Effect.void },
      withPreview
    ).commit(command(request(sql)))
  yield* log("CREATE TABLE t (id INTEGER PRIMARY KEY, n)")
  return { log, machine, peer, peerReplies, peerStore, store, write, writer }
})

it.effect.each([false, true])(
  "a write is acknowledged while its sample is held up, and the sample tells whether a row has changed: %s",
  (isChanged) =>
    Effect.gen(function*() {
      const { log, machine, peer, store, write, writer } = yield* makePair
      yield* log(insert)
      writer.release()
      if (isChanged) store.connection!.exec("UPDATE t SET n = 7")
      yield* TestClock.adjust("5 seconds")
      writer.hold()
      assert.deepEqual(summarize(yield* write(insert)), [[{ id: 2 }]])
      assert.isTrue(writer.pipeline.isBusy)

      const compared = yield* Effect.forkChild(bytesOf(machine.keep?.()), { startImmediately: true })
      assert.isUndefined(compared.pollUnsafe())
      writer.release()
      assert.strictEqual((yield* Fiber.join(compared)) !== (yield* bytesOf(peer.keep?.())), isChanged)
    })
)

it.effect("the node waits for a writer that is still busy when the next sample is due", () =>
  Effect.gen(function*() {
    const { log, writer } = yield* makePair
    writer.hold()
    yield* TestClock.adjust("1 second")
    yield* log(insert)
    yield* TestClock.adjust("1 second")
    const next = yield* Effect.forkChild(log(insert))
    yield* TestClock.adjust("1 second")
    assert.isUndefined(next.pollUnsafe())
    writer.release()
    yield* Fiber.join(next)
  }))

it.effect("consecutive writes run once each", () =>
  Effect.gen(function*() {
    const { store, write, writer } = yield* makePair
    for (let count = 0; count < 5; count++) yield* write(insert)
    assert.isFalse(writer.pipeline.isEmpty)
    writer.release()
    assert.strictEqual(store.ran, 5)
  }))

it.effect("an overtaken write gets the log's result, and previews pause briefly", () =>
  Effect.gen(function*() {
    const { log, write, writer } = yield* makePair
    assert.deepEqual(summarize(yield* write(insert, log(insert))), [[{ id: 2 }]])
    yield* write(insert)
    assert.isTrue(writer.pipeline.isEmpty)
    yield* TestClock.adjust(100)
    yield* write(insert)
    assert.isFalse(writer.pipeline.isEmpty)
  }))

it.effect("a write that has a subscriber is applied before it returns", () =>
  Effect.gen(function*() {
    const { write, writer } = yield* makePair
    writer.pipeline.isObserved = () => true
    yield* write(insert)
    assert.isTrue(writer.pipeline.isEmpty)
  }))

it.effect("a write that violates a deferred foreign key fails", () =>
  Effect.gen(function*() {
    const { log, write, writer } = yield* makePair
    yield* log("CREATE TABLE child (parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)")
    writer.proven.add("INSERT INTO child VALUES (9)")
    assert.include(String(summarize(yield* write("INSERT INTO child VALUES (9)"))), "FOREIGN KEY")
  }))

it.effect("a preview is cancelled after a second even without a statement timeout, and is not tried again", () =>
  Effect.gen(function*() {
    const { write, writer } = yield* makePair
    const timeouts: Array<number> = []
    writer.preview = (_, timeout, resume) => {
      timeouts.push(timeout)
      resume({ id: 0, thrown: "the statement timed out", errcode: 9 })
    }
    for (const id of [1, 2]) {
      assert.deepEqual(summarize(yield* write(insert)), [[{ id }]])
      yield* TestClock.adjust("1 minute")
    }
    assert.deepStrictEqual(timeouts, [1000])
  }))

it("the file is checked before a rare write runs ahead of the log", () => {
  let now = 0
  const store = new MemoryStore()
  const one = new OneDatabase(store, 5, { now: () => now })
  one.run("CREATE TABLE t (n)")
  const preview = () => one.database.preview(encodeV2(command(request("DELETE FROM t"))))
  assert.isDefined(preview())
  store.assertInPlace = () => assert.fail("the file was overwritten")
  now += 1000
  assert.throws(preview, "overwritten")
  assert.throws(() => one.begin().execute("DELETE FROM t"), "overwritten")
})

it.effect("replies, rows and hashes equal a peer's, whatever happens between a preview and its entry", () =>
  Effect.gen(function*() {
    const { log, machine, peer, peerReplies, peerStore, store, write, writer } = yield* makePair
    const pick = <A>(all: ReadonlyArray<A>) => Effect.map(Random.shuffle(all), ([first]) => first!)
    for (let round = 0; round < 400; round++) {
      const [sql, other] = [yield* pick(statements), yield* pick(statements)]
      const meanwhile = yield* pick<Effect.Effect<unknown>>([
        Effect.void,
        Effect.void,
        log(other),
        writer.call("execute", round, command(), request(other)),
        Effect.orDie(write(other))
      ])
      // This proposal never reaches the log.
      if (round % 7 === 0) yield* Effect.exit(write(other, Effect.die("lost")))
      assert.deepStrictEqual<unknown>(yield* write(sql, meanwhile), peerReplies.at(-1), sql)
      yield* TestClock.adjust(yield* pick([0, 100, 400]))
    }
    assert.strictEqual(yield* bytesOf(machine.keep?.()), yield* bytesOf(peer.keep?.()))
    assert.strictEqual(dumpOf(store.connection!), dumpOf(peerStore.connection!))
  }))
