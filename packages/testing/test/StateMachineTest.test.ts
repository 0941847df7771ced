import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, HashMap, Logger, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as StateMachine from "effect-raft/StateMachine"
import * as Logs from "../../../test/fixtures/Logs.ts"

class Words extends Replicated.Service<Words>()("test/Words", {
  state: Schema.HashMap(Schema.String, Schema.Int),
  commands: {
    Say: Replicated.command({ payload: { word: Schema.String }, success: Schema.Int }),
    Forget: Replicated.command({ payload: { word: Schema.String }, success: Schema.Boolean })
  },
  queries: { All: Replicated.query({ success: Schema.HashMap(Schema.String, Schema.Int) }) }
}) {
  static readonly layer = Words.toLayer(HashMap.empty(), {
    Say: (state, { word }, { index }) => [HashMap.set(state, word, index), index],
    Forget: (state, { word }) => [HashMap.remove(state, word), HashMap.has(state, word)],
    All: (state) => state
  })
}

const commands = ["a", "b", "c", "a", "d", "b", "e"].flatMap((word) => [
  Words.encodeCommand("Say", { word }),
  Words.encodeCommand("Forget", { word: `${word}` === "c" ? "a" : "z" })
])

const words: StateMachineTest.Subject = {
  machine: Words.layer.machine,
  commands,
  queries: [{ tag: "All", payload: {} }],
  histories: {
    "version 0.0": {
      commands: ["WyJTYXkiLHsid29yZCI6ImEifV0=", "WyJGb3JnZXQiLHsid29yZCI6ImEifV0="],
      replies: ["2", "true"],
      answers: [JSON.stringify({ _id: "HashMap", values: [] })],
      snapshot: "W10="
    }
  }
}

StateMachineTest.suite("a typed service", words)

const text = new TextDecoder()
const bytes = (value: unknown) => new TextEncoder().encode(JSON.stringify(value))

describe("a state machine without snapshots", () => {
  const without = (subject: StateMachineTest.Subject): StateMachineTest.Subject => ({
    ...subject,
    machine: Effect.map(subject.machine, (machine) => ({ ...machine, ...StateMachine.noSnapshots }))
  })
  const failedCases = (subject: StateMachineTest.Subject) =>
    Effect.filter(StateMachineTest.cases(subject), ([, check]) => Effect.map(Effect.exit(check), Exit.isFailure)).pipe(
      Effect.map((failed) => failed.map(([title]) => title)),
      Effect.provide(Logger.layer([]))
    )

  it.effect("passes, and so does a later version that has them", () =>
    Effect.gen(function*() {
      const subject = { ...words, histories: { first: yield* StateMachineTest.record(without(words)) } }
      assert.deepStrictEqual([yield* failedCases(without(subject)), yield* failedCases(subject)], [[], []])
    }))

  it.effect("fails if it reads the clock, or if an older version took snapshots", () =>
    Effect.gen(function*() {
      assert.include((yield* failedCases(without(list("clock")))).join(), "regardless of the clock")
      assert.deepStrictEqual(yield* failedCases(without(words)), ["restores the snapshot recorded by version 0.0"])
    }))
})

/** A custom state machine for a list of words, with an optional injected bug. */
const list = (
  bug?: "clock" | "chance" | "batch" | "read" | "restore" | "late" | "order"
): StateMachineTest.Subject => ({
  commands: ["a", "b", "c", "d"].map(bytes),
  queries: ["all"],
  machine: Effect.sync(() => {
    let all: Array<string> = []
    const add = (word: string) => {
      const stamp = bug === "clock" ? Date.now() : bug === "chance" ? Math.random() : ""
      all = [...all, `${word}${stamp}`]
      return all.length
    }
    const machine = StateMachine.make({
      apply: ({ payload }) => add(JSON.parse(text.decode(payload))),
      read: () => {
        if (bug === "read") all = [...all, "looked"]
        return bug === "order" ? all.join() : all
      },
      snapshot: () => bytes(bug === "order" ? [...all].reverse() : all),
      restore: (snapshot) => {
        all = bug === "restore" ? [...all, ...JSON.parse(text.decode(snapshot))] : JSON.parse(text.decode(snapshot))
      }
    })
    return {
      ...machine,
      apply: (commands) =>
        bug === "batch" && commands.length > 1 ? machine.apply(commands.slice(1)) : machine.apply(commands),
      snapshot: bug === "late" ? Effect.sync(() => Stream.fromEffect(Effect.sync(() => bytes(all)))) : machine.snapshot
    }
  })
})

