/** Tests in which words a member tells a client what became of its command. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Schema } from "effect"
import { Busy, Unknown } from "effect-raft/RaftError"
import * as Replicated from "effect-raft/Replicated"
import type { Outcome, Sessions } from "../src/internal/commands/sessions/sessions.ts"
import * as Deadlines from "../src/internal/primitives/deadlines.ts"
import * as Operations from "../src/internal/remote/protocol/payloadCodecs.ts"
import * as CommandHandler from "../src/internal/remote/server/commandHandler.ts"
import * as Registry from "../src/internal/service/registry.ts"
import { leading } from "./Nodes.ts"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: {}
}) {}

/** Asks a member whose state machine has this outcome for the command, or whose door refuses it. */
const answer = Effect.fnUntraced(function*(outcome: Outcome | Busy, speaks?: number, found?: Outcome) {
  const described = Registry.find(Counter)
  const submit: Sessions["submit"] = ({ commands }, receive) => {
    if (commands[0] !== undefined && !(outcome instanceof Busy)) receive(0, outcome)
    else if (found !== undefined) receive(0, found)
    return () => {}
  }
  const options: CommandHandler.Options = {
    deadlines: yield* Deadlines.make,
    admission: { admitsAll: () => false, rejectionOf: () => outcome instanceof Busy ? outcome : undefined },
    sessions: { submit },
    wake: () => {},
    applied: () => 1,
    state: leading,
    nameOf: () => 1,
    lastOf: () => 1,
    services: new Map([[described.id, { described, ...Operations.of(described) }]])
  }
  const request = { do: [["app/Counter", "Add", {}]], key: "0102030405060708", first: 1, wait: 0 } as const
  const inDoubt = found && { isInDoubt: true as const, session: 1 }
  const { outcomes = [] } = yield* CommandHandler.handle(
    options,
    { ...request, ...(speaks && { speaks }), ...inDoubt },
    1000
  )
  return outcomes[0]
})

it.effect("a member says what became of a command, so that the client knows whether to ask another one", () =>
  Effect.gen(function*() {
    const busy = new Busy({ retryAfter: 250, reason: "n2 lacks it" })
    for (
      const [outcome, expected] of [
        [Exit.succeed(7), { ok: 7 }],
        [undefined, { lost: true }],
        [Exit.fail(new Unknown({ position: undefined })), { lost: true }],
        [Exit.die(new Error("it threw")), { died: "it threw" }],
        [busy, { busy: 250, reason: "n2 lacks it" }]
      ] as const
    ) assert.deepStrictEqual(yield* answer(outcome, 2), expected)
    assert.match(JSON.stringify(yield* answer(Exit.succeed("seven"), 2)), /"died":"the reply of Add does not fit/)
    // Another member may have accepted what this one refuses.
    const withdrawn = Exit.fail(new Busy({ retryAfter: 1 }))
    assert.deepStrictEqual(yield* answer(busy, 2, withdrawn), { busy: 250, reason: "n2 lacks it", isWithdrawn: true })
    assert.deepStrictEqual(yield* answer(busy, 2, Exit.succeed(7)), { ok: 7 })
    assert.match(JSON.stringify(yield* answer(withdrawn, 2)), /"busy":1,.*"isWithdrawn":true/)
    assert.deepStrictEqual(yield* answer(withdrawn), { lost: true })
    // A client of an earlier release does not know the word.
    assert.deepStrictEqual(yield* answer(busy), { lost: true })
  }))
