/** Tests how a client decodes responses from members of any version. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Schema } from "effect"
import { Busy } from "effect-raft/RaftError"
import * as Replicated from "effect-raft/Replicated"
import * as ReplyDecoder from "../../../../src/internal/remote/client/replyDecoder.ts"
import * as Operations from "../../../../src/internal/remote/protocol/payloadCodecs.ts"
import * as Registry from "../../../../src/internal/service/definition/registry.ts"

class Calendar extends Replicated.Service<Calendar>()("app/Calendar", {
  state: Schema.Date,
  commands: { Move: Replicated.command({ payload: { to: Schema.Date }, success: Schema.Date, error: Schema.Date }) },
  queries: {}
}) {}

const { commands } = Operations.of(Registry.find(Calendar))
const move = commands.get("Move") ?? assert.fail()
const text = "2026-01-02T00:00:00.000Z"
const date = new Date(text)

describe("a client", () => {
  it.effect("decodes the reply or error of a command with its schemas", () =>
    Effect.gen(function*() {
      const caller = { call: ["app/Calendar", "Move", {}], read: ReplyDecoder.decoder(move) } as const
      const exitOf = (outcome: Parameters<typeof ReplyDecoder.resultOf>[0]) =>
        Effect.exit(ReplyDecoder.resultOfCommand(caller, outcome))
      assert.deepStrictEqual(yield* exitOf({ ok: text }), Exit.succeed(date))
      assert.deepStrictEqual(yield* exitOf({ refused: text }), Exit.fail(date))
      assert.deepStrictEqual(
        yield* exitOf({ busy: 7, reason: "full" }),
        Exit.fail(new Busy({ kind: "Unsupported", retryAfter: 7, reason: "full" }))
      )
      assert.deepStrictEqual(yield* exitOf({ absent: "none" }), Exit.fail(ReplyDecoder.busyFor("none")))
      assert.deepStrictEqual(yield* exitOf({ died: "it threw" }), Exit.die(new Error("it threw")))
      assert.include(String(yield* exitOf({ ok: 7 })), "Move was applied, but this version cannot decode the reply")
    }))

  it.effect("reports an error that its version does not declare as Unknown, and not as applied", () =>
    Effect.gen(function*() {
      for (const operation of [move, { ...move, error: undefined }]) {
        const caller = { call: ["app/Calendar", "Move", {}], read: ReplyDecoder.decoder(operation) } as const
        const exit = yield* Effect.exit(ReplyDecoder.resultOfCommand(caller, { refused: 7 }))
        assert.match(String(exit), /Unknown.*Move failed with an error that this version cannot decode/)
      }
    }))

  it("decodes known changes, and reports the others as Missed", () => {
    const at = { origin: 7, term: 1, index: 9 }
    const change = { _tag: "Applied", tag: "Move", payload: { to: text }, reply: text, at, now: 3 } as const
    const read = { ...change, payload: { to: date }, reply: date }
    assert.deepStrictEqual(ReplyDecoder.changeOf(commands, change), read)
    const missed = { _tag: "Missed", at } as const
    assert.deepStrictEqual(ReplyDecoder.changeOf(commands, { ...change, tag: "Later" }), missed)
    assert.deepStrictEqual(ReplyDecoder.changeOf(commands, { ...change, reply: 7 }), missed)
    assert.deepStrictEqual(ReplyDecoder.changeOf(commands, { _tag: "Due", at, now: 3 }), { _tag: "Due", at, now: 3 })
  })
})
