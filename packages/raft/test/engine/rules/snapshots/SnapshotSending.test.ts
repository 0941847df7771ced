import { assert, describe, it } from "@effect/vitest"
import { type Message, type Output, type Progress, type State } from "effect-raft/engine"
import {
  accepted,
  described,
  flushed,
  leading,
  type Options,
  outputLines,
  receiveMessage,
  snapshotReply,
  step,
  timer
} from "../../../fixtures/Nodes.ts"

const settings = { snapshotChunkBytes: 2, maxChunksInFlight: 3 }

/** The leader of term 2, with entries 5 to 7 and a ten-byte snapshot of the first five entries. */
const leads = (options: Options = {}): State.State =>
  leading({ terms: [1, 1, 1, 1, 1, 1], term: 1, boundary: 4, snapshot: 5, size: 10, settings, ...options })

/** A rejection from a member whose log ends at `last`. */
const rejection = (from: string, last: number, match = 6): Message.AppendReply => ({
  _tag: "AppendReply",
  from,
  term: 2,
  sequence: 1,
  accepted: false,
  match,
  last,
  runs: last === 0 ? [] : [{ start: 1, term: 1 }]
})

const has = (received: number, fields: Partial<Message.SnapshotReply> = {}): Message.SnapshotReply =>
  snapshotReply("n2", 2, 5, received, fields)

/** The messages to n2, without their common prefix. */
const sent = (outputs: ReadonlyArray<Output.Output>): ReadonlyArray<string> =>
  outputLines(outputs)
    .filter((line) => line.startsWith("→ n2 "))
    .map((line) => line.replace("→ n2 InstallSnapshot snapshot=5@1 members=n1,n2,n3 ", "").replace(" of 10", ""))

const progressOf = (state: State.State, id = "n2"): Progress.Progress => {
  const progress = state.role._tag === "Leader" ? state.role.progress.find((each) => each.id === id) : undefined
  if (progress === undefined) throw new Error(`${state.id} has no progress for ${id}`)
  return progress
}

const heartbeat = (state: State.State) => timer(state, state.now + 75)

const polled = receiveMessage(leads(), rejection("n2", 2))
const sending = receiveMessage(polled[0], has(0))[0]

describe("a member that needs unreadable entries", () => {
  const unreadable = (state: State.State, from: number) =>
    step(state, { _tag: "Unsent", now: state.now, to: "n2", from, isUnreadable: true })[0]
  const acknowledging = (state: State.State, match: number) =>
    receiveMessage(state, { ...rejection("n2", match, match), accepted: true, runs: [] })[0]

  it("receives the snapshot until it has the first of them", () => {
    const started = unreadable(leads(), 5)
    assert.strictEqual(progressOf(acknowledging(started, 4)).mode, "snapshot")
    assert.lengthOf(sent(receiveMessage(started, has(0))[1]), 3)
    assert.strictEqual(progressOf(acknowledging(started, 5)).mode, "replicate")
  })

  it("receives no snapshot that ends before them, or after it has acknowledged them", () => {
    assert.strictEqual(progressOf(unreadable(leads(), 6)).mode, "probe")
    assert.strictEqual(progressOf(unreadable(acknowledging(leads(), 6), 5)).mode, "replicate")
  })
})

