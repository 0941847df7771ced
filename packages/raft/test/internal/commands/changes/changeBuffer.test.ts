import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Random, Result, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { settle } from "../../../../../../test/fixtures/VirtualTime.ts"
import { ChangeBuffer } from "../../../../src/internal/commands/changes/changeBuffer.ts"
import { PackedCommands } from "../../../../src/internal/machine/packedCommands.ts"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"

class Full extends Schema.TaggedError<Full>()("Full", {}) {}

/** A list that is cleared ten seconds after its first word. */
class Words extends Replicated.Service<Words>()("app/Words", {
  state: Schema.Struct({ words: Schema.Array(Schema.String), until: Schema.Number }),
  commands: { Add: Replicated.command({ payload: { word: Schema.String }, success: Schema.Int, error: Full }) },
  queries: { All: Replicated.query({ success: Schema.Array(Schema.String) }) }
}) {
  static readonly layer = Words.toLayer(
    { words: [], until: Infinity },
    {
      Add: ({ until, words }, { word }, _, now) => {
        if (word === "") throw new Error("the word is empty")
        if (words.length === 3) return Result.fail(new Full())
        return [{ words: [...words, word], until: Math.min(until, now + 10_000) }, words.length + 1]
      },
      All: ({ words }) => words
    },
    { due: ({ until }) => until, onDue: () => ({ words: [], until: Infinity }) }
  )
}

const seeded = <A, E, R>(effect: Effect.Effect<A, E, R>) => Random.withSeed(effect, "news")

const cluster = Effect.gen(function*() {
  const nodes = yield* TypedCluster.make({ snapshotEntries: 1_000_000 })
  const services = new Map<string, Effect.Success<ReturnType<typeof nodes.start<Words>>>>()
  const start = (id: string) => Effect.map(nodes.start(id, Words.layer), (context) => void services.set(id, context))
  yield* Effect.forEach(TypedCluster.ids, start)
  const on = <A, E>(id: string, effect: Effect.Effect<A, E, Words>) =>
    Effect.provide(effect, services.get(id) ?? assert.fail("the node is not running"))
  /** Collects the first `count` changes after a position. */
  const takeChanges = (id: string, count: number, after?: Replicated.Cursor) =>
    on(id, Stream.runCollect(Stream.take(Replicated.changes(Words, { after }), count)))
  const add = (id: string, word: string) => Effect.exit(on(id, Effect.flatMap(Words, (words) => words.Add({ word }))))
  return { ...nodes, start, on, takeChanges, add }
})

describe("the changes of a service", () => {
  it.effect("are the same on every node: successful commands and timed changes", () =>
    seeded(Effect.gen(function*() {
      const { add, takeChanges } = yield* cluster
      for (const word of ["a", "", "b", "c", "d"]) yield* settle(add("n1", word))
      yield* TestClock.adjust("11 seconds")
      yield* settle(add("n2", "e"))
      const changes = yield* settle(takeChanges("n1", 5))
      const seen = changes.map((change) =>
        change._tag === "Applied" ? [change.tag, change.payload.word, change.reply] : change._tag
      )
      assert.deepStrictEqual(seen, [["Add", "a", 1], ["Add", "b", 2], ["Add", "c", 3], "Due", ["Add", "e", 1]])
      for (const id of ["n2", "n3"]) assert.deepStrictEqual(yield* settle(takeChanges(id, 5)), changes)
      for (const [i, { at }] of changes.slice(0, -1).entries()) {
        const stored: Replicated.Cursor = JSON.parse(JSON.stringify(at))
        assert.deepStrictEqual(yield* settle(takeChanges("n3", 4 - i, stored)), changes.slice(i + 1))
      }
    })))

  it.effect("resume after a node restarts, and end when it stops", () =>
    seeded(Effect.gen(function*() {
      const { add, on, start, stop, takeChanges } = yield* cluster
      yield* settle(add("n1", "a"))
      const [first] = yield* settle(takeChanges("n3", 1))
      const open = yield* Effect.forkChild(on("n3", Stream.runDrain(Replicated.changes(Words, { after: first?.at }))))
      yield* TestClock.adjust(1000)
      assert.isUndefined(open.pollUnsafe())
      yield* stop("n3")
      assert.strictEqual((yield* Effect.flip(Fiber.join(open)))._tag, "Fatal")
      yield* settle(add("n1", "b"))
      yield* start("n3")
      const [next] = yield* settle(takeChanges("n3", 1, first?.at))
      assert.isTrue(next?._tag === "Applied" && next.payload.word === "b")
    })))
})

