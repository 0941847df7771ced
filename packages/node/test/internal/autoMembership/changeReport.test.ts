/** The history's record of automatic changes, on an in-memory network. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Raft } from "effect-raft"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import * as ChangeReport from "../../../src/internal/autoMembership/changeReport.ts"

const setUp = Effect.gen(function*() {
  const { id, raft } = yield* (yield* TestNodes.make()).awaitLeader
  const onLeader = Effect.provideService(Raft.Raft, raft)
  yield* yield* TestNodes.result(onLeader(Raft.ready))
  const messages = Effect.map(
    onLeader(Raft.history),
    (events) => events.filter(({ by }) => by === ChangeReport.author).map(({ message }) => message)
  )
  return { id, messages, onLeader, raft, before: (yield* raft.summary).membership }
})

it.effect("records the reasons for a demotion and a removal, and then the outcome", () =>
  Effect.gen(function*() {
    const { before, id, messages, onLeader, raft } = yield* setUp
    const [demoted, removed] = before.voters.filter((each) => each !== id)
    const members = before.members.filter((member) => member.id !== removed)
    const { membershipIndex } = yield* raft.status
    const resize = ChangeReport.resize(before, { _tag: "Replace", members, voters: [id] }, membershipIndex)
    yield* yield* TestNodes.result(onLeader(resize))
    const [reason = "", outcome = ""] = yield* messages
    assert.match(reason, new RegExp(`^${id} asks to demote ${demoted}, because .*; and to remove ${removed}, because`))
    assert.match(outcome, /^the members are /)
  }))

it.effect("records a request once, however often it is retried", () =>
  Effect.gen(function*() {
    const { before, id, messages, onLeader } = yield* setUp
    yield* onLeader(Effect.repeat(ChangeReport.join(before, { _tag: "Replace", ...before }, id), { times: 3 }))
    assert.lengthOf(yield* messages, 1)
  }))
