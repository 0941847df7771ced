import { assert, describe, it } from "@effect/vitest"
import { Iterable, Result } from "effect"
import * as SortedMap from "effect-raft/SortedMap"
import { inspect } from "node:util"
import type { ReadSet } from "../../../../src/internal/service/definition/localQueries.ts"
import { ReadSets } from "../../../../src/internal/service/watch/readSets.ts"

interface State {
  readonly map: SortedMap.SortedMap<number, number>
  readonly count: number
}

const filled = (length: number, value: number) =>
  SortedMap.fromIterable(Iterable.makeBy((key) => [key, value] as const, { length }))

/** Tracks one query on a state that the test replaces. */
const watching = (query: (state: State) => unknown, isSealed = true) => {
  const sets = new ReadSets()
  let state: State = { map: filled(3, 0), count: 0 }
  let revision = 0
  let calls = 0
  sets.advance(state, revision, isSealed)
  // The view has the type of the state.
  const run = (previous?: ReadSet) => sets.track(state, (view) => query(view as State), previous)
  const { reads, value } = run()
  reads.subscribe(revision, () => calls++)
  /** Returns whether the change has woken the query. */
  const wakes = (change: (state: State) => Partial<State>) => {
    state = { ...state, ...change(state) }
    calls = 0
    sets.advance(state, ++revision, isSealed)
    return calls > 0
  }
  return { holds: () => sets.holds({ reads, revision: 0, value }), reads, run, sets, state, value, wakes }
}

const setRow = (key: number) => ({ map }: State) => ({ map: SortedMap.set(map, key, 1) })

class Hiding {
  readonly #state: State

  constructor(state: State) {
    this.#state = state
  }

  get size(): number {
    return this.#state.map.size
  }
}

describe("a tracked query", () => {
  it.each<[string, (state: State) => unknown]>([
    ["the state", (state) => [state.count, state]],
    ["a map", ({ map }) => new Set([{ map }])],
    ["an iterator", ({ map }) => SortedMap.range(map)],
    ["a lazy iterable", ({ map }) => Iterable.map(map, String)],
    ["a getter", ({ map }) => Object.defineProperty({}, "size", { get: () => map.size })],
    ["a private field", (state) => [state.count, new Hiding(state)]]
  ])("depends on every row if its result holds %s", (_, query) => {
    assert.isTrue(watching(query).wakes(setRow(9)))
  })

  it("can clone the state, even if it would catch the error", () => {
    assert.strictEqual(watching((state) => structuredClone(state).count).value, 0)
    assert.isTrue(watching((state) => Result.isSuccess(Result.try(() => structuredClone(state)))).value)
  })

  it("prints the state as it is, and then depends on all of it", () => {
    const printed: Array<string> = []
    const { state, wakes } = watching((state) => [state.count, printed.push(inspect(state))])
    assert.deepStrictEqual(printed, [inspect(state)])
    assert.isTrue(wakes(setRow(9)))
  })

  it("depends on the whole of an unsealed state", () => {
    assert.isTrue(watching(({ count }) => count, false).wakes(setRow(9)))
  })

  it("depends on the whole map if it reads very many keys", () => {
    const { reads, wakes } = watching(({ map }) => Array.from({ length: 5000 }, (_, key) => SortedMap.has(map, key)))
    assert.isBelow(reads.topics.length, 1100)
    assert.isTrue(wakes(setRow(4999)))
  })

  it("is woken by a change that is too large to compare, and by a restore", () => {
    assert.isTrue(watching(({ map }) => SortedMap.get(map, 1)).wakes(() => ({ map: filled(9000, 1) })))
    const { holds, sets } = watching(({ map }) => SortedMap.get(map, 1))
    sets.reset()
    assert.isFalse(holds())
  })

  it("stays outdated after the record of its change is dropped", () => {
    const { holds, wakes } = watching(({ map }) => SortedMap.get(map, -1))
    assert.isFalse(wakes(setRow(1)))
    assert.isTrue(holds())
    assert.isTrue(wakes(setRow(-1)))
    for (let start = 0; start < 80_000; start += 4000) {
      const keys = Iterable.range(start, start + 3999)
      wakes(() => ({ map: SortedMap.fromIterable([[-1, 1], ...Iterable.map(keys, (key) => [key, 2] as const)]) }))
    }
    assert.isFalse(holds())
  })

  it("receives the map itself after it has read it whole, so that a cache by identity works", () => {
    let received: unknown
    const { reads, run, state } = watching(({ map }) => SortedMap.size(received = map))
    assert.isTrue(received !== state.map)
    run(reads)
    assert.isTrue(received === state.map)
  })
})
