import { assert, describe, it } from "@effect/vitest"
import { Describe, Engine, Log, type Message, type State } from "effect-raft/engine"
import {
  append,
  chunk,
  flushed,
  leading,
  membership,
  messages,
  node,
  outputLines,
  receiveMessage,
  step,
  timer
} from "../../../fixtures/Nodes.ts"

/** A six-byte snapshot up to entry 5 of term 2, whose membership includes n4. */
const snapshot: Log.Snapshot = {
  index: 5,
  term: 2,
  membership: membership(["n1", "n2", "n3", "n4"]),
  size: 6,
  checksum: 99
}

/** A follower with three entries from term 1, two of them committed. */
const follower = node({ terms: [1, 1, 1], term: 2, commit: 2 })

/** Delivers a message with its bytes. */
const deliver = (state: State.State, message: Message.InstallSnapshot) =>
  step(state, { _tag: "Receive", now: state.now, message, batch: message.length === 0 ? undefined : 7 })

const chunkAt = (offset: number, length = 2, of = snapshot) => chunk("n2", 2, of, offset, length)
const emptyChunk = (sequence = 1, of = snapshot) => chunk("n2", 2, of, 0, 0, sequence)

const persisted = (state: State.State, write: number) => step(state, { _tag: "Persisted", now: state.now, write })

const first = deliver(follower, chunkAt(0))
const second = deliver(first[0], chunkAt(2))
const whole = deliver(second[0], chunkAt(4))

describe("a snapshot chunk", () => {
  it("makes the receiver follow the sender and reset its election timer", () => {
    const candidate = { ...flushed(deliver(follower, emptyChunk())[0])[0] }
    const [preCandidate] = timer(follower)
    const [after] = deliver({ ...preCandidate, now: preCandidate.now + 10 }, chunkAt(0))

    assert.strictEqual(candidate.leader, "n2")
    assert.deepStrictEqual([after.role._tag, after.leader], ["Follower", "n2"])
    assert.isAtLeast(Engine.deadline(after), preCandidate.now + 510)
  })

  it("is acknowledged with the received byte count once it is durable", () => {
    assert.deepStrictEqual(outputLines(first[1]), [
      "write 1: chunk=0-1",
      "→ n2 SnapshotReply snapshot=5 has=2 round=1 (after write 1)"
    ])
    assert.deepStrictEqual(outputLines(second[1]), [
      "write 2: chunk=2-3",
      "→ n2 SnapshotReply snapshot=5 has=4 round=1 (after write 2)"
    ])
  })

  it("is ignored if out of order, and the reply shows where to resume", () => {
    const [after, outputs] = deliver(first[0], chunkAt(4))

    assert.deepStrictEqual(outputLines(outputs), ["→ n2 SnapshotReply snapshot=5 has=2 stored=0 round=1"])
    assert.deepStrictEqual(after.receiving, first[0].receiving)
  })

  it("is ignored if it is a duplicate", () => {
    const [after, outputs] = deliver(second[0], chunkAt(0))

    assert.deepStrictEqual(outputLines(outputs), ["→ n2 SnapshotReply snapshot=5 has=4 stored=0 round=1"])
    assert.deepStrictEqual(after.receiving, second[0].receiving)
  })

  it("is ignored if its bytes are missing", () => {
    const [after, outputs] = receiveMessage(first[0], chunkAt(2))

    assert.deepStrictEqual(outputLines(outputs), ["→ n2 SnapshotReply snapshot=5 has=2 stored=0 round=1"])
    assert.strictEqual(after.receiving?.received, 2)
  })

  it("does not change the log until the snapshot is complete", () => {
    assert.strictEqual(second[0].log, follower.log)
    assert.deepStrictEqual([second[0].commit, second[0].snapshot.index], [2, 0])
  })

  it("is rejected with the current term if it is from an older term", () => {
    const [after, outputs] = deliver(node({ terms: [1], term: 3 }), chunkAt(0))

    assert.isUndefined(after.receiving)
    assert.deepStrictEqual(messages(outputs).map(({ _tag, term }) => [_tag, term]), [["AppendReply", 3]])
  })

  it("stops a leader of the same term, because there are two leaders", () => {
    const leader = leading({ terms: [1], term: 1 })

    assert.throws(() => deliver(leader, chunkAt(0)), /two leaders in one term/)
  })
})