const failing = Effect.fnUntraced(function*(subject: StateMachineTest.Subject) {
  const failed: Array<string> = []
  for (const [title, check] of StateMachineTest.cases(subject)) {
    if (Exit.isFailure(yield* Effect.exit(check))) failed.push(title)
  }
  return failed
})

describe("the state machine suite", () => {
  it.effect("passes a correct list of words", () =>
    Effect.map(failing(list()), (failed) => assert.deepStrictEqual(failed, [])))

  it.effect.each(
    [
      ["clock", "regardless of the clock"],
      ["chance", "regardless of the clock"],
      ["batch", "regardless of how commands are batched"],
      ["read", "not changed by queries"],
      ["restore", "replaces its whole state"],
      ["late", "excluding later commands"],
      ["order", "when restored from a snapshot"]
    ] as const
  )("detects an injected bug: %s", ([bug, title]) =>
    Effect.map(failing(list(bug)), (failed) => {
      assert.isTrue(failed.some((each) => each.includes(title)), failed.join("; "))
    }))

  it.effect("detects a clock value in state that no query returns", () =>
    Effect.gen(function*() {
      const [first] = yield* failing({ ...list("clock"), queries: [] })
      assert.match(String(first), /regardless of the clock/)
      const binary = (snapshot: () => Uint8Array): StateMachineTest.Subject => ({
        machine: Effect.sync(() => StateMachine.make({ apply: () => 1, read: () => 1, restore: () => {}, snapshot })),
        commands: [bytes("a")],
        queries: []
      })
      assert.deepStrictEqual(yield* failing(binary(() => Uint8Array.of(255, 1))), [])
      assert.match(
        String((yield* failing(binary(() => Uint8Array.of(255, Date.now() % 251))))[0]),
        /regardless of the clock/
      )
    }))

  it.effect("detects a recorded command that the current version does not support", () =>
    Effect.gen(function*() {
      const recorded = yield* StateMachineTest.record(words)
      const renamed = { ...recorded, commands: [btoa(JSON.stringify(["Tell", { word: "a" }])), ...recorded.commands] }

      const failed = yield* failing({ ...words, histories: { old: renamed } })

      assert.deepStrictEqual(failed, ["reproduces the results recorded by old"])
    }))
})

/** A billing service with an optional bug that loses money without stopping a node. */
const bill = (bug?: "throws" | "breaks its schema" | "cannot be saved" | "mutates") => {
  class Bill extends Replicated.Service<Bill>()("test/Bill", {
    state: Schema.Struct({ cents: Schema.Int, notes: Schema.Array(Schema.Any) }),
    commands: { Add: Replicated.command({ payload: { cents: Schema.Int }, success: Schema.Int }) },
    queries: { All: Replicated.query({ success: Schema.Any }) }
  }) {
    static readonly layer = Bill.toLayer(
      { cents: 0, notes: [] },
      {
        Add: (state, { cents }) => {
          if (bug === "throws" && cents === 3) throw new Error("three")
          if (bug === "breaks its schema") return [{ ...state, cents: state.cents + cents * 0.85 }, cents]
          if (bug === "cannot be saved") return [{ ...state, notes: [new Date(cents)] }, cents]
          if (bug === "mutates") {
            Object.assign(state, { cents: state.cents + cents })
            return [state, cents]
          }
          return [{ ...state, cents: state.cents + cents }, cents]
        },
        All: (state) => ({ ...state })
      }
    )
  }
  const commands = [1, 2, 3, 4].map((cents) => Bill.encodeCommand("Add", { cents }))
  return { machine: Bill.layer.machine, commands, queries: [{ tag: "All", payload: {} }] }
}

describe("a bug in a typed service", () => {
  it.effect("is not reported for a correct service", () =>
    Effect.map(failing(bill()), (failed) => assert.deepStrictEqual(failed, [])))

  it.effect.each(
    [
      ["throws", "applies every command"],
      ["breaks its schema", "applies every command"],
      ["cannot be saved", "applies every command"],
      ["mutates", "applies every command"]
    ] as const
  )("is detected: %s", ([bug, title]) =>
    Effect.map(failing(bill(bug)), (failed) => {
      assert.isTrue(failed.some((each) => each.includes(title)), failed.join("; "))
    }))
})

