/** Tests the list of the calls that would fail after `finalize`. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Option, Redacted, Result, Schema } from "effect"
import { Replicated, Table } from "effect-raft"
import { produce } from "immer"
import { DateTime as Luxon } from "luxon"
import { nanoid } from "nanoid"
import { randomUUID } from "node:crypto"
import type { Forecast } from "../../src/integration/Rehearse.ts"
import type { EntryMetadata } from "../../src/internal/commands/entryFormat.ts"
import {
  call,
  type Definition,
  edit,
  enable,
  forecast,
  found,
  other,
  rehearse,
  seal,
  service
} from "../fixtures/RehearsedLog.ts"

const level4 = (...names: Array<string>) => enable("effect-raft/shared-rows", ...names)

const listed = (result: Forecast | undefined) =>
  (result ?? assert.fail("no forecast")).failures.map(({ count, entry, handler = "", kind }) =>
    `${kind} ${handler.replace("app/Shop.", "")} ${count} at ${entry}`
  )

let nanos = 0n
const takeASecond = () => (nanos += 1_000_000_000n) > 0

/** Time passes only in `takeASecond`. */
const withCosts = <A, E>(effect: Effect.Effect<A, E>) =>
  Clock.clockWith((clock) =>
    Effect.provideService(
      effect,
      Clock.Clock,
      Object.create(clock, { monotonicTimeNanosUnsafe: { value: () => nanos } })
    )
  )

const Id = Schema.String.check(Schema.makeFilter((id) => id !== "slow to copy" || takeASecond()))
const Balance = Schema.Int.check(Schema.isGreaterThanOrEqualTo(0))
const Accounts = Table.schema(Schema.Int, Schema.Struct({ balance: Balance, id: Id }), { indexes: {} })
type Accounts = typeof Accounts.Type
const bank = (definition: Definition<Accounts>) => service(Accounts, Table.empty(Accounts), definition)
const open = (all: Accounts, n: number, id = "") => Table.set(all, n, { balance: 10, id })
const change = (all: Accounts, n: number, by: number) =>
  Option.match(Table.get(all, n), {
    onNone: () => all,
    onSome: (row) => Table.set(all, n, { ...row, balance: row.balance + by })
  })
const inPlace = (all: Accounts, n: number) => {
  Option.map(Table.get(all, n), (row) => Object.assign(row, { balance: row.balance + 20 }))
  return all
}

