/** Node variants with one planted bug each. The simulation must detect all of them, or a passing run proves nothing. */
import { Effect, Result } from "effect"
import { NotLeader, Unknown } from "effect-raft/RaftError"
import { type Envelope, Transport } from "effect-raft/Transport"
import type { Variant } from "./Variant.ts"
import * as Wire from "./Wire.ts"

/** A codec that alters messages as it decodes them. */
const altering = (alter: (envelope: Envelope) => Envelope): Variant => ({
  codec: { ...Wire.codec, decode: (kind, payload) => Result.map(Wire.codec.decode(kind, payload), alter) }
})

/** A transport that acknowledges every append as soon as it is sent. */
const optimistic = (transport: Transport["Service"]): Transport["Service"] =>
  Transport.of({
    join: (self, receive) => {
      const known = new Map<string, number>()
      const onReceive = (envelope: Envelope, incarnation: number) => {
        known.set(envelope.message.from, incarnation)
        receive(envelope, incarnation)
      }
      return Effect.map(transport.join(self, onReceive), (connection) => ({
        ...connection,
        send: (to, envelope) => {
          const { message } = envelope
          if (message._tag === "AppendEntries") {
            const { last, sequence, term } = message
            const reply = {
              _tag: "AppendReply",
              from: to,
              term,
              sequence,
              accepted: true,
              match: last,
              last,
              runs: []
            } as const
            receive({ message: reply, entries: undefined }, known.get(to) ?? 0)
          }
          return connection.send(to, envelope)
        }
      }))
    }
  })

/** A transport that reports the sender of each acknowledgement as down, so that a witness never waits for it. */
const impatient = (transport: Transport["Service"]): Transport["Service"] =>
  Transport.of({
    join: (self, receive) =>
      transport.join(self, (envelope, incarnation) => {
        receive(envelope, incarnation)
        if (envelope.message._tag === "AppendReply") self.onPeerDown?.(envelope.message.from)
      })
  })

export const broken: Readonly<Record<string, Variant>> = {
  "fsync is skipped": { onDisk: (disk) => void (disk.syncs = () => false) },
  "snapshots are not fsynced": {
    onDisk: (disk) => void (disk.syncs = (name) => !/^(taken|received)\.draft$/.test(name))
  },
  "each write leaks a timer": {
    storage: (storage) => ({
      ...storage,
      write: (writes) => Effect.andThen(Effect.forkDetach(Effect.sleep("1 hour")), storage.write(writes))
    })
  },
  "votes are not persisted": {
    storage: (storage) => ({
      ...storage,
      write: (writes) =>
        storage.write(
          writes.map((write) =>
            write.hardState === undefined
              ? write
              : { ...write, hardState: { ...write.hardState, votedFor: undefined } }
          )
        )
    })
  },
  "the codec corrupts the last log position in vote requests": altering((envelope) =>
    envelope.message._tag === "RequestVote" || envelope.message._tag === "RequestPreVote"
      ? { ...envelope, message: { ...envelope.message, last: { term: envelope.message.term, index: 2 ** 40 } } }
      : envelope
  ),
  "the codec drops the commit index": altering((envelope) =>
    envelope.message._tag === "AppendEntries"
      ? { ...envelope, message: { ...envelope.message, commit: 0 } }
      : envelope
  ),
  "followers ignore their lease promise": altering((envelope) =>
    envelope.message._tag === "AppendEntries"
      ? { ...envelope, message: { ...envelope.message, waivesLease: true } }
      : envelope
  ),
  "the leader commits without a quorum": { transport: optimistic },
  "a witness gets ahead of the follower": { transport: impatient },
  "leases ignore the wall clock": { onClock: (clock) => void (clock.isWallTruthful = false) },
  "clock drift exceeds its bound": { onClock: (clock) => void (clock.exaggeration = 40) },
  "all reads are stale reads": {
    raft: (raft) => ({ ...raft, read: (query) => raft.read(query, { consistency: "stale" }) })
  },
  "Unknown is reported as NotLeader": {
    raft: (raft) => ({
      ...raft,
      propose: (command) =>
        Effect.mapError(
          raft.propose(command),
          (error) => error instanceof Unknown ? new NotLeader({ leader: undefined }) : error
        )
    })
  },
  "commands are retried after Unknown": {
    raft: (raft) => ({
      ...raft,
      propose: (command) => Effect.catchTag(raft.propose(command), "Unknown", () => raft.propose(command))
    })
  }
}

/** Targeted faults, as plan lines, for the bugs that random plans rarely expose. */
export const targetedFaults: Readonly<Record<string, ReadonlyArray<string>>> = {
  // Force an election just as n3 restarts without the entries that were committed while it was down.
  "the codec corrupts the last log position in vote requests": [1500, 3500, 5500].flatMap((at) => [
    `at ${at} kill n3 0 for 900`,
    `at ${at + 880} partition leader 0 for 800`
  ]),
  "followers ignore their lease promise": [1500, 3500, 5500].map((at) => `at ${at} partition leader 1 for 900`),
  "leases ignore the wall clock": [
    "at 1500 suspend leader 0 for 1200",
    "at 3500 suspend leader 0 for 1300",
    "at 5500 suspend leader 0 for 1400",
    "at 7500 suspend leader 0 for 1100"
  ],
  "clock drift exceeds its bound": [
    "at 0 drift n1 95 for 0",
    "at 0 drift n2 85 for 0",
    // The node with the slow clock holds its lease too long, so it must be the leader.
    ...[1500, 2700, 3900, 5100, 6300, 7500].flatMap((at) => [
      `at ${at - 250} transfer n3 0 for 0`,
      `at ${at} partition n3 0 for 900`
    ])
  ]
}

/** Seeds known to expose each bug. They only save time: the test finds others if they stop working. */
export const knownSeeds: Readonly<Record<string, number>> = {
  "fsync is skipped": 4,
  "snapshots are not fsynced": 5,
  "the codec corrupts the last log position in vote requests": 2,
  "followers ignore their lease promise": 2,
  "a witness gets ahead of the follower": 7,
  "leases ignore the wall clock": 4,
  "clock drift exceeds its bound": 1,
  "Unknown is reported as NotLeader": 6,
  "commands are retried after Unknown": 6
}
