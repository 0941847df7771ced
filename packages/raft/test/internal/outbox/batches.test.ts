/** Tests the sizes of a worker's exchanges, and its search for an item that makes them fail. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Logger } from "effect"
import { Batches } from "../../../src/internal/outbox/batches.ts"
import type { Reply, Report, Request } from "../../../src/internal/outbox/exchange.ts"

type Part = Pick<Request, "from" | "limit" | "reports">

const empty: Reply = { round: 1, runs: [], next: null }

const successes = (length: number, value = ""): Array<Report> =>
  Array.from({ length }, (_, id) => ({ _tag: "Success", id, round: 1, value }))

const runsOf = (length: number, item: string) =>
  Array.from({ length }, (_, id) => ({
    id,
    round: 1,
    item,
    failures: 0,
    failingFor: 0,
    crashes: 0,
    isCancelled: false
  }))

/** Exchanges until nothing is left, and returns the requests. */
const drain = Effect.fn(function*(reports: Array<Report>, answer: (part: Part, index: number) => Reply) {
  const parts: Array<Part> = []
  const batches = new Batches("calls", reports, (part) => Effect.sync(() => answer(part, parts.push(part) - 1)))
  do yield* batches.exchange(true)
  while (batches.isUnfinished && parts.length < 100)
  return parts
}, Effect.provide(Logger.layer([])))

it.effect("a request has at most 1,000 reports, and about a mebibyte", () =>
  Effect.gen(function*() {
    const sizes = (parts: ReadonlyArray<Part>) => parts.map(({ reports }) => reports.length)
    assert.deepStrictEqual(sizes(yield* drain(successes(2500), () => empty)), [1000, 1000, 500])
    assert.deepStrictEqual(sizes(yield* drain(successes(4, "x".repeat(500_000)), () => empty)), [2, 2])
  }))

it.effect("replies start small, continue at `next`, and grow to 1,000 runs or a mebibyte", () =>
  Effect.gen(function*() {
    const withItem = (item: string) =>
      drain([], ({ limit }, id) => ({ round: 1, runs: runsOf(limit, item), next: id < 4 ? { round: 1, id } : null }))
    const small = yield* withItem("")
    assert.deepStrictEqual(small.map(({ limit }) => limit), [16, 64, 256, 1000, 1000])
    assert.deepStrictEqual(small.at(-1)?.from, { round: 1, id: 3 })
    assert.strictEqual((yield* withItem("x".repeat(300_000))).at(-1)?.limit, 4)
  }))

it.effect("only the report with a defect is rejected, and the batches then grow again", () =>
  Effect.gen(function*() {
    const stored: Array<Report> = []
    const parts = yield* drain(successes(600), ({ reports }) => {
      if (reports.some(({ _tag, id }) => id === 0 && _tag === "Success")) throw new Error("a bug")
      stored.push(...reports)
      return empty
    })
    assert.deepStrictEqual(stored.map(({ _tag }) => _tag), ["Rejected", ...Array(599).fill("Success")])
    assert.isBelow(parts.length, 30)
  }))

it.effect("no item is blamed if an empty exchange fails too, or if its rejection does", () =>
  Effect.gen(function*() {
    const reports = successes(2)
    assert.isTrue(Exit.hasDies(yield* Effect.exit(drain(reports, () => assert.fail()))))
    assert.deepStrictEqual(reports, successes(2))
    const rejection = drain(successes(1), ({ reports }) => reports.length > 0 ? assert.fail() : empty)
    assert.isTrue(Exit.hasDies(yield* Effect.exit(rejection)))
  }))