describe("the reply to an empty chunk", () => {
  it("distinguishes received bytes from durable bytes", () => {
    const [half] = persisted(second[0], 1)

    assert.deepStrictEqual(outputLines(deliver(second[0], emptyChunk())[1]), [
      "→ n2 SnapshotReply snapshot=5 has=4 stored=0 round=1"
    ])
    assert.deepStrictEqual(outputLines(deliver(half, emptyChunk(2))[1]), [
      "→ n2 SnapshotReply snapshot=5 has=4 stored=2 round=2"
    ])
    assert.deepStrictEqual(outputLines(deliver(flushed(second[0])[0], emptyChunk())[1]), [
      "→ n2 SnapshotReply snapshot=5 has=4 round=1"
    ])
  })

  it("reports 0 bytes for a new snapshot", () => {
    const other = { ...snapshot, checksum: 98 }
    const [after, outputs] = deliver(second[0], emptyChunk(1, other))

    assert.deepStrictEqual(outputLines(outputs), ["→ n2 SnapshotReply snapshot=5 has=0 round=1"])
    assert.deepStrictEqual(after.receiving, { snapshot: other, received: 0, writes: [] })
  })

  it("reports the bytes from an earlier leader, so that the new leader sends the rest", () => {
    const [polled, outputs] = deliver(flushed(second[0])[0], chunk("n3", 3, snapshot, 0, 0))
    const [after] = deliver(polled, chunk("n3", 3, snapshot, 4, 2))

    assert.include(outputLines(outputs).join("\n"), "→ n3 SnapshotReply snapshot=5 has=4 round=1")
    assert.strictEqual(after.snapshot.index, 5)
  })

  it("is computed from a list that keeps only writes in flight", () => {
    const long = { ...snapshot, size: 1000 }
    let state = follower
    for (let offset = 0; offset < 900; offset += 2) state = flushed(deliver(state, chunkAt(offset, 2, long))[0])[0]

    assert.deepStrictEqual(state.receiving?.writes.length, 2)
    assert.deepStrictEqual(outputLines(deliver(state, emptyChunk(1, long))[1]), [
      "→ n2 SnapshotReply snapshot=5 has=900 round=1"
    ])
  })

  it("reports 0 bytes after a restart", () => {
    const again = node({ terms: [1, 1, 1], term: 2 })

    assert.deepStrictEqual(outputLines(deliver(again, emptyChunk())[1]), [
      "→ n2 SnapshotReply snapshot=5 has=0 round=1"
    ])
  })
})