describe("a member that needs compacted entries", () => {
  it("is polled for its snapshot progress before any chunk is sent", () => {
    assert.deepStrictEqual(outputLines(polled[1]), [
      "→ n2 InstallSnapshot snapshot=5@1 members=n1,n2,n3 at=0 of 10 round=1"
    ])
    assert.strictEqual(progressOf(polled[0]).mode, "snapshot")
  })

  it("is polled again at the next heartbeat, in case the message was lost", () => {
    assert.deepStrictEqual(sent(heartbeat(polled[0])[1]), ["at=0 round=2"])
  })

  it("is sent a full window of chunks once it reports 0 bytes", () => {
    const [, outputs] = receiveMessage(polled[0], has(0))

    assert.deepStrictEqual(sent(outputs), ["bytes=0-1 round=1", "bytes=2-3 round=1", "bytes=4-5 round=1"])
  })

  it("is sent only the rest if it has part of the snapshot, possibly from an earlier leader", () => {
    const [, outputs] = receiveMessage(polled[0], has(6))

    assert.deepStrictEqual(sent(outputs), ["bytes=6-7 round=1", "bytes=8-9 round=1"])
  })

  it("is sent a final chunk with the remaining bytes", () => {
    const odd = receiveMessage(leads({ settings: { ...settings, snapshotChunkBytes: 4 } }), rejection("n2", 2))[0]

    assert.deepStrictEqual(sent(receiveMessage(odd, has(0))[1]), [
      "bytes=0-3 round=1",
      "bytes=4-7 round=1",
      "bytes=8-9 round=1"
    ])
  })

  it("is sent entries instead if the log still has the ones it needs", () => {
    const [, outputs] = receiveMessage(leads(), rejection("n2", 4))

    assert.deepStrictEqual(sent(outputs), ["→ n2 AppendEntries previous=4@1 entries=5-6@1 7@2 commit=5 round=1"])
  })

  it("is detected by a leader whose whole log is compacted", () => {
    const whole = leads({ boundary: 6, snapshot: 6 })
    const [, outputs] = receiveMessage(whole, rejection("n2", 5))

    assert.include(outputLines(outputs).join("\n"), "→ n2 InstallSnapshot snapshot=6@1")
    assert.include(
      outputLines(receiveMessage(whole, accepted("n2", 2, 6))[1]).join("\n"),
      "→ n2 AppendEntries previous=6@1 entries=7@2"
    )
  })
})

describe("the chunk window", () => {
  it("advances with durable bytes, not with received bytes", () => {
    const [arrived, nothing] = receiveMessage(sending, has(6, { stored: 0 }))
    const [, outputs] = receiveMessage(arrived, has(6, { stored: 4 }))

    assert.deepStrictEqual(sent(nothing), [])
    assert.deepStrictEqual(sent(outputs), ["bytes=6-7 round=1", "bytes=8-9 round=1"])
  })

  it("sends no chunk twice while replies arrive in order", () => {
    const [, first] = receiveMessage(sending, has(2))
    const [, second] = receiveMessage(receiveMessage(sending, has(2))[0], has(4))

    assert.deepStrictEqual([sent(first), sent(second)], [["bytes=6-7 round=1"], ["bytes=8-9 round=1"]])
  })

  it("advances on a delayed reply that reports only more durable bytes", () => {
    const [arrived] = receiveMessage(sending, has(6, { stored: 0 }))
    const [, outputs] = receiveMessage(arrived, has(2))

    assert.deepStrictEqual(sent(outputs), ["bytes=6-7 round=1"])
  })
})

describe("a lost chunk", () => {
  /** The first chunk arrived and the second was lost, so the third is out of order. */
  const gap = receiveMessage(receiveMessage(sending, has(2))[0], has(2, { offset: 4 }))

  it("is resent alone when a later chunk reveals the gap", () => {
    assert.deepStrictEqual(sent(gap[1]), ["bytes=2-3 round=1"])
  })

  it("is resent once, however many later chunks reveal the gap", () => {
    const [, more] = receiveMessage(gap[0], has(2, { offset: 6 }))

    assert.deepStrictEqual(sent(more), [])
  })

  it("is followed by a full window once it has arrived", () => {
    const [, outputs] = receiveMessage(gap[0], has(4, { offset: 2 }))

    assert.deepStrictEqual(sent(outputs), ["bytes=4-5 round=1", "bytes=6-7 round=1", "bytes=8-9 round=1"])
  })

  it("is detected from the reply to a later heartbeat if no chunk followed it", () => {
    const [beating] = heartbeat(sending)
    const [, outputs] = receiveMessage(beating, has(4, { stored: 0, sequence: 2 }))
    const [again] = receiveMessage(beating, has(4, { stored: 0, sequence: 2 }))
    const [, resent] = receiveMessage(heartbeat(again)[0], has(4, { stored: 0, sequence: 3 }))

    assert.deepStrictEqual(sent(outputs), [])
    assert.deepStrictEqual(sent(resent), ["bytes=4-5 round=3"])
  })

  it("is not inferred from the reply to an earlier heartbeat", () => {
    const [beating] = heartbeat(polled[0])
    const [late] = receiveMessage(beating, has(0, { sequence: 2 }))
    const [, outputs] = receiveMessage(late, has(0, { sequence: 1 }))

    assert.deepStrictEqual(sent(outputs), [])
  })
})

