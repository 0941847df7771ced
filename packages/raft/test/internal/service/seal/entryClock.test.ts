import { assert, describe, it } from "@effect/vitest"
import { DateTime, Effect, Schema } from "effect"
import { afterEach, vi } from "vitest"
import { EntryClock } from "../../../../src/internal/service/seal/entryClock.ts"
import { scenario, startDate } from "./Scripted.ts"

const day = 86_400_000

class Stamped extends Schema.Class<Stamped>("Stamped")({
  at: Schema.Date.pipe(Schema.withConstructorDefault(Effect.sync(() => new Date())))
}) {}

class Later extends Date {}

const { Now, Now: { instant } } = Reflect.get(globalThis, "Temporal")
const formatter = new Intl.DateTimeFormat("en-US", { dateStyle: "long", timeStyle: "long", timeZone: "UTC" })
const { format } = formatter
const parse = (text: string) => Date.parse(text.replace(" at ", " ").replace(/\s/g, " "))

const readers: Record<string, () => number> = {
  "Date.now()": () => Date.now(),
  "new Date()": () => new Date().getTime(),
  "Date()": () => Date.parse(Date()),
  "a constructor default": () => new Stamped({}).at.getTime(),
  "DateTime.nowUnsafe": () => DateTime.toEpochMillis(DateTime.nowUnsafe()),
  "Effect's default clock": () => DateTime.toEpochMillis(Effect.runSync(DateTime.now))
}

const indirectReaders: Record<string, () => number> = {
  "format()": () => parse(formatter.format()),
  "a kept format": () => parse(format(undefined)),
  "formatToParts()": () => parse(formatter.formatToParts().map(({ value }) => value).join("")),
  "a kept Temporal.Now": () => Now.zonedDateTimeISO().epochMilliseconds,
  "a kept Temporal.Now.instant": () => instant().epochMilliseconds,
  plainDateTimeISO: () => Date.parse(`${Now.plainDateTimeISO("UTC")}Z`),
  "plainDateISO and plainTimeISO": () => Date.parse(`${Now.plainDateISO("UTC")}T${Now.plainTimeISO("UTC")}Z`)
}

it.each(Object.entries(indirectReaders))("%s reads the entry's clock, and otherwise the process's", (_, read) => {
  const clock = new EntryClock()
  assert.strictEqual(clock.at(day + 5000, read), day + 5000)
  clock.lastRead = undefined
  assert.closeTo(read(), Date.now(), 5000)
  assert.isUndefined(clock.lastRead)
  assert.closeTo(clock.observing(read), Date.now(), 5000)
  assert.isDefined(clock.lastRead)
})

it("a clock that only observes reads the one around it", () => {
  assert.strictEqual(new EntryClock().at(day, () => new EntryClock().observing(() => Date.now())), day)
})

it.effect.each([[5, "NaN"], [6, "0"]] as const)(
  "at feature level %s, new Date(null) has the time %s from the first command on",
  ([featureLevel, time]) =>
    scenario({
      state: Schema.Array(Schema.String),
      initial: [],
      run: (all) => [[...all, `${Date.now() && new Date(null as never).getTime()}`], 0],
      featureLevel
    }, function*({ agreed, run }) {
      yield* Effect.andThen(run(), run())
      assert.deepStrictEqual(yield* agreed, [time, time])
    })
)

it.effect.each(Object.entries(readers))(
  "%s gives every member the date of the entry, from a cluster's first command on",
  ([, read]) =>
    scenario(
      { state: Schema.Array(Schema.Finite), initial: [], run: (all) => [[...all, read()], 0] },
      function*(nodes) {
        yield* nodes.run()
        yield* Effect.andThen(Effect.sleep("1 minute"), nodes.run(1, "n2"))
        const [first = 0, second = 0] = yield* nodes.agreed
        assert.closeTo(first, startDate + 5000, 5000)
        assert.closeTo(second - first, 60_000, 1500)
      }
    )
)

it.effect("onDue and due get the date too, and a query gets the real clock", () =>
  scenario({
    state: Schema.Struct({ until: Schema.Finite, closedAt: Schema.Finite }),
    initial: { until: 0, closedAt: 0 },
    run: (state, n) => [n === 1 ? { until: Date.now() + 10_000, closedAt: 0 } : state, 0],
    query: () => Date.now(),
    timers: {
      due: ({ closedAt, until }) => until > 0 && closedAt === 0 && until <= Date.now() ? 0 : Infinity,
      onDue: (state) => ({ ...state, closedAt: Date.now() })
    }
  }, function*({ agreed, get, query, run }) {
    yield* Effect.andThen(run(1), run(0))
    assert.strictEqual((yield* get()).closedAt, 0)
    yield* Effect.andThen(Effect.sleep("20 seconds"), run(0))
    const { closedAt, until } = yield* agreed
    assert.closeTo(closedAt, until + 10_000, 1000)
    assert.closeTo(Number(yield* query), Date.now(), 5000)
  }))

it.effect("below feature level 5, a handler reads its own clock", () =>
  scenario({ state: Schema.Null, initial: null, run: () => [null, Date.now()], featureLevel: 4 }, function*({ run }) {
    assert.closeTo(Number(yield* run()), Date.now(), 5000)
  }))

describe("the globals", () => {
  afterEach(() => void vi.useRealTimers())
  const globals = () => [Date, Date.now, Date.prototype.constructor]

  it("are restored after work that throws, and a kept stand-in reads the real clock", () => {
    const before = globals()
    let kept = Date
    let keptNow = Date.now
    assert.throws(() =>
      new EntryClock().at(day, () => {
        kept = Date
        keptNow = Date.now
        throw new Error("failed")
      })
    )
    assert.deepStrictEqual(globals(), before)
    for (const now of [new kept().getTime(), keptNow()]) assert.closeTo(now, Date.now(), 5000)
    assert.strictEqual(new EntryClock().at(day, () => new kept().getTime()), day)
  })

  it("behave like Date in every other respect", () => {
    const outside = new Date(5)
    const observe = () => {
      class Own extends Date {}
      const made = [
        new Date(0),
        new Date(2020, 1, 3, 4),
        new Date("2020-02-03"),
        new Date(outside),
        new Own(7),
        new Later(8)
      ]
      return [
        made.map((date) => [date.getTime(), date instanceof Date, date.constructor === Date]),
        [outside.constructor === Date, Date.name, Date.length, Date.UTC(2020, 0)],
        [undefined, null, true, "", [], 0.5].map((value) => new Date(value as never).getTime())
      ]
    }
    assert.deepStrictEqual(new EntryClock().at(day, observe), observe())
  })

  it("follow fake timers that are installed and removed between batches", () => {
    const clock = new EntryClock()
    const read = () => clock.at(day, () => [Date.now(), new Date().getTime(), new Date(3) instanceof Date])
    assert.deepStrictEqual(read(), [day, day, true])
    vi.useFakeTimers({ now: 1000 })
    const faked = globals()
    assert.deepStrictEqual(read(), [day, day, true])
    assert.deepStrictEqual([globals(), Date.now()], [faked, 1000])
    vi.useRealTimers()
    assert.deepStrictEqual(read(), [day, day, true])
    assert.isAbove(Date.now(), 1e12)
  })
})
