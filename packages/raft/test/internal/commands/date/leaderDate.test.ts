import { assert, it } from "@effect/vitest"
import { LeaderDate } from "../../../../src/internal/commands/date/leaderDate.ts"

const hour = 3_600_000

/** n1 leads, and has asked for the clocks at 0 and at 100. Its clock and the logged date equal the monotonic time. */
const makeLeader = () => {
  const limits = { electionTimeout: 500, heartbeatInterval: 100 }
  const leader = new LeaderDate({
    id: "n1",
    voters: () => ["n1", "n2", "n3"],
    loggedOffset: () => 0,
    send: () => {},
    limits
  }, 0)
  for (const now of [0, 100]) leader.poll(now, 0)
  return {
    respondAhead: (from: string, sentAt: number, now: number) =>
      leader.receive(now, from, { _tag: "Clock", sentAt, date: now + hour }),
    offsetAt: (now: number) => leader.decide(now, 0)
  }
}

it.each([
  ["follows two clocks that are ahead in the same vote, although one responds slowly", 0, 400, hour],
  ["ignores two clocks that are ahead in different votes", 100, 120, 0],
  ["ignores a second clock that is ahead after a pause", 0, 3000, 0]
])("the date %s", (_, sentAt, receivedAt, offset) => {
  const leader = makeLeader()
  leader.respondAhead("n2", 0, 110)
  leader.respondAhead("n3", sentAt, receivedAt)
  assert.strictEqual(leader.offsetAt(3000), offset)
})
