import { assert, describe, it } from "@effect/vitest"
import { Log, Sizes, type State } from "effect-raft/engine"
import * as Arbitrary from "effect/Arbitrary"
import * as Schema from "effect/Schema"
import { accepted, flushed, leading, receiveMessage, step } from "../../fixtures/Nodes.ts"

/** A model log with the exact size of each entry after `first`, and its `Sizes` estimate. */
interface Counted {
  readonly first: number
  readonly last: number
  readonly sizes: Sizes.Sizes
}

const below = (limit: number) => Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: limit - 1 }))

/** An operation on a log. Its numbers are interpreted relative to the current log. */
const Change = Schema.Union([
  Schema.Struct({ _tag: Schema.Literal("Add"), count: below(50), bytes: below(100_000) }),
  Schema.Struct({ _tag: Schema.Literal("Truncate"), share: below(100) }),
  Schema.Struct({ _tag: Schema.Literal("Drop"), share: below(30) })
])

type Change = typeof Change.Type

const change = (log: Counted, what: Change): Counted => {
  const { first, last, sizes } = log
  if (what._tag === "Add") {
    const to = last + what.count + 1
    return { first, last: to, sizes: Sizes.add(sizes, last, to, what.bytes) }
  }
  const at = first + Math.floor((last - first) * what.share / 100)
  return what._tag === "Truncate"
    ? { first, last: at, sizes: Sizes.truncateAfter(sizes, at) }
    : { first: at, last, sizes: Sizes.dropUpTo(sizes, at) }
}

const history = Arbitrary.array(Arbitrary.schema(Change), { maxLength: 200 })

const after = (changes: ReadonlyArray<Change>): Counted => changes.reduce(change, { first: 0, last: 0, sizes: [] })

/** Every two gaps add 16 KiB or 1/16 to the bytes after them, whichever is more. */
const maxMarks = (bytes: number) => 34 + 2 * Math.log(1 + bytes / (256 * 1024)) / Math.log(17 / 16)

const fairly = (actual: number, expected: number, what: string) =>
  assert.approximately(actual, expected, 1e-6 * Math.max(1, expected), what)

describe("the sizes of a log", () => {
  it("are exact at batch boundaries and interpolated in between", () => {
    const one = Sizes.add(Sizes.none, 10, 20, 100_000)
    const two = Sizes.add(one, 20, 22, 50_000)

    assert.strictEqual(Sizes.between(two, 10, 22), 150_000)
    assert.strictEqual(Sizes.between(two, 20, 22), 50_000)
    assert.strictEqual(Sizes.between(two, 12, 15), 30_000)
  })

  it("are 0 for entries with no reported size", () => {
    assert.strictEqual(Sizes.between(Sizes.none, 0, 100), 0)
    const late = Sizes.add(Sizes.none, 100, 101, 5000)
    assert.deepStrictEqual([Sizes.between(late, 0, 100), Sizes.between(late, 0, 500)], [0, 5000])
  })

  it("are not spread over intervening entries without bytes", () => {
    const sizes = Sizes.add(Sizes.add(Sizes.none, 0, 1, 20_000), 50, 51, 20_000)

    assert.deepStrictEqual([Sizes.between(sizes, 1, 50), Sizes.between(sizes, 50, 51)], [0, 20_000])
  })

  it("use fewer marks for small batches", () => {
    const many = Array.from({ length: 100 }, (_, i) => i)
      .reduce<Sizes.Sizes>((sizes, last) => Sizes.add(sizes, last, last + 1, 100), Sizes.none)

    assert.strictEqual(Sizes.between(many, 0, 100), 10_000)
    assert.strictEqual(many.length, 2)
  })

  it.prop("never decrease and are never negative", [history], ([changes]) => {
    const { first, last, sizes } = after(changes)
    for (let index = Math.max(0, first - 3); index < last + 3; index++) {
      assert.isAtLeast(Sizes.upTo(sizes, index + 1), Sizes.upTo(sizes, index))
    }
    assert.isAtLeast(Sizes.between(sizes, first, last), 0)
  }, { arbitrary: { runs: 200, seed: 1 } })

  it.prop("use a logarithmic number of marks, in order", [history], ([changes]) => {
    const { sizes } = after(changes)
    assert.isAtMost(sizes.length, maxMarks(Sizes.total(sizes)))
    sizes.slice(1).forEach((mark, i) => {
      assert.isAbove(mark.index, sizes[i]?.index ?? Number.NaN)
      assert.isAtLeast(mark.bytes, sizes[i]?.bytes ?? Number.NaN)
    })
  }, { arbitrary: { runs: 200, seed: 2 } })

  it.prop("keep the exact total when marks are thinned out", [history], ([changes]) => {
    const added = changes.filter((each) => each._tag === "Add")
    const { last, sizes } = after(added)
    fairly(Sizes.between(sizes, 0, last), added.reduce((sum, { bytes }) => sum + bytes, 0), "all")
  }, { arbitrary: { runs: 200, seed: 3 } })

  it.prop("are unchanged for the entries that survive truncation or compaction", [
    history,
    Schema.Struct({ keep: below(100), drop: below(100) })
  ], ([changes, { drop, keep }]) => {
    const { first, last, sizes } = after(changes)
    const at = (share: number) => first + Math.floor((last - first) * share / 100)
    const [low, high] = [Math.min(at(drop), at(keep)), Math.max(at(drop), at(keep))]

    fairly(Sizes.between(Sizes.truncateAfter(sizes, high), first, high), Sizes.between(sizes, first, high), "truncated")
    fairly(Sizes.between(Sizes.dropUpTo(sizes, low), low, last), Sizes.between(sizes, low, last), "dropped")
    assert.strictEqual(Sizes.between(Sizes.truncateAfter(sizes, high), high, last), 0)
    assert.strictEqual(Sizes.between(Sizes.dropUpTo(sizes, low), first, low), 0)
  }, { arbitrary: { runs: 200, seed: 4 } })
})