describe("the last chunk of a snapshot", () => {
  it("replaces the log in one write and then restores the state machine", () => {
    assert.deepStrictEqual(outputLines(whole[1]), [
      "write 3: chunk=4-5 snapshot=5@2 size=6 boundary=5@2 members=n1,n2,n3,n4 keep=2",
      "restore 5@2 (after write 3)",
      "→ n2 AppendReply match=5 round=1 obstacle=Work (after write 3)"
    ])
    assert.strictEqual(
      Describe.state(whole[0]),
      "n1@2 follower last=5@2 durable=2 commit=5 applied=2 snapshot=5@2 first=6 vote=- leader=n2"
    )
  })

  it("makes the snapshot's membership current", () => {
    assert.deepStrictEqual(Log.membership(whole[0].log), snapshot.membership)
  })

  it("discards the entries after the snapshot, which can no longer be checked", () => {
    const long = node({ terms: [1, 1, 1, 1, 1, 1, 1, 1], term: 2, commit: 2 })
    const [after] = deliver(deliver(deliver(long, chunkAt(0))[0], chunkAt(2))[0], chunkAt(4))

    assert.deepStrictEqual([after.log.last, after.log.runs], [5, []])
  })

  it("lets later entries be appended immediately", () => {
    const more = { ...append("n2", 2, [5, 2], [2, 2], 7) }
    const [longer, outputs] = receiveMessage(whole[0], more, 8)

    assert.deepStrictEqual([longer.commit, longer.handed], [7, 7])
    assert.include(outputLines(outputs), "apply 6-7")
  })

  it("may also be the first chunk", () => {
    assert.strictEqual(deliver(follower, chunkAt(0, 6))[0].snapshot.index, 5)
  })

  it("is empty for a witness's empty snapshot", () => {
    const empty = { ...snapshot, size: 0, checksum: 0 }
    const [after, outputs] = deliver(follower, emptyChunk(1, empty))
    const [, later] = deliver(flushed(after)[0], emptyChunk(2, empty))

    assert.deepStrictEqual(outputLines(outputs), [
      "write 1: snapshot=5@2 size=0 boundary=5@2 members=n1,n2,n3,n4 keep=2",
      "restore 5@2 (after write 1)",
      "→ n2 AppendReply match=2 round=1 obstacle=Work"
    ])
    assert.deepStrictEqual(outputLines(later), ["→ n2 AppendReply match=5 round=2 obstacle=Work"])
  })

  it("is acknowledged again with the durable index if the reply is lost", () => {
    const [, waiting] = deliver(whole[0], emptyChunk(2))
    const [, done] = deliver(flushed(whole[0])[0], emptyChunk(3))

    assert.deepStrictEqual(outputLines(waiting), ["→ n2 AppendReply match=2 round=2 obstacle=Work"])
    assert.deepStrictEqual(outputLines(done), ["→ n2 AppendReply match=5 round=3 obstacle=Work"])
  })

  it("makes the outcome unknown only for the proposals that it covers", () => {
    const waiters = [{ batch: 1, from: 3, to: 4, term: 1 }, { batch: 2, from: 5, to: 7, term: 2 }]
    const [after, outputs] = deliver({ ...second[0], waiters }, chunkAt(4))

    assert.includeMembers([...outputLines(outputs)], ["indeterminate #1 3-4", "indeterminate #2 5"])
    assert.deepStrictEqual(after.waiters, [{ batch: 2, from: 6, to: 7, term: 2 }])
  })

  it("supersedes a local snapshot in progress, whose requests move to the next one", () => {
    const taking = { ...second[0], snapshotting: { index: 2, requests: [1], write: undefined }, snapshotRequests: [2] }
    const [installed, nothing] = deliver(taking, chunkAt(4))
    const [after, outputs] = flushed(installed)
    const [late] = step(after, { _tag: "SnapshotTaken", now: after.now, index: 2, size: 9, checksum: 9 })

    assert.notInclude(outputLines(nothing).join("\n"), "is done at")
    assert.deepStrictEqual(outputLines(outputs), ["snapshot #1 is done at 5", "snapshot #2 is done at 5"])
    assert.deepStrictEqual([after.snapshotting, late.snapshot], [undefined, snapshot])
  })
})

