/**
 * A member that restores a snapshot at any entry must have the same hash as a running member from then on. Once
 * normalization is enabled, their states must be equal too.
 */
import { assert, it } from "@effect/vitest"
import { Effect, HashMap, Logger, Option, Result, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import type { StateMachine } from "effect-raft/StateMachine"
import { sampleOf } from "../../../../../../test/fixtures/completeRun.ts"
import * as Logs from "../../../../../../test/fixtures/Logs.ts"

type Machine = StateMachine["Service"]

const { Int, Literal, optionalKey, String: Text, Struct, Union } = Schema

const Id = Struct({ id: Text })
const Contact = Union([Struct({ email: Int }), Struct({ email: Int, phone: Int })])
class Plain extends Schema.Class<Plain>("Plain")(Id.fields) {}
class Sub extends Plain {
  readonly note = 1
}
class Derived extends Schema.Class<Derived>("Derived")(Id.fields) {
  readonly key = this.id.toUpperCase()
}
const Details = Struct({ message: Schema.optional(Text), cause: optionalKey(Text), name: optionalKey(Text) })
class Failed extends Schema.TaggedError<Failed>()("Failed", Details.fields) {}
class Refused extends Schema.TaggedError<Refused>()("Refused", { message: Text }) {}

interface Case {
  readonly schema: Schema.Codec<unknown, unknown>
  /** Every snapshot must keep the string "kept". */
  readonly value: unknown
  /** Whether an undeclared property makes legacy snapshots drop `phone`, as they do in older versions. */
  readonly dropsPhone?: true
  readonly isDerived?: true
}

const id = { id: "kept" }
const extra = { ...id, extra: 1 }
const besideInvalid = ({ schema, value, ...rest }: Case): Case => ({
  ...rest,
  schema: Struct({ value: schema, count: Int }),
  value: { value, count: 0.5 }
})

const cases: Record<string, Case> = {
  "a class": { schema: Plain, value: new Plain(id) },
  "a subclass": { schema: Plain, value: new Sub(id), dropsPhone: true },
  "a derived property": { schema: Derived, value: new Derived(id), dropsPhone: true, isDerived: true },
  "a cache": { schema: Plain, value: Object.assign(new Plain(id), { memo: 1 }), dropsPhone: true },
  "an undeclared field": { schema: Id, value: extra, dropsPhone: true },
  "an option": { schema: Schema.Option(Id), value: Option.some(extra), dropsPhone: true },
  "a map": { schema: Schema.HashMap(Int, Id), value: HashMap.make([1, extra]) },
  "a record": { schema: Schema.Record(Text, Id), value: { a: extra } },
  "an empty struct": { schema: Struct({}), value: extra },
  void: { schema: Struct({ id: Text, none: Union([Schema.Void, Id]) }), value: { ...id, none: undefined } },
  "an error class": { schema: Failed, value: new Failed({ message: "kept" }) },
  "an error without a message": { schema: Failed, value: new Failed({ cause: "kept" }) },
  "an error with a required message": { schema: Refused, value: new Refused({ message: "kept" }) },
  "an error in a struct": { schema: Details, value: new Error("kept") },
  "an inherited field": { schema: Struct({ id: optionalKey(Text) }), value: Object.create(id) },
  "a bigint tag": {
    schema: Union([Struct({ tag: Literal(1n), id: Text }), Struct({ tag: Literal("1"), id: Text })]),
    value: { tag: 1n, ...id }
  }
}

/** Each rule lacks the capabilities that match its pattern. */
const rules = { legacy: /effect-raft/, previous: /^-|exact-values|sealed/, current: /^-|sealed/ }
type Rule = keyof typeof rules
type Entry = Rule | "Set" | "Copy"
const isRule = (entry: Entry): entry is Rule => entry in rules

const hashOf = ({ keep }: Machine) => [...keep?.()?.bytes() ?? assert.fail()].join("")
const textOf = ({ snapshot }: Machine) => Stream.mkString(Stream.decodeText(Stream.unwrap(snapshot)))

const Other = Replicated.Service()("test/Other", { state: Int, commands: {}, queries: {} })
const commands = { Set: Replicated.command({}), Copy: Replicated.command({ success: Schema.Unknown }) }
const contact = { email: 1, phone: 2 }

/** Where the value comes from. */
const origins = ["command", "initial state", "second service", "migration"] as const
type Origin = typeof origins[number]

const serviceOf = ({ schema, value }: Case, origin: Origin) => {
  const state = Struct({ value: Schema.NullOr(schema), contact: Contact })
  const layer = Replicated.Service()("test/Row", { state, commands, queries: {} }).toLayer(
    { value: origin === "command" ? null : value, contact: { email: 1 } },
    { Set: (row) => [{ value: row.value ?? value, contact }, undefined], Copy: (row) => [{ ...row }, row] },
    { migrations: origin === "migration" ? [Replicated.migrateFrom(Int, () => ({ value, contact }))] : [] }
  )
  const isSecond = origin === "second service"
  const { machine } = isSecond ? Replicated.describe([Other.toLayer(0, {}), layer]) : Replicated.describe([layer])
  const apply = ({ abilities = [], agree, apply }: Machine, entry: Entry): Effect.Effect<unknown> => {
    if (isRule(entry)) return agree?.(abilities.filter((name) => !rules[entry].test(name))) ?? Effect.void
    const payload = new TextEncoder().encode(`["${isSecond ? "test/Row/" : ""}${entry}",{}]`)
    return Effect.map(apply([{ position: { term: 1, index: 1 }, payload }]), ([reply]) => reply)
  }
  return { apply, machine }
}

/** Applies a log, and adds a restored member after every entry. */
const check = Effect.fnUntraced(function*(
  each: Case,
  origin: Origin,
  { apply, machine }: ReturnType<typeof serviceOf>,
  log: ReadonlyArray<Entry>
) {
  const live = yield* machine
  const members: Array<Machine> = []
  let isSet = false
  for (const [index, entry] of log.entries()) {
    const applied = log.slice(0, index + 1)
    const [rule, where] = [applied.findLast(isRule) ?? "legacy", `${origin}: ${applied.join()}`]
    // A limit of the legacy rule: a restore or migration removes an undeclared property, unless a constructor derives
    // it. If that happens before `phone` is stored, only that member's snapshots keep `phone`.
    const mayDiverge = entry === "Set" && rule === "legacy" && each.dropsPhone && !each.isDerived
    if (mayDiverge && origin !== "command") members.length = 0
    const reply = yield* apply(live, entry)
    for (const member of members) {
      const own = yield* apply(member, entry)
      if (entry === "Copy" && rule !== "legacy") {
        assert.deepStrictEqual(JSON.stringify(own, show), JSON.stringify(reply, show), where)
      }
    }
    isSet ||= entry === "Set" && reply === undefined
    const text = yield* textOf(live)
    if (isSet) assert.include(text, "kept", where)
    const mayDropPhone = each.dropsPhone && applied.includes("legacy") && !(each.isDerived && rule === "legacy")
    if (isSet && !mayDropPhone) assert.include(text, "phone", where)
    for (const snapshot of origin === "migration" && entry === "Set" && isSet && !mayDiverge ? [text, "0"] : [text]) {
      const member = yield* machine
      yield* member.restore(Stream.encodeText(Stream.make(snapshot)))
      yield* apply(member, rule)
      members.push(member)
    }
    const hash = hashOf(live)
    for (const [at, member] of members.entries()) assert.strictEqual(hashOf(member), hash, `${where}, member ${at}`)
  }
})

const show = (_: string, value: unknown) => typeof value === "bigint" ? `${value}n` : value

for (const [position, [name, valid]] of Object.entries(cases).entries()) {
  for (const [title, each] of [[name, valid], [`${name} beside an invalid field`, besideInvalid(valid)]] as const) {
    it.effect(`a restored member equals a running member: ${title}`, () =>
      Effect.gen(function*() {
        const all: ReadonlyArray<Rule> = ["legacy", "previous", "current"]
        const logs = all.flatMap((first) =>
          all.filter((second) => second !== first).map((second) =>
            [first, "Set", ...new Set<Rule>([second, "current"]), "Copy"] as const
          )
        )
        const rollback = ["current", "legacy", "Copy", "Set", "current", "Copy"] as const
        for (const [at, origin] of origins.entries()) {
          const service = serviceOf(each, origin)
          // In the sample, each case still meets every origin and every log.
          for (const log of sampleOf([...logs, rollback], origins.length, position + at)) {
            yield* check(each, origin, service, log)
          }
        }
      }).pipe(Effect.provide(Logger.layer([]))))
  }
}

const Line = Union([Id, Struct({ id: Text, discount: Int })])
const line = { ...id, discount: 0.5 }

it.effect("an upgrade keeps a union's invalid field beside another invalid field", () =>
  Effect.gen(function*() {
    const each = besideInvalid({ schema: Line, value: line })
    const { apply, machine } = serviceOf(each, "command")
    const state = { value: each.value, contact }
    for (const rule of ["previous", "current"] as const) {
      yield* check(each, "command", { apply, machine }, ["legacy", "Set", rule, "Copy"])
      const [replayed, restored] = [yield* machine, yield* machine]
      yield* apply(replayed, "Set")
      yield* restored.restore(Stream.encodeText(Stream.make(JSON.stringify(state))))
      for (const member of [replayed, restored]) {
        yield* apply(member, "legacy")
        yield* apply(member, rule)
        assert.deepStrictEqual(yield* apply(member, "Copy"), state)
      }
    }
  }).pipe(Effect.provide(Logger.layer([]))))

it.effect.each<Case>([
  { schema: Line, value: line },
  { schema: Union([Schema.NullOr(Id), Struct({ id: Text, extra: Int })]), value: extra }
])("enabling normalization warns if it drops a union's field: %#", (each) =>
  Effect.gen(function*() {
    const { apply } = serviceOf(each, "initial state")
    // This state has no `Contact`, which would make every union prefer its closest member.
    const Alone = Replicated.Service()("test/Alone", { state: each.schema, commands: {}, queries: {} })
    const member = yield* Replicated.describe([Alone.toLayer(each.value, {})]).machine
    const messages: Array<string> = []
    yield* Effect.provide(
      apply(member, "current"),
      Logs.into(messages)
    )
    assert.include(messages.join(), "dropped a field")
  }))

it.effect("a command warns if the legacy rule drops a union's field", () =>
  Effect.gen(function*() {
    const schema = Schema.Array(Union([Schema.NullOr(Id), Struct({ id: Text, extra: Int })]))
    const { apply, machine } = serviceOf({ schema, value: [extra] }, "command")
    const member = yield* machine
    const messages: Array<string> = []
    yield* Effect.provide(apply(member, "Set"), Logs.into(messages))
    assert.match(messages.join(), /Set dropped a field in entry 1: .* extra/)
  }))

it.effect("a capability change that needs no new check does not visit a state", () =>
  Effect.gen(function*() {
    let visits = 0
    const schema = Struct({ id: Text.check(Schema.makeFilter(() => ++visits > 0)), none: Union([Schema.Void, Id]) })
    const { apply, machine } = serviceOf({ schema, value: { ...id, none: undefined } }, "second service")
    for (const [added, log] of [[/test/, []], [/test/, ["Set"]], [/declared-data/, ["Set"]]] as const) {
      const member = yield* machine
      yield* member.agree?.(member.abilities?.filter((name) => !added.test(name)) ?? []) ?? Effect.void
      for (const entry of log) assert.isUndefined(yield* apply(member, entry))
      visits = 0
      yield* apply(member, "current")
      assert.strictEqual(visits, 0, `${added} ${log.join()}`)
    }
  }).pipe(Effect.provide(Logger.layer([]))))

it.effect("a snapshot for a rollback keeps a union's field beside a derived property", () =>
  Effect.gen(function*() {
    const valid = {
      schema: Schema.Result(Struct({ own: Derived, line: Line }), Text),
      value: Result.succeed({ own: new Derived(id), line: { ...id, discount: 1 } })
    }
    for (const each of [valid, besideInvalid(valid)]) {
      const { apply, machine } = serviceOf(each, "command")
      const member = yield* machine
      for (const entry of ["current", "Set", "legacy"] as const) yield* apply(member, entry)
      const lines: Array<string> = []
      assert.include(yield* Effect.provide(textOf(member), Logs.into(lines)), "discount")
      assert.notInclude(lines.join(), "a snapshot dropped a field")
    }
  }).pipe(Effect.provide(Logger.layer([]))))

it.effect("stabilizing keeps a union's field beside a derived property, in a restore and in an upgrade", () =>
  Effect.gen(function*() {
    const { apply, machine } = serviceOf({
      schema: Struct({
        none: Union([Schema.Void, Id]),
        row: Schema.Result(Struct({ own: Derived, line: Line }), Text)
      }),
      value: { none: undefined, row: Result.succeed({ own: new Derived(id), line: { ...id, discount: 1 } }) }
    }, "command")
    const [live, restored, upgraded] = [yield* machine, yield* machine, yield* machine]
    const without = ({ abilities = [], agree }: Machine, pattern: RegExp) =>
      agree?.(abilities.filter((name) => !pattern.test(name))) ?? Effect.void
    yield* without(live, /declared-data/)
    yield* without(upgraded, /declared-data|exact-types/)
    for (const member of [live, upgraded]) assert.isUndefined(yield* apply(member, "Set"))
    yield* restored.restore(yield* live.snapshot)
    yield* without(restored, /declared-data/)
    yield* apply(upgraded, "current")
    for (const member of [restored, upgraded]) assert.include(yield* textOf(member), "discount")
  }).pipe(Effect.provide(Logger.layer([]))))

it.effect("a snapshot restores a union beside a derived property and an invalid field", () => {
  const each = besideInvalid({
    schema: Schema.Result(Struct({ own: Derived, line: Line }), Text),
    value: Result.succeed({ own: new Derived(id), line: { ...id, discount: 1 } })
  })
  return Effect.provide(
    check(each, "command", serviceOf(each, "command"), ["current", "Set", "Copy"]),
    Logger.layer([])
  )
})
