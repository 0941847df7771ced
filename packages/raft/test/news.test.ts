import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Random, Result, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { ChangeBuffer } from "../src/internal/commands/changes/changeBuffer.ts"
import { PackedCommands } from "../src/internal/driver/packedCommands.ts"
import * as TypedCluster from "./TypedCluster.ts"
import { settle } from "./VirtualTime.ts"

class Full extends Schema.TaggedError<Full>()("Full", {}) {}

/** A list that is emptied ten seconds after its first word. */
class Words extends Replicated.Service<Words>()("app/Words", {
  state: Schema.Struct({ words: Schema.Array(Schema.String), until: Schema.Number }),
  commands: { Add: Replicated.command({ payload: { word: Schema.String }, success: Schema.Int, error: Full }) },
  queries: { All: Replicated.query({ success: Schema.Array(Schema.String) }) }
}) {
  static readonly layer = Words.toLayer(
    { words: [], until: Infinity },
    {
      Add: ({ until, words }, { word }, _, now) => {
        if (word === "") throw new Error("this is no word")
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
    Effect.provide(effect, services.get(id) ?? assert.fail("it does not run"))
  /** The first changes after a place. */
  const told = (id: string, count: number, after?: Replicated.Place) =>
    on(id, Stream.runCollect(Stream.take(Replicated.changes(Words, { after }), count)))
  const add = (id: string, word: string) => Effect.exit(on(id, Effect.flatMap(Words, (words) => words.Add({ word }))))
  return { ...nodes, start, on, told, add }
})

describe("the changes of a service", () => {
  it.effect("are the same on every node: the commands that took effect, and what was due", () =>
    seeded(Effect.gen(function*() {
      const { add, told } = yield* cluster
      for (const word of ["a", "", "b", "c", "d"]) yield* settle(add("n1", word))
      yield* TestClock.adjust("11 seconds")
      yield* settle(add("n2", "e"))
      const changes = yield* settle(told("n1", 5))
      const seen = changes.map((change) =>
        change._tag === "Applied" ? [change.tag, change.payload.word, change.reply] : change._tag
      )
      assert.deepStrictEqual(seen, [["Add", "a", 1], ["Add", "b", 2], ["Add", "c", 3], "Due", ["Add", "e", 1]])
      for (const id of ["n2", "n3"]) assert.deepStrictEqual(yield* settle(told(id, 5)), changes)
      for (const [place, { at }] of changes.slice(0, -1).entries()) {
        const stored: Replicated.Place = JSON.parse(JSON.stringify(at))
        assert.deepStrictEqual(yield* settle(told("n3", 4 - place, stored)), changes.slice(place + 1))
      }
    })))

  it.effect("go on after the restart of a node, and end when it stops", () =>
    seeded(Effect.gen(function*() {
      const { add, on, start, stop, told } = yield* cluster
      yield* settle(add("n1", "a"))
      const [first] = yield* settle(told("n3", 1))
      const open = yield* Effect.forkChild(on("n3", Stream.runDrain(Replicated.changes(Words, { after: first?.at }))))
      yield* TestClock.adjust(1000)
      assert.isUndefined(open.pollUnsafe())
      yield* stop("n3")
      assert.strictEqual((yield* Effect.flip(Fiber.join(open)))._tag, "Fatal")
      yield* settle(add("n1", "b"))
      yield* start("n3")
      const [next] = yield* settle(told("n3", 1, first?.at))
      assert.isTrue(next?._tag === "Applied" && next.payload.word === "b")
    })))
})

describe("the changes that a node keeps", () => {
  const bytes = new Uint8Array(1)
  /** A list with one command for each entry from `first` to `last`. */
  const add = (recent: ChangeBuffer, term: number, first: number, last: number, size = 1) => {
    const indices = Array.from({ length: last - first + 1 }, (_, place) => first + place)
    const commands = indices.map((index) => ({ position: { term, index }, payload: bytes }))
    recent.add({
      first,
      last,
      runs: [{ start: first, term }],
      due: undefined,
      commands: PackedCommands.of(commands),
      replies: indices,
      bytes: size
    })
  }
  /** Adds one batch, with a command for each reply. */
  const addReplies = (recent: ChangeBuffer, first: number, replies: ReadonlyArray<string>) => {
    const commands = replies.map((_, place) => ({ position: { term: 1, index: first + place }, payload: bytes }))
    const last = first + replies.length - 1
    const runs = [{ start: 1, term: 1 }]
    recent.add({
      first,
      last,
      runs,
      due: undefined,
      commands: PackedCommands.of(commands),
      replies,
      bytes: replies.length
    })
  }
  const read = (recent: ChangeBuffer, after: Replicated.Place | undefined): ReadonlyArray<unknown> => {
    const page = recent.read(after, 10_000)
    return page._tag === "Missed" ? ["Missed", page.at] : page.events.map(({ at }) => at.index)
  }
  const at = (index: number, term = 1, origin = 0) => ({ origin, term, index })

  it("are the newest 4,096, and at most 1,024 more", () => {
    const recent = new ChangeBuffer()
    for (let index = 1; index <= 8000; index++) {
      add(recent, 1, index, index)
      if (index % 700 !== 0 || index < 5200) continue
      assert.strictEqual(read(recent, at(index - 4096)).length, 4096)
      assert.deepStrictEqual(read(recent, at(index - 4096 - 1025)), ["Missed", at(index)])
    }
    assert.deepStrictEqual(read(recent, undefined), ["Missed", at(8000)])

    for (let index = 8001; index <= 16_000; index += 10) add(recent, 1, index, index + 9)
    assert.strictEqual(read(recent, at(16_000 - 4096)).length, 4096)
    assert.deepStrictEqual(read(recent, at(16_000 - 4096 - 1035)), ["Missed", at(16_000)])
  })

  it("stay however long nothing happens, but not behind thousands of changes without a command", () => {
    const recent = new ChangeBuffer()
    add(recent, 1, 1, 5)
    const addNone = (first: number, due?: { readonly now: number; readonly parts: undefined }) => {
      const runs = [{ start: first, term: 1 }]
      recent.add({ first, last: first, runs, due, commands: PackedCommands.of([]), replies: [], bytes: 1 })
    }
    for (let index = 6; index <= 6000; index++) addNone(index)
    assert.deepStrictEqual(read(recent, at(1)), [2, 3, 4, 5])
    for (let index = 6001; index <= 12_000; index++) addNone(index, { now: index, parts: undefined })
    assert.deepStrictEqual(read(recent, at(1)), ["Missed", at(12_000)])
  })

  it("come once and in order, whatever the size of their replies, and wherever their commands lie", () => {
    const entries = Uint8Array.of(0, 0, 6, 0, 7, 0, 8)
    const apart = [6, 7, 8].map((byte) => Uint8Array.of(byte))
    for (const payloads of [apart, [2, 4, 6].map((place) => entries.subarray(place, place + 1))]) {
      const recent = new ChangeBuffer()
      const commands = payloads.map((payload, place) => ({ position: { term: 2, index: 6 + place }, payload }))
      const replies = [1, 1_000_000, 1_000_000].map((size) => "x".repeat(size))
      const runs = [{ start: 5, term: 2 }]
      recent.add({
        first: 5,
        last: 9,
        runs,
        due: { now: 1, parts: undefined },
        commands: PackedCommands.of(commands),
        replies,
        bytes: 7
      })
      const seen: Array<unknown> = []
      let page = recent.read(undefined, 256)
      for (; page._tag === "Events"; page = recent.read(page.at, 256)) {
        for (const event of page.events) seen.push([event.at.index, event._tag === "Due" || event.command.payload[0]])
        if (!page.isFull) break
      }
      assert.deepStrictEqual(seen, [[5, true], [6, 6], [7, 7], [8, 8]])
    }
  })

  it("take at most 16 MiB", () => {
    const recent = new ChangeBuffer()
    for (let index = 1; index <= 20; index++) add(recent, 1, index, index, 1024 * 1024)
    assert.deepStrictEqual(read(recent, at(3)), ["Missed", at(20)])
    assert.strictEqual(read(recent, at(4)).length, 16)
  })

  it("have at most 32 MiB of replies", () => {
    const recent = new ChangeBuffer()
    const report = "x".repeat(1024 * 1024)
    for (let index = 1; index <= 40; index++) addReplies(recent, index, [report])
    assert.deepStrictEqual(read(recent, at(8)), ["Missed", at(40)])
    assert.deepStrictEqual(recent.read(at(9), 256), recent.read(at(9), 1))
  })

  it("are not all gone when the replies to one batch are too large together", () => {
    const recent = new ChangeBuffer()
    addReplies(
      recent,
      1,
      Array.from({ length: 40 }, (_, place) => `${place + 1}`.repeat(1024 * 1024).slice(0, 2 ** 20))
    )
    assert.deepStrictEqual(read(recent, at(8)), ["Missed", at(40)])
    const seen: Array<string> = []
    for (let after = at(9); after.index < 40;) {
      const page = recent.read(after, 256)
      if (page._tag === "Missed") return assert.fail("changes are missing")
      for (const event of page.events) if (event._tag === "Command") seen.push(String(event.reply).slice(0, 2))
      after = at(page.at.index)
    }
    assert.deepStrictEqual(seen, Array.from({ length: 31 }, (_, place) => String(place + 10)))
  })

  it("come in parts, without a hole between them", () => {
    const recent = new ChangeBuffer()
    add(recent, 1, 1, 10)
    add(recent, 1, 11, 30)
    const seen: Array<number> = []
    let after: Replicated.Place | undefined
    for (
      let page = recent.read(after, 7);
      page._tag === "Events" && page.events.length > 0;
      page = recent.read(after, 7)
    ) {
      assert.isAtMost(page.events.length, 7)
      seen.push(...page.events.map((event) => event.at.index))
      after = page.at
    }
    assert.deepStrictEqual(seen, Array.from({ length: 30 }, (_, place) => place + 1))
  })

  it("come in parts of at most 1 MiB, and one by one if they are larger", () => {
    const recent = new ChangeBuffer()
    const sizes = [700, 300, 300, 2000, 10]
    const commands = sizes.map((size, place) => ({
      position: { term: 1, index: place + 1 },
      payload: new Uint8Array(size * 1024)
    }))
    const runs = [{ start: 1, term: 1 }]
    recent.add({
      first: 1,
      last: 5,
      runs,
      due: undefined,
      commands: PackedCommands.of(commands),
      replies: sizes,
      bytes: 1
    })
    const counts: Array<number> = []
    let after: Replicated.Place | undefined
    for (
      let page = recent.read(after, 9);
      page._tag === "Events" && page.events.length > 0;
      page = recent.read(after, 9)
    ) {
      counts.push(page.events.length)
      after = page.at
    }
    assert.deepStrictEqual(counts, [2, 1, 1, 1])
  })

  it("tell apart what was due before a command and the command itself", () => {
    const recent = new ChangeBuffer()
    const commands = PackedCommands.of([{ position: { term: 1, index: 1 }, payload: bytes }])
    const due = { now: 5, parts: undefined }
    recent.add({ first: 1, last: 1, runs: [{ start: 1, term: 1 }], due, commands, replies: [0], bytes: 1 })
    const tagsAfter = (after: Replicated.Place | undefined) => {
      const page = recent.read(after, 10)
      return page._tag === "Missed" ? assert.fail("nothing is missing") : page.events.map(({ _tag }) => _tag)
    }
    assert.deepStrictEqual(tagsAfter(undefined), ["Due", "Command"])
    const first = recent.read(undefined, 1)
    assert.deepStrictEqual(tagsAfter(first.at), ["Command"])
    assert.deepStrictEqual(tagsAfter(at(1)), [])
  })

  it("are no help to readers of another history", () => {
    const recent = new ChangeBuffer()
    recent.originOf = () => 7
    add(recent, 1, 1, 5)
    // The leader of term 4 begins at entry 6. In the other history, entry 6 was one of term 3.
    recent.add({
      first: 6,
      last: 6,
      runs: [{ start: 6, term: 4 }],
      due: undefined,
      commands: PackedCommands.of([]),
      replies: [],
      bytes: 1
    })
    add(recent, 4, 7, 9)
    const missed = ["Missed", at(9, 4, 7)]
    assert.deepStrictEqual(read(recent, at(6, 3, 7)), missed)
    assert.deepStrictEqual(read(recent, at(5, 1, 8)), missed, "another cluster")
    assert.deepStrictEqual(read(recent, at(5, 1, 7)), [7, 8, 9])
    const ahead = at(12, 4, 7)
    assert.deepStrictEqual(recent.read(ahead, 9), { _tag: "Events", events: [], at: ahead, isFull: false }, "it lags")
  })

  it("are no help to a reader who has seen another entry among those that were applied together", () => {
    const recent = new ChangeBuffer()
    const commands = [1, 3].map((term, place) => ({ position: { term, index: place + 1 }, payload: bytes }))
    const runs = [{ start: 1, term: 1 }, { start: 2, term: 3 }]
    recent.add({
      first: 1,
      last: 2,
      runs,
      due: undefined,
      commands: PackedCommands.of(commands),
      replies: [1, 2],
      bytes: 1
    })
    assert.deepStrictEqual(read(recent, at(1)), [2])
    assert.deepStrictEqual(read(recent, at(2, 2)), ["Missed", at(2, 3)])
  })

  it("are missed by a reader whose next command has been dropped", () => {
    const recent = new ChangeBuffer()
    for (let index = 1; index <= 5120; index++) add(recent, 1, index, index)
    const last = 5120 - 4096
    assert.deepStrictEqual(read(recent, { ...at(last), isBefore: true }), ["Missed", at(5120)])
    assert.strictEqual(read(recent, at(last)).length, 4096)
  })

  it("may come later, on a node that has just started", () => {
    const recent = new ChangeBuffer()
    assert.deepStrictEqual(recent.read(at(5, 1, 7), 9), { _tag: "Events", events: [], at: at(5, 1, 7), isFull: false })
    const begin = recent.read(undefined, 9).at
    assert.deepStrictEqual(begin, at(0, 0))
    recent.originOf = () => 7
    add(recent, 1, 1, 3)
    assert.deepStrictEqual(read(recent, begin), [1, 2, 3], "it knows its cluster now")
  })

  it("have room again after a snapshot", () => {
    const recent = new ChangeBuffer()
    for (let index = 1; index <= 15; index++) add(recent, 1, index, index, 1024 * 1024)
    recent.restored({ term: 1, index: 20 })
    for (let index = 21; index <= 35; index++) add(recent, 1, index, index, 1024 * 1024)
    assert.strictEqual(read(recent, at(20)).length, 15)
  })

  it("begin anew with a snapshot", () => {
    const recent = new ChangeBuffer()
    for (let index = 1; index <= 2000; index++) add(recent, 1, index, index)
    recent.restored({ term: 2, index: 3000 })
    assert.deepStrictEqual(read(recent, at(2000)), ["Missed", at(3000, 2)])
    add(recent, 2, 3001, 3002)
    assert.deepStrictEqual(read(recent, at(3000, 2)), [3001, 3002])
    for (let index = 3003; index <= 8200; index++) add(recent, 2, index, index)
    assert.deepStrictEqual(read(recent, at(2500, 2)), ["Missed", at(8200, 2)])
  })
})
