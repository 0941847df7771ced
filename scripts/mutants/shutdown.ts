/** Mutants of the shutdown sequence. */
import type { Row } from "./Mutant.ts"

export const shutdown: ReadonlyArray<Row> = [
  {
    name: "second-bundle-cancels-delayed-exit",
    file: "node/signalShutdown.ts",
    find: "delaysExit || this.runtimes.get(dispose) === true",
    replace: "delaysExit",
    removes: "keeps `disposeBeforeExit` when another bundle asks for the runtime"
  },
  {
    name: "shutdown-rejects-pending-calls",
    file: "node/signalShutdown.ts",
    find: "this.rejections.hold(error)",
    replace: "Promise.reject(error)",
    removes: "causes no rejection before the node has stopped"
  },
  {
    name: "shutdown-skips-finally-blocks",
    file: "node/signalShutdown.ts",
    find: "this.rejections.settle",
    replace: "Effect.void",
    removes: "rejects the pending calls before it ends the process"
  },
  {
    name: "closing-server-cuts-a-response",
    file: "raft/HttpServers.ts",
    find: "socket.writableLength > 0",
    replace: "socket.writableLength < 0",
    removes: "sends a response whole while its server closes",
    test: "packages/node/test/internal/signalShutdown.test.ts"
  },
  {
    name: "closed-pipe-ends-a-member",
    file: "raft/ClosedPipes.ts",
    find: "!isAlone && isInMemory !== true",
    replace: "false",
    removes: "keeps a member running after the reader of its log has exited",
    test: "test/signals/closedPipes.system.test.ts"
  },
  {
    name: "abandoned-writer-continues",
    file: "raft/hungWrite.ts",
    find: "writer.abandon()",
    replace: "",
    removes: "starts no write after the node has stopped"
  }
]