describe("a mistaken command", () => {
  it.effect("is listed with its count, first entry, cause and remedy", () =>
    Effect.map(
      forecast(bank({ other: open, edit: inPlace }), [level4(), other(1), edit(2), edit(1), edit(1)]),
      (result) => {
        assert.deepStrictEqual(listed(result), ["ChangesInPlace Edit 2 at 5"])
        assert.match(result?.failures[0]?.example ?? "", /^entry 5: .*'balance'/)
        assert.match(result?.failures[0]?.advice ?? "", /^Change a copy.*`previous`/)
      }
    ))

  it.effect("runs on the rows that a refused command has created", () =>
    Effect.map(
      forecast(bank({ other: (all, n) => open(all, n, randomUUID()), edit: (all, n) => change(all, n, -6) }), [
        level4(),
        ...[1, 2].map(other),
        ...[1, 2, 1, 1].map(edit)
      ]),
      (result) =>
        assert.deepStrictEqual(listed(result), [
          "NotDeterministic Other 2 at 3",
          "InvalidState Edit 2 at 7",
          "InvalidRows  1 at undefined"
        ])
    ))

  const spend = bank({
    other: (all, n) => !Table.has(all, n) ? open(all, n) : inPlace(all, n),
    edit: (all, n) => change(all, n, -25)
  })
  const spending = [level4(), other(), other(), edit(), other(), edit(), other(), edit()]
  const overdrawn = ["ChangesInPlace Other 3 at 4", "InvalidState Edit 1 at 9", "InvalidRows  1 at undefined"]

  it.effect("runs on what earlier commands have changed in place", () =>
    Effect.map(forecast(spend, spending), (result) => {
      assert.deepStrictEqual([listed(result), result?.unchecked], [overdrawn, []])
    }))

  it.effect("is still listed if there is no time to copy the state again", () =>
    Effect.map(withCosts(forecast(spend, spending, [[0, { balance: 0, id: "slow to copy" }]])), (result) => {
      assert.deepStrictEqual(listed(result), overdrawn)
      assert.match(result?.unchecked.join() ?? "", /^5 calls of app.Shop got fewer checks/)
    }))

  it.effect("is listed if only a late call takes its random branch", () => {
    const layer = bank({ edit: (all, n) => open(all, n, takeASecond() && n === 30 ? randomUUID() : "") })
    const log = [level4(), ...Array.from({ length: 40 }, (_, n) => edit(n))]
    return Effect.map(
      withCosts(forecast(layer, log)),
      (result) => assert.deepStrictEqual(listed(result), ["NotDeterministic Edit 1 at 33"])
    )
  })

  it.effect("is listed if only its reply counts its calls", () => {
    class Shop extends Replicated.Service<Shop>()("app/Shop", {
      state: Schema.Null,
      commands: { Next: Replicated.command({ success: Schema.Int }) },
      queries: {}
    }) {}
    let counter = 0
    return Effect.map(
      forecast(Shop.toLayer(null, { Next: () => [null, counter++] }), [level4(), call("Next"), call("Next")]),
      (result) => assert.deepStrictEqual(listed(result), ["NotDeterministic Next 2 at 3"])
    )
  })

  it.effect("is listed if it wraps the error of a frozen row", () => {
    const wrapping = (all: Accounts, n: number) =>
      Result.getOrThrowWith(Result.try(() => inPlace(all, n)), () => new Error("cannot pay"))
    return Effect.map(
      forecast(bank({ other: open, edit: wrapping }), [level4(), other(), edit(), edit()]),
      (result) => assert.deepStrictEqual(listed(result), ["ChangesInPlace Edit 2 at 4"])
    )
  })

  it.effect.each([0, 1])("is listed if a frozen row drops its write without an error", (calls) => {
    const sloppy = (all: Accounts) => (Option.map(Table.get(all, 1), (row) => Reflect.set(row, "balance", 7)), all)
    const layer = bank({ other: (all) => Table.size(all) === 0 ? open(all, 1) : change(all, 1, 1), edit: sloppy })
    return Effect.map(forecast(layer, [level4(), other(), edit(), ...[other()].slice(0, calls)]), (result) => {
      assert.deepStrictEqual(listed(result), ["ChangesInPlace  1 at undefined"])
      assert.strictEqual(result?.failures[0]?.example, "state.balance at the key 1: 10 becomes 7")
    })
  })

  it.effect("is not listed once a new version corrects it", () =>
    Effect.gen(function*() {
      const log = [level4(), other(), edit(), edit()]
      for (const previousEdit of [inPlace, (all: Accounts) => open(all, 1, randomUUID())]) {
        const layer = bank({ other: open, version: 2, previousEdit, edit: (all, n) => change(all, n, 20) })
        const result = yield* forecast(layer, log)
        assert.deepStrictEqual([listed(result), result?.random.length], [[], previousEdit === inPlace ? 0 : 1])
      }
    }))

  it.effect.each([true, false])(
    "is listed if it is a version that has never run (previous: %s)",
    (hasPrevious) =>
      Effect.map(
        forecast(bank({ other: open, version: 2, ...hasPrevious && { previousEdit: open }, edit: inPlace }), [
          level4(),
          other(),
          edit()
        ]),
        (result) => assert.deepStrictEqual(listed(result), ["ChangesInPlace Edit@2 1 at 4"])
      )
  )

  it.effect("is only a note if it is invalid after a skipped call", () =>
    Effect.map(
      forecast(service(Balance, 0, { edit: (total, n) => total - n, other: (total, n) => total + n }), [
        level4(),
        call("Removed"),
        edit(),
        other()
      ]),
      (result) => {
        assert.deepStrictEqual(listed(result), [])
        assert.match(result?.unchecked.join() ?? "", /^1 call of app.Shop.Edit stored an invalid value, possibly/)
      }
    ))

  it.effect("hides the secrets that its example would quote", () => {
    const Short = Schema.Redacted(Schema.String).check(Schema.makeFilter((pin) => `${Redacted.value(pin)} is weak`))
    const layer = service(Schema.Struct({ pins: Schema.Array(Short), token: Schema.Redacted(Schema.String) }), {
      pins: [],
      token: Redacted.make("")
    }, {
      edit: (state) => ({ ...state, pins: [Redacted.make("hunter2")] }),
      other: (state) => ({ ...state, token: Redacted.make(`hunter${randomUUID()}`) })
    })
    return Effect.map(forecast(layer, [level4(), edit(), other()]), (result) => {
      assert.includeMembers(listed(result), ["InvalidState Edit 1 at 3", "NotDeterministic Other 1 at 4"])
      assert.notInclude(JSON.stringify(result), "hunter")
    })
  })
})

