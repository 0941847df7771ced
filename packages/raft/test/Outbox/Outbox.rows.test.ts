/** Tests a queue as a field of a state, without a worker. */
import { assert, it } from "@effect/vitest"
import { DateTime, Effect, Schema } from "effect"
import { Outbox, Replicated } from "effect-raft"
import * as Queues from "../../../../test/states/Queues.ts"
import { machineOf } from "../fixtures/DeclaredStates.ts"

const Jobs = Outbox.schema(Schema.String)
const empty = Outbox.empty(Jobs)
const State = Schema.Struct({ jobs: Jobs })

const Reply = Schema.Struct({ runs: Schema.Array(Schema.Struct({ id: Schema.Int, round: Schema.Int })) })
const Outcomes = Schema.Struct({ outcomes: Schema.Array(Schema.fromJsonString(Schema.Struct({ id: Schema.Int }))) })

const fixed = { token: 1, from: { id: 0, round: 0 }, limit: 9, isLast: false, suspects: { crashes: 2, turn: 1 } }

/** Three items of one group, and a worker that is driven by hand. */
const group = Effect.gen(function*() {
  const { apply } = yield* Queues.start()
  for (const item of ["a1", "a2", "a3"]) yield* apply(["Add", { item, group: "a", at: 0 }], 1)
  let claims: typeof Reply.Type["runs"] = []
  /** Ends the claimed run with `report`, and returns the IDs that are claimed afterwards. */
  const exchange = Effect.fnUntraced(function*(report: object, concurrency = 9) {
    const reports = claims.map(({ id, round }) => ({ id, round, ...report }))
    const reply = yield* apply(["jobs.exchange1", { ...fixed, reports, concurrency }], 1)
    claims = Schema.decodeUnknownSync(Reply)(reply).runs
    return claims.map(({ id }) => id)
  })
  yield* exchange({})
  return { exchange, apply: (name: string, payload: object) => apply([name, payload], 1) }
})

const success = { _tag: "Success", value: 1 }
const failure = (delay: number | null) => ({ _tag: "Failure", cause: "down", delay })

it.effect("retried dead letters precede a newer item that has not started, in their own order", () =>
  Effect.gen(function*() {
    const { apply, exchange } = yield* group
    yield* exchange(failure(null))
    yield* exchange(failure(null), 0)
    for (const id of [2, 1]) yield* apply("Retry", { id })
    assert.deepStrictEqual(yield* Effect.replicateEffect(exchange(success), 4), [[1], [2], [3], []])
  }))

it.effect("a retried dead letter waits for its group's run, but not for that item's next attempt", () =>
  Effect.gen(function*() {
    const { apply, exchange } = yield* group
    assert.deepStrictEqual(yield* exchange(failure(null)), [2])
    yield* apply("Retry", { id: 1 })
    assert.deepStrictEqual(yield* exchange(failure(0)), [1])
    assert.deepStrictEqual(yield* Effect.replicateEffect(exchange(success), 3), [[2], [3], []])
  }))

it.effect("`onOutcome` sees a success once, although its report is repeated or its run was taken over", () =>
  Effect.gen(function*() {
    const { apply, exchange } = yield* group
    const report = (id: number, round: number) =>
      apply("jobs.exchange1", { ...fixed, token: 2, concurrency: 9, reports: [{ ...success, id, round }] })
    yield* exchange(success)
    // The first of these takes item 2 over, and claims it again in round 3.
    for (const [id, round] of [[1, 1], [2, 2], [2, 3], [2, 3]] as const) yield* report(id, round)
    const { outcomes } = Schema.decodeUnknownSync(Outcomes)(yield* apply("Read", {}))
    assert.deepStrictEqual(outcomes.map(({ id }) => id), [1, 2])
  }))

it.effect("a reply repeats the claims of a lost one, in pages", () =>
  Effect.gen(function*() {
    const { apply } = yield* group
    yield* apply("Add", { item: "b1", group: "b", at: 0 })
    const request = (part: object) => apply("jobs.exchange1", { ...fixed, concurrency: 9, reports: [], ...part })
    const runsOf = (reply: unknown) => Schema.decodeUnknownSync(Reply)(reply).runs
    const [lost, later] = [{ id: 1, round: 1 }, { id: 4, round: 2 }]
    assert.deepStrictEqual(runsOf(yield* request({})), [lost, later])
    const page = yield* request({ limit: 1 })
    assert.deepStrictEqual(runsOf(page), [lost])
    assert.deepNestedInclude(page, { next: later })
    assert.deepStrictEqual(runsOf(yield* request({ from: later })), [later])
  }))

it.effect("an operator retries and deletes only dead letters", () =>
  Effect.gen(function*() {
    const { apply, exchange } = yield* group
    yield* Effect.replicateEffect(exchange(failure(null)), 2)
    const calls = [["delete", 3], ["delete", 1], ["retry", 1], ["retry", 2], ["retry", 2]] as const
    const replies = yield* Effect.forEach(calls, ([name, id]) => apply(`jobs.${name}1`, { id }))
    assert.deepStrictEqual(replies, ["NotDead", "Done", "NotFound", "Done", "NotDead"])
    assert.deepStrictEqual(yield* Effect.replicateEffect(exchange(success), 2), [[2], []])
  }))

it.effect("an empty queue from a handler cancels all items, and reuses no ID", () =>
  Effect.gen(function*() {
    const { apply, exchange } = yield* group
    yield* apply("Reset", {})
    yield* apply("Add", { item: "a4", group: "a", at: 0 })
    assert.deepStrictEqual(yield* Effect.replicateEffect(exchange(success), 2), [[4], []])
  }))

it.effect("a handler that returns an older queue fails", () =>
  Effect.gen(function*() {
    const { current, run } = yield* machineOf(State, { jobs: empty })
    const add = run(({ jobs }) => ({ jobs: Outbox.add(jobs, "job") }))
    const older = yield* Effect.andThen(add, current)
    yield* add
    assert.include(String(Object(yield* run(() => older)).defect), "Derive it from state.jobs")
    assert.strictEqual(Outbox.counts((yield* current).jobs).pending, 2)
  }))

it("`at` is a number or a date, and `group` a string", () => {
  for (const at of [5, new Date(5), DateTime.makeUnsafe(5)]) {
    assert.deepStrictEqual(Array.from(Outbox.add(empty, "job", { at }).rows, ([, row]) => row.dueAt), [5])
  }
  for (const at of [Number.NaN, Infinity, new Date("never")]) {
    assert.throws(() => Outbox.add(empty, "job", { at }), "must be a finite number or a valid date")
  }
  const untyped: object = { group: 1 }
  assert.throws(() => Outbox.add(empty, "job", untyped), "must be a string")
})

class Box extends Schema.Class<Box>("Box")({ jobs: Jobs }) {}

it.each(Object.entries({
  "the whole state": Jobs,
  "a class": Box,
  "a union": Schema.NullOr(State),
  "a nested struct": Schema.Struct({ inner: State }),
  "an optional key": Schema.Struct({ jobs: Schema.optionalKey(Jobs) }),
  "a nullable field": Schema.Struct({ jobs: Schema.NullOr(Jobs) }),
  "a record": Schema.Record(Schema.String, Jobs),
  "an item": Schema.Struct({ jobs: Outbox.schema(Jobs) })
}))("a queue that no worker could reach is refused: %s", (_, state) => {
  const define = () => Replicated.Service()("test/Lost", { state, commands: {}, queries: {} })
  assert.throws(define, "Outbox.schema as a required field")
})
