/** Mutants of the safeguards against a crowd of remote clients. */
import type { Row } from "./Mutant.ts"

export const crowds: ReadonlyArray<Row> = [
  {
    name: "crowd-is-not-paced",
    file: "raft/requestIntake.ts",
    find: "this.#started < requestsPerTurn && this.#waiting.size === 0",
    replace: "true",
    removes: "lets heartbeats run between the requests of a crowd",
    test: "packages/raft/test/internal/remote/server/requestIntake.test.ts"
  },
  {
    name: "crowd-moves-on",
    file: "raft/failover.ts",
    find: " && isCrowded !== true",
    replace: "",
    removes: "keeps the clients of a crowd from opening further connections",
    test: "packages/raft/test/internal/remote/client/failover.crowd.test.ts"
  },
  {
    name: "handshakes-keep-members-out",
    file: "transport/acceptor.ts",
    find: "if (oldest === undefined) return",
    replace: "return",
    removes: "admits a member while unfinished handshakes fill every slot",
    test: "packages/transport/test/TcpTransport.crowd.system.test.ts"
  }
]