describe.each([3, 50])("an invalid row among %s", (length) => {
  const State = Schema.Struct({
    all: Accounts.pipe(Schema.withDecodingDefaultType(Effect.succeed(Table.empty(Accounts))))
  })
  const layer = service(
    State,
    { all: Table.empty(Accounts) },
    { edit: ({ all }, n) => ({ all: open(all, n) }), other: ({ all }, n) => ({ all: Table.remove(all, n) }) }
  )
  const stored = { all: Array.from({ length }, (_, n) => [n, { balance: n - 1, id: "" }]) }

  it.effect("is listed with the commands that change its field, if the table is small enough to be copied", () =>
    Effect.map(forecast(layer, [level4(), edit(7), edit(8)], stored), (result) => {
      assert.deepStrictEqual(
        listed(result),
        ["InvalidRows Edit 2 at 3", "InvalidRows  1 at undefined"].slice(+(length > 3))
      )
      assert.include(result?.failures.at(-1)?.example, "at the key 0")
    }))

  it.effect("is listed without any command", () =>
    Effect.map(forecast(layer, [], stored), (result) => assert.lengthOf(listed(result), 1)))

  it.effect("is not listed once a command has removed it", () =>
    Effect.map(forecast(layer, [level4(), edit(7), other(0)], stored), (result) => assert.isEmpty(listed(result))))
})

describe("a deadline", () => {
  const Times = Schema.Struct({ at: Schema.Array(Schema.Finite), winner: Schema.NonEmptyString })
  type Times = typeof Times.Type
  const close = ({ at, winner }: Times, now: number) => ({ at: at.filter((each) => each > now), winner })
  const timed = (definition: Definition<Times>) =>
    service(
      Times,
      { at: [], winner: "ann" },
      {
        edit: (state, n) => ({ ...state, at: [n, ...state.at] }),
        due: ({ at }) => Math.min(...at),
        onDue: close,
        ...definition
      }
    )
  const start = level4("app/Shop+due")
  const passing: ReadonlyArray<EntryMetadata> = [start, edit(5), edit(9), { time: 5 }, { time: 9 }]
  const date = Date.UTC(2027, 5)

  const mistakes: Record<string, Definition<Times>["onDue"]> = {
    ChangesInPlace: (state, now) => Object.assign(state, close(state, now)),
    InvalidState: (state, now) => ({ ...close(state, now), winner: now === 5 ? "" : "bob" })
  }

  it.effect.each(Object.entries(mistakes))(
    "lists %s in a logged, a new and a pending onDue",
    ([kind, onDue]) =>
      Effect.gen(function*() {
        const previousDue = { due: ({ at }: Times) => Math.min(...at), onDue: close }
        const count = kind === "InvalidState" ? 1 : 2
        for (const layer of [timed({ onDue }), timed({ onDue, dueVersion: 2, previousDue })]) {
          assert.deepStrictEqual(listed(yield* forecast(layer, passing)), [`${kind} onDue ${count} at 5`])
          assert.deepStrictEqual(listed(yield* forecast(layer, [start, edit(5)])), [`${kind} onDue 1 at undefined`])
        }
      })
  )

  it.effect("lists a random onDue, and the command that schedules it", () =>
    Effect.map(
      forecast(timed({ onDue: (state, now) => ({ ...close(state, now), winner: randomUUID() }) }), passing),
      (result) =>
        assert.deepStrictEqual(listed(result), ["NotDeterministic Edit 2 at 3", "NotDeterministic onDue 2 at 5"])
    ))

  it.effect("lists a due that sorts in place", () =>
    Effect.map(
      forecast(timed({ due: ({ at }) => Array.prototype.sort.call(at)[0] ?? Infinity }), passing),
      (result) => assert.match(listed(result).join(), /^ChangesInPlace due \d at 4$/)
    ))

  it.effect("lists a date in cluster time, also if it is only stored", () =>
    Effect.gen(function*() {
      const stored = "DateDeadline  1 at undefined"
      const result = yield* forecast(timed({}), [start, edit(date)])
      assert.deepStrictEqual(listed(result), ["DateDeadline Edit 1 at 3", stored])
      assert.match(JSON.stringify(result?.failures[0]), /toDates.*2027-06-01/)
      assert.deepStrictEqual(listed(yield* forecast(timed({}), [], { at: [date], winner: "ann" })), [stored])
    }))

  it.effect("is not listed if it is correct, stands for never, or will be converted", () =>
    Effect.gen(function*() {
      assert.isEmpty(listed(yield* forecast(timed({}), [...passing, edit(Number.MAX_SAFE_INTEGER)])))
      const converting = timed({ time: "date", toDates: (state) => state })
      assert.isEmpty(listed(yield* forecast(converting, [start, edit(date)])))
      const dated = [{ time: 1, date: date - 5 }, level4("app/Shop+date", "app/Shop+due"), edit(date), { time: 6 }]
      assert.isEmpty(listed(yield* forecast(converting, dated)))
    }))
})

