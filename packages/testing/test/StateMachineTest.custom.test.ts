/** The suites accept the custom state machines that work on a node, and find the mistakes that a node cannot repair. */
import * as PartTest from "@effect-raft/testing/PartTest"
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, Logger } from "effect"
import type { StateMachine } from "effect-raft/StateMachine"
import { commands, correct, mistaken } from "./customMachines.ts"

type Make = () => StateMachine["Service"]

const subjectOf = (make: Make) => ({ machine: Effect.sync(make), commands: commands(), queries: ["all"] })

const suites = {
  StateMachineTest: (make: Make) => StateMachineTest.cases(subjectOf(make)),
  PartTest: (make: Make) =>
    PartTest.cases({ ...subjectOf(make), fileSystem: NodeFileSystem.layer, machine: () => Effect.sync(make) })
}

/** Returns the message of each case that fails. */
const failuresOf = Effect.fnUntraced(function*(cases: ReturnType<typeof StateMachineTest.cases>) {
  const failures: Array<string> = []
  for (const [title, check] of cases) {
    const exit = yield* Effect.exit(check)
    if (Exit.isFailure(exit)) failures.push(`${title}: ${String(Cause.squash(exit.cause))}`)
  }
  return failures
}, Effect.provide(Logger.layer([])))

describe.each(Object.entries(suites))("%s", (_, casesOf) => {
  it.effect.each(Object.entries(correct))(
    "passes a state machine that %s",
    ([, make]) => Effect.map(failuresOf(casesOf(make)), (failures) => assert.deepStrictEqual(failures, []))
  )

  it.effect.each(Object.entries(mistaken))(
    "names the remedy for a state machine that %s",
    ([, [title, make]]) =>
      Effect.map(failuresOf(casesOf(make).filter(([each]) => each === title)), (failures) => {
        assert.include(
          failures.join(),
          title.startsWith("finishes") ? "Finish the work in `apply`" : "must copy the state"
        )
      })
  )
})

it.effect.each(["overwrites its payloads", "transfers its payloads", "refills one buffer for its snapshot"])(
  "`record` stores the original commands and the whole snapshot of a state machine that %s",
  (name) =>
    Effect.gen(function*() {
      const subject = { ...subjectOf(correct[name]!), commands: ["a", "b"].map((word) => Buffer.from(word)) }
      const recorded = yield* StateMachineTest.record(subject)

      assert.deepStrictEqual([recorded.commands.map(atob), atob(recorded.snapshot)], [["a", "b"], "a;b;"])
      assert.deepStrictEqual(yield* failuresOf(StateMachineTest.cases({ ...subject, histories: { recorded } })), [])
    })
)