describe("a snapshot that is not needed", () => {
  it("is acknowledged if the log has its last entry, which is then committed", () => {
    const holding = node({ terms: [1, 2, 2, 2, 2, 2], term: 2, commit: 1 })
    const [after, outputs] = deliver(holding, chunkAt(0))

    assert.deepStrictEqual(outputLines(outputs), ["→ n2 AppendReply match=5 round=1", "apply 2-5"])
    assert.deepStrictEqual([after.log, after.snapshot.index, after.receiving], [holding.log, 0, undefined])
  })

  it("is acknowledged once that entry is durable", () => {
    const [written] = receiveMessage(follower, append("n2", 2, [3, 1], [2, 2]), 1)

    assert.include(outputLines(deliver(written, chunkAt(0))[1]), "→ n2 AppendReply match=5 round=1 (after write 1)")
    assert.include(outputLines(deliver(written, emptyChunk())[1]), "→ n2 AppendReply match=3 round=1")
  })

  // The state machine is past the snapshot and would not apply the entries in between again.
  it("is not installed below the commit index", () => {
    const ahead = node({ terms: [1, 2, 2, 2, 2, 2, 2], term: 2, commit: 7 })
    const [after, outputs] = deliver(ahead, chunkAt(0, 6))

    assert.deepStrictEqual(outputLines(outputs), ["→ n2 AppendReply match=5 round=1"])
    assert.deepStrictEqual([after.commit, after.applied, after.log], [7, 7, ahead.log])
  })

  it("is acknowledged if it is older than the local snapshot and its term cannot be checked", () => {
    const compacted = node({ terms: [1, 2, 2, 2, 2, 2, 2], term: 2, boundary: 6 })

    assert.deepStrictEqual(outputLines(deliver(compacted, chunkAt(0))[1]), ["→ n2 AppendReply match=5 round=1"])
  })

  it("stops the node if it conflicts with a committed entry", () => {
    const other = node({ terms: [1, 1, 1, 1, 1], term: 2, commit: 5 })

    assert.throws(() => deliver(other, chunkAt(0)), /a snapshot that contradicts what is committed at 5/)
  })
})

describe("a node that starts with a snapshot", () => {
  const started = (): ReturnType<typeof Engine.start> => {
    const { log } = node({ terms: [1, 1, 2, 2, 2, 2], boundary: 3 })
    return Engine.start({
      id: "n1",
      settings: follower.settings,
      seed: 1,
      now: 0,
      recovered: { hardState: { term: 2, votedFor: undefined }, log, snapshot }
    })
  }

  it("restores it and starts with its index as the commit index", () => {
    const [state, outputs] = started()

    assert.deepStrictEqual(outputLines(outputs), ["restore 5@2"])
    assert.deepStrictEqual([state.commit, state.handed, state.applied], [5, 5, 0])
  })

  it("dispatches the entries after it", () => {
    const [state] = started()
    const [, outputs] = receiveMessage(
      step(state, { _tag: "Applied", now: 0, index: 5 })[0],
      append("n2", 2, [6, 2], [], 6)
    )

    assert.include(outputLines(outputs), "apply 6")
  })
})

describe("a compacted log", () => {
  const compacted = node({ terms: [1, 1, 2, 2, 2, 2], term: 3, boundary: 4 })

  it("passes the consistency check below its boundary, where all entries are committed", () => {
    const [after, outputs] = receiveMessage(compacted, append("n2", 3, [2, 1], [2, 2, 2, 2, 3]), 1)
    const [, older] = receiveMessage(compacted, append("n2", 3, [0, 0], [1, 1]), 1)

    assert.deepStrictEqual(outputLines(outputs), [
      "write 1: append=7@3",
      "→ n2 AppendReply match=7 round=1 (after write 1)"
    ])
    assert.strictEqual(Describe.runs(after.log.runs, after.log.last), "5-6@2 7@3")
    assert.deepStrictEqual(outputLines(older), ["→ n2 AppendReply match=4 round=1"])
  })

  it("is checked at its boundary, where a conflict stops the node", () => {
    assert.deepStrictEqual(outputLines(receiveMessage(compacted, append("n2", 3, [4, 2]))[1]), [
      "→ n2 AppendReply match=4 round=1"
    ])
    assert.throws(() => receiveMessage(compacted, append("n2", 3, [4, 1])), /contradicts what is committed at 4/)
  })

  it("reports the outcome of a compacted entry as unknown", () => {
    assert.strictEqual(Engine.outcomeOf(compacted, { index: 3, term: 2 }), "Unknown")
    assert.strictEqual(Engine.outcomeOf(compacted, { index: 4, term: 2 }), "Committed")
  })
})
