/** Each command counts once. */
import type { Row } from "./Mutant.ts"

export const counting: ReadonlyArray<Row> = [
  {
    name: "command-counts-whenever-it-comes",
    file: "raft/sessionTable.ts",
    find: "if (session?.next !== number) return false",
    replace: "if (session === undefined) return false",
    removes: "lets a number of a session count once, and only in its turn"
  },
  {
    name: "withdrawn-commands-count",
    file: "raft/sessionTable.ts",
    find: "    session.next = number + 1\n",
    replace: "",
    removes: "takes the numbers of withdrawn commands out of the session"
  },
  {
    name: "leader-adds-copies",
    file: "raft/forwardReceiver.ts",
    find: "first === next ? last + 1 : next",
    replace: "next",
    removes: "adds each number of a session once in a term"
  },
  {
    name: "snapshot-without-the-ledger",
    file: "raft/sessionTableSnapshot.ts",
    find: "head: sessionTable.isEmpty ? none : encode(sessionTable)",
    replace: "head: none",
    removes: "keeps the ledger in snapshots"
  },
  {
    name: "forgotten-session-is-used-on",
    file: "raft/forwardSender.ts",
    find: "if (session === undefined) return this.restartSession()",
    replace: "if (session === undefined) return",
    removes: "begins a new session when the ledger has forgotten its own"
  },
  {
    name: "command-counts-in-two-sessions",
    file: "raft/commandQueue.ts",
    find: "if (hasSequenceNumber(each)) this.callers.settle",
    replace: "if (false) this.callers.settle",
    removes: "does not repeat in a new session what may have counted in the old one"
  },
  {
    name: "session-that-was-opened-twice-starts-again",
    file: "raft/sessionTable.ts",
    find: "if (!this.idsByKey.has(key)) this",
    replace: "this",
    removes: "goes on with the first session of a key when the log opens it twice"
  },
  {
    name: "late-withdrawal-lets-commands-count-again",
    file: "raft/sessionTable.ts",
    find: "session === undefined || number < session.next",
    replace: "session === undefined",
    removes: "ignores a withdrawal of numbers that have counted"
  },
  {
    name: "forgotten-session-comes-into-the-log",
    file: "raft/forwardReceiver.ts",
    find: "if (known === undefined) return undefined",
    replace: "if (known === undefined) return true",
    removes: "keeps commands out of the log whose session the ledger has forgotten"
  },
  {
    name: "operator-changes-happen-twice",
    file: "raft/operatorServer.ts",
    find: "if (changes.get(request.key) === undefined) {",
    replace: "if (changes.has(request.key)) {",
    removes: "begins a change once, however often an operator repeats the request"
  },
  {
    name: "time-of-the-cluster-goes-back",
    file: "raft/sessionTable.ts",
    find: "undefined && time > this.time",
    replace: "undefined",
    removes: "keeps the latest time when the log holds an earlier one behind it"
  },
  {
    name: "time-passes-without-a-leader",
    file: "raft/clusterTime.ts",
    find: "Math.max(0, own - silence - this.lastAt)",
    replace: "Math.max(0, own - this.lastAt)",
    removes: "leaves out the time without a leader, so that no lease ends early",
    test: "packages/raft/test/locks.test.ts"
  }
]
