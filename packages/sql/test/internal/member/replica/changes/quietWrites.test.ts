import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Command } from "effect-raft/StateMachine"
import { Reactivity } from "effect/reactivity"
import { quietMark } from "../../../../../src/internal/client/queue/memberFeed.ts"
import * as QuietWrites from "../../../../../src/internal/member/replica/changes/quietWrites.ts"

const commandOf = (sql: string): Command => ({ position: { index: 1, term: 1 }, now: 0, payload: Buffer.from(sql) })
const [quiet, ordinary] = [commandOf(`UPDATE jobs; ${quietMark}`), commandOf("UPDATE jobs")]

const start = Effect.map(Reactivity.make, (reactivity) => {
  const [pipeline, feed] = [
    { isEmpty: true, isObserved: ({ payload }: Command) => payload.length > 0 },
    { isAwaited: false }
  ]
  const [writes, reports] = [QuietWrites.make(pipeline, reactivity, feed), new Array<boolean>()]
  writes.watch("Jobs", (isQuiet) => reports.push(isQuiet))
  return { feed, pipeline, reactivity, reports, writes }
})

it.effect("a change counts as quiet only once every ordinary write before it is applied", () =>
  Effect.map(start, ({ pipeline, reactivity, reports, writes }) => {
    for (const [command, isEmpty] of [[quiet, true], [ordinary, false], [quiet, false], [quiet, true]] as const) {
      pipeline.isEmpty = isEmpty
      writes.beforeApply?.([command])
      reactivity.invalidateUnsafe(["jobs"])
    }
    assert.deepStrictEqual(reports, [true, false, false, true])
  }))

it.effect("a quiet write is applied early only for a reactive query or a remote client", () =>
  Effect.map(start, ({ feed, pipeline, reactivity }) => {
    assert.deepStrictEqual([quiet, ordinary].map(pipeline.isObserved), [false, true])
    const cancel = reactivity.registerUnsafe(["jobs"], () => {})
    assert.isTrue(pipeline.isObserved(quiet))
    cancel()
    feed.isAwaited = true
    assert.isTrue(pipeline.isObserved(quiet))
  }))

it.effect("neither a batch with one ordinary write nor a restore counts as quiet", () =>
  Effect.map(start, ({ reactivity, reports, writes }) => {
    for (const batch of [[quiet, ordinary, quiet], [quiet, quiet]]) {
      writes.beforeApply?.(batch)
      reactivity.invalidateUnsafe(["jobs"])
    }
    writes.beforeRestore?.()
    reactivity.invalidateUnsafe(["jobs"])
    assert.deepStrictEqual(reports, [false, true, false])
  }))

it.effect("a reactive query is not mistaken for a queue that has stopped", () =>
  Effect.map(start, ({ pipeline, reactivity, writes }) => {
    const stop = writes.watch("mails", () => {})
    stop()
    assert.isFalse(pipeline.isObserved(quiet))
    reactivity.registerUnsafe(["jobs"], () => {})
    assert.isTrue(pipeline.isObserved(quiet))
  }))