describe("a member that restarts during a transfer", () => {
  const half = receiveMessage(sending, has(4))[0]

  it("is resent everything after the bytes that it still has", () => {
    const [, outputs] = receiveMessage(heartbeat(half)[0], has(0, { sequence: 2, offset: 4 }))

    assert.deepStrictEqual(sent(outputs), ["bytes=0-1 round=2", "bytes=2-3 round=2", "bytes=4-5 round=2"])
  })

  it("is not inferred from a reply that predates the last chunk", () => {
    const [after, outputs] = receiveMessage(half, has(0, { sequence: 1 }))

    assert.deepStrictEqual(sent(outputs), [])
    assert.strictEqual(progressOf(after).sending?.received, 4)
  })
})

describe("a chunk that could not be sent", () => {
  const unsent = (state: State.State, offset: number) =>
    step(state, { _tag: "ChunkUnsent", now: state.now, to: "n2", offset })

  it("waits for further progress, and no earlier chunk is resent", () => {
    const [held, nothing] = unsent(sending, 2)
    const [, outputs] = receiveMessage(held, has(2))

    assert.deepStrictEqual(sent(nothing), [])
    assert.deepStrictEqual(sent(outputs), ["bytes=2-3 round=1", "bytes=4-5 round=1", "bytes=6-7 round=1"])
    assert.deepStrictEqual(sent(receiveMessage(unsent(sending, 4)[0], has(2))[1]), [
      "bytes=4-5 round=1",
      "bytes=6-7 round=1"
    ])
  })

  it("is sent after the next heartbeat if nothing arrives", () => {
    const [held] = unsent(sending, 0)
    const [beating, poll] = heartbeat(held)
    const [, outputs] = receiveMessage(beating, has(0, { sequence: 2 }))

    assert.deepStrictEqual(sent(poll), ["at=0 round=2"])
    assert.deepStrictEqual(sent(outputs), ["bytes=0-1 round=2", "bytes=2-3 round=2", "bytes=4-5 round=2"])
  })

  it("is ignored unless a transfer is in progress and has reached that offset", () => {
    const leader = leads()

    assert.deepStrictEqual(unsent(leader, 0)[0].role, leader.role)
    assert.deepStrictEqual(unsent(sending, 6)[0].role, sending.role)
    const [beyond] = receiveMessage(sending, has(6))
    assert.strictEqual(progressOf(unsent(beyond, 2)[0]).sending?.next, 6)
  })
})