describe("the cases for `keep`", () => {
  interface Counts {
    commands: number
    batches: number
    restores: number
  }
  type Keep = (counts: Counts) => StateMachine.KeptState | undefined

  const counter = (keep: Keep | undefined): StateMachineTest.Subject => ({
    commands: ["a", "b", "c", "d"].map(bytes),
    queries: ["count"],
    machine: Effect.sync(() => {
      const counts: Counts = { commands: 0, batches: 0, restores: 0 }
      return StateMachine.makeBatched({
        apply: (commands) => (counts.batches++, commands.map(() => ++counts.commands)),
        read: () => counts.commands,
        snapshot: () => bytes(counts.commands),
        restore: (snapshot) => {
          counts.commands = Number(text.decode(snapshot))
          counts.restores++
        },
        keep: keep && (() => keep(counts))
      })
    })
  })
  const kept = (value: unknown, form = "count") => ({ form, bytes: () => [bytes(value)] })
  const unencodable = { form: "count", bytes: () => assert.fail("cannot be encoded") }

  const run = Effect.fnUntraced(function*(keep: Keep | undefined) {
    const logged: Array<string> = []
    const failed = yield* Effect.provide(failing(counter(keep)), Logs.into(logged))
    return { failed, skipped: logged.filter((line) => line.startsWith("skipped")).length }
  })

  it.effect.each<readonly [string, Keep]>([
    ["batches", ({ batches }) => kept(batches)],
    ["restore", ({ commands, restores }) => kept([commands, restores])],
    ["later commands", (counts) => ({ form: "count", bytes: () => [bytes(counts.commands)] })],
    ["clock", () => kept(Date.now())],
    ["clock", () => ({ form: "count", bytes: () => [bytes(new Date().toDateString())] })]
  ])(
    "fail if the bytes depend on the %s",
    ([title, keep]) => Effect.map(run(keep), ({ failed }) => assert.include(failed.join(), title))
  )

  it.effect("fail if the form has a space", () =>
    Effect.map(run(({ commands }) => kept(commands, "count v2")), ({ failed }) => assert.lengthOf(failed, 3)))

  it.effect.each<readonly [string, Keep]>([
    ["is unavailable right after a restore", ({ batches, commands }) => batches === 0 ? undefined : kept(commands)],
    ["sometimes cannot be encoded", ({ batches, commands }) => batches === 3 ? unencodable : kept(commands)],
    ["changes its form", ({ batches, commands }) => batches === 0 ? kept("", "other") : kept(commands)],
    ["is chunked in different ways", ({ batches, commands }) => ({
      form: "count",
      bytes: () => [bytes([commands]).slice(0, batches), bytes([commands]).slice(batches)]
    })],
    ["is ready later", ({ batches, commands }) => {
      let value = batches
      return { form: "count", bytes: () => [bytes(value)], ready: Effect.sync(() => value = commands) }
    }]
  ])(
    "pass if the captured state %s",
    ([, keep]) => Effect.map(run(keep), (result) => assert.deepStrictEqual(result, { failed: [], skipped: 0 }))
  )

  it.effect.each<readonly [string, Keep | undefined]>([
    ["is absent", undefined],
    ["captures nothing", () => undefined]
  ])(
    "are skipped if `keep` %s",
    ([, keep]) => Effect.map(run(keep), (result) => assert.deepStrictEqual(result, { failed: [], skipped: 3 }))
  )
})

class Stamps extends Replicated.Service<Stamps>()("test/Stamps", {
  state: Schema.Finite,
  commands: { Stamp: Replicated.command({ success: Schema.Finite }) },
  queries: { Now: Replicated.query({ success: Schema.Finite }) }
}) {}

it.effect.each([["cluster", 0], ["date", Date.UTC(2027, 0, 1)]] as const)(
  "handlers get a fixed time: %s",
  ([time, expected]) =>
    Effect.gen(function*() {
      const { machine } = Stamps.toLayer(
        0,
        { Stamp: (_, __, ___, now) => [now, now], Now: (_, __, ___, now) => now },
        { time }
      )
      const subject = { machine, commands: [Stamps.encodeCommand("Stamp", {})], queries: [{ tag: "Now", payload: {} }] }
      const recorded = yield* StateMachineTest.record(subject)
      assert.deepStrictEqual([...recorded.replies, ...recorded.answers], [`${expected}`, `${expected}`])
      for (const [, check] of StateMachineTest.cases({ ...subject, histories: { recorded } })) yield* check
    })
)
