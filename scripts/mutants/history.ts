/** Streams and IDs when a node's history ends or is rewound: by its removal, or by an older copy of its volume. */
import type { Row } from "./Mutant.ts"

const rewoundLog = "packages/raft/test/Raft/Raft.rewoundLog.test.ts"
const removedStreams = "packages/raft/test/Raft/Raft.removedStreams.test.ts"

export const history: ReadonlyArray<Row> = [
  {
    name: "quorum-creates-a-second-cluster",
    file: "raft/startNode.ts",
    find: "!host.allowsQuorumBootstrap",
    replace: "host.location !== undefined",
    removes: "creates a cluster only with all initial members, under every constructor",
    test: "packages/raft/test/Raft/Raft.initialMembers.test.ts"
  },
  {
    name: "older-volume-reuses-item-ids",
    file: "raft/idFloor.ts",
    find: "@${term} ",
    replace: "@${Math.sign(term)} ",
    removes: "raises the floor of an outbox's IDs in every term",
    test: rewoundLog
  },
  {
    name: "member-waits-for-a-lost-cursor",
    file: "raft/changeStream.ts",
    find: "recent.verified(after)",
    replace: "after",
    removes: "answers Missed to a cursor that the log lacks after a linearizable read",
    test: rewoundLog
  },
  {
    name: "poll-waits-for-a-lost-cursor",
    file: "raft/longPollHandler.ts",
    find: "cursor.verify()",
    replace: "cursor.advance()",
    removes: "answers Missed to a client's cursor that the log lacks after a linearizable read",
    test: rewoundLog
  },
  {
    name: "lagging-member-rejects-a-cursor",
    file: "raft/changeStream.ts",
    find: "Effect.flatMap(caughtUp, ",
    replace: "Effect.flatMap(Effect.void, ",
    removes: "waits for a cursor that may come from a later leader",
    test: rewoundLog
  },
  {
    name: "regrown-log-skips-changes",
    file: "raft/changeBuffer.ts",
    find: "cursor.term !== term",
    replace: "cursor.term < term",
    removes: "answers Missed to a cursor whose term is later than that of its entry",
    test: rewoundLog
  },
  {
    name: "repeated-term-skips-changes",
    file: "raft/changeBuffer.ts",
    find: "cursor.mark !== mark",
    replace: "false",
    removes: "answers Missed to a cursor from a lost term that the cluster has repeated",
    test: rewoundLog
  },
  {
    name: "removed-member-streams-no-changes",
    file: "raft/changeStream.ts",
    find: "feed.removal ?? ",
    replace: "",
    removes: "fails the change streams of a removed member",
    test: removedStreams
  },
  {
    name: "removed-member-keeps-its-watches",
    file: "raft/watchScheduler.ts",
    find: "if (feed.removal !== undefined) return",
    replace: "if (false) return",
    removes: "fails the watches of a removed member",
    test: removedStreams
  },
  {
    name: "removed-member-reruns-its-watches",
    file: "raft/watchScheduler.ts",
    find: "feed.removal ?? read(batch, options)",
    replace: "read(batch, options)",
    removes: "fails the polled and refreshed watches of a removed member",
    test: removedStreams
  },
  {
    name: "removed-member-holds-a-poll",
    file: "raft/longPollHandler.ts",
    find: "advance() || feed.removal !== undefined",
    replace: "advance()",
    removes: "sends a client's change stream from a removed member to another",
    test: removedStreams
  },
  {
    name: "replayed-removal-fails-streams",
    file: "raft/ownRemoval.ts",
    find: "!isCatchingUp && ",
    replace: "",
    removes: "keeps the streams of a returning node that replays its removal",
    test: removedStreams
  },
  {
    name: "removed-member-retries-reactive-queries",
    file: "sql/reactiveQuery.ts",
    find: " && removal?.isRemoved !== true",
    replace: "",
    removes: "fails the reactive queries of a removed member",
    test: "packages/sql/test/cluster.test.ts"
  }
]
