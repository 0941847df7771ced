/** Tests the rehearsal of a log at feature level 5. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Table } from "effect-raft"
import { randomUUID } from "node:crypto"
import { call, type Definition, edit, enable, found, other, rehearse, seal, service } from "../fixtures/RehearsedLog.ts"

describe("a tightened check", () => {
  const Positive = Schema.Int.check(Schema.isGreaterThanOrEqualTo(0))
  const stateOf = (Amount: Schema.Codec<number>) => {
    const Amounts = Table.schema(Schema.Int, Amount, { indexes: {} })
    const empty = Table.empty(Amounts)
    return { empty, State: Schema.Struct({ all: Amounts.pipe(Schema.withDecodingDefaultType(Effect.succeed(empty))) }) }
  }
  type State = ReturnType<typeof stateOf>["State"]["Type"]
  const set = ({ all }: State, n: number) => ({ all: Table.set(all, 0, n) })
  const guarded = { version: 2, previousEdit: set, edit: (state: State, n: number) => n < 0 ? state : set(state, n) }
  const release = (Amount: Schema.Codec<number>, definition: Definition<State> = {}) => {
    const { empty, State } = stateOf(Amount)
    const other = ({ all }: State, n: number) => ({ all: Table.set(all, 1, n) })
    return service(State, { all: empty }, { edit: set, other, ...definition })
  }
  const log = [seal(), edit(-1), edit(2), edit(-2), edit(3)]

  it.effect.each([{}, guarded])(
    "is reported without a first deploy, even if no stored row fails it",
    (definition) =>
      Effect.map(rehearse(release(Schema.Int), release(Positive, definition), log), (report) => {
        assert.deepStrictEqual(found(report), ["CheckTightened 2"])
        assert.match(JSON.stringify(report.problems), /Shop.Edit stores.*entry 3: .*First deploy, without the check/)
      })
  )

  it.effect("is reported until a snapshot has replaced the earlier calls", () =>
    Effect.gen(function*() {
      const [before, after] = [release(Schema.Int, guarded), release(Positive, guarded)]
      const later = [call("Edit@2", { n: -1 }), call("Edit@2", { n: 4 })]
      const report = yield* rehearse(before, after, [...log, ...later])
      assert.deepStrictEqual(found(report), ["CheckTooEarly 2"])
      assert.include(report.problems[0]?.advice, "effect-raft snapshot")
      assert.deepStrictEqual(found(yield* rehearse(before, after, [seal(), ...later], { all: [[0, 3]] })), [])
    }))

  it.effect("is reported for a stored row, and for the calls that keep it under a decoding default", () =>
    Effect.gen(function*() {
      const after = (log: Parameters<typeof rehearse>[2]) =>
        Effect.map(rehearse(release(Schema.Int), release(Positive), log, { all: [[0, -1]] }), found)
      assert.deepStrictEqual(yield* after([seal()]), ["InvalidRows 1"])
      assert.deepStrictEqual(yield* after([seal(), other(1), edit(1)]), ["CheckTooEarly 1"])
    }))

  it.effect("is reported for onDue", () => {
    const timed = {
      due: ({ all }: State) => Table.size(all) === 0 ? 5 : Infinity,
      onDue: (state: State) => set(state, -1)
    }
    return Effect.map(
      rehearse(release(Schema.Int, timed), release(Positive, timed), [seal("app/Shop+due"), { time: 5 }, edit(1)]),
      (report) => assert.match(found(report) + JSON.stringify(report), /^CheckTightened 1\{.*Shop.onDue stores/)
    )
  })

  it.effect("changes no call below feature level 5", () =>
    Effect.map(
      rehearse(release(Schema.Int), release(Positive), log.with(0, enable())),
      (report) => assert.deepStrictEqual(found(report), [])
    ))

  it.effect("is reported if it is loosened again, and has failed a logged call", () =>
    Effect.map(rehearse(release(Positive), release(Schema.Int), log), (report) => {
      assert.deepStrictEqual(found(report), ["UndeclaredEdit 2"])
      assert.match(report.problems[0]?.example ?? "", /^entry 3: the exception .* becomes success/)
    }))
})

describe.each(["cluster", "date"] as const)("a service in %s time", (time) => {
  const date = Date.UTC(2031, 4, 6)
  const State = Schema.Struct({ at: Schema.Array(Schema.Int), stamp: Schema.Natural })
  type State = typeof State.Type
  const due = ({ at }: State) => Math.min(...at)
  const close = (state: State, now: number): State => ({ at: state.at.filter((each) => each > now), stamp: Date.now() })
  const schedule = ({ at }: State, n: number): State => ({
    at: [...at, time === "date" ? date + n : n],
    stamp: Date.now()
  })
  const release = (definition: Definition<State> = {}) =>
    service(State, { at: [], stamp: 0 }, { edit: schedule, due, onDue: close, time, ...definition })
  const newDue = (onDue: typeof close, definition: Definition<State> = {}) =>
    release({ onDue, dueVersion: 2, previousDue: { due, onDue: close }, ...definition })
  const newEdit = (edit: typeof schedule) => release({ version: 2, previousEdit: schedule, edit })
  const capabilities = [`app/Shop+${time}`, "app/Shop+due"]
  const log = [{ time: 1, date: date + 1 }, seal(...capabilities), edit(500), edit(900), edit(950), { time: 500 }]
  const unsealed = log.with(1, enable(...capabilities))
  const after = (next: ReturnType<typeof release>, entries = log) =>
    Effect.map(rehearse(release(), next, entries), found)

  it.effect("gives every version of its handlers the dates of their entries", () =>
    Effect.gen(function*() {
      const seen = new Set<string>()
      const spy = (name: string, handler: typeof close): typeof close => (state, n) => {
        seen.add(`${name} ${Date.now() - date}`)
        return handler(state, n)
      }
      const next = newDue(spy("onDue@2", close), {
        version: 2,
        previousEdit: spy("Edit", schedule),
        edit: spy("Edit@2", schedule),
        previousDue: { due, onDue: spy("onDue", close) }
      })
      assert.deepStrictEqual(yield* after(next), [])
      assert.includeMembers([...seen], ["Edit 1", "Edit@2 1", "onDue 500", "onDue@2 500", "onDue@2 900"])
      assert.isEmpty([...seen].filter((each) => !/ \d{1,3}$/.test(each)))
    }))

  it.effect("reports a new version that the seal fails or refuses", () =>
    Effect.gen(function*() {
      const inPlace = (state: State, now: number) =>
        now % 1000 === 950 ? Object.assign(state, { at: [] }) : close(state, now)
      const cases = [
        [newDue(inPlace), "changes its state in place"],
        [newDue((state, now) => ({ ...close(state, now), stamp: -1 })), "fails a check"],
        [newEdit((state) => Object.assign(state, { stamp: 1 })), "changes its state in place"],
        [newEdit((state) => ({ ...state, stamp: -1 })), "fails a check"],
        [newEdit((state) => ({ ...state, stamp: parseInt(randomUUID().slice(-12), 16) })), "is not deterministic"]
      ] as const
      for (const [next, cause] of cases) {
        // A state from before the seal is not frozen.
        for (const entries of cause.endsWith("in place") ? [log] : [log, unsealed]) {
          const { problems } = yield* rehearse(release(), next, entries)
          assert.deepStrictEqual(problems.map(({ kind }) => kind), ["NewVersionFails"], cause)
          assert.include(problems[0]?.example, cause)
        }
      }
    }))

  it.effect("reports a new due that returns a date only in cluster time", () =>
    Effect.gen(function*() {
      const next = newDue(close, { due: ({ at }) => at.length > 0 ? date + 1000 : Infinity })
      assert.lengthOf(yield* after(next), time === "date" ? 0 : 1)
      assert.lengthOf(yield* after(next, unsealed), time === "date" ? 0 : 1)
    }))
})
