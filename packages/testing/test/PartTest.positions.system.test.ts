/** The suites find a position that is stored wrongly, and timers that differ between nodes. */
import * as PartTest from "@effect-raft/testing/PartTest"
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it, vi } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { StateMachine } from "effect-raft"
import { Session } from "node:inspector"
import { ifComplete } from "../../../test/fixtures/completeRun.ts"
import { openStore, type Options, type Style, styles } from "./ExpiringStore.ts"

const commands = ["a", "b", "c", "d"].map((text) => Buffer.from(text))

const subjectOf = (options: Options): PartTest.Subject => ({
  fileSystem: NodeFileSystem.layer,
  machine: (directory) => openStore(directory, options),
  commands,
  queries: ["keys"],
  killsAtEachStatement: true
})

/** Runs the cases whose title contains `title`, and returns their outcome as text. */
const outcomeOf = (cases: ReturnType<typeof PartTest.cases>, title: string) => {
  const chosen = cases.filter(([each]) => each.includes(title))
  assert.isNotEmpty(chosen)
  return Effect.forEach(chosen, ([, check]) => check).pipe(
    Effect.as("passed"),
    Effect.catchDefect((defect) => Effect.succeed(String(defect))),
    Effect.provide(Logger.layer([]))
  )
}

const expectOutcome = (subject: PartTest.Subject, title: string, expected: string) =>
  Effect.map(outcomeOf(PartTest.cases(subject), title), (outcome) => assert.include(outcome, expected))

describe("PartTest", () => {
  it.live.each<Style>([...ifComplete("synchronous code"), "promises"])(
    "passes a store with timers in %s",
    (style) => expectOutcome(subjectOf({ style }), "", "passed")
  )

  it.live.each(styles)(
    "finds a second transaction of `apply` in %s",
    (style) => expectOutcome(subjectOf({ style, bug: "splits apply" }), "statement of `apply`", "same transaction")
  )

  it.live.each<Style>(["synchronous code", ...ifComplete("promises")])(
    "finds a second transaction of `wake` in %s",
    (style) => expectOutcome(subjectOf({ style, bug: "splits wake" }), "statement of `wake`", "same transaction")
  )

  it.live.each(
    [
      ["ignores the position of wake", "stores the position of a `wake`", "third argument"],
      ["rounds the stored position", "stores the position of a `wake`", "fraction"],
      ["rounds the position in snapshots", "position of a `wake` in its snapshot", "fraction"],
      ["omits the position from snapshots", "takes the position from the snapshot", "the state and the position"],
      ["merges a snapshot into its state", "drops what a `wake` has removed", "not merge"],
      ["does not compare the log's ID", "beside another log", "must compare `log.id`"],
      ["loses the log's ID in reset", "after `reset`", "keep the ID of the log"],
      ["omits the deadlines from snapshots", "keeps its deadlines", "must include the deadlines"],
      ["reads the clock in wake", "same timed changes", "must depend only on the state"]
    ] as const
  )("fails a store that %s", ([bug, title, message]) => expectOutcome(subjectOf({ bug }), title, message))

  it.live("passes a `wake` with two parameters, unless it is killed at each statement", () =>
    Effect.gen(function*() {
      const subject = subjectOf({ bug: "has a wake with two parameters" })
      yield* expectOutcome({ ...subject, killsAtEachStatement: undefined }, "`wake`", "passed")
      yield* expectOutcome(subject, "statement of `wake`", "third argument")
    }))

  it.live.each([[0, "could take no step"], [20_001, "stopped after 20000 steps"]] as const)(
    "fails if the debugger pauses %i times",
    ([pauses, message]) =>
      Effect.gen(function*() {
        // Real pauses would take a minute. These are in Node's own code, except for the first.
        function post(this: Session, method: string) {
          if (method !== "Debugger.enable") return
          this.emit("Debugger.scriptParsed", { params: { scriptId: "builtin", url: "node:fs" } })
          for (let count = 0; count < pauses; count++) {
            const frame = { location: { scriptId: count === 0 ? "application" : "builtin" }, scopeChain: [] }
            this.emit("Debugger.paused", { params: { callFrames: [frame] } })
          }
        }
        yield* Effect.acquireRelease(
          Effect.sync(() => vi.spyOn(Session.prototype, "post").mockImplementation(post)),
          (spy) => Effect.sync(() => spy.mockRestore())
        )
        yield* expectOutcome(subjectOf({}), "statement of `apply`", message)
      })
  )
})

describe("StateMachineTest", () => {
  const counter = (onReplay: "skip" | "throw", snapshotsIndex: boolean) =>
    StateMachineTest.cases({
      machine: Effect.sync(() => {
        let state = { index: 0, total: 0 }
        return StateMachine.make({
          apply: ({ position: { index } }) => {
            if (index > state.index) state = { index, total: state.total + 1 }
            else if (onReplay === "throw") throw new Error("indexes must increase")
            return state.total
          },
          read: () => state.total,
          snapshot: () => Buffer.from(JSON.stringify(snapshotsIndex ? state : { total: state.total })),
          restore: (bytes) => void (state = { ...state, ...JSON.parse(Buffer.from(bytes).toString()) })
        })
      }),
      commands,
      queries: ["total"]
    })

  it.effect("fails only a state machine that silently skips the commands after a restored snapshot", () =>
    Effect.gen(function*() {
      assert.include(yield* outcomeOf(counter("skip", false), ""), "Include the last applied index")
      assert.strictEqual(yield* outcomeOf(counter("skip", true), ""), "passed")
      assert.strictEqual(yield* outcomeOf(counter("throw", false), ""), "passed")
    }))
})