describe("during a snapshot transfer", () => {
  it("heartbeats continue and poll its progress", () => {
    const [one, first] = heartbeat(receiveMessage(sending, has(6, { stored: 0 }))[0])
    const [, second] = heartbeat(one)

    // A member that is silent behind queued chunks gets a heartbeat that may overtake them.
    const overtaking = "→ n2 AppendEntries previous=0@0 commit=5 round=3"
    assert.deepStrictEqual([sent(first), sent(second)], [["at=6 round=2"], [overtaking, "at=6 round=3"]])
  })

  it("a member with a slow disk still confirms leadership", () => {
    const [reading] = step(receiveMessage(sending, has(6, { stored: 0 }))[0], {
      _tag: "Read",
      now: 1200,
      read: 9,
      isLease: false
    })
    const [committed] = receiveMessage({ ...reading, now: 1300 }, accepted("n3", 2, 7, 1))
    const [after, outputs] = receiveMessage(committed, has(6, { stored: 0, sequence: 2 }))

    assert.strictEqual(progressOf(after).heardAt, 1300)
    assert.include(outputLines(outputs), "read #9 may be answered at 7")
  })

  it("a heartbeat reply about the member's old log does not end the transfer", () => {
    const [after, outputs] = receiveMessage(sending, accepted("n2", 2, 2))

    assert.deepStrictEqual(sent(outputs), [])
    assert.deepStrictEqual([progressOf(after).mode, progressOf(after).match], ["snapshot", 2])
    assert.deepStrictEqual(sent(receiveMessage(after, has(2))[1]), ["bytes=6-7 round=1"])
  })

  it("neither a stale rejection nor unsent entries end the transfer", () => {
    // According to its rejection, the member's log could match up to entry 2.
    const [polled] = receiveMessage(leads(), { ...rejection("n2", 3), runs: [{ start: 3, term: 1 }] })
    const [sending] = receiveMessage(polled, has(0))
    const [rejecting] = receiveMessage(sending, rejection("n2", 1, 2))
    const [unsent] = step(sending, { _tag: "Unsent", now: sending.now, to: "n2", from: 1 })

    assert.strictEqual(progressOf(sending).next, 3)
    assert.deepStrictEqual(progressOf(rejecting), progressOf(sending))
    assert.deepStrictEqual(progressOf(unsent), progressOf(sending))
  })

  it("replication to other members continues, and commands commit", () => {
    const [follower] = receiveMessage(sending, accepted("n3", 2, 7))
    const [proposed, outputs] = step(follower, { _tag: "Propose", now: follower.now, batch: 8, count: 1 })
    const [after] = receiveMessage(flushed(proposed)[0], accepted("n3", 2, 8))

    assert.include(outputLines(outputs), "→ n3 AppendEntries previous=7@2 entries=8@2 commit=7 round=1")
    assert.deepStrictEqual(sent(outputs), [])
    assert.strictEqual(after.commit, 8)
  })

  it("a reply about a different snapshot counts only as contact", () => {
    const before = { ...sending, now: sending.now + 100 }
    const [after, outputs] = receiveMessage(before, snapshotReply("n2", 2, 4, 9))

    assert.deepStrictEqual(sent(outputs), [])
    assert.deepStrictEqual(progressOf(after).sending, progressOf(before).sending)
    assert.strictEqual(progressOf(after).heardAt, before.now)
  })

  it("an impossible reply is ignored", () => {
    assert.deepStrictEqual(
      receiveMessage(sending, has(11))[0].role,
      receiveMessage(sending, snapshotReply("n2", 2, 4, 0))[0].role
    )
    assert.deepStrictEqual(receiveMessage(sending, has(2, { sequence: 9 }))[0].role, sending.role)
    assert.deepStrictEqual(receiveMessage(sending, has(2, { stored: 3 }))[0].role, sending.role)
    assert.deepStrictEqual(receiveMessage(sending, has(2, { stored: -1 }))[0].role, sending.role)
  })

  it("a newer snapshot is sent from offset 0", () => {
    const [committed] = receiveMessage(receiveMessage(sending, has(4))[0], accepted("n3", 2, 7))
    const taking = { ...committed, snapshotting: { index: 7, requests: [], write: undefined } }
    const [after, outputs] = step(taking, { _tag: "SnapshotTaken", now: taking.now, index: 7, size: 20, checksum: 1 })

    assert.include(outputLines(outputs), "→ n2 InstallSnapshot snapshot=7@2 members=n1,n2,n3 at=0 of 20 round=1")
    assert.strictEqual(progressOf(after).sending?.received, 0)
  })
})

describe("a snapshot transfer ends", () => {
  it("when the member's log matches up to the snapshot, and later entries follow", () => {
    const [after, outputs] = receiveMessage(sending, accepted("n2", 2, 5))

    assert.deepStrictEqual(sent(outputs), ["→ n2 AppendEntries previous=5@1 entries=6@1 7@2 commit=5 round=1"])
    assert.deepStrictEqual([progressOf(after).mode, progressOf(after).sending], ["replicate", undefined])
  })

  it("early when the member's log matches up to the leader's boundary", () => {
    assert.deepStrictEqual(sent(receiveMessage(sending, accepted("n2", 2, 4))[1]), [
      "→ n2 AppendEntries previous=4@1 entries=5-6@1 7@2 commit=5 round=1"
    ])
  })
})

describe("a witness", () => {
  it("is sent the log boundary without any state", () => {
    const three = described({ n1: {}, n2: { isWitness: true }, n3: {} })
    const [after, outputs] = receiveMessage(leads({ membership: three }), rejection("n2", 2))
    const [, more] = receiveMessage(after, has(0))

    assert.deepStrictEqual(outputLines(outputs), [
      "→ n2 InstallSnapshot snapshot=5@1 members=n1,n2*,n3 at=0 of 0 round=1"
    ])
    assert.deepStrictEqual(sent(more), [])
  })
})