describe("the change buffer", () => {
  const bytes = new Uint8Array(1)
  /** Adds a batch with one command per entry from `first` to `last`. */
  const add = (buffer: ChangeBuffer, term: number, first: number, last: number, size = 1) => {
    const indices = Array.from({ length: last - first + 1 }, (_, i) => first + i)
    const commands = indices.map((index) => ({ position: { term, index }, payload: bytes }))
    buffer.add({
      first,
      last,
      runs: [{ start: first, term }],
      due: undefined,
      commands: PackedCommands.of(commands),
      replies: indices,
      bytes: size
    })
  }
  /** Adds a batch with one command per reply. */
  const addReplies = (buffer: ChangeBuffer, first: number, replies: ReadonlyArray<string>) => {
    const commands = replies.map((_, i) => ({ position: { term: 1, index: first + i }, payload: bytes }))
    const last = first + replies.length - 1
    const runs = [{ start: 1, term: 1 }]
    buffer.add({
      first,
      last,
      runs,
      due: undefined,
      commands: PackedCommands.of(commands),
      replies,
      bytes: replies.length
    })
  }
  const read = (buffer: ChangeBuffer, after: Replicated.Cursor | undefined): ReadonlyArray<unknown> => {
    const page = buffer.read(after, 10_000)
    return page._tag === "Missed" ? ["Missed", page.at] : page.events.map(({ at }) => at.index)
  }
  const at = (index: number, term = 1, origin = 0) => ({ origin, term, index })

  it("compares a cursor's mark with the date at its entry, also at a snapshot and between commands", () => {
    const buffer = new ChangeBuffer()
    const dated = (index: number) => ({ index, offset: index * 100, floor: 0 })
    const empty = { runs: [{ start: 1, term: 1 }], due: undefined, commands: PackedCommands.of([]), replies: [] }
    const accepted = (index: number) =>
      [100, 700, 900].filter((mark) => buffer.read({ ...at(index), mark }, 1)._tag === "Events")
    buffer.restored({ term: 1, index: 5 }, dated(1))
    for (const [index, date] of [[6, 1], [7, 7], [8, 7], [9, 9]] as const) {
      buffer.add({ ...empty, first: index, last: index, date: dated(date), bytes: 0 })
    }
    assert.deepStrictEqual([5, 6, 7, 8, 9].map(accepted), [[100], [100], [700], [700], [900]])
    // The session table can be ahead of the restored position.
    buffer.restored({ term: 1, index: 8 }, dated(9))
    assert.deepStrictEqual(accepted(8), [100, 700, 900])
  })

  it("keeps the latest 4,096 changes, and at most 1,024 more", () => {
    const buffer = new ChangeBuffer()
    for (let index = 1; index <= 8000; index++) {
      add(buffer, 1, index, index)
      if (index % 700 !== 0 || index < 5200) continue
      assert.strictEqual(read(buffer, at(index - 4096)).length, 4096)
      assert.deepStrictEqual(read(buffer, at(index - 4096 - 1025)), ["Missed", at(index)])
    }
    assert.deepStrictEqual(read(buffer, undefined), ["Missed", at(8000)])

    for (let index = 8001; index <= 16_000; index += 10) add(buffer, 1, index, index + 9)
    assert.strictEqual(read(buffer, at(16_000 - 4096)).length, 4096)
    assert.deepStrictEqual(read(buffer, at(16_000 - 4096 - 1035)), ["Missed", at(16_000)])
  })

  it("keeps changes through empty batches, but evicts them after thousands of timed changes", () => {
    const buffer = new ChangeBuffer()
    add(buffer, 1, 1, 5)
    const addNone = (first: number, due?: { readonly now: number; readonly services: undefined }) => {
      const runs = [{ start: first, term: 1 }]
      buffer.add({ first, last: first, runs, due, commands: PackedCommands.of([]), replies: [], bytes: 1 })
    }
    for (let index = 6; index <= 6000; index++) addNone(index)
    assert.deepStrictEqual(read(buffer, at(1)), [2, 3, 4, 5])
    for (let index = 6001; index <= 12_000; index++) addNone(index, { now: index, services: undefined })
    assert.deepStrictEqual(read(buffer, at(1)), ["Missed", at(12_000)])
  })

  it("returns each change once and in order, for any reply size and payload layout", () => {
    const entries = Uint8Array.of(0, 0, 6, 0, 7, 0, 8)
    const apart = [6, 7, 8].map((byte) => Uint8Array.of(byte))
    for (const payloads of [apart, [2, 4, 6].map((i) => entries.subarray(i, i + 1))]) {
      const buffer = new ChangeBuffer()
      const commands = payloads.map((payload, i) => ({ position: { term: 2, index: 6 + i }, payload }))
      const replies = [1, 1_000_000, 1_000_000].map((size) => "x".repeat(size))
      const runs = [{ start: 5, term: 2 }]
      buffer.add({
        first: 5,
        last: 9,
        runs,
        due: { now: 1, services: undefined },
        commands: PackedCommands.of(commands),
        replies,
        bytes: 7
      })
      const seen: Array<unknown> = []
      let page = buffer.read(undefined, 256)
      for (; page._tag === "Events"; page = buffer.read(page.at, 256)) {
        for (const event of page.events) seen.push([event.at.index, event._tag === "Due" || event.command.payload[0]])
        if (!page.isFull) break
      }
      assert.deepStrictEqual(seen, [[5, true], [6, 6], [7, 7], [8, 8]])
    }
  })

  it("keeps at most 16 MiB of commands", () => {
    const buffer = new ChangeBuffer()
    for (let index = 1; index <= 20; index++) add(buffer, 1, index, index, 1024 * 1024)
    assert.deepStrictEqual(read(buffer, at(3)), ["Missed", at(20)])
    assert.strictEqual(read(buffer, at(4)).length, 16)
  })

  it("keeps at most 32 MiB of replies", () => {
    const buffer = new ChangeBuffer()
    const report = "x".repeat(1024 * 1024)
    for (let index = 1; index <= 40; index++) addReplies(buffer, index, [report])
    assert.deepStrictEqual(read(buffer, at(8)), ["Missed", at(40)])
    assert.deepStrictEqual(buffer.read(at(9), 256), buffer.read(at(9), 1))
  })

  it("keeps the end of a batch whose replies exceed the limit", () => {
    const buffer = new ChangeBuffer()
    addReplies(
      buffer,
      1,
      Array.from({ length: 40 }, (_, i) => `${i + 1}`.repeat(1024 * 1024).slice(0, 2 ** 20))
    )
    assert.deepStrictEqual(read(buffer, at(8)), ["Missed", at(40)])
    const seen: Array<string> = []
    for (let after = at(9); after.index < 40;) {
      const page = buffer.read(after, 256)
      if (page._tag === "Missed") return assert.fail("changes are missing")
      for (const event of page.events) if (event._tag === "Command") seen.push(String(event.reply).slice(0, 2))
      after = at(page.at.index)
    }
    assert.deepStrictEqual(seen, Array.from({ length: 31 }, (_, i) => String(i + 10)))
  })

  it("returns pages without gaps", () => {
    const buffer = new ChangeBuffer()
    add(buffer, 1, 1, 10)
    add(buffer, 1, 11, 30)
    const seen: Array<number> = []
    let after: Replicated.Cursor | undefined
    for (
      let page = buffer.read(after, 7);
      page._tag === "Events" && page.events.length > 0;
      page = buffer.read(after, 7)
    ) {
      assert.isAtMost(page.events.length, 7)
      seen.push(...page.events.map((event) => event.at.index))
      after = page.at
    }
    assert.deepStrictEqual(seen, Array.from({ length: 30 }, (_, i) => i + 1))
  })

  it("limits pages to 1 MiB, and returns a larger change alone", () => {
    const buffer = new ChangeBuffer()
    const sizes = [700, 300, 300, 2000, 10]
    const commands = sizes.map((size, i) => ({
      position: { term: 1, index: i + 1 },
      payload: new Uint8Array(size * 1024)
    }))
    const runs = [{ start: 1, term: 1 }]
    buffer.add({
      first: 1,
      last: 5,
      runs,
      due: undefined,
      commands: PackedCommands.of(commands),
      replies: sizes,
      bytes: 1
    })
    const counts: Array<number> = []
    let after: Replicated.Cursor | undefined
    for (
      let page = buffer.read(after, 9);
      page._tag === "Events" && page.events.length > 0;
      page = buffer.read(after, 9)
    ) {
      counts.push(page.events.length)
      after = page.at
    }
    assert.deepStrictEqual(counts, [2, 1, 1, 1])
  })

  it("distinguishes a command from the timed change before it", () => {
    const buffer = new ChangeBuffer()
    const commands = PackedCommands.of([{ position: { term: 1, index: 1 }, payload: bytes }])
    const due = { now: 5, services: undefined }
    buffer.add({ first: 1, last: 1, runs: [{ start: 1, term: 1 }], due, commands, replies: [0], bytes: 1 })
    const tagsAfter = (after: Replicated.Cursor | undefined) => {
      const page = buffer.read(after, 10)
      return page._tag === "Missed" ? assert.fail("unexpected Missed") : page.events.map(({ _tag }) => _tag)
    }
    assert.deepStrictEqual(tagsAfter(undefined), ["Due", "Command"])
    const first = buffer.read(undefined, 1)
    assert.deepStrictEqual(tagsAfter(first.at), ["Command"])
    assert.deepStrictEqual(tagsAfter(at(1)), [])
  })

  it("returns Missed for a position from a different history", () => {
    const buffer = new ChangeBuffer()
    buffer.originOf = () => 7
    add(buffer, 1, 1, 5)
    // Term 4 starts at entry 6. In the other history, entry 6 is from term 3.
    buffer.add({
      first: 6,
      last: 6,
      runs: [{ start: 6, term: 4 }],
      due: undefined,
      commands: PackedCommands.of([]),
      replies: [],
      bytes: 1
    })
    add(buffer, 4, 7, 9)
    const missed = ["Missed", at(9, 4, 7)]
    assert.deepStrictEqual(read(buffer, at(6, 3, 7)), missed)
    assert.deepStrictEqual(read(buffer, at(5, 1, 8)), missed, "another cluster")
    assert.deepStrictEqual(read(buffer, at(5, 1, 7)), [7, 8, 9])
    const ahead = at(12, 4, 7)
    assert.deepStrictEqual(
      buffer.read(ahead, 9),
      { _tag: "Events", events: [], at: ahead, isFull: false },
      "this node lags"
    )
  })

  it("returns Missed for a position whose term differs within a batch", () => {
    const buffer = new ChangeBuffer()
    const commands = [1, 3].map((term, i) => ({ position: { term, index: i + 1 }, payload: bytes }))
    const runs = [{ start: 1, term: 1 }, { start: 2, term: 3 }]
    buffer.add({
      first: 1,
      last: 2,
      runs,
      due: undefined,
      commands: PackedCommands.of(commands),
      replies: [1, 2],
      bytes: 1
    })
    assert.deepStrictEqual(read(buffer, at(1)), [2])
    assert.deepStrictEqual(read(buffer, at(2, 2)), ["Missed", at(2, 3)])
  })

  it("returns Missed if the reader's next command was evicted", () => {
    const buffer = new ChangeBuffer()
    for (let index = 1; index <= 5120; index++) add(buffer, 1, index, index)
    const last = 5120 - 4096
    assert.deepStrictEqual(read(buffer, { ...at(last), isBefore: true }), ["Missed", at(5120)])
    assert.strictEqual(read(buffer, at(last)).length, 4096)
  })

  it("returns an empty page on a node that has just started", () => {
    const buffer = new ChangeBuffer()
    assert.deepStrictEqual(buffer.read(at(5, 1, 7), 9), { _tag: "Events", events: [], at: at(5, 1, 7), isFull: false })
    const initial = buffer.read(undefined, 9).at
    assert.deepStrictEqual(initial, at(0, 0))
    buffer.originOf = () => 7
    add(buffer, 1, 1, 3)
    assert.deepStrictEqual(read(buffer, initial), [1, 2, 3], "the cluster ID is now known")
  })

  it("frees its capacity after a snapshot is restored", () => {
    const buffer = new ChangeBuffer()
    for (let index = 1; index <= 15; index++) add(buffer, 1, index, index, 1024 * 1024)
    buffer.restored({ term: 1, index: 20 })
    for (let index = 21; index <= 35; index++) add(buffer, 1, index, index, 1024 * 1024)
    assert.strictEqual(read(buffer, at(20)).length, 15)
  })

  it("starts over after a snapshot is restored", () => {
    const buffer = new ChangeBuffer()
    for (let index = 1; index <= 2000; index++) add(buffer, 1, index, index)
    buffer.restored({ term: 2, index: 3000 })
    assert.deepStrictEqual(read(buffer, at(2000)), ["Missed", at(3000, 2)])
    add(buffer, 2, 3001, 3002)
    assert.deepStrictEqual(read(buffer, at(3000, 2)), [3001, 3002])
    for (let index = 3003; index <= 8200; index++) add(buffer, 2, index, index)
    assert.deepStrictEqual(read(buffer, at(2500, 2)), ["Missed", at(8200, 2)])
  })
})
