/** Tests that `ReleaseTest` reaches branches that depend on a date, a spelling or a caller, and sends fresh IDs. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { DateTime, Effect, Result, Schema } from "effect"
import { Replicated, SortedMap } from "effect-raft"

const outcomeOf = (...parameters: Parameters<typeof ReleaseTest.check>) =>
  Effect.map(Effect.exit(ReleaseTest.check(...parameters)), String)

const Names = Schema.Array(Schema.String)
const day = 86_400_000

/** A service that accepts a deadline between an hour and a year from now, and calls `onPassed` when it passes. */
const reminders = <A>(dueAt: Schema.Codec<A, unknown>, toMillis: (date: A) => number) => (onPassed: () => void) => {
  const field: Schema.Codec<unknown, unknown> = dueAt
  return Replicated.Service()("app/Reminders", {
    state: Schema.Struct({ times: Schema.Array(Schema.Finite) }),
    commands: { Add: Replicated.command({ payload: { dueAt: field }, error: Schema.String }) },
    queries: {}
  }).toLayer(
    { times: [] },
    {
      Add: (state, payload, _at, now) => {
        const time = Schema.is(dueAt)(payload.dueAt) ? toMillis(payload.dueAt) : now
        return time > now + day / 24 && time < now + 365 * day
          ? [{ ...state, times: [...state.times, time] }, undefined]
          : Result.fail("out of range")
      }
    },
    {
      due: ({ times }) => Math.min(...times),
      onDue: ({ times }, now) => {
        onPassed()
        return { times: times.filter((time) => time > now) }
      }
    }
  )
}

class Slot extends Schema.Class<Slot>("Slot")({ day: Schema.Date }) {}

it.effect.each(Object.entries({
  "an ISO string": reminders(Schema.DateTimeUtc, DateTime.toEpochMillis),
  milliseconds: reminders(Schema.DateTimeUtcFromMillis, DateTime.toEpochMillis),
  "a zoned date": reminders(Schema.DateTimeZoned, DateTime.toEpochMillis),
  "a Date in a class": reminders(Slot, (slot) => slot.day.getTime()),
  "a plain number": reminders(Schema.Int, (millis) => millis)
}))(
  "a near deadline passes if it is encoded as %s",
  ([, release]) =>
    Effect.gen(function*() {
      let passed = 0
      yield* ReleaseTest.check(release(() => {}), release(() => passed++), { rounds: 1 })
      assert.isAbove(passed, 0)
    })
)

const same = (text: string) => text
const notes = ({ isOpen = false, keyOf = same, stored = same }) =>
  Replicated.Service()("app/Notes", {
    state: Schema.Array(Schema.Struct({ key: Schema.String, owner: Schema.Int, text: Schema.String })),
    commands: {
      Add: Replicated.command({ payload: { owner: Schema.Int, text: Schema.String.check(Schema.isMaxLength(3000)) } }),
      Remove: Replicated.command({ payload: { owner: Schema.Int, key: Schema.String }, error: Schema.String })
    },
    queries: {}
  }).toLayer([], {
    Add: (all, { owner, text }, { index }) => [
      [...all, { key: `note-${index}`, owner, text: stored(text) }],
      undefined
    ],
    Remove: (all, { key, owner }) => {
      const note = all.find((each) => each.key === keyOf(key))
      if (note === undefined || !all.some((each) => each.owner === owner)) return Result.fail("unknown")
      return isOpen || note.owner === owner ? [all.filter((each) => each !== note), undefined] : Result.fail("denied")
    }
  })

it.effect.each(Object.entries({
  "a removed ownership check": notes({ isOpen: true }),
  "a lookup that ignores case": notes({ keyOf: (key) => key.toLowerCase() }),
  "a lookup that ignores accents": notes({ keyOf: (key) => key.normalize("NFD").replace(/\p{M}/gu, "") }),
  "a text that is cut below its limit": notes({ stored: (text) => text.slice(0, 2999) })
}))(
  "reports %s",
  ([, edited]) => Effect.map(outcomeOf(notes({}), edited), (outcome) => assert.include(outcome, "nodes would"))
)

const NewId = Schema.String.pipe(Schema.withConstructorDefault(Effect.sync(() => crypto.randomUUID())))
class Row extends Schema.Class<Row>("Row")({ id: NewId }) {}

/** The two versions differ only if `Create` or `Import` gets an ID that exists. */
const rows = (keepsDuplicates: boolean) => {
  const add = (ids: ReadonlyArray<string>, id: string) =>
    [keepsDuplicates || !ids.includes(id) ? [...ids, id] : ids, undefined] as const
  return Replicated.Service()("app/Rows", {
    state: Names,
    commands: {
      Create: Replicated.command({ payload: { id: NewId } }),
      Import: Replicated.command({ payload: { row: Row } }),
      Delete: Replicated.command({ payload: { id: NewId } })
    },
    queries: {}
  }).toLayer([], {
    Create: (ids, { id }) => add(ids, id),
    Import: (ids, { row }) => add(ids, row.id),
    Delete: (ids, { id }) => [ids.filter((each) => each !== id), undefined]
  })
}

it.effect("a generated default is fresh, unless the command needs an existing value", () =>
  ReleaseTest.check(rows(true), rows(false), { rounds: 2, requireSuccess: true }))

it.effect("a given payload gets a fresh value only for a default that it omits", () =>
  Effect.gen(function*() {
    yield* ReleaseTest.check(rows(true), rows(false), { rounds: 1, payloads: { Create: [{}] } })
    const payloads = { Create: [{ id: "a" }] }
    assert.include(yield* outcomeOf(rows(true), rows(false), { rounds: 1, payloads }), "`version: 2` on Create")
  }))

it.effect("accepts a migration that removes the last sorted map", () => {
  const definition = { commands: { Add: Replicated.command({ payload: { name: Schema.String } }) }, queries: {} }
  const Sorted = SortedMap.schema(Schema.Int, Schema.String)
  return ReleaseTest.check(
    Replicated.Service()("app/Names", { ...definition, state: Sorted }).toLayer(SortedMap.empty(), {
      Add: (names, { name }, { index }) => [SortedMap.set(names, index, name), undefined]
    }),
    Replicated.Service()("app/Names", { ...definition, state: Names }).toLayer(
      [],
      { Add: (names, { name }) => [[...names, name], undefined] },
      { migrations: [Replicated.migrateFrom(Sorted, (names) => Array.from(names, ([, name]) => name))] }
    ),
    { rounds: 1 }
  )
})
