/** `PartTest` accepts a correct state machine, and rejects one with a bug that would harm a cluster. */
import * as PartTest from "@effect-raft/testing/PartTest"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Stream } from "effect"
import type { Part } from "effect-raft"
import { readFileSync, writeFileSync } from "node:fs"
import * as Logs from "../../../test/fixtures/Logs.ts"

const bugs = [
  "uses the state of another log",
  "restores only its memory",
  "serializes a later state for the divergence check",
  "includes its log ID in the divergence check"
] as const

type Bug = (typeof bugs)[number] | undefined

const empty = { position: { term: 0, index: 0 }, count: 0 }

const counterIn = (file: string, bug: Bug): Part.Machine => {
  let [log, state] = [0, empty]
  const store = (next: typeof empty) => writeFileSync(file, JSON.stringify({ log, state: state = next }))
  return {
    disk: {
      bind: ({ id }) =>
        Effect.sync(() => {
          const found = JSON.parse(readFileSync(file, { encoding: "utf8", flag: "a+" }) || "{}")
          log = id
          store(found.log === id || bug === "uses the state of another log" ? found.state ?? empty : empty)
        }),
      position: Effect.sync(() => state.position),
      reset: Effect.sync(() => store(empty))
    },
    apply: Effect.forEach(({ position }) =>
      Effect.sync(() => {
        store({ position, count: state.count + 1 })
        return state.count
      })
    ),
    read: () => Effect.sync(() => state.count),
    snapshot: Effect.sync(() => Stream.succeed(Buffer.from(JSON.stringify(state)))),
    restore: (bytes) =>
      Effect.map(Stream.runCollect(bytes), (chunks) => {
        state = JSON.parse(Buffer.concat(chunks).toString())
        if (bug !== "restores only its memory") store(state)
      }),
    keep: () => {
      const captured = state
      const current = () => bug === "serializes a later state for the divergence check" ? state : captured
      const prefix = bug === "includes its log ID in the divergence check" ? log : ""
      return { form: "count", bytes: () => [Buffer.from(`${prefix} ${current().count}`)] }
    }
  }
}

const runSuite = (bug: Bug) =>
  Effect.forEach(
    PartTest.cases({
      fileSystem: NodeFileSystem.layer,
      machine: (directory) => Effect.sync(() => counterIn(`${directory}/count.json`, bug)),
      commands: ["a", "b", "c", "d"].map((text) => Buffer.from(text)),
      queries: ["count"]
    }),
    ([, check]) => check
  )

describe("PartTest", () => {
  it.live("accepts a correct state machine", () => runSuite(undefined))

  it.live("reports the cases that it skips", () =>
    Effect.gen(function*() {
      const logged: Array<string> = []
      yield* Effect.provide(
        runSuite(undefined),
        Logs.into(logged)
      )
      assert.deepStrictEqual(logged.map((line) => line.endsWith("the state machine lacks `repair`")), [true, true])
    }))

  for (const bug of bugs) {
    it.live(`rejects a state machine that ${bug}`, () =>
      Effect.map(Effect.exit(runSuite(bug)), (exit) => {
        assert.isTrue(Exit.isFailure(exit))
        assert.include(String(exit), "AssertionError")
      }))
  }
})