describe("a correct handler", () => {
  const Rows = Schema.Struct({
    rows: Schema.Array(Schema.Struct({ n: Schema.Int, at: Schema.Date, text: Schema.String }))
  })
  type Rows = typeof Rows.Type
  const append = (text: () => unknown) => ({ rows }: Rows, n: number) => ({
    rows: [...rows, { n, at: new Date(0), text: String(text()) }]
  })
  const afterMillisecond = () => {
    for (const start = performance.now(); performance.now() < start + 1.1;);
    return Date.now()
  }
  const uses: Record<string, Definition<Rows>["edit"]> = {
    "Date.now": append(afterMillisecond),
    Luxon: append(() => Luxon.utc().plus({ months: 1 })),
    "a nanoid that is dropped": append(() => nanoid().length),
    Immer: (state, n) =>
      produce(state, ({ rows }) => {
        for (const row of rows) row.n++
        rows.push({ n, at: new Date(), text: "" })
      })
  }

  it.effect.each(Object.entries(uses))("with %s is neither listed nor a problem", ([, use]) =>
    Effect.gen(function*() {
      const layer = service(Rows, { rows: [] }, { ...use && { edit: use } })
      const log = [level4(), edit(1), { time: 700 }, edit(2), edit(3)]
      assert.deepStrictEqual(found(yield* rehearse(layer, layer, log)), [])
      assert.deepStrictEqual(yield* forecast(layer, log), { failures: [], random: [], unchecked: [] })
    }))
})

it.effect("a rehearsal of one layer does not blame a change in place for the rows of a random command", () => {
  const layer = bank({
    other: (all, n) => open(all, n, randomUUID()),
    edit: (all, n) => Table.size(all) === 1 && n === 1 ? inPlace(all, n) : change(all, 1, 0)
  })
  return Effect.map(
    rehearse(layer, layer, [level4(), other(), edit(), edit(2)]),
    (report) => assert.deepStrictEqual(found(report), ["UndeclaredEdit 1"])
  )
})

it.effect("there is no list for a cluster that has been finalized since, or for an unreadable state", () =>
  Effect.gen(function*() {
    const layer = bank({ other: open, edit: inPlace })
    assert.isUndefined(yield* forecast(layer, [level4(), other(), edit(), seal(), edit()]))
    assert.isUndefined(yield* forecast(layer, [level4(), other()], "no table"))
  }))