describe("the retained bytes", () => {
  /** Equal batches, each with one entry of `2 ** scale` bytes among `small` entries of 1 byte. */
  const Phase = Schema.Struct({ batches: below(200), scale: below(22), small: below(8), at: below(8) })

  it.prop("reach the limit, and exceed it by at most the documented error", [
    Arbitrary.array(Arbitrary.schema(Phase), { minLength: 5, maxLength: 20 }),
    Schema.Struct({ scale: below(29), lag: below(100) })
  ], ([phases, { lag, scale }]) => {
    const [limit, exact] = [2 ** scale, [0]]
    const between = (from: number, to: number) => (exact[to] ?? Number.NaN) - (exact[from] ?? Number.NaN)
    let [sizes, first, last, batch] = [Sizes.none, 0, 0, 16 * 1024]
    for (const { at, batches, scale, small } of phases) {
      for (let n = 0; n < batches; n++, last += small + 1) {
        for (let i = 0; i <= small; i++) exact.push(between(0, last + i) + (i === at % (small + 1) ? 2 ** scale : 1))
        sizes = Sizes.add(sizes, last, last + small + 1, 2 ** scale + small)
        batch = Math.max(batch, 2 ** scale + small)
      }
      const snapshot = Math.max(0, last - lag)
      first = Math.max(first, Sizes.startOfLast(sizes, snapshot, limit))
      assert.isAtLeast(between(first, snapshot), Math.min(limit, between(0, snapshot)))
      assert.isAtMost(between(first, snapshot), limit * 17 / 16 + between(snapshot, last) / 7 + 2.1 * batch)
      assert.isAtMost(sizes.length, maxMarks(Sizes.total(sizes)))
      sizes = Sizes.dropUpTo(sizes, first)
    }
  }, { arbitrary: { runs: 200, seed: 6 } })
})

describe("the entries that fit in a window", () => {
  it("are all entries if their sizes are unknown", () => {
    assert.strictEqual(Sizes.within(Sizes.none, 5, 900, 1), 900)
  })

  it("are always at least one", () => {
    const large = Sizes.add(Sizes.none, 0, 3, 3_000_000)

    assert.deepStrictEqual([Sizes.within(large, 0, 3, 10), Sizes.within(large, 0, 3, 2_000_000)], [1, 2])
    assert.strictEqual(Sizes.within(large, 3, 3, 10), 3)
  })

  it.prop("are the longest prefix within the limit", [
    history,
    Schema.Struct({ from: below(100), limit: below(100), bytes: below(500_000) })
  ], ([changes, window]) => {
    const { first, last, sizes } = after(changes)
    const from = first + Math.floor((last - first) * window.from / 100)
    const limit = from + Math.floor((last - from) * window.limit / 100)
    const found = Sizes.within(sizes, from, limit, window.bytes)

    assert.isTrue(from <= found && found <= limit)
    assert.isTrue(found <= from + 1 || Sizes.between(sizes, from, found) <= window.bytes, "the entries fit")
    assert.isTrue(
      found === limit || Sizes.between(sizes, from, found + 1) > window.bytes,
      "one more entry does not fit"
    )
  }, { arbitrary: { runs: 300, seed: 5 } })
})

describe("a leader's state", () => {
  const settings = { snapshotEntries: 1_000_000_000, snapshotBytes: 1e15 }
  const batch = 500

  /** Appends, commits and applies 100-byte commands until the log has the given number of entries. */
  const grow = (leader: State.State, entries: number): State.State => {
    let state = leader
    while (state.log.last < entries) {
      const bytes = batch * 100
      const [proposed] = step(state, { _tag: "Propose", now: state.now, batch: 1, count: batch, bytes })
      const [committed] = receiveMessage(flushed(proposed)[0], accepted("n2", 1, proposed.log.last))
      const [both] = receiveMessage(committed, accepted("n3", 1, proposed.log.last))
      state = step(both, { _tag: "Applied", now: both.now, index: both.handed })[0]
    }
    return state
  }

  it("stays below 8 KiB with a million entries", () => {
    const counts = [1_000, 10_000, 100_000, 1_000_000]
    const states: Array<State.State> = []
    for (const count of counts) {
      states.push(grow(states.at(-1) ?? receiveMessage(leading({ settings }), accepted("n2", 1, 1))[0], count))
    }
    const sizes = states.map((state) => JSON.stringify(state).length)

    process.stdout.write(
      `engine state of a leader: ${counts.map((count, i) => `${sizes[i]} bytes with ${count} entries`).join(", ")}\n`
    )
    const [million] = states.slice(-1)
    assert.isAtLeast(million?.commit ?? 0, 1_000_000)
    assert.strictEqual(
      million && Sizes.between(million.log.sizes, 1, million.log.last),
      (million?.log.last ?? 0) * 100 - 100
    )
    assert.deepStrictEqual(million && [million.log.runs.length, million.log.memberships.length], [1, 0])
    // Allow for longer numbers and the maximum number of size marks.
    for (const size of sizes) assert.isAtMost(size, (sizes[0] ?? 0) + maxMarks(100_000_000) * 40)
    assert.isAtMost(Math.max(...sizes), 8 * 1024)
    assert.strictEqual(Log.lastTerm(states[0]?.log ?? Log.empty()), 1)
  })
})
